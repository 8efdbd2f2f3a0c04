/**
 * Runs Apache Kafka for a comparison, from the jars of an unpacked release: one node, both controller and broker, with
 * a temporary log directory and the 1 GiB heap of Kafka's own scripts.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from './free_port.ts';
import { negotiate } from './load/session.ts';
import type { ControllerProgram } from './quorum_of_three.ts';
import { COMPACTION_SETTING, RETENTION_SETTINGS } from './states/settings.ts';

const START_LIMIT_MS = 90_000;
const CLUSTER_ID = 'bWlsbHJhY2UtYmVuY2gtMQ';
/** G1 options of Kafka's start script. */
const JVM_OPTIONS = ['-Xmx1G', '-Xms1G', '-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'];

export class KafkaProcess {
  readonly port: number;
  /** The same release as a controller. */
  readonly controller: ControllerProgram;
  readonly #arguments: readonly string[];
  #child!: ChildProcess;

  private constructor(port: number, programArguments: readonly string[], controller: ControllerProgram) {
    this.port = port;
    this.controller = controller;
    this.#arguments = programArguments;
  }

  /** Starts Kafka with an empty log directory. `home` is the unpacked release or its folder of jars. */
  static async create(home: string, parent: string): Promise<KafkaProcess> {
    const directory = mkdtempSync(join(parent, 'kafka-'));
    const [port, controllerPort] = [await freePort(), await freePort()];
    const properties = join(directory, 'server.properties');
    writeFileSync(properties, configuration(directory, port, controllerPort));
    const controller = kafkaController(home);
    controller.format(properties);
    const kafka = new KafkaProcess(port, controller.command(properties).slice(1), controller);
    await kafka.start();
    return kafka;
  }

  /** Starts the process again after `stop`. */
  async start(): Promise<void> {
    const child = spawn('java', this.#arguments, { stdio: 'ignore' });
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    this.#child = child;
    await this.#answering();
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Stops Kafka cleanly and keeps its data. */
  stop(): Promise<void> {
    return this.#signal('SIGTERM');
  }

  /** Kills Kafka. */
  end(): Promise<void> {
    return this.#signal('SIGKILL');
  }

  async #signal(signal: NodeJS.Signals): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill(signal);
    await ended;
  }

  async #answering(): Promise<void> {
    const untilMs = performance.now() + START_LIMIT_MS;
    for (;;) {
      try {
        await negotiate({ host: '127.0.0.1', port: this.port });
        return;
      } catch (error) {
        if (performance.now() > untilMs || this.#child.exitCode !== null) {
          await this.end();
          throw new Error(`Apache Kafka did not start: ${(error as Error).message}`, { cause: error });
        }
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    }
  }
}

function classPathOf(home: string): string[] {
  const jars = existsSync(join(home, 'libs')) ? join(home, 'libs') : home;
  if (!existsSync(jars) || !readdirSync(jars).some((name) => name.startsWith('kafka_'))) {
    throw new Error(`${home} has no jars of Apache Kafka; name the directory of an unpacked release`);
  }
  return ['-cp', `${jars}/*`];
}

function kafkaController(home: string): ControllerProgram {
  const classPath = classPathOf(home);
  return {
    format: (startFile) => {
      const format = ['format', '--cluster-id', CLUSTER_ID, '--config', startFile];
      execFileSync('java', [...classPath, 'kafka.tools.StorageTool', ...format], { stdio: 'ignore' });
    },
    command: (startFile) => ['java', ...JVM_OPTIONS, ...classPath, 'kafka.Kafka', startFile],
  };
}

function configuration(directory: string, port: number, controllerPort: number): string {
  return [
    'process.roles=broker,controller',
    'node.id=1',
    `controller.quorum.voters=1@127.0.0.1:${controllerPort}`,
    `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    `advertised.listeners=PLAINTEXT://127.0.0.1:${port}`,
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    `log.dirs=${join(directory, 'data')}`,
    'offsets.topic.replication.factor=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'group.initial.rebalance.delay.ms=0',
    'message.max.bytes=16777216',
    'log.segment.delete.delay.ms=1',
    ...RETENTION_SETTINGS,
    COMPACTION_SETTING,
    '',
  ].join('\n');
}
