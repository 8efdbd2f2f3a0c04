import { accessSync, constants, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { setImmediate as nextRound } from 'node:timers/promises';
import { AdminError, orFailure } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { leaderConfigs } from '../../admin/configs.ts';
import { chosenPartitions } from '../../admin/partitions.ts';
import { Producer, type Delivery } from '../../admin/records/producer.ts';
import type { CodecName } from '../../admin/records/record_bytes.ts';
import { countText, durationText } from '../../base/figures.ts';
import { visibleText } from '../../base/visible_text.ts';
import type { ParsedClientOptions } from '../common/client_arguments.ts';
import type { Report, Session } from '../common/cluster_command.ts';
import { FAILED } from '../common/command_result.ts';
import { readError } from '../common/file_errors.ts';
import { hasIgnoredHangUp } from '../common/interruption.ts';
import type { Output } from '../common/output.ts';
import { Progress, warnDuringProgress } from '../common/progress.ts';
import { cannotRead } from '../common/text_file.ts';
import { afterGrace } from './grace.ts';
import { asUtf8, doubtAboutLines, InputLines, untilCutLine } from './input_lines.ts';
import { LineRecords, type LineOptions } from './line_records.ts';
import { openFile, type Streams } from './streams.ts';

export interface ProduceOptions extends ParsedClientOptions, LineOptions {
  readonly topic: string;
  readonly files: readonly string[];
  readonly compression: CodecName;
  readonly delimiter?: Buffer;
  readonly whole?: boolean;
  readonly timeout: number;
}

/** Sends the input up to its end, its first wrong line or Ctrl-C. The report always says what was acknowledged. */
export async function produce(
  cluster: ClusterClient,
  session: Session,
  streams: Streams,
  options: ProduceOptions,
): Promise<Report> {
  const { topic, files, compression, timeout: patienceMs } = options;
  const records = new LineRecords(options);
  for (const path of files) if (path !== '-') checkReadable(path);
  const warn = (sentence: string): void => warnDuringProgress(session.output, sentence);
  using producer = await Producer.open(cluster, topic, { compression, patienceMs, mayCreateTopic: true, warn });
  const interruption = session.interruption();
  afterGrace(interruption, LAST_WAIT_MS, () =>
    producer.giveUp(new AdminError('unavailable', 'interrupted before all records were acknowledged')),
  );
  const feed = new Feed(producer, records, options, session.output, AbortSignal.any([interruption, producer.failed]));
  const problems = new Set<string>();
  const noteProblem = (error: unknown): void => {
    if (!(error instanceof AdminError)) throw error;
    problems.add(error.message);
  };
  await feed.sendAll(streams).catch(noteProblem);
  await producer.flush().catch(noteProblem);
  for (const problem of problems) session.output.complain(`millrace: ${visibleText(problem)}\n`);

  const { acknowledged, deliveries: partitions, recordsInDoubt: inDoubt } = producer;
  const facts = { topic, read: feed.count, acknowledged, inDoubt, partitions };
  if (problems.size === 0) {
    const warnings = feed.ageMsMax > 0 ? await retentionWarnings(cluster, topic, partitions, feed.ageMsMax) : [];
    return { text: '', facts, warnings, note: `Produced ${countText(acknowledged, 'record')} to ${topic}.\n` };
  }
  const doubt = inDoubt === 0 ? '' : `; ${countText(inDoubt)} more may have been stored`;
  const note = `Stopped with ${countText(feed.count, 'record')} read and ${countText(acknowledged)} acknowledged${doubt}.\n`;
  // Partitions fail one by one, so resuming after that many lines could skip records.
  const mayHaveGaps = acknowledged > 0 && acknowledged < feed.count && producer.usedPartitions > 1;
  const gaps = mayHaveGaps ? 'The acknowledged ones need not be the first of the input.\n' : '';
  return { text: '', facts, note: note + gaps, exitCode: FAILED };
}

/** Retention goes by timestamps, so a copy of old records can look complete, and be gone some minutes later. */
async function retentionWarnings(
  cluster: ClusterClient,
  topic: string,
  deliveries: readonly Delivery[],
  ageMs: number,
): Promise<string[]> {
  const keys = ['retention.ms', 'cleanup.policy', 'message.timestamp.type'];
  const written = deliveries.map(({ partition }) => partition);
  const configs = await orFailure(
    chosenPartitions(cluster, topic, written).then((states) => leaderConfigs(cluster, states, keys)),
  );
  if (configs instanceof AdminError) return [];
  const retentionMs = configs
    .filter(([, policy, type]) => policy?.includes('delete') && type === 'CreateTime')
    .map(([retention]) => Number(retention ?? -1))
    .reduce((least, limitMs) => (limitMs < 0 ? least : Math.min(least, limitMs)), Infinity);
  if (ageMs <= retentionMs) return [];
  return [
    `topic ${topic} keeps records for ${durationText(retentionMs)}, but these are up to ${durationText(ageMs)} old, ` +
      'so they can be deleted at any moment; raise its retention.ms, or send them with --timestamp now',
  ];
}

/** A mistyped name must not leave half of the files sent. */
function checkReadable(path: string): void {
  try {
    accessSync(path, constants.R_OK);
  } catch (error) {
    throw readError(path, error as Error);
  }
  if (statSync(path).isDirectory()) throw new AdminError('invalid', cannotRead(path, 'EISDIR'));
}

/** Passes files to a producer, as fast as it takes them. */
class Feed {
  count = 0;
  /** The age of the oldest record when it was read. */
  ageMsMax = 0;
  readonly #producer: Producer;
  readonly #records: LineRecords;
  readonly #options: ProduceOptions;
  readonly #output: Output;
  readonly #stop: AbortSignal;
  #lineNumber = 1;

  constructor(producer: Producer, records: LineRecords, options: ProduceOptions, output: Output, stop: AbortSignal) {
    this.#producer = producer;
    this.#records = records;
    this.#options = options;
    this.#output = output;
    this.#stop = stop;
  }

  async sendAll(streams: Streams): Promise<void> {
    const { files, whole, delimiter } = this.#options;
    using progress = new Progress(this.#output, 'records produced');
    const paths = files.length === 0 ? ['-'] : files;
    for (const [at, path] of paths.entries()) {
      const input: ReturnType<Streams['input']> = path === '-' ? streams.input() : openFile(path);
      const name = path === '-' ? 'standard input' : path;
      if (input.isTTY) this.#output.complain('Type records, and end with Ctrl-D.\n');
      try {
        addAbortSignal(this.#stop, input);
        await (input.isTTY ? this.#send(untilCutLine(input), null) : this.#send(input, progress));
      } catch (error) {
        this.#producer.failed.throwIfAborted();
        if (this.#stop.aborted && input.isTTY && !whole && at === paths.length - 1) return;
        if (this.#stop.aborted) throw new AdminError('invalid', `interrupted before the end of ${name}`);
        const place = whole ? name : `${name}, ${delimiter ? 'record' : 'line'} ${this.#lineNumber}`;
        if (error instanceof AdminError) {
          const lacksPartition = error.kind === 'not-found' && this.#options.partition === undefined;
          const advice = lacksPartition ? '; add partitions to it, or use --repartition' : '';
          throw new AdminError(error.kind, `${place}: ${error.message}${advice}`);
        }
        const { syscall } = error as NodeJS.ErrnoException;
        throw syscall === undefined ? error : readError(name, error as Error);
      }
    }
  }

  async #send(input: AsyncIterable<Buffer>, progress: Progress | null): Promise<void> {
    const delimiter = this.#options.whole ? 'whole' : (this.#options.delimiter ?? 'lines');
    const lines = new InputLines(delimiter);
    let seemsText = delimiter === 'lines';
    this.#lineNumber = 1;
    for await (const chunk of seemsText ? asUtf8(input) : input) {
      const doubt = seemsText ? doubtAboutLines(chunk) : null;
      if (doubt !== null) {
        seemsText = false;
        warnDuringProgress(this.#output, doubt);
      }
      lines.add(chunk);
      await this.#sendLines(lines);
      progress?.show(this.#producer.acknowledged, null);
    }
    // Ctrl-C also ends the writer of a pipe, perhaps within a record. Node reports the end of the pipe first, and the
    // signal in the same round of the event loop or in the next.
    await nextRound();
    await nextRound();
    lines.finish();
    const mayBeCut = input instanceof Socket && hasIgnoredHangUp();
    if (mayBeCut && lines.next()) {
      throw new AdminError('invalid', 'SIGHUP may have ended the writer within this record, so it was not sent');
    }
    await this.#sendLines(lines);
  }

  async #sendLines(lines: InputLines): Promise<void> {
    for (let isDone = false; !isDone; await this.#producer.send()) isDone = this.#appendLines(lines);
  }

  /** Returns false if the producer is full before the last line. */
  #appendLines(lines: InputLines): boolean {
    this.#stop.throwIfAborted();
    const nowMs = Date.now();
    for (; !this.#producer.isFull; this.#lineNumber++) {
      if (!lines.next()) return true;
      const record = this.#records.recordOf(lines, nowMs);
      if (record === null) continue;
      this.#producer.append(record);
      this.count++;
      if (record.timestamp >= 0) this.ageMsMax = Math.max(this.ageMsMax, nowMs - record.timestamp);
    }
    return false;
  }
}

/** Time after Ctrl-C in which records can still be acknowledged. */
const LAST_WAIT_MS = 5000;
