/** The menu, and beside it the view that the address names. */
import type { ComponentChildren as Children, VNode } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useState } from 'preact/hooks';

import { openDialog, Overlays } from '../parts/dialog.tsx';
import { Empty, View } from '../parts/layout.tsx';
import { Name } from '../parts/text.tsx';
import { logOut } from '../state/api.ts';
import { linkTo, usePlace } from '../state/place.ts';
import { useSession } from '../state/session.ts';
import { useStored } from '../state/stored.ts';
import { Jump, onJumpKey } from './jump.tsx';
import { SECTIONS } from './sections.ts';

const THEMES = ['system', 'light', 'dark'];

export function Frame(): VNode {
  const { view, parameters } = usePlace();
  const section = SECTIONS.find(({ views }) => Object.hasOwn(views, view));
  const Shown = section?.views[view] ?? NotFound;
  // A view of another topic, group or broker starts afresh.
  const subject = linkTo(view, { name: parameters.name, id: parameters.id });
  useLayoutEffect(() => {
    document.querySelector('main')?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [subject]);
  useLayoutEffect(() => {
    addEventListener('keydown', onJumpKey);
    return () => removeEventListener('keydown', onJumpKey);
  }, []);
  return (
    <div class="frame">
      <header>
        <Menu current={section?.title} />
      </header>
      <main class="stack" tabIndex={-1}>
        <Guarded key={subject}>
          <Shown />
        </Guarded>
      </main>
      <Overlays />
    </div>
  );
}

function Menu({ current }: { current?: string }): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <div class={isOpen ? 'menu open' : 'menu'}>
      <div class="brand">
        <img src="icon.svg" alt="" width={28} height={28} />
        Millrace
      </div>
      <button class="jump" aria-keyshortcuts="/" onClick={() => openDialog(<Jump />)}>
        Jump to… <kbd aria-hidden>/</kbd>
      </button>
      <button aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Menu
      </button>
      <nav aria-label="Sections">
        {SECTIONS.map(({ title, icon }) => (
          <a
            href={linkTo(title.toLowerCase())}
            aria-current={title === current && 'page'}
            onClick={() => setOpen(false)}
          >
            <svg viewBox="0 0 18 18" aria-hidden>
              <path d={icon} />
            </svg>
            {title}
          </a>
        ))}
      </nav>
      <Account />
    </div>
  );
}

function Account(): VNode {
  const { isSecured, principal, expiresMs, nodeId, isReadOnly } = useSession();
  const [theme, setTheme] = useStored('theme', THEMES[0]);
  useEffect(() => void (document.documentElement.dataset.theme = theme), [theme]);
  return (
    <div class="account">
      <small>
        {isSecured ? <Name of={principal!} /> : 'Console'} on node {nodeId}
        {isReadOnly && ', read-only'}
      </small>
      <button onClick={() => setTheme(THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length])}>Theme: {theme}</button>
      {expiresMs !== null && <button onClick={logOut}>Log out</button>}
    </div>
  );
}

/** Keeps the menu working if a view throws. */
function Guarded({ children }: { children: Children }): VNode {
  const [error] = useErrorBoundary((thrown) => reportError(thrown));
  if (!error) return <>{children}</>;
  return (
    <View title="This view has failed">
      <Empty title={String(error)}>
        Reload the page, because the node may have been upgraded. If that does not help, report this as a bug.
      </Empty>
    </View>
  );
}

function NotFound(): VNode {
  return (
    <View title="Not found">
      <Empty title="The console has no such view">
        Check the link, or go to the <a href={linkTo('overview')}>overview</a>.
      </Empty>
    </View>
  );
}
