/**
 * Runs the services of a compose file without a container engine: the entry point and the health check of the image, with its
 * variables. Each service gets a directory as its root and a loopback address as its name, and each port becomes a free one.
 */
import { equal } from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { shellWords } from '../../src/base/shell_words.ts';
import { currentLauncher } from '../project/built_program.ts';
import { readText, root } from '../project/source_files.ts';
import { ChildProgram, temporaryDirectory } from './broker_process.ts';
import { freePort } from './kafka_process.ts';

export interface Service {
  readonly environment: Readonly<Record<string, string | number>>;
  /** What is mounted, by its path in the container. */
  readonly files?: Readonly<Record<string, string | Buffer>>;
}

const dockerfile = readText('deploy/container/Dockerfile');
const ofImage = Object.fromEntries(
  [.../^ENV (.*)$/m.exec(dockerfile)![1]!.matchAll(/(\w+)=(\S*)/g)].map(([, name, text]) => [name!, text!]),
);
const healthCheck = JSON.parse(/^HEALTHCHECK .* CMD (.*)$/m.exec(dockerfile)![1]!) as string[];
const workDirectory = /.*^WORKDIR (\S+)$/ms.exec(dockerfile)![1]!;

const ADDRESS = /([\w.-]*):(\d{4,5})\b/g;

export class Containers implements AsyncDisposable {
  readonly #directory = temporaryDirectory();
  readonly #services: Readonly<Record<string, Service>>;
  readonly #ports = new Map<string, number>();
  readonly #programs: ChildProgram[] = [];

  private constructor(services: Readonly<Record<string, Service>>) {
    this.#services = services;
  }

  static async create(services: Readonly<Record<string, Service>>): Promise<Containers> {
    const containers = new Containers(services);
    await containers.#prepare();
    return containers;
  }

  /** Returns the address that stands for a port of a service. */
  address(name: string, port: number): string {
    return this.#translated(name, `:${port}`);
  }

  path(name: string, path: string): string {
    return join(this.#directory, name, path);
  }

  /** Starts the node of a service. What would listen on every address listens on that of the service. */
  start(name: string): ChildProgram {
    const hasListeners = 'KAFKA_LISTENERS' in this.#services[name]!.environment;
    return this.run(name, hasListeners ? [] : ['--host', this.#hostOf(name)]);
  }

  /** Starts all nodes, and waits until they pass the health check. */
  async up(): Promise<readonly ChildProgram[]> {
    const names = Object.keys(this.#services);
    const nodes = names.map((name) => this.start(name));
    await Promise.all(nodes.map((node) => node.line(/started in \d+ ms/)));
    for (const name of names) await this.untilHealthy(name);
    return nodes;
  }

  async untilHealthy(name: string): Promise<void> {
    await this.succeed(name, [...healthCheck, '--wait', '600']);
  }

  /** Runs a command in the surroundings of a service, and returns its output. */
  async succeed(name: string, command: readonly string[]): Promise<string> {
    const program = this.run(name, command);
    equal((await program.end()).code, 0, program.output);
    return program.output;
  }

  run(name: string, command: readonly string[]): ChildProgram {
    const variables = Object.entries({ ...ofImage, MILLRACE_SHARDS: 1, ...this.#services[name]!.environment });
    const program = new ChildProgram({
      program: join(root, 'deploy/container/millrace-entrypoint'),
      arguments: command,
      directory: this.path(name, workDirectory),
      environment: {
        ...Object.fromEntries(variables.map(([variable, text]) => [variable, this.#translated(name, String(text))])),
        PATH: `${this.#directory}:${process.env['PATH']}`,
      },
    });
    this.#programs.push(program);
    return program;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#programs.map((program) => program[Symbol.asyncDispose]()));
    rmSync(this.#directory, { recursive: true });
  }

  async #prepare(): Promise<void> {
    const launcher = `#!/bin/bash\nexec ${shellWords([process.execPath, currentLauncher()])} "$@"\n`;
    writeFileSync(join(this.#directory, 'millrace'), launcher, { mode: 0o755 });
    for (const [, , port] of JSON.stringify([ofImage, this.#services]).matchAll(ADDRESS)) {
      if (!this.#ports.has(port!)) this.#ports.set(port!, await freePort());
    }
    for (const [name, { files = {} }] of Object.entries(this.#services)) {
      mkdirSync(this.path(name, workDirectory), { recursive: true });
      for (const [path, content] of Object.entries(files)) {
        mkdirSync(dirname(this.path(name, path)), { recursive: true });
        writeFileSync(this.path(name, path), typeof content === 'string' ? this.#translated(name, content) : content);
      }
    }
  }

  /** Replaces the addresses and absolute paths in a value. A host that is no service stands for the service itself. */
  #translated(name: string, text: string): string {
    return text
      .replaceAll(/(?<=^|=)\//gm, `${this.#directory}/${name}/`)
      .replaceAll(ADDRESS, (_, host: string, port: string) => {
        return `${this.#hostOf(host in this.#services ? host : name)}:${this.#ports.get(port)}`;
      });
  }

  #hostOf(name: string): string {
    return `127.0.0.${Object.keys(this.#services).indexOf(name) + 1}`;
  }
}
