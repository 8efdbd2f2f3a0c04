import { logConfigDefaults, type LogConfig } from '../../../src/log/log_config.ts';
import { LogFailure } from '../../../src/log/log_failure.ts';
import { recoverLog } from '../../../src/log/log_recovery.ts';
import type { PartitionLog } from '../../../src/log/partition_log.ts';
import type { AppendSink } from '../../../src/partition/append_queue.ts';
import { LeaderPartition, type LeaderHost } from '../../../src/partition/leader_partition.ts';
import { FROM_CLIENT } from '../../../src/partition/append_origin.ts';
import { LeaderTools } from '../../../src/partition/leader_tools.ts';
import { DiskError } from '../../../src/port/disk.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { LogRetention } from '../../../src/shard/replicas/log_retention.ts';
import { Replica } from '../../../src/shard/replicas/replica.ts';
import { alwaysBlock } from '../../log/always_block.ts';
import { inArena, makeBatch } from '../../log/batches.ts';
import { endOf } from '../../log/producer_model.ts';
import { withoutFollowers } from '../../partition/fake_replication.ts';
import { plainLeader, soleLeadership } from '../../partition/leader_machine.ts';
import type { Finding } from '../checkers/checkers.ts';
import { batchesIn, RetentionModel, retentionRules } from '../checkers/retention_model.ts';
import type { DiskOperation } from '../ports/disk_faults.ts';
import { readLog } from '../checkers/log_model.ts';
import { drawDiskOptions } from '../options.ts';
import { PartitionMemory } from '../partition_memory.ts';
import { allEndings, ProcessLife, type Ending, type Lives } from '../process_life.ts';
import { nodeConfig, roomySettings } from '../product.ts';
import type { Suite, SuiteOutcome } from '../run.ts';
import { SimClock } from '../ports/sim_clock.ts';
import { SimDisk } from '../ports/sim_disk.ts';
import { SimEntropy } from '../ports/sim_entropy.ts';
import { simKernels } from '../ports/sim_kernels.ts';
import { SimLog } from '../ports/sim_log.ts';
import { SlowReader } from '../clients/slow_reader.ts';
import type { World } from '../ports/world.ts';

const directory = '/data/t-0';

interface RetentionRunOptions {
  readonly actions: number;
  readonly segmentBytes: number;
  readonly fileDeleteDelayMs: number;
  /** True if the flush policy is `acknowledged`. */
  readonly acknowledgesDurable: boolean;
  readonly readerPauseMsMax: number;
}

/**
 * Removes records from one log while producers write and slow consumers read, in processes that are killed or lose
 * power in any disk call. A simple model says which records must be left, and where the log begins.
 */
export const retentionSuite: Suite = {
  name: 'retention',
  title: 'removes old records by retention and DeleteRecords, with slow readers and crashes (I1, I2, I4, I6, I19)',

  run(world: World): SuiteOutcome {
    const { random } = world;
    const options: RetentionRunOptions = {
      actions: random.between(10, 80),
      segmentBytes: random.pick([400, 1000, 3000]),
      fileDeleteDelayMs: random.pick([0, 30, 60_000]),
      acknowledgesDurable: random.chance(0.5),
      readerPauseMsMax: random.pick([1, 10, 60]),
    };
    const storage = new SimDisk(world, drawDiskOptions(random, ['/data']));
    const model = new RetentionModel();
    const findings: Finding[] = [];
    const counts: Record<string, number> = {};
    const lives: Lives = { world, storage, findings, counts };
    storage.faults.killing = (operation, path) => {
      const isRemoval = operation === 'rename' || operation === 'unlink' || path.includes('.start');
      if (isRemoval) counts['diedInRemoval'] = (counts['diedInRemoval'] ?? 0) + 1;
    };
    const chosen = Array.from({ length: random.between(2, 6) }, () => random.pick(allEndings));
    for (const ending of [...chosen, 'clean'] as const) {
      if (findings.length === 0) new Life(lives, model, options, ending).runToEnd();
    }
    return {
      options: { ...options, endings: chosen, disk: storage.options },
      findings,
      counts: { ...counts, ...storage.faults.struck },
    };
  },
};

/** One process that leads the partition for a while. */
class Life extends ProcessLife implements LeaderHost, AppendSink {
  readonly #model: RetentionModel;
  readonly #options: RetentionRunOptions;
  readonly #memory = new PartitionMemory();
  /** What can happen to the log, and how often. Each event tells the model what it may change. */
  readonly #events: readonly (readonly [weight: number, event: () => void])[] = [
    [50, () => this.#append()],
    [5, () => this.#sendAgain()],
    [10, () => this.#flush()],
    [8, () => this.#roll()],
    [12, () => this.#expire()],
    [8, () => this.#deleteRecords()],
    [7, () => this.#writeCheckpoints()],
  ];
  #log!: PartitionLog;
  #leader!: LeaderPartition;
  #replica!: Replica;
  #retention!: LogRetention;
  /** Appends that were not answered yet, by `ref`: their memory, and the offset after them. */
  readonly #appends = new Map<number, { readonly bytes: Uint8Array; readonly end: number }>();
  #lastRef = 0;

  constructor(lives: Lives, model: RetentionModel, options: RetentionRunOptions, ending: Ending) {
    super(lives, ending, options.actions, [1, 'the log']);
    this.#model = model;
    this.#options = options;
  }

  protected override open(): void {
    this.#armDeath();
    this.#prepareDirectory();
    const log = this.#openLog();
    if (log === null) return;
    this.#log = log;
    this.#lead(log);
    this.note(this.#model.recovered(readLog(this.storage, directory), log.logStartOffset, log.logEndOffset));
    this.#model.isClean = false;
    this.#compareProducers(true);
    for (let reader = 0; reader < 2; reader++) this.#beginReading(reader + 2);
    this.#armErrors();
    this.#next();
  }

  protected override crashed(power: boolean): void {
    this.#model.crashed(power);
  }

  #prepareDirectory(): void {
    const { disk } = this;
    disk.makeDirectory(directory);
    const file = disk.open(`${directory}/partition.metadata`, 'write');
    if (!(file instanceof DiskError)) file.close();
    disk.syncDirectory('/data');
    disk.syncDirectory('/');
    // Apache Kafka deletes these files when it opens the directory.
    const names = this.#model.isClean && this.random.chance(0.3) ? disk.list(directory) : [];
    if (names instanceof DiskError) return;
    for (const { name } of names) if (name.endsWith('.deleted')) disk.unlink(`${directory}/${name}`);
  }

  #openLog(): PartitionLog | null {
    const { disk, clock } = this;
    const { recoveryPoint, logStartCheckpoint: logStartOffset, isClean } = this.#model;
    const { segmentBytes, fileDeleteDelayMs } = this.#options;
    const config: LogConfig = { ...logConfigDefaults, segmentBytes, fileDeleteDelayMs, indexIntervalBytes: 100 };
    if (!isClean) {
      const recovery = { directory, config, recoveryPoint, logStartOffset };
      const { failure } = recoverLog(recovery, { disk, kernels: simKernels, clock });
      this.count('recovered');
      if (failure !== null) this.find(retentionRules.recovery, JSON.stringify(failure));
    }
    const entropy = new SimEntropy(this.random.fork());
    const log = this.#memory.openLog(
      { disk, clock, entropy, directory, config, logStartOffset, recoveryPoint },
      isClean,
    );
    if (!(log instanceof LogFailure)) return log;
    this.find(retentionRules.recovery, log.toString());
    return null;
  }

  #lead(log: PartitionLog): void {
    const { row } = this.#memory;
    const publish = (start: number, end: number, highWatermark: number, stable: number, activeBytes: number): void => {
      row.logStartOffset = start;
      row.localLogStartOffset = start;
      row.logEndOffset = end;
      row.activeSegmentBytes = activeBytes;
      row.lastStableOffset = stable;
      row.highWatermark = highWatermark;
      row.publish();
    };
    const { acknowledgesDurable } = this.#options;
    const tools = new LeaderTools(simKernels, withoutFollowers);
    const config = { ...plainLeader, acknowledgesDurable };
    this.#leader = new LeaderPartition(this.#memory.slot, log, 0, config, { publish }, tools, this);
    const identity = { slot: this.#memory.slot, topic: 't', topicId: '', partition: 0, logDirectory: 0, directory };
    this.#leader.assign(soleLeadership);
    this.#replica = new Replica(identity, row, soleLeadership, nodeConfig('node', roomySettings).topics.config);
    this.#replica.log = log;
    this.#replica.leader = this.#leader;
    const times = { initialTaskDelayMs: 0, retentionCheckIntervalMs: 0 };
    this.#retention = new LogRetention(times, this.clock, new SimLog(this.world, 'shard'), {
      mayRemoveRecords: () => true,
      needsSpace: () => false,
      all: () => [this.#replica].values(),
      isOurs: () => true,
      openLogs: () => {},
      fail: () => {},
    });
  }

  #beginReading(thread: number): void {
    const shard = this.process.createThread(thread);
    shard.failed = ({ message, stack }) => this.find('a reader threw', `${message}\n${stack}`);
    const clock = new SimClock(shard, this.wall);
    const disk = this.storage.portFor(shard);
    const reader = this.#memory.reader({
      disk,
      clock,
      policy: alwaysBlock,
      directoryOf: () => directory,
      segmentsMax: 2,
    });
    new SlowReader({
      memory: this.#memory,
      reader,
      model: this.#model,
      clock,
      random: this.random.fork(),
      pauseMsMax: this.#options.readerPauseMsMax,
      find: (findings) => this.note(findings),
      count: (event) => this.count(event),
    }).begin();
  }

  /** Chooses the disk call in which the process dies. It may be one of the opening. */
  #armDeath(): void {
    if (!this.ending.endsWith('in a call')) return;
    const { random } = this;
    const operations = random.pick<readonly DiskOperation[]>([
      [],
      ['rename'],
      ['unlink'],
      ['open', 'syncDirectory'],
      ['write', 'sync', 'truncate'],
    ]);
    const after = random.between(0, random.pick([5, 60, 300]));
    this.storage.faults.arm({ operations, after, effect: { kind: 'kill', bytes: random.between(0, 500) } });
  }

  /** Lets some calls fail that a removal must survive. */
  #armErrors(): void {
    const { random } = this;
    const { faults } = this.storage;
    if (random.chance(0.2)) {
      faults.arm({ operations: ['open'], path: '.start', times: 3, effect: { kind: 'error', code: 'ENOSPC' } });
    }
    if (random.chance(0.2)) {
      const after = random.between(0, 10);
      faults.arm({ operations: ['syncDirectory'], after, times: 2, effect: { kind: 'error', code: 'EMFILE' } });
    }
  }

  #next(): void {
    if (this.isOver || this.hasFound) return;
    if (this.left-- <= 0) return this.#end();
    this.clock.schedule(this.random.fraction() * 5, () => {
      if (this.#leader.failure === null) this.#happen();
      this.#next();
    });
  }

  #happen(): void {
    let draw = this.random.fraction() * this.#events.reduce((sum, [weight]) => sum + weight, 0);
    const [, event] = this.#events.find(([weight]) => (draw -= weight) < 0)!;
    event();
    const { logStartOffset, segments } = this.#log;
    this.note(this.#model.sawStart(logStartOffset));
    if ((segments[1]?.baseOffset ?? Infinity) <= logStartOffset) {
      this.find(
        retentionRules.kept,
        `the segment ${segments[0]!.baseOffset} ends below the log start ${logStartOffset}`,
      );
    }
    if (!this.#log.isCommitting && !this.#log.hasStaged) this.#compareProducers(false);
  }

  #append(): void {
    const { random } = this;
    for (let left = random.between(1, 4); left > 0; left--) {
      const id = random.between(1, 3);
      const last = this.#model.producers().get(id);
      const baseSequence = last === undefined ? 0 : last.lastSequence + 1;
      // Some records are older than others, so that some segments expire early.
      const first = this.clock.wallMs() - random.pick([0, 0, 50, 500]);
      const batch = makeBatch({
        baseOffset: 0,
        timestamps: Array.from({ length: random.between(1, 3) }, () => first + random.between(0, 9)),
        valueBytes: random.between(0, 60),
        fill: random.between(0, 255),
        producer: { id, epoch: 0, baseSequence },
      });
      this.#send(batch);
    }
    this.#leader.commit();
  }

  /** Sends the last batch of a producer once more, as after a lost response. It must not be appended again. */
  #sendAgain(): void {
    const last = this.#model.lastOf(this.random.between(1, 3));
    if (last === null) return;
    const batch = this.#model.bytesAt(last.baseOffset).slice();
    const { stagedEndOffset } = this.#log;
    this.#send(batch);
    this.count('sentAgain');
    if (this.#log.stagedEndOffset > stagedEndOffset) {
      this.find(
        retentionRules.sequence,
        `the batch of offsets ${last.baseOffset} to ${endOf(last) - 1} was appended again`,
      );
    }
  }

  #send(batch: Uint8Array): void {
    const { memory, start, end } = inArena([batch]);
    const bytes = memory.bytes.subarray(start, end);
    const { stagedEndOffset } = this.#log;
    const ref = ++this.#lastRef;
    const acks = this.random.pick([-1, 1]);
    // The response to a batch that was already appended says nothing about later ones.
    this.#appends.set(ref, { bytes, end: 0 });
    this.#leader.append(memory, start, end, acks, FROM_CLIENT, this.clock.wallMs(), this, ref, 0);
    if (this.#log.stagedEndOffset === stagedEndOffset) return;
    const [staged] = batchesIn(bytes.slice());
    this.#model.staged(staged!);
    this.#appends.set(ref, { bytes, end: staged!.nextOffset });
  }

  appended(ref: number, _at: number, errorCode: number): void {
    const { bytes, end } = this.#appends.get(ref)!;
    this.#appends.delete(ref);
    bytes.fill(0xdb);
    if (errorCode !== ErrorCode.NONE) return;
    this.count('acknowledged');
    this.#model.acknowledged(end, this.#options.acknowledgesDurable);
  }

  #flush(): void {
    const { logEndOffset } = this.#log;
    this.#leader.flush((failure) => {
      if (failure === null) this.#model.flushed(logEndOffset);
    });
  }

  #roll(): void {
    if (this.#log.isCommitting || this.#log.hasStaged) return;
    this.#log.roll();
    this.#leader.segmentsChanged();
  }

  /** Checks the retention with new configs. */
  #expire(): void {
    const { random } = this;
    const log = this.#log;
    if (log.isStartRising) return;
    const rules = { retentionMs: random.pick([-1, 20, 100, 400]), retentionBytes: random.pick([-1, -1, 0, 700, 4000]) };
    this.#replica.topicConfig = { ...this.#replica.topicConfig, ...rules };
    const bases = log.segments.map(({ baseOffset }) => baseOffset);
    const ends = [log.logEndOffset, log.stagedEndOffset] as const;
    const { highWatermark } = this.#leader;
    const start = this.#model.startAfterRetention(bases, ends, highWatermark, rules, this.clock.wallMs());
    this.#model.allowStart(start);
    const { error } = this.storage.faults.struck;
    this.#retention.tick(this.clock.monotonicMs());
    this.#whenRisen(() => {
      if (start > bases[0]!) this.count('expired');
      const hasFailed = log.failure !== null || this.storage.faults.struck.error > error;
      if (log.logStartOffset >= start || hasFailed) return;
      this.find(retentionRules.kept, `the log begins at ${log.logStartOffset} instead of ${start}`);
    });
  }

  #whenRisen(done: () => void): void {
    if (this.#log.isStartRising) this.clock.schedule(1, () => this.#whenRisen(done));
    else done();
  }

  #deleteRecords(): void {
    const { highWatermark } = this.#leader;
    const offset = this.random.between(this.#log.logStartOffset, highWatermark);
    this.#model.allowStart(offset);
    this.#leader.deleteRecords(offset, (errorCode) => {
      if (errorCode !== ErrorCode.NONE) return;
      this.count('deleted');
      // From here on, the records must never be back.
      if (this.#log.logStartOffset < offset) this.find(retentionRules.kept, `${offset} after DeleteRecords`);
      this.note(this.#model.sawStart(this.#log.logStartOffset));
    });
  }

  #writeCheckpoints(): void {
    this.#model.recoveryPoint = this.#log.recoveryPoint;
    this.#model.logStartCheckpoint = this.#log.logStartOffset;
  }

  /** After a start, producers may be unknown whose records were all removed. */
  #compareProducers(isStart: boolean): void {
    const found = new Map([...this.#log.producers.state.entries()].map((entry) => [Number(entry.producerId), entry]));
    for (const [id, { epoch, lastSequence, lastTimestampMs }] of this.#model.producers()) {
      const entry = found.get(id);
      found.delete(id);
      if (entry === undefined && isStart && this.#model.forget(id)) {
        this.count('forgotten');
        continue;
      }
      const wanted = `${epoch} ${lastSequence} ${lastTimestampMs}`;
      const state = entry === undefined ? 'none' : `${entry.epoch} ${entry.lastSequence} ${entry.lastTimestampMs}`;
      if (state !== wanted) this.find(retentionRules.producers, `producer ${id}: ${state} instead of ${wanted}`);
    }
    for (const id of found.keys()) this.find(retentionRules.producers, `producer ${id} has written nothing`);
  }

  #end(): void {
    if (this.ending !== 'clean') return this.crash();
    const log = this.#log;
    const leader = this.#leader;
    log.flush(() =>
      leader.resign(ErrorCode.NOT_LEADER_OR_FOLLOWER, () => {
        this.storage.faults.disarm();
        const works = log.failure === null;
        this.#model.isClean = log.close(works) === null && works;
        if (this.#model.isClean) this.#writeCheckpoints();
        this.isOver = true;
        this.process.kill();
        this.storage.killProcess();
      }),
    );
  }

  committed(): void {
    this.#leader.commit();
  }

  refused(_leader: LeaderPartition, failure: LogFailure): void {
    this.find('an append was refused', failure.toString());
  }

  inherited(): void {}

  syncPostponed(): void {
    this.count('postponed');
  }

  failed(_leader: LeaderPartition, failure: LogFailure): void {
    this.find('the log has failed', failure.toString());
  }
}
