import { createInterface } from 'node:readline';
import type { ReadStream } from 'node:tty';
import { visibleText } from '../../base/visible_text.ts';
import type { Output } from '../common/output.ts';
import type { DevRequest } from './dev_arguments.ts';
import type { TopicLeaders } from '../../client/leader_lookup.ts';
import { LocalCluster, type LocalMachine } from '../local-cluster/local_cluster.ts';
import type { NodeProcess } from '../local-cluster/node_process.ts';
import { viewCluster, type ClusterView } from './cluster_view.ts';
import { commandOfKey, commandOfLine, typedKeys, type DevCommand } from './commands.ts';
import { LiveText } from './live_text.ts';
import { changesBetween, introduction, tableLines } from './screen.ts';

/** The terminal and the process that run the command. */
export interface DevSurroundings {
  readonly version: string;
  readonly machine: LocalMachine;
  readonly input: NodeJS.ReadStream;
  /** Null if standard output is no terminal. */
  readonly terminal: { readonly hasColours: boolean } | null;
  /** Calls `stop` when the command must end. */
  readonly onStop: (stop: () => void) => void;
}

const REFRESH_MS = 500;
/** The default of a single node, so that the same scrape configuration finds the first one. */
const HTTP_PORT = 9404;

/** Executes `millrace dev`. Returns the exit code. */
export async function runDev(request: DevRequest, output: Output, surroundings: DevSurroundings): Promise<number> {
  const startMs = performance.now();
  output.say(`Starting ${request.nodes === 1 ? 'one node' : `${request.nodes} nodes`} …\n`);
  const session = new DevSession(output, surroundings);
  let cluster: LocalCluster;
  try {
    cluster = await LocalCluster.start(
      {
        nodes: request.nodes,
        port: request.port,
        httpPort: request.port === 0 ? 0 : HTTP_PORT,
        dataDirectory: request.dataDirectory,
        settingsOf: () => request.entries,
        warn: (text) => output.complain(`warning: ${visibleText(text)}\n`),
        log: (line, node) => session.logged(line, node),
        changed: () => session.refreshSoon(),
        crashed: () => {},
      },
      surroundings.machine,
    );
  } catch (error) {
    output.complain(`error: ${visibleText((error as Error).message)}\n`);
    return 1;
  }
  const nodes = request.nodes === 1 ? 'one node' : `${request.nodes} nodes that form one cluster`;
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  session.begin(cluster, [
    `Millrace ${surroundings.version}: ${nodes}, started in ${seconds} s`,
    ...cluster.nodes.flatMap(({ id, httpUrl }) =>
      httpUrl === null ? [] : `  metrics of node ${id} at ${httpUrl}/metrics`,
    ),
    ...consoleLines(request, cluster),
    ...introduction(
      cluster.nodes.map(({ bootstrap }) => bootstrap),
      cluster.dataDirectory,
      request.dataDirectory === null,
    ),
  ]);
  await session.ended;
  try {
    await cluster.stop();
    return 0;
  } catch (error) {
    output.complain(`error: ${visibleText((error as Error).message)}\n`);
    return 1;
  }
}

function consoleLines({ entries }: DevRequest, { nodes }: LocalCluster): string[] {
  const isOff =
    entries
      .findLast(({ name }) => name === 'millrace.http.api.mode')
      ?.text.trim()
      .toLowerCase() === 'off';
  // A second address, for the time in which the first node is down.
  const urls = nodes.flatMap(({ httpUrl }) => (httpUrl === null ? [] : `${httpUrl}/`)).slice(0, 2);
  return isOff || urls.length === 0 ? [] : [`  console at ${urls.join(' or ')}`];
}

/** Shows the cluster and carries out the commands, until one of them is `quit`. */
class DevSession {
  readonly #surroundings: DevSurroundings;
  readonly #text: LiveText;
  readonly #ended = Promise.withResolvers<void>();
  #nodes: readonly NodeProcess[] = [];
  #introduction: readonly string[] = [];
  #topics: readonly TopicLeaders[] = [];
  #view: ClusterView | null = null;
  #chosen = 1;
  #timer: NodeJS.Timeout | null = null;
  #isAsking = false;
  #hasEnded = false;

  constructor(output: Output, surroundings: DevSurroundings) {
    this.#surroundings = surroundings;
    this.#text = new LiveText((text) => output.say(text));
  }

  /** Fulfilled when the person wants to end the cluster. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  begin(cluster: LocalCluster, lines: readonly string[]): void {
    this.#nodes = cluster.nodes;
    this.#introduction = lines;
    this.#text.print(lines);
    this.#surroundings.onStop(() => this.#quit());
    this.#readCommands();
    void this.#refresh();
  }

  /** Shows warnings and errors of the nodes. Everything else that they log is visible in the table. */
  logged(line: string, { id }: NodeProcess): void {
    const [, level, message] = /^\S+ \S+ (WARN|ERROR) +(.*)$/.exec(line) ?? [];
    if (level !== undefined && !this.#hasEnded) this.#report([`node ${id}: ${level} ${message!}`]);
  }

  /** The state of a node has changed. */
  refreshSoon(): void {
    if (this.#nodes.length === 0 || this.#hasEnded) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#refresh(), 0);
  }

  async #refresh(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const [view, topics] = await viewCluster(this.#nodes, this.#topics);
    this.#isAsking = false;
    if (this.#hasEnded) return;
    const changes = changesBetween(this.#view, view);
    this.#view = view;
    this.#topics = topics;
    if (changes.length > 0) this.#report(changes);
    this.#draw();
    this.#timer = setTimeout(() => void this.#refresh(), REFRESH_MS);
  }

  #report(lines: readonly string[]): void {
    const time = new Date().toTimeString().slice(0, 8);
    this.#text.print(lines.map((line) => `${time}  ${line}`));
  }

  #draw(): void {
    const { terminal } = this.#surroundings;
    if (terminal === null || this.#view === null) return;
    this.#text.show(tableLines(this.#view, this.#chosen, terminal.hasColours));
  }

  #readCommands(): void {
    const { input, terminal } = this.#surroundings;
    const count = this.#nodes.length;
    if (terminal !== null && input.isTTY) {
      input.setRawMode(true);
      input.on('data', (keys: Buffer) => {
        for (const key of typedKeys(keys.toString(), count)) {
          const command = commandOfKey(key, this.#chosen, count);
          if (command !== null) void this.#carryOut(command);
        }
      });
      return;
    }
    // `nohup` leaves an input that cannot be read. The cluster then runs without commands.
    const lines = createInterface({ input }).on('error', () => {});
    lines.on('line', (line) => {
      if (line.trim() === '') return;
      const command = commandOfLine(line, count);
      if (typeof command === 'string') this.#text.print([command]);
      else void this.#carryOut(command);
    });
  }

  async #carryOut(command: DevCommand): Promise<void> {
    // Input that arrives together with `quit` would disturb the clean stop.
    if (this.#hasEnded) return;
    if (!('node' in command)) return command.kind === 'quit' ? this.#quit() : this.#text.print(this.#introduction);
    const node = this.#nodes[command.node - 1]!;
    try {
      if (command.kind === 'choose') {
        this.#chosen = command.node;
        this.#draw();
      } else if (command.kind === 'pause') {
        if (node.state === 'paused') node.resume();
        else node.pause();
      } else await node[command.kind]();
    } catch (error) {
      if (!this.#hasEnded) this.#report([visibleText((error as Error).message)]);
    }
  }

  #quit(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    const { input } = this.#surroundings;
    if (input.isTTY) (input as ReadStream).setRawMode(false);
    input.destroy();
    this.#text.end(['stopping all nodes; Ctrl-C ends them at once']);
    this.#ended.resolve();
  }
}
