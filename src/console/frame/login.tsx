import type { ComponentChildren as Children, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

import type { SessionLogin, SessionState } from '../../admin/shapes/session.ts';
import { Choice, Field, useForm } from '../parts/fields.tsx';
import { Notice, Refusal } from '../parts/layout.tsx';
import { get, keepSessionKey, send } from '../state/api.ts';
import { store, stored } from '../state/stored.ts';

/** All that is shown before a login. */
export function Gate({ children }: { children: Children }): VNode {
  return (
    <main class="gate panel stack">
      <h1 class="brand">
        <img src="icon.svg" alt="" width={28} height={28} />
        Millrace
      </h1>
      {children}
    </main>
  );
}

export function Login({ methods }: Pick<SessionState, 'methods'>): VNode {
  const [{ method, user, password, token }, bind] = useForm({ method: methods[0], user: '', password: '', token: '' });
  const [failure, setFailure] = useState('');
  const [isBusy, setBusy] = useState(false);
  // A logout removes the key.
  const [hasEnded] = useState(Boolean(stored('session')));
  // Behind a load balancer, another node may still know the session. It must not come back after its user has left.
  useLayoutEffect(() => store('session', ''), []);
  useLayoutEffect(() => document.querySelector('input')?.focus(), []);
  function submit(event: Event): void {
    event.preventDefault();
    // A second login would replace the cookie, and the first one would take its session for lost.
    if (isBusy) return;
    setBusy(true);
    setFailure('');
    const login: SessionLogin =
      method === 'token'
        ? { token: token.trim().replace(/^(?:Authorization:\s*)?Bearer\s+/i, '') }
        : { user, password };
    void logIn(login)
      .catch((error: Error) => setFailure(error.message))
      .finally(() => setBusy(false));
  }
  if (methods.length === 0) {
    return (
      <Notice tone="warn">
        This node accepts neither passwords nor tokens. Enable PLAIN, SCRAM or OAUTHBEARER on a listener, or set
        listener.name.http.ssl.client.auth and give your browser a client certificate.
      </Notice>
    );
  }
  return (
    <form class="stack" onSubmit={submit}>
      {hasEnded && (
        <Notice tone="warn">
          Your session has ended. It has expired, your password has changed, the node has restarted, or a load balancer
          has chosen another node.
        </Notice>
      )}
      <p class="muted">Log in as a user of this cluster. Its ACLs decide what you may see and do.</p>
      {methods.length > 1 && <Choice label="Method" options={methods} {...bind('method')} />}
      {method === 'token' ? (
        <Field label="Bearer token" type="password" required {...bind('token')} />
      ) : (
        <>
          <Field label="User" autoComplete="username" required {...bind('user')} />
          <Field label="Password" type="password" autoComplete="current-password" required {...bind('password')} />
        </>
      )}
      <Refusal message={failure} />
      <button class="primary">Log in</button>
    </form>
  );
}

async function logIn(login: SessionLogin): Promise<void> {
  keepSessionKey((await send<{ sessionKey: string }>('POST', '/session', login)).sessionKey);
  if ((await get<SessionState>('/session')).principal !== null) return;
  store('session', '');
  throw new Error(
    'The login was right, but its session is lost. Allow cookies, and let a load balancer keep a browser on one node',
  );
}
