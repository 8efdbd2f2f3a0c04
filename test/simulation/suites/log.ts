import { logConfigDefaults } from '../../../src/log/log_config.ts';
import type { LogConfig } from '../../../src/log/log_config.ts';
import { LogFailure } from '../../../src/log/log_failure.ts';
import { recoverLog } from '../../../src/log/log_recovery.ts';
import { PartitionLog } from '../../../src/log/partition_log.ts';
import type { Disk } from '../../../src/port/disk.ts';
import { leaderEpochOf, patchBaseOffset, patchLeaderEpoch } from '../../../src/protocol/record_batch.ts';
import { IndexTailWriter, indexTailStride } from '../../../src/shared-memory/index_tail.ts';
import type { Finding } from '../checkers/checkers.ts';
import type { DiskOperation } from '../ports/disk_faults.ts';
import { drawDiskOptions } from '../options.ts';
import { LogModel, readLog, withoutDeleted } from '../checkers/log_model.ts';
import type { FoundLog, StagedBatch } from '../checkers/log_model.ts';
import { claimDirectory, ProcessLife, type Ending, type Lives } from '../process_life.ts';
import { encodeBatch } from '../clients/record_values.ts';
import type { Suite, SuiteOutcome } from '../run.ts';
import { SimDisk } from '../ports/sim_disk.ts';
import { SimEntropy } from '../ports/sim_entropy.ts';
import { simKernels } from '../ports/sim_kernels.ts';
import type { World } from '../ports/world.ts';

const directory = '/data/t-0';

interface LogRunOptions {
  readonly lives: number;
  readonly actions: number;
  readonly segmentBytes: number;
  readonly indexIntervalBytes: number;
  readonly patternBytesMax: number;
  readonly undoesInBackground: boolean;
  readonly growsInSteps: boolean;
  /** Whether the topic is compacted, so that gaps between segments look normal. */
  readonly gapsAllowed: boolean;
}

const endingsOfProcess: readonly Ending[] = ['clean', 'kill', 'kill in a call'];
const allEndings: readonly Ending[] = [...endingsOfProcess, 'power', 'power in a call'];

/**
 * Opens and writes one log in a series of processes, which stop, are killed or lose power. Each process must find what
 * earlier ones reported as committed or flushed (I1, I2, I19).
 */
export const logSuite: Suite = {
  name: 'log',
  title: 'writes and truncates one partition log, in processes that are killed or lose power (I1, I2, I3, I19)',

  run(world: World): SuiteOutcome {
    const random = world.random;
    const options: LogRunOptions = {
      lives: random.between(2, 6),
      actions: random.between(5, 60),
      segmentBytes: random.pick([3000, 8000, 40_000]),
      indexIntervalBytes: random.pick([0, 100, 4096]),
      patternBytesMax: random.pick([5, 300]),
      undoesInBackground: random.chance(0.5),
      growsInSteps: random.chance(0.5),
      gapsAllowed: random.chance(0.3),
    };
    const storage = new SimDisk(world, drawDiskOptions(random, ['/data']));
    const model = new LogModel();
    const findings: Finding[] = [];
    const endings: string[] = [];
    const counts = { committed: 0, failed: 0, recoveredBeyond: 0, cut: 0, flushed: 0, failedOpens: 0, diedInRoll: 0 };
    const lives: Lives = { world, storage, findings, counts };
    storage.faults.killing = (operation, path) => {
      // Only a roll creates a segment other than the first.
      if (operation === 'open' && !/\/0{20}\./.test(path)) counts.diedInRoll++;
    };
    // After a failed sync, the next process reads the pages in the cache as good, but its own syncs never write them to
    // the disk. No program can detect that. So from then on only processes die, not the machine.
    let machineMayDie = true;
    for (let life = 0; life < options.lives && findings.length === 0; life++) {
      const ending = random.pick(machineMayDie ? allEndings : endingsOfProcess);
      endings.push(ending);
      const struck = storage.failedSyncs;
      new Life(lives, model, options, ending, machineMayDie).runToEnd();
      if (storage.failedSyncs > struck && !ending.startsWith('power')) machineMayDie = false;
    }
    const final = new Life(lives, model, { ...options, actions: 0 }, 'clean', false);
    if (findings.length === 0) final.runToEnd();
    counts.committed = model.committedEver;
    return {
      options: { ...options, endings, disk: storage.options },
      findings,
      counts: { ...counts, ...storage.faults.struck },
    };
  },
};

/** One process that opens the log, works on it for a while, and ends. */
class Life extends ProcessLife {
  readonly #model: LogModel;
  readonly #options: LogRunOptions;
  readonly #machineMayDie: boolean;
  readonly #arena = new Uint8Array(new SharedArrayBuffer(64 * 1024));
  readonly #memory = { bytes: this.#arena, view: new DataView(this.#arena.buffer) };
  #arenaNext = 0;
  #log: PartitionLog | null = null;
  /** The recovery point that control would write to the checkpoint now. */
  #publishedPoint = 0;

  constructor(lives: Lives, model: LogModel, options: LogRunOptions, ending: Ending, machineMayDie: boolean) {
    super(lives, ending, options.actions, [1, 'the log']);
    this.#model = model;
    this.#options = options;
    this.#machineMayDie = machineMayDie;
  }

  protected override open(): void {
    const model = this.#model;
    const { disk } = this;
    claimDirectory(disk, directory);
    const config = {
      ...logConfigDefaults,
      segmentBytes: this.#options.segmentBytes,
      indexIntervalBytes: this.#options.indexIntervalBytes,
      gapsAllowed: this.#options.gapsAllowed,
    };
    // Try both ways: a background task recovers the log before it is opened, as for partitions, or the opening itself
    // recovers it, as for the metadata log.
    const isRecovered = !model.cleanShutdown && this.random.chance(0.7);
    if (isRecovered && !this.#recover(disk, config)) return;
    const opened = PartitionLog.open({
      disk,
      kernels: simKernels,
      clock: this.clock,
      entropy: new SimEntropy(this.random.fork()),
      directory,
      config,
      indexTail: new IndexTailWriter(new SharedArrayBuffer(indexTailStride), 0),
      publication: {
        raiseReadEpoch: () => {},
        hideSegments: () => {},
        setRecoveryPoint: (offset) => {
          this.#publishedPoint = offset;
        },
        limitLogStart: () => {},
        setAbortedTransactions: () => {},
        publishSegments: () => true,
        raiseLogStart: () => {},
      },
      logStartOffset: 0,
      recoveryPoint: model.recoveryPoint,
      cleanShutdown: model.cleanShutdown || isRecovered,
      closedEnd: model.cleanShutdown ? model.recoveryPoint : 0,
      undoesInBackground: this.#options.undoesInBackground,
      growsInSteps: this.#options.growsInSteps,
    });
    if (opened instanceof LogFailure) return this.find('the log does not open', opened.toString());
    this.#log = opened;
    this.count('cut', opened.report.truncatedBytes);
    const files = readLog(this.storage, directory);
    const found = typeof files === 'string' ? files : withoutDeleted(files, opened.logStartOffset);
    this.note(model.recovered(found, opened.logEndOffset));
    if (typeof found !== 'string') this.#checkEpochs(opened, found);
    this.count('recoveredBeyond', model.recoveredBeyond);
    // The node removes the mark of a clean shutdown before it serves.
    model.cleanShutdown = false;
    this.#armFaults();
    this.#next();
  }

  #recover(disk: Disk, config: LogConfig): boolean {
    const { recoveryPoint } = this.#model;
    const recovery = { directory, config, recoveryPoint, logStartOffset: 0 };
    const { failure, report } = recoverLog(recovery, { disk, kernels: simKernels, clock: this.clock });
    if (failure !== null) this.find('the log does not open', JSON.stringify(failure));
    this.count('recovered', 1);
    this.count('cut', report.truncatedBytes);
    return failure === null;
  }

  #armFaults(): void {
    const random = this.random;
    const faults = this.storage.faults;
    if (this.ending.endsWith('in a call')) {
      const operation = random.pick<DiskOperation>([
        'write',
        'write',
        'write',
        'sync',
        'open',
        'syncDirectory',
        'truncate',
      ]);
      const bytes = random.between(0, 1500);
      faults.arm({ operations: [operation], after: random.between(0, 20), effect: { kind: 'kill', bytes } });
    }
    if (random.chance(this.ending === 'power' ? 0.8 : 0.3)) {
      const effect = { kind: 'error', code: random.pick(['EIO', 'ENOSPC']) } as const;
      faults.arm({ operations: ['write'], path: random.pick(['', '.log']), after: random.between(0, 20), effect });
    }
    if (random.chance(0.1)) {
      const operations: DiskOperation[] = ['sync', 'syncDirectory'];
      faults.arm({ operations, after: random.between(0, 5), effect: { kind: 'error', code: 'EIO' } });
    }
    if (random.chance(0.2)) {
      // Segments can then be on stable storage long before the epochs of their records.
      const effect = { kind: 'stall', milliseconds: random.between(10, 1000) } as const;
      faults.arm({ operations: ['sync'], path: 'leader-epoch', after: random.between(0, 3), times: 5, effect });
    }
    if (random.chance(0.2)) {
      const capacityBytes = this.storage.usedBytes + random.between(0, 20_000);
      this.storage.options = { ...this.storage.options, capacityBytes };
    }
  }

  #next(): void {
    if (this.isOver) return;
    if (this.left-- <= 0) return this.#end();
    this.clock.schedule(this.random.fraction() * 5, () => {
      this.#act();
      this.#next();
    });
  }

  #act(): void {
    const log = this.#log!;
    const random = this.random;
    // A failed log is no longer used. The process continues without it.
    if (log.failure !== null || log.isTruncating) return;
    const draw = random.fraction();
    if (random.chance(0.1)) log.trimWhenIdle();
    if (draw < 0.6) return this.#append(log);
    if (draw < 0.8) return this.#flush(log);
    if (draw < 0.9) this.#model.recoveryPoint = this.#publishedPoint;
    else if (!log.isCommitting && !log.hasStaged) {
      if (random.chance(0.4)) log.roll();
      else if (random.chance(0.5)) this.#truncate(log);
    }
  }

  #append(log: PartitionLog): void {
    const random = this.random;
    const count = random.between(1, 4);
    for (let batch = 0; batch < count; batch++) this.#stage(log);
    this.#commit(log);
  }

  #stage(log: PartitionLog): void {
    const random = this.random;
    const records = Array.from({ length: random.between(1, 3) }, () => {
      return { number: random.uint32() >>> 1, patternBytes: random.between(0, this.#options.patternBytesMax) };
    });
    const bytes = encodeBatch(records, this.clock.wallMs());
    if (this.#arenaNext + bytes.length > this.#arena.length) return;
    const offset = log.stagedEndOffset;
    const view = new DataView(bytes.buffer);
    patchBaseOffset(view, 0, offset);
    if (random.chance(0.1)) this.#model.leaderEpoch++;
    patchLeaderEpoch(view, 0, this.#model.leaderEpoch);
    const start = this.#arenaNext;
    this.#arena.set(bytes, start);
    this.#arenaNext += bytes.length;
    log.stage(this.#memory, start, this.#arenaNext);
    this.#model.stage({ offset, nextOffset: offset + records.length, bytes });
  }

  #commit(log: PartitionLog): void {
    if (log.isCommitting || !log.hasStaged) return;
    const batches = this.#model.beginCommit();
    const { logEndOffset } = log;
    const end = this.#arenaNext;
    log.commit((failure) => {
      this.#checkEnd(log, batches, failure, logEndOffset);
      this.#model.endCommit(batches, log.logEndOffset, failure === null, log.failure === null);
      if (failure !== null) {
        this.count('failed', 1);
        // A refused batch must not be back after a power cut, even if that comes at once.
        if (this.ending === 'power' && this.random.chance(0.7)) {
          this.left = 0;
          this.loss = { keepChance: 1, tearChance: 0, ordered: true };
        }
        this.#model.dropStaged();
      }
      // Overwrite the memory that the log must no longer use. Batches that are still staged keep theirs.
      if (!log.hasStaged) {
        this.#arena.fill(0xdb, 0, this.#arenaNext);
        this.#arenaNext = 0;
      } else this.#arena.fill(0xdb, 0, Math.min(end, this.#model.stagedStart(this.#arenaNext)));
      if (log.hasStaged) this.#commit(log);
    });
  }

  #checkEnd(log: PartitionLog, batches: readonly StagedBatch[], failure: LogFailure | null, before: number): void {
    const end = log.logEndOffset;
    const allowed = [before, ...batches.map((batch) => batch.nextOffset)];
    const last = allowed.at(-1)!;
    if (failure === null && end !== last) {
      this.find('a commit ends at the wrong offset', `at ${end} instead of ${last}`);
    }
    if (failure !== null && !allowed.includes(end)) this.find('a commit ends inside a batch', `at ${end}`);
  }

  #flush(log: PartitionLog): void {
    const end = log.logEndOffset;
    log.flush((failure) => {
      if (failure !== null) return;
      this.count('flushed', 1);
      this.#model.flushed(Math.min(end, log.recoveryPoint));
    });
  }

  /** Removes the end of the log, or all of it, as a follower does. */
  #truncate(log: PartitionLog): void {
    const { random } = this;
    const model = this.#model;
    const isFull = random.chance(0.2);
    const offset = random.between(log.logStartOffset, log.logEndOffset + (isFull ? 10 : 0));
    log.lowerRecoveryPoint(offset);
    model.recoveryPoint = this.#publishedPoint;
    model.beginTruncation(offset, isFull);
    const done = (failure: LogFailure | null): void => {
      if (failure !== null) return;
      this.count('truncated', 1);
      model.endTruncation(log.logStartOffset);
      model.leaderEpoch++;
      if (isFull && log.logEndOffset !== offset) this.find('an emptied log begins elsewhere', `${log.logEndOffset}`);
    };
    if (isFull) log.truncateFullyAndStartAt(offset, done);
    else log.truncateTo(offset, done);
  }

  /** Compares the leader epochs with those in the batches. There may be one without a record, at the end. */
  #checkEpochs({ leaderEpochs, logEndOffset }: PartitionLog, { batches }: FoundLog): void {
    const expected: string[] = [];
    let last = -1;
    for (const { offset, bytes } of batches) {
      const epoch = leaderEpochOf(new DataView(bytes.buffer, bytes.byteOffset), 0);
      if (epoch !== last) expected.push(`${epoch} from ${offset}`);
      last = epoch;
    }
    const found: string[] = [];
    for (let index = 0; index < leaderEpochs.size; index++) {
      const startOffset = leaderEpochs.startOffsetAt(index);
      if (startOffset < logEndOffset) found.push(`${leaderEpochs.epochAt(index)} from ${startOffset}`);
    }
    if (String(found) !== String(expected)) {
      this.find('I3 wrong leader epochs', `${found.join()} instead of ${expected.join()}`);
    }
  }

  #end(): void {
    const log = this.#log!;
    if (this.ending === 'clean') {
      if (log.isTruncating) {
        // On a full disk, a truncation waits for space.
        this.storage.options = { ...this.storage.options, capacityBytes: Infinity };
        return void this.clock.schedule(10, () => this.#end());
      }
      if (log.isCommitting || log.hasStaged) {
        this.left = 1;
        this.#commit(log);
        this.clock.schedule(10, () => this.#next());
        return;
      }
      // Close only when no sync is in flight, so that its result is known.
      return this.random.chance(0.25) ? log.flush(() => this.#close(log)) : this.#closeWhenQuiet(log);
    }
    this.crash();
  }

  /** Closes the log as soon as no disk call is in flight. No flush is needed before, because closing flushes too. */
  #closeWhenQuiet(log: PartitionLog): void {
    const isQuiet = this.storage.pool.inFlight === 0;
    // After 10 ms, the results of completed calls have been delivered.
    this.clock.schedule(10, () => {
      if (isQuiet && this.storage.pool.inFlight === 0) this.#close(log);
      else if (!this.isOver) this.#closeWhenQuiet(log);
    });
  }

  #close(log: PartitionLog): void {
    if (this.isOver) return;
    this.storage.faults.disarm();
    const works = log.failure === null;
    const isClean = log.close(works) === null && works;
    if (isClean) this.#model.closedClean(log.logEndOffset);
    else this.#model.crashed('kill');
    this.isOver = true;
    // After a clean stop, all data must be on stable storage, so a power cut must not lose anything.
    if (isClean && this.#machineMayDie && this.random.chance(0.5)) {
      this.count('switchedOff', 1);
      this.storage.cutPower();
    } else this.storage.killProcess();
  }

  protected override crashed(power: boolean): void {
    this.#model.crashed(power ? 'power' : 'kill');
  }
}
