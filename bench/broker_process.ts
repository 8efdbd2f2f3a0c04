/** Runs a broker from this repository as a child process with its own log directory. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { AcceptedResponse, UnsignedProbeResponse, ProbeQuestion } from './counting/questions.ts';

export const REPOSITORY: string = fileURLToPath(new URL('..', import.meta.url));
const PROBE = new URL('./counting/probe.ts', import.meta.url).href;
const READY = /listening on (\S+):(\d+)/;
const START_LIMIT_MS = 60_000;
const OUTPUT_LINES_KEPT = 40;

export interface BrokerOptions {
  readonly directory: string;
  readonly shards: number;
  /** Settings as `key=value`. */
  readonly overrides: readonly string[];
  /** Options for Node itself. */
  readonly nodeOptions: readonly string[];
  readonly countViews: boolean;
  /** Root of the broker's source, if not this repository. */
  readonly tree?: string;
  /** Whether to load the probe. Default: only into the sources of this repository. */
  readonly probed?: boolean;
  /** Program to start, relative to the tree. Default: the launcher in `src/`. */
  readonly entry?: string;
  /** Log directory left by an earlier broker of the bench. `stop` removes it too. */
  readonly dataDirectory?: string;
}

export class BrokerProcess {
  readonly #child: ChildProcess;
  readonly #dataDirectory: string;
  readonly #lines: string[] = [];
  /** True if the probe is loaded, which answers `counts` and `accepted`. */
  readonly probed: boolean;
  port = 0;

  private constructor(options: BrokerOptions) {
    this.#dataDirectory = options.dataDirectory ?? mkdtempSync(join(options.directory, 'broker-'));
    const entry = join(options.tree ?? REPOSITORY, options.entry ?? 'src/cli/launch.cjs');
    this.probed = options.probed ?? (options.tree === undefined && options.entry === undefined);
    const probe = this.probed ? ['--import', PROBE] : [];
    const program = ['--port', '0', '--data-dir', this.#dataDirectory, '--shards', String(options.shards)];
    for (const override of options.overrides) program.push('--override', override);
    this.#child = spawn(process.execPath, [...probe, ...options.nodeOptions, entry, ...program], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { MILLRACE_HTTP_LISTENER: '', ...process.env, BENCH_COUNT_VIEWS: options.countViews ? '1' : '' },
    });
    const kill = () => this.#child.kill('SIGKILL');
    process.once('exit', kill);
    this.#child.once('exit', () => process.off('exit', kill));
  }

  static async start(options: BrokerOptions): Promise<BrokerProcess> {
    const broker = new BrokerProcess(options);
    await broker.#listening();
    return broker;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  counts(): Promise<UnsignedProbeResponse> {
    return this.#ask('counts') as Promise<UnsignedProbeResponse>;
  }

  /** Number of connections that each shard has accepted since the start. */
  async accepted(shards: number): Promise<readonly number[]> {
    const { accepted } = (await this.#ask('accepted')) as AcceptedResponse;
    return accepted.slice(1, 1 + shards);
  }

  get dataDirectory(): string {
    return this.#dataDirectory;
  }

  async stop(): Promise<void> {
    await this.end();
    rmSync(this.#dataDirectory, { recursive: true, force: true });
  }

  /** Stops the broker cleanly and keeps its data. */
  async end(): Promise<void> {
    const ended = new Promise<void>((resolve) => this.#child.once('exit', () => resolve()));
    if (this.#child.exitCode === null && this.#child.signalCode === null) {
      this.#child.kill('SIGTERM');
      const late = setTimeout(() => this.#child.kill('SIGKILL'), 10_000);
      await ended;
      clearTimeout(late);
    }
  }

  #ask(question: ProbeQuestion): Promise<UnsignedProbeResponse | AcceptedResponse> {
    return new Promise((resolve, reject) => {
      const ended = (code: number | null, signal: string | null) =>
        reject(this.#failed(`ended with ${code ?? signal}`));
      this.#child.once('exit', ended);
      this.#child.once('message', (response: UnsignedProbeResponse | AcceptedResponse) => {
        this.#child.off('exit', ended);
        resolve(response);
      });
      this.#child.send(question);
    });
  }

  /** An error that includes the broker's last lines of output. */
  #failed(why: string): Error {
    return new Error(`The broker ${why}. Its last output:\n${this.#lines.join('\n')}`);
  }

  #listening(): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = (why: string) => reject(this.#failed(why));
      const late = setTimeout(() => {
        this.#child.kill('SIGKILL');
        fail(`did not listen within ${START_LIMIT_MS / 1000} s`);
      }, START_LIMIT_MS);
      this.#child.once('exit', (code, signal) => {
        clearTimeout(late);
        fail(`ended with ${code ?? signal}`);
      });
      for (const output of [this.#child.stdout!, this.#child.stderr!]) {
        createInterface({ input: output }).on('line', (line) => {
          this.#lines.push(line);
          if (this.#lines.length > OUTPUT_LINES_KEPT) this.#lines.shift();
          const found = READY.exec(line);
          if (found === null || this.port !== 0) return;
          this.port = Number(found[2]);
          clearTimeout(late);
          resolve();
        });
      }
    });
  }
}
