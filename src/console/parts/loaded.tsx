/** What a view shows while its data is on the way, incomplete or refused. */
import type { ComponentChildren as Children, VNode } from 'preact';

import type { MissingNode } from '../../admin/shapes/common.ts';
import type { ApiError } from '../state/api.ts';
import { isPending, type Query } from '../state/query.ts';
import { useSession } from '../state/session.ts';
import { Notice } from './layout.tsx';
import { Name, Sentence } from './text.tsx';

const ADVICE: Readonly<Partial<Record<string, string>>> = {
  denied: 'Ask an administrator for an ACL that allows this and reload the page, or log in as another user.',
  'not-found': 'It may have been deleted. Check the name, or choose from the list.',
  disconnected:
    'Check that it runs, or open the console of another node. This page keeps trying. If the node has a new certificate, or a proxy asks for a login, reload the page.',
  unavailable: 'The overview shows which nodes are down. This page keeps trying.',
};

interface LoadedProps<Data> {
  readonly query: Query<Data>;
  /** Whether another part of the view already tells of missing nodes and of a lost connection. */
  readonly isAside?: boolean;
  /** Replaces the usual advice for some kinds of error. */
  readonly advice?: typeof ADVICE;
  readonly children: (data: Data) => Children;
}

export function Loaded<Data extends object>(props: LoadedProps<Data>): VNode {
  const { isAside, advice, children } = props;
  const { data, error } = props.query;
  return (
    <>
      {error && !(isAside && error.kind === 'disconnected') && (
        <Failure error={error} advice={advice?.[error.kind] ?? ADVICE[error.kind]} isStale={data !== undefined} />
      )}
      {data && !isAside && 'missing' in data && <Missing nodes={data.missing as MissingNode[]} />}
      {data && !isPending(data)
        ? children(data)
        : !error && (
            <p class="loading" role="status">
              Loading…
            </p>
          )}
    </>
  );
}

/** Reminds the user of a secured cluster that a list can be empty for lack of rights. */
export function MayBeHidden({ noun }: { noun: string }): VNode | null {
  return useSession().isSecured ? <p>You see only the {noun} that you may describe.</p> : null;
}

function Failure({ error, advice, isStale }: { error: ApiError; advice?: string; isStale?: boolean }): VNode {
  return (
    <Notice tone={error.mayPass ? 'bad' : 'warn'}>
      <strong>
        <Sentence of={error.message} />
      </strong>
      {advice} {isStale && 'What you see below is out of date.'}
    </Notice>
  );
}

function Missing({ nodes }: { nodes: readonly MissingNode[] }): VNode | null {
  if (nodes.length === 0) return null;
  return (
    <Notice tone="warn">
      {nodes.map(({ nodeId, why }) => (
        <p>
          <strong>Node {nodeId} is missing from this view:</strong> <Name of={why} />
        </p>
      ))}
    </Notice>
  );
}
