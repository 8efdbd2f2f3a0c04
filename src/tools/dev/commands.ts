/** What a person can do with the cluster. */
export type DevCommand =
  | { readonly kind: 'choose' | 'stop' | 'kill' | 'pause' | 'resume' | 'start'; readonly node: number }
  | { readonly kind: 'help' | 'quit' };

const ACTIONS: Readonly<Record<string, 'stop' | 'kill' | 'pause' | 'start'>> = {
  s: 'stop',
  k: 'kill',
  p: 'pause',
  r: 'start',
};

const CTRL_C = '\x03';
const CTRL_D = '\x04';

/** Reads one key. Returns null if it has no meaning. `chosen` is the node on which keys act. */
export function commandOfKey(key: string, chosen: number, nodes: number): DevCommand | null {
  if (key === 'q' || key === CTRL_C || key === CTRL_D) return { kind: 'quit' };
  if (key === 'h' || key === '?') return { kind: 'help' };
  const kind = ACTIONS[key.toLowerCase()];
  if (kind !== undefined) return { kind, node: chosen };
  const node = Number(key);
  return /^\d$/.test(key) && node >= 1 && node <= nodes ? { kind: 'choose', node } : null;
}

/** Returns the keys that have arrived together, or none if one has no meaning, as in pasted text or the code of a function key. */
export function typedKeys(input: string, nodes: number): string {
  const keys = input.replaceAll(/\s/g, '');
  return keys.split('').every((key) => commandOfKey(key, 1, nodes) !== null) ? keys : '';
}

/** Reads a line such as `kill 2`, for programs and for terminals without keys. Returns an error message if it is wrong. */
export function commandOfLine(line: string, nodes: number): DevCommand | string {
  const [, verb = '', id = ''] = /^\s*([a-z]+)\s*(\d*)\s*$/.exec(line) ?? [];
  if (verb === 'quit' || verb === 'help') return { kind: verb };
  const kind = verb === 'resume' ? verb : Object.values(ACTIONS).find((action) => action === verb);
  const node = Number(id);
  if (kind === undefined || id === '' || node < 1 || node > nodes) {
    return `Unknown command '${line}'. Write stop, kill, pause, resume or start with a node from 1 to ${nodes}, or help, or quit.`;
  }
  return { kind, node };
}
