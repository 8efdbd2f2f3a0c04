import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import type { GroupRows, TopicRows } from '../../admin/shapes/live.ts';
import { closeDialog, Dialog, openDialog } from '../parts/dialog.tsx';
import { Refusal } from '../parts/layout.tsx';
import { Name } from '../parts/text.tsx';
import { linkTo } from '../state/place.ts';
import { useQuery, useSettled } from '../state/query.ts';
import { SECTIONS } from './sections.ts';

const VIEWS = SECTIONS.flatMap(({ title, tabs = [] }) => [
  { name: title, kind: 'view', link: linkTo(title.toLowerCase()) },
  ...tabs.map((tab) => ({ name: tab, kind: 'view', link: linkTo(title.toLowerCase(), { tab: tab.toLowerCase() }) })),
]);

/** Opens the search on Ctrl-K, and on `/` outside of a field. */
export function onJumpKey(event: KeyboardEvent): void {
  const isTyping = (event.target as Element).matches('input, textarea, select');
  const isMeant = event.ctrlKey || event.metaKey ? event.key === 'k' : event.key === '/' && !isTyping;
  if (!isMeant || document.querySelector('dialog[open]')) return;
  event.preventDefault();
  openDialog(<Jump />);
}

const FETCHED_MAX = 200;
const SHOWN_MAX = 6;

/** The shortest names come first. A longer one can be reached by typing more, but a name that is part of others cannot. */
function targetsOf(kind: 'topic' | 'group', names: readonly string[] = []): typeof VIEWS {
  const shown = names.toSorted((one, other) => one.length - other.length).slice(0, SHOWN_MAX);
  return shown.map((name) => ({ name, kind, link: linkTo(kind, kind === 'topic' ? { name } : { id: name }) }));
}

/** Finds a view, a topic or a group by a part of its name. */
export function Jump(): VNode {
  const [typed, setTyped] = useState('');
  const [steps, setSteps] = useState(0);
  const wanted = { filter: useSettled(typed), limit: FETCHED_MAX };
  const topics = useQuery<TopicRows>('/topics', wanted);
  const groups = useQuery<GroupRows>('/groups', wanted);
  const topicNames = topics.data?.items.map(({ name }) => name);
  const groupIds = groups.data?.items.map(({ id }) => id);
  const matches = [...VIEWS, ...targetsOf('topic', topicNames), ...targetsOf('group', groupIds)].filter(({ name }) =>
    name.toLowerCase().includes(typed.toLowerCase()),
  );
  const chosen = matches.at(steps % matches.length);
  useEffect(() => {
    if (chosen) document.getElementById(chosen.link)?.scrollIntoView({ block: 'nearest' });
  }, [steps]);

  function go(link: string): void {
    closeDialog();
    location.assign(link);
  }
  function onKeyDown(event: KeyboardEvent): void {
    if (event.key === 'ArrowDown') setSteps(steps + 1);
    else if (event.key === 'ArrowUp') setSteps(steps - 1);
    else if (event.key === 'Enter' && chosen) go(chosen.link);
    else return;
    event.preventDefault();
  }
  return (
    <Dialog title="Jump to">
      <div class="stack">
        <input
          type="text"
          role="combobox"
          aria-label="Topic, group or view"
          placeholder="Topic, group or view"
          aria-controls="matches"
          aria-expanded={matches.length > 0}
          aria-activedescendant={chosen?.link}
          value={typed}
          onKeyDown={onKeyDown}
          onInput={(event) => {
            setTyped(event.currentTarget.value);
            setSteps(0);
          }}
        />
        <ul id="matches" class="matches" role="listbox" aria-label="Matches" hidden={!chosen}>
          {matches.map((match) => (
            <li id={match.link} role="option" aria-selected={match === chosen} onClick={() => go(match.link)}>
              <Name of={match.name} /> <small>{match.kind}</small>
            </li>
          ))}
        </ul>
        {!chosen && <p class="muted">Nothing matches. Try a shorter part of the name.</p>}
        <Refusal message={(topics.error ?? groups.error)?.message} />
        <div class="row end">
          <button onClick={closeDialog}>Close</button>
        </div>
      </div>
    </Dialog>
  );
}
