import { once } from 'node:events';
import { AdminError, orFailure } from '../../admin/admin_error.ts';
import { agreedTopics, furtherPartitionsIn } from '../../admin/agreed_topics.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { leaderConfigs } from '../../admin/configs.ts';
import { findCoordinator } from '../../admin/coordinators.ts';
import { findCuts } from '../../admin/offset_epochs.ts';
import {
  checkSameTopics,
  chosenOf,
  existingTopics,
  partitionName,
  partitionsOf,
  type TopicMetadata,
} from '../../admin/partitions.ts';
import {
  COMMITTED_START,
  cutWarning,
  deletionWarning,
  enterEpoch,
  type ReadPosition,
} from '../../admin/read_position.ts';
import type { ReadRange } from '../../admin/records/fetched_records.ts';
import { GroupMember, type Assignment } from '../../admin/records/group_member.ts';
import { noteEnds, offsetsOf, rangesOf, withEpochs, type Position } from '../../admin/records/read_ranges.ts';
import { RecordReader, type ReaderOptions } from '../../admin/records/record_reader.ts';
import type { TopicPartition } from '../../admin/shapes/topics.ts';
import { countText } from '../../base/figures.ts';
import { shellWords } from '../../base/shell_words.ts';
import { visibleText } from '../../base/visible_text.ts';
import type { ParsedClientOptions } from '../common/client_arguments.ts';
import type { Session } from '../common/cluster_command.ts';
import { afterGrace } from './grace.ts';
import { formatterOf, type FormatOptions } from './record_formats.ts';
import { RecordPrinter } from './record_printer.ts';
import type { Streams } from './streams.ts';

export interface ConsumeOptions extends ParsedClientOptions, FormatOptions {
  readonly topics: readonly string[];
  readonly partition?: readonly number[];
  readonly group?: string;
  readonly from?: Position;
  readonly offset?: number;
  readonly last?: number;
  readonly exit?: boolean;
  readonly until?: number;
  readonly untilOffset?: number;
  readonly count?: number;
  readonly uncommitted?: boolean;
  readonly timeout: number;
}

/** One run of the command. */
interface Reading extends ReaderOptions {
  readonly cluster: ClusterClient;
  /** As they were when the command began. */
  readonly topics: readonly TopicMetadata[];
  readonly printer: RecordPrinter;
  readonly signal: AbortSignal;
  readonly interruption: AbortSignal;
  readonly group: string | undefined;
  readonly from: Position;
  /** For `--from end`: the first end that this run has seen of each partition. A later one would skip the records in between. */
  readonly firstEnds: Map<string, ReadPosition>;
  readonly until: readonly Position[];
  /** For `--until` in a group, which must not commit past a record that it leaves out. */
  readonly endTimeMs: number | undefined;
  /** Writes a line to standard error. */
  readonly tell: (sentence: string) => void;
}

/** Prints records, and returns the exit code. */
export async function consume(
  cluster: ClusterClient,
  session: Session,
  streams: Streams,
  options: ConsumeOptions,
): Promise<number> {
  const stream = streams.output();
  const format = formatterOf(options, stream.isTTY === true);
  const bounds = boundsOf(options);
  const topics = await agreedTopics(cluster, options.topics, options.timeout, 'Read');
  const interruption = session.interruption();
  const printer = new RecordPrinter(stream, format, options.count ?? Infinity, interruption, periodOf(options));
  const tell = (sentence: string): void => session.output.complain(`${visibleText(sentence)}\n`);
  const reading: Reading = {
    cluster,
    printer,
    interruption,
    tell,
    ...bounds,
    group: options.group,
    endTimeMs: options.group === undefined ? undefined : options.until,
    firstEnds: new Map(),
    topics,
    signal: printer.ended,
    readsUncommitted: options.uncommitted === true,
    patienceMs: options.timeout,
    warn: (sentence) => tell(`warning: ${sentence}`),
  };
  const hasEnd = reading.until.length > 0 || options.count !== undefined;
  if (stream.isTTY && !hasEnd) tell('Reading until Ctrl-C; with -e, it stops at the end.');
  await (options.group === undefined ? readAlone(reading, options) : readInGroup(reading, options.group, options));
  // The next command of a script may delete what this one was to save.
  if (hasEnd && interruption.aborted) throw new AdminError('invalid', 'interrupted before the end');
  if (hasEnd && printer.isCutOff) throw new AdminError('invalid', 'standard output was closed before the end');
  return 0;
}

function boundsOf({
  from = 'start',
  offset,
  last,
  exit,
  until,
  untilOffset,
}: ConsumeOptions): Pick<Reading, 'from' | 'until'> {
  if (untilOffset !== undefined && untilOffset < (offset ?? 0)) {
    throw new AdminError('invalid', '--until-offset is before --offset');
  }
  if (until !== undefined && typeof from === 'object' && 'timeMs' in from && until < from.timeMs) {
    throw new AdminError('invalid', '--until is before --from');
  }
  const limits: Position[] = exit || until !== undefined ? ['end'] : [];
  if (untilOffset !== undefined) limits.push({ offset: untilOffset });
  return { from: offset !== undefined ? { offset } : last !== undefined ? { last } : from, until: limits };
}

/** Returns whether a timestamp is wanted. Records of the period can lie behind newer ones, where no index finds them. */
function periodOf({ from, until, group }: ConsumeOptions): (timeMs: number) => boolean {
  if (until === undefined || group !== undefined) return () => true;
  const fromMs = typeof from === 'object' && 'timeMs' in from ? from.timeMs : 0;
  return (timeMs) => timeMs < 0 || (fromMs <= timeMs && timeMs < until);
}

async function readAlone(reading: Reading, { topics, partition }: ConsumeOptions): Promise<void> {
  const { cluster, until, signal } = reading;
  const found = new Map(reading.topics.map((topic) => [topic.name, topic]));
  const chosen = Array.from(new Set(topics), (name) => chosenOf(found.get(name)!, partition));
  const ranges = await findRanges(reading, chosen.flat(), []);
  const counts = new Map(chosen.map((all) => [all[0]!.topic, all.length]));
  using reader = new RecordReader(cluster, ranges, {
    ...reading,
    followsBeyond: until.length === 0 && !partition ? counts : undefined,
  });
  for await (const records of reader) await reading.printer.print(records, signal, () => {});
  // A file system such as NFS may report a full disk only now.
  if (!reading.interruption.aborted) await reading.printer.sync();
  const isCopy = until.length === 1 && until[0] === 'end' && !signal.aborted;
  if (!isCopy) return;
  const outcome = await orFailure(warnOfCompaction(reading, ranges));
  if (outcome instanceof AdminError && outcome.kind === 'unavailable') {
    reading.warn?.(`cannot check whether compaction has removed keys before they were read: ${outcome.message}`);
  }
}

/** If a key is written again meanwhile, compaction can remove its old record, and the new one lies behind the end. */
async function warnOfCompaction(reading: Reading, ranges: readonly ReadRange[]): Promise<void> {
  const { cluster, tell } = reading;
  const ends = await offsetsOf(cluster, ranges, 'end', reading);
  const grown = new Set(ranges.filter(({ endOffset }, at) => endOffset < ends[at]!).map(({ topic }) => topic));
  if (grown.size === 0) return;
  const partitions = (await existingTopics(cluster, [...grown])).flatMap(partitionsOf);
  const policies = await leaderConfigs(cluster, partitions, ['cleanup.policy']);
  const compacted = partitions.filter((_, at) => policies[at]![0]?.includes('compact'));
  for (const topic of new Set(compacted.map((one) => one.topic))) {
    tell(
      `warning: the compacted topic ${topic} was written to meanwhile, so the output can lack keys; ` +
        'for a complete copy, stop its producers',
    );
  }
}

async function readInGroup(reading: Reading, groupId: string, { timeout }: ConsumeOptions): Promise<void> {
  const { cluster, topics, signal, printer, tell, warn } = reading;
  const member = new GroupMember(cluster, groupId, topics, timeout, { warn, sync: () => printer.sync() });
  const tooLate = `group ${groupId} has rebalanced before the last commit, so some records will be read again`;
  afterGrace(reading.interruption, LAST_COMMIT_MS, () => void member.leave(0));
  afterGrace(reading.interruption, SILENT_WAIT_MS, () =>
    tell(`Waiting to commit and leave group ${groupId}; another Ctrl-C stops at once.`),
  );
  // A partition without an offset can come to this member much later. One that is unavailable now must not prevent the join.
  const all = topics.flatMap((topic) => chosenOf(topic));
  if (reading.from === 'end') await orFailure(noteEnds(cluster, all, reading.firstEnds, reading));
  tell(`Joining group ${groupId}, which commits what is written out.`);
  await cluster.retrying(() => checkCoordinator(reading, groupId), timeout);
  try {
    for (let assignment; (assignment = await member.join(signal)) !== null;) {
      let isCommitted: boolean;
      try {
        if (!(await readAssignment(reading, member, assignment))) continue;
      } finally {
        isCommitted = await member.commit();
      }
      const isOver = signal.aborted || !assignment.revoked.aborted;
      if (isOver && !isCommitted) throw new AdminError('conflict', tooLate);
      if (isOver) return;
      if (!isCommitted) tell(`warning: ${tooLate}`);
    }
  } finally {
    await member.leave();
  }
}

/** Rejects as unavailable while the coordinator lacks a partition. It would neither assign that partition nor accept its commits. */
async function checkCoordinator({ cluster, topics, signal }: Reading, groupId: string): Promise<void> {
  if (signal.aborted) return;
  // The coordinator would never agree on a topic that was deleted meanwhile.
  await checkSameTopics(cluster, topics);
  const byName = new Map(topics.map((topic) => [topic.name, topic]));
  const known = await cluster.metadataAt(await findCoordinator(cluster, 'group', groupId, 'Read'), [...byName.keys()]);
  const old = known.topics.find((own) => furtherPartitionsIn(byName.get(own.name!)!, own) !== null);
  if (old === undefined) return;
  throw new AdminError('unavailable', `not all brokers know the latest change of topic ${old.name} or of its ACLs yet`);
}

/** Returns false if the member must join again before it can read. */
async function readAssignment(
  reading: Reading,
  member: GroupMember,
  { partitions, revoked }: Assignment,
): Promise<boolean> {
  const { cluster, until, printer } = reading;
  const signal = AbortSignal.any([reading.signal, revoked]);
  // Any other start must be committed before a rebalance, because the next owner could choose a later one.
  const waitSignal = reading.from === 'start' ? signal : reading.signal;
  const committed = await member.committed(partitions, waitSignal);
  if (committed === null) return true;
  const ranges = await findRanges({ ...reading, signal: waitSignal }, partitions, committed, member);
  // After that signal there may be no ranges, and `Assigned` would claim that the start is committed.
  if (ranges.length < partitions.length) return true;
  const fresh = ranges.filter((_, at) => committed[at] === null);
  // If no record followed a cut, the old commit would stay, and other clients would skip the records up to it.
  const cut = ranges.filter(({ offset }, at) => offset < (committed[at]?.offset ?? 0));
  // Each commit also stores the first partition count, which a reset or another client may have erased.
  for (const range of reading.from === 'start' ? [...fresh, ...cut] : ranges) member.mark(range, { isStart: true });
  // Without this commit, a run after a crash would apply `--from` again, and skip the records in between.
  if (reading.from !== 'start' && !(await member.commitStart())) return false;
  reading.tell(
    `Assigned ${countText(ranges.length, 'partition')}, ${countText(ranges.length - fresh.length)} with a committed offset.`,
  );
  const mark = (range: ReadRange): void => member.mark(range);
  using reader = new RecordReader(cluster, ranges, { ...reading, signal, moved: mark });
  for await (const records of reader) await printer.print(records, signal, mark);
  if (until.length === 0 && !signal.aborted) await once(signal, 'abort');
  while (await member.expectsAssignment(signal)) await cluster.pause(ASSIGNMENT_PAUSE_MS);
  return true;
}

/** Moves a position forward to the start of its log, because a commit below that could make other clients jump to the end. */
function withinLog({ warn }: Reading, partition: TopicPartition, position: ReadPosition, start: number): ReadPosition {
  if (position.offset >= start) return position;
  warn?.(deletionWarning(partitionName(partition), position.offset, start));
  const moved = { ...position };
  enterEpoch(moved, -1);
  return { ...moved, offset: start };
}

/** Moves positions back to where their logs were cut. A fetch tells that too, but none is sent from the end or beyond it. */
async function backToCuts(
  { cluster, signal, patienceMs, warn }: Reading,
  partitions: readonly TopicPartition[],
  positions: readonly (ReadPosition | null)[],
): Promise<(ReadPosition | null)[]> {
  const commits = positions.map((one, at) => ({
    ...partitions[at]!,
    committed: one?.offset ?? 0,
    leaderEpoch: one?.offset === COMMITTED_START ? -1 : (one?.lastEpoch ?? -1),
    trail: one?.trail ?? [],
  }));
  const cuts = await cluster.retrying(() => findCuts(cluster, signal.aborted ? [] : commits), patienceMs);
  for (const [one, cut] of cuts) warn?.(cutWarning(partitionName(one), cut));
  return commits.map((one, at) => cuts.get(one) ?? positions[at] ?? null);
}

/** Waits for partitions without a leader, and returns no ranges once the signal has aborted. */
async function findRanges(
  reading: Reading,
  partitions: readonly TopicPartition[],
  committed: readonly (ReadPosition | null)[],
  member?: GroupMember,
): Promise<ReadRange[]> {
  const { cluster, group, from, firstEnds, until, signal, patienceMs } = reading;
  const adviceFor = group === undefined ? undefined : (one: TopicPartition) => resetAdvice(group, one);
  const names = new Set(partitions.map(({ topic }) => topic));
  const topics = reading.topics.filter(({ name }) => names.has(name));
  const fresh = partitions.filter((_, at) => !committed[at]);
  if (from === 'end') await cluster.retrying(() => noteEnds(cluster, fresh, firstEnds, reading), patienceMs);
  const known = partitions.map(
    (one, at) => committed[at] ?? (member?.isAdded(one) ? { offset: 0 } : (firstEnds.get(partitionName(one)) ?? null)),
  );
  let positions = await backToCuts(reading, partitions, known);
  return cluster.retrying(async () => {
    if (signal.aborted) return [];
    const starts = await offsetsOf(cluster, partitions, 'start', reading);
    // A further attempt begins with these positions, so that it repeats no warning.
    positions = positions.map((one, at) => {
      if (one?.offset === COMMITTED_START) return { offset: starts[at]! };
      // The reader moves an unchanged commit past deleted records, and has the new position committed.
      return one === null || one === committed[at] ? one : withinLog(reading, partitions[at]!, one, starts[at]!);
    });
    const needsLookup = from !== 'start' && positions.includes(null);
    const fallbacks = needsLookup ? await offsetsOf(cluster, partitions, from, reading) : starts;
    const offsets = positions.map((position, at) => position?.offset ?? fallbacks[at]!);
    const ranges = await rangesOf(cluster, partitions, offsets, starts, until, reading, adviceFor);
    await checkSameTopics(cluster, topics);
    return withEpochs(
      cluster,
      ranges.map((range, at) => ({ ...range, ...positions[at], endTimeMs: reading.endTimeMs })),
      true,
    );
  }, patienceMs);
}

function resetAdvice(group: string, { topic, partition }: TopicPartition): string {
  const command = shellWords(['millrace', 'group', 'reset', group, '-t', `${topic}:${partition}`, '--to-earliest']);
  return `to move group ${group} back without skipping a record, stop its members and run: ${command}`;
}

const ASSIGNMENT_PAUSE_MS = 500;
const LAST_COMMIT_MS = 10_000;
const SILENT_WAIT_MS = 2000;
