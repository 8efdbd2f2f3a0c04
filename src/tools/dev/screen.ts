import { visibleText } from '../../base/visible_text.ts';
import type { NodeState } from '../local-cluster/node_process.ts';
import type { ClusterView, NodeView } from './cluster_view.ts';

/** Returns the lines that explain the cluster to a new user. */
export function introduction(
  brokers: readonly string[],
  dataDirectory: string,
  isTemporary: boolean,
): readonly string[] {
  // A second server, so that the commands also work while the first node is down.
  const servers = brokers.slice(0, 2).join(',');
  return [
    `  data in ${visibleText(dataDirectory)}${isTemporary ? ', removed at the end' : ''}`,
    '',
    'Create a topic, write to it and read it, in another terminal:',
    '',
    `  kafka-topics.sh --bootstrap-server ${servers} --create --topic orders --partitions 6`,
    `  kafka-console-producer.sh --bootstrap-server ${servers} --topic orders`,
    `  kafka-console-consumer.sh --bootstrap-server ${servers} --topic orders --from-beginning`,
    '',
    "Or without Kafka's tools:",
    '',
    `  millrace topic create orders --partitions 6 -b ${servers}`,
    `  millrace produce orders -b ${servers}`,
    `  millrace consume orders -b ${servers}`,
    '',
  ];
}

/** Says what has changed since the last view, in one line for each change. */
export function changesBetween(before: ClusterView | null, now: ClusterView): readonly string[] {
  const lines: string[] = [];
  for (const [index, node] of now.nodes.entries()) {
    const former = before?.nodes[index]!.state ?? 'running';
    if (former !== node.state) lines.push(`node ${node.id} ${happened(node)}`);
  }
  if (now.controller !== null && (before?.controller !== now.controller || before.epoch !== now.epoch)) {
    lines.push(`node ${now.controller} leads the metadata quorum since epoch ${now.epoch}`);
  }
  if (now.controller === null && before?.controller !== null) lines.push('no node leads the metadata quorum');
  const led = leadersText(now);
  if (led !== (before === null ? '' : leadersText(before))) lines.push(led || 'no partitions are left');
  return lines;
}

function leadersText({ nodes, leaderless }: ClusterView): string {
  const leading = nodes.filter(({ leads }) => leads > 0);
  const parts = leading.map(({ id, leads }) => `node ${id} leads ${leads} ${leads === 1 ? 'partition' : 'partitions'}`);
  if (leaderless > 0) parts.push(leaderlessText(leaderless));
  return parts.join(', ');
}

function leaderlessText(count: number): string {
  return count === 1 ? '1 partition has no leader' : `${count} partitions have no leader`;
}

function happened({ state, failure }: NodeView): string {
  switch (state) {
    case 'starting':
      return 'is starting';
    case 'running':
      return 'is running';
    case 'paused':
      return 'is paused';
    case 'stopping':
      return 'is stopping';
    case 'stopped':
      return 'has stopped';
    case 'killed':
      return 'was killed';
    case 'failed':
      return `has ended by itself: ${visibleText(failure)}`;
  }
}

const COLOURS = {
  strong: '\x1b[1m',
  faint: '\x1b[2m',
  good: '\x1b[32m',
  busy: '\x1b[33m',
  bad: '\x1b[31m',
  plain: '\x1b[0m',
};
type Colour = keyof typeof COLOURS;

const COLOUR_OF: Readonly<Record<NodeState, Colour>> = {
  starting: 'busy',
  running: 'good',
  paused: 'busy',
  stopping: 'busy',
  stopped: 'faint',
  killed: 'bad',
  failed: 'bad',
};

const HEADINGS = ['  node', 'state', 'address', 'quorum', 'lag', 'leads', 'follows', 'behind'];
/** Columns that are aligned to the right. */
const FIGURES = ['  node', 'lag', 'leads', 'follows', 'behind'];

/**
 * Returns the table of the nodes and the keys.
 *
 * @param chosen the node on which keys act
 */
export function tableLines(view: ClusterView, chosen: number, hasColours: boolean): readonly string[] {
  const paint = (colour: Colour, text: string): string =>
    hasColours ? `${COLOURS[colour]}${text}${COLOURS.plain}` : text;
  const rows = [HEADINGS, ...view.nodes.map((node) => cellsOf(node, view, node.id === chosen))];
  const widths = HEADINGS.map((_, column) => Math.max(...rows.map((cells) => cells[column]!.length)));
  const lines = rows.map((cells, row) =>
    cells
      .map((cell, column) => {
        const width = widths[column]!;
        const text = FIGURES.includes(HEADINGS[column]!) ? cell.padStart(width) : cell.padEnd(width);
        return column === 1 && row > 0 ? paint(COLOUR_OF[view.nodes[row - 1]!.state], text) : text;
      })
      .join('  ')
      .trimEnd(),
  );
  const [heading, ...table] = lines;
  const problem = view.leaderless === 0 ? [] : [paint('bad', `  ${leaderlessText(view.leaderless)}`)];
  return ['', paint('faint', heading!), ...table, ...problem, '', paint('faint', keysText(view, chosen))];
}

function cellsOf(node: NodeView, { controller, epoch }: ClusterView, isChosen: boolean): readonly string[] {
  const { id, state, address, isVoter, lag, leads, follows, behind } = node;
  const isUp = state === 'running';
  const role = !isVoter ? 'observer' : controller === id && isUp ? `leader, epoch ${epoch}` : 'voter';
  return [
    `${isChosen ? '> ' : '  '}${id}`,
    state,
    address,
    role,
    isUp && lag !== null ? String(lag) : '',
    String(leads),
    String(follows),
    String(behind),
  ];
}

function keysText({ nodes }: ClusterView, chosen: number): string {
  const { state } = nodes[chosen - 1]!;
  const actions: Readonly<Record<NodeState, string>> = {
    starting: 'k kill',
    running: 's stop   k kill   p pause',
    paused: 's stop   k kill   p resume',
    stopping: 'k kill',
    stopped: 'r start again',
    killed: 'r start again',
    failed: 'r start again',
  };
  const choice = nodes.length === 1 ? '' : `   1-${nodes.length} choose another node`;
  return `  node ${chosen}: ${actions[state]}${choice}   h help   q quit`;
}
