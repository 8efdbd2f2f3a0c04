/** Runs Apache Kafka's command line tools one after the other in the same Java process (`foreign/KafkaTools.java`). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  BrokerProcess,
  brokerKind,
  ChildProgram,
  launchWithArguments,
  type BrokerOptions,
} from '../processes/broker_process.ts';
import { freePort } from '../processes/kafka_process.ts';
import { isKafka43, kafkaRelease } from '../processes/kafka_release.ts';
import { ForeignProcess } from './foreign_process.ts';
import { javaOptions, runTool, type ToolOptions, type ToolRun } from './runtimes.ts';

/** The classes behind the scripts in Kafka's bin directory. */
const classes = {
  'kafka-acls': 'org.apache.kafka.tools.AclCommand',
  'kafka-broker-api-versions': 'org.apache.kafka.tools.BrokerApiVersionsCommand',
  'kafka-client-metrics': 'org.apache.kafka.tools.ClientMetricsCommand',
  'kafka-cluster': 'org.apache.kafka.tools.ClusterTool',
  'kafka-configs': isKafka43 ? 'kafka.admin.ConfigCommand' : 'org.apache.kafka.tools.ConfigCommand',
  'kafka-console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'kafka-console-producer': 'org.apache.kafka.tools.ConsoleProducer',
  'kafka-console-share-consumer': 'org.apache.kafka.tools.consumer.ConsoleShareConsumer',
  'kafka-consumer-groups': 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'kafka-consumer-perf-test': 'org.apache.kafka.tools.ConsumerPerformance',
  'kafka-delegation-tokens': 'org.apache.kafka.tools.DelegationTokenCommand',
  'kafka-delete-records': 'org.apache.kafka.tools.DeleteRecordsCommand',
  'kafka-dump-log': 'org.apache.kafka.tools.DumpLogSegments',
  'kafka-features': 'org.apache.kafka.tools.FeatureCommand',
  'kafka-get-offsets': 'org.apache.kafka.tools.GetOffsetShell',
  'kafka-groups': 'org.apache.kafka.tools.GroupsCommand',
  'kafka-leader-election': 'org.apache.kafka.tools.LeaderElectionCommand',
  'kafka-log-dirs': 'org.apache.kafka.tools.LogDirsCommand',
  'kafka-metadata-quorum': 'org.apache.kafka.tools.MetadataQuorumCommand',
  'kafka-producer-perf-test': 'org.apache.kafka.tools.ProducerPerformance',
  'kafka-reassign-partitions': 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  'kafka-replica-verification': 'org.apache.kafka.tools.ReplicaVerificationTool',
  'kafka-share-consumer-perf-test': 'org.apache.kafka.tools.ShareConsumerPerformance',
  'kafka-share-groups': 'org.apache.kafka.tools.consumer.group.ShareGroupCommand',
  'kafka-storage': 'kafka.tools.StorageTool',
  'kafka-streams-application-reset': 'org.apache.kafka.tools.StreamsResetter',
  'kafka-streams-groups': 'org.apache.kafka.tools.streams.StreamsGroupCommand',
  'kafka-topics': 'org.apache.kafka.tools.TopicCommand',
  'kafka-transactions': 'org.apache.kafka.tools.TransactionsCommand',
  'kafka-verifiable-consumer': 'org.apache.kafka.tools.VerifiableConsumer',
  'kafka-verifiable-producer': 'org.apache.kafka.tools.VerifiableProducer',
  // Not a tool of Kafka, but it can share their process.
  'transactions/JavaTakeovers.java': 'JavaTakeovers',
} as const;

export type KafkaTool = keyof typeof classes;

export class KafkaTools implements AsyncDisposable {
  /** Arguments put before those of each call: `--bootstrap-server` and the address of the test's broker. */
  bootstrap: readonly string[] = [];
  readonly #machine = new ForeignProcess('java', [...javaOptions, 'KafkaTools']);

  /** Runs a tool against the test's broker and returns its output. Fails if the tool fails. */
  async run(tool: KafkaTool, ...toolArguments: readonly string[]): Promise<string> {
    return this.#succeed(tool, [...this.bootstrap, ...toolArguments]);
  }

  /** Like `run`, with `input` on the tool's standard input. */
  async feed(tool: KafkaTool, input: string, ...toolArguments: readonly string[]): Promise<string> {
    return this.#succeed(tool, [...this.bootstrap, ...toolArguments], input);
  }

  /** Like `run`, but without the broker's address. */
  async runBare(tool: KafkaTool, ...toolArguments: readonly string[]): Promise<string> {
    return this.#succeed(tool, toolArguments);
  }

  /** Runs a tool that must fail and returns everything it prints. */
  async fail(tool: KafkaTool, ...toolArguments: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#call(tool, [...this.bootstrap, ...toolArguments]);
    if (code === 0) throw new Error(`${tool} ${toolArguments.join(' ')} succeeded:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#machine[Symbol.asyncDispose]();
  }

  async #succeed(tool: KafkaTool, toolArguments: readonly string[], input = ''): Promise<string> {
    const { code, stdout, stderr } = await this.#call(tool, toolArguments, input);
    if (code !== 0) throw new Error(`${tool} ${toolArguments.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  async #call(tool: KafkaTool, toolArguments: readonly string[], input = ''): Promise<ToolRun> {
    return (await this.#machine.order({ tool: classes[tool], arguments: toolArguments, input })) as ToolRun;
  }
}

/** Runs a tool in a Java process of its own. Needed for tools that print their last lines when the process ends. */
export async function runKafkaTool(
  tool: KafkaTool,
  toolArguments: readonly string[],
  options: ToolOptions = {},
): Promise<ToolRun> {
  return runTool('java', [...javaOptions, classes[tool], ...toolArguments], options);
}

/** Starts a tool that runs until it is stopped. */
export function launchKafkaTool(tool: KafkaTool, toolArguments: readonly string[]): ChildProgram {
  return new ChildProgram({ program: 'java', arguments: [...javaOptions, classes[tool], ...toolArguments] });
}

/** Starts a broker that also has a controller listener, on another port. */
export async function startWithController(options: BrokerOptions = {}): Promise<BrokerProcess> {
  // Apache Kafka always has a controller listener.
  if (brokerKind === 'kafka') return BrokerProcess.start(options);
  // The port must be known before the start, because the voters are stored before ports are opened.
  const listeners = `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${await freePort()}`;
  const overrides = { listeners, 'controller.listener.names': 'CONTROLLER', ...options.overrides };
  return BrokerProcess.start({ ...options, overrides });
}

/**
 * Formats a log directory for Millrace with feature levels that the tests' Apache Kafka knows, so that it can open it.
 */
export async function formatForKafka(dataDirectory: string): Promise<void> {
  await using program = launchWithArguments(['format', '-d', dataDirectory, '--release-version', kafkaRelease]);
  const { code } = await program.end();
  if (code !== 0) throw new Error(`millrace format exited with ${code}:\n${program.output}`);
}

export function controllerAddress(broker: BrokerProcess): string {
  const said =
    brokerKind === 'kafka' ? readFileSync(join(broker.dataDirectory, 'server.properties'), 'utf8') : broker.output;
  const found = /CONTROLLER:\/\/(127\.0\.0\.1:\d+)/.exec(said) ?? /(127\.0\.0\.1:\d+) \(CONTROLLER\)/.exec(said);
  if (found === null) throw new Error(`found no controller listener in:\n${said}`);
  return found[1] as string;
}

/** Splits an output into lines, without empty ones and without spaces at the ends. */
export const linesOf = (output: string): string[] =>
  output
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
