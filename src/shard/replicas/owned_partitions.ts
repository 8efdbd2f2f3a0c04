import { assert } from '../../base/assert.ts';
import { CONTROL } from '../../calls/thread_calls.ts';
import type { TopicConfig } from '../../config/node_config.ts';
import { BatchScanner } from '../../log/batch_scanner.ts';
import { LogFailure } from '../../log/log_failure.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { logDirectoryState } from '../../shared-memory/log_directory_states.ts';
import { replicaState } from '../../shared-memory/partition_table.ts';
import type { RecoveryPoints } from '../../shared-memory/recovery_points.ts';
import type { SegmentHeap } from '../../shared-memory/segment_lists.ts';
import { DirectoryClaims } from './directory_claims.ts';
import { DirectoryWatch } from './directory_watch.ts';
import type { FileShare } from './file_share.ts';
import { LogCompactions } from './log_compactions.ts';
import { LogRepairs } from './log_repairs.ts';
import { LogUpkeep } from './log_upkeep.ts';
import { repairOutcome } from '../../calls/repair_calls.ts';
import { Replica, type Leadership, type ReplicaIdentity } from './replica.ts';
import { ReplicaConfigs } from './replica_config.ts';
import { ReplicaDepartures } from './replica_departures.ts';
import { openReplicaLog } from './replica_opening.ts';
import { ReplicaRoles, type ReplicaRolesOptions } from './replica_roles.ts';

export interface OwnedPartitionsOptions extends ReplicaRolesOptions {
  readonly files: FileShare;
  readonly heap: SegmentHeap;
  readonly recoveryPoints: RecoveryPoints;
  /** Whether the configs of the replicas are those that the cluster had a few seconds ago, or newer. */
  readonly isMetadataFresh: () => boolean;
}

/** A replica on this shard, whether or not this node leads the partition. */
export interface ReplicaToOpen extends ReplicaIdentity, Leadership {
  readonly topicConfig: TopicConfig;
}

/**
 * The replicas that this shard owns, which means that only it writes them. Opens and closes their logs, and gives up
 * deleted replicas. `ReplicaRoles` leads and follows, and `LogUpkeep` does the regular work on the logs.
 */
export class OwnedPartitions {
  readonly #options: OwnedPartitionsOptions;
  readonly #watch: DirectoryWatch;
  readonly #departures: ReplicaDepartures;
  readonly #claims: DirectoryClaims;
  readonly #bySlot = new Map<number, Replica>();
  /** Scans logs while they are opened, one at a time. */
  readonly #scanner: BatchScanner;
  readonly #configs: ReplicaConfigs;
  readonly roles: ReplicaRoles;
  readonly #upkeep: LogUpkeep;
  readonly compactions: LogCompactions;
  readonly repairs: LogRepairs;
  /** Replicas whose logs will be opened in the next turns. */
  readonly #toOpen: Replica[] = [];
  /** Replicas that are being given up, and whose logs will be closed in the next turns. */
  readonly #toGiveUp: Replica[] = [];
  /** Rows of replicas that are being given up because their partitions have moved to other nodes. */
  readonly #movingAway = new Set<number>();
  /**
   * True while logs are flushed and closed. No append or flush uses them any more. Changes of the metadata have to wait
   * for the next start.
   */
  #isClosing = false;

  constructor(options: OwnedPartitionsOptions) {
    this.#options = options;
    const { memory, ports, config } = options;
    this.#watch = new DirectoryWatch({
      states: memory.logDirectories,
      paths: config.storage.directories,
      log: ports.log,
      tellAll: () => {
        memory.doorbell.ringOthers();
        options.wake();
      },
    });
    this.#scanner = new BatchScanner(ports.kernels);
    this.#configs = new ReplicaConfigs(config);
    this.#claims = new DirectoryClaims(ports, options.recoveryPoints);
    this.#departures = new ReplicaDepartures({
      disk: ports.disk,
      kernels: ports.kernels,
      log: ports.log,
      watch: this.#watch,
      departed: (slot) => this.#release(slot),
    });
    this.#upkeep = new LogUpkeep(config.storage, ports.clock, ports.log, {
      all: () => this.all(),
      isOurs: (replica) => this.#isOurs(replica),
      mayRemoveRecords: (replica) => this.#mayRemoveRecords(replica),
      needsSpace: (replica) => this.#needsSpace(replica),
      openLogs: (replicas) => this.#open(replicas),
      fail: (replica, failure) => this.#fail(replica, failure),
    });
    this.roles = new ReplicaRoles(options, this.#configs, {
      bySlot: (slot) => this.#bySlot.get(slot),
      fail: (replica, failure) => this.#fail(replica, failure),
      report: (replica, failure) => this.#watch.report(replica.identity.logDirectory, failure),
    });
    this.compactions = new LogCompactions(ports.clock, options.recoveryPoints, {
      all: () => this.all(),
      bySlot: (slot) => this.bySlot(slot),
      fail: (replica, failure) => this.#fail(replica, failure),
      mayRemoveRecords: (replica) => this.#mayRemoveRecords(replica),
      repair: (replica, baseOffset) =>
        this.repairs.begin(replica, baseOffset, ({ outcome }) => {
          // Another attempt to compact the log finds what is still damaged.
          if (outcome !== repairOutcome.failed) replica.allowCompaction();
        }),
      ended: (replica) => this.#upkeep.compacted(replica),
      wake: options.wake,
    });
    const { fetchers } = options;
    this.repairs = new LogRepairs(
      { nodeId: config.nodeId, ports, fetchers },
      {
        bySlot: (slot) => this.bySlot(slot),
        report: (replica, failure) => this.#watch.report(replica.identity.logDirectory, failure),
        wake: options.wake,
      },
    );
  }

  #mayRemoveRecords(replica: Replica): boolean {
    // A disk that is nearly full cannot wait. The controllers may need its space to elect a leader.
    return this.#needsSpace(replica) || this.#options.isMetadataFresh();
  }

  #needsSpace({ identity: { logDirectory } }: Replica): boolean {
    const { diskThrottles, logDirectories } = this.#options.memory;
    return (
      diskThrottles.bytesPerMs(logDirectory) > 0 || logDirectories.state(logDirectory) !== logDirectoryState.online
    );
  }

  get size(): number {
    return this.#bySlot.size;
  }

  /** Returns the replica in this slot, or undefined while logs are being closed. */
  bySlot(slot: number): Replica | undefined {
    return this.#isClosing ? undefined : this.#bySlot.get(slot);
  }

  /** Whether this shard has the replica, open or not. */
  has(slot: number): boolean {
    return this.#bySlot.has(slot);
  }

  /** Whether the shard is giving up the replica, because its partition has moved to other nodes. */
  isMovingAway(slot: number): boolean {
    return this.#movingAway.has(slot);
  }

  /** Returns all replicas of this shard. */
  all(): IterableIterator<Replica> {
    return this.#bySlot.values();
  }

  /** Handles a read error. If it concerns the whole log directory, the directory is marked as failed or full. */
  directoryTrouble(slot: number, failure: LogFailure): void {
    this.#watch.report(this.#options.memory.table.row(slot).logDirectory, failure);
  }

  /** Takes over replicas. `openNext` opens their logs. */
  open(allWanted: readonly ReplicaToOpen[]): void {
    for (const wanted of allWanted) this.#toOpen.push(this.#add(wanted));
    this.#divideFiles();
  }

  #divideFiles(): void {
    this.#options.files.divide(this.#bySlot.size + this.#toGiveUp.length);
  }

  /**
   * Opens the next logs and leads those partitions that this node is to lead. A replica whose log cannot be opened is
   * offline, and a log line says why. Called once a turn, for a limited number of logs, because opening them blocks the
   * shard.
   *
   * Only one sync does not block: if acknowledged records must be on stable storage, what a crash left only in the page
   * cache is synced before it becomes visible.
   */
  openNext(): void {
    if (!this.#canOpenNext) return;
    const topics = new Set<string>();
    let count = 0;
    for (; count < this.#toOpen.length && count < LOGS_OPENED_A_TURN; count++) {
      topics.add(this.#toOpen[count]!.identity.topicId);
      if (topics.size > TOPICS_OPENED_A_TURN) break;
    }
    this.#open(this.#toOpen.splice(0, count).filter((replica) => this.#isOurs(replica)));
  }

  /** While the directories of the last logs are synced, others are claimed, but not so many that other syncs must wait. */
  get #canOpenNext(): boolean {
    return !this.#isClosing && this.#toOpen.length > 0 && this.#claims.underWay < CLAIMS_MAX;
  }

  #add(wanted: ReplicaToOpen): Replica {
    const { memory } = this.#options;
    const row = memory.table.row(wanted.slot);
    assert(row.owner === memory.self, 'a shard opens what it owns');
    assert(!this.#bySlot.has(wanted.slot), 'a replica is opened once');
    const replica = new Replica(wanted, row, wanted, wanted.topicConfig);
    this.#noteSpace(replica);
    this.#bySlot.set(wanted.slot, replica);
    return replica;
  }

  #noteSpace(replica: Replica): void {
    const { logDirectory, topic } = replica.identity;
    replica.hasNoSpace = this.#watch.isFullFor(logDirectory, topic);
    replica.hasNoReserve = this.#watch.isFull(logDirectory);
  }

  /** Takes over newer metadata of the partition. The replica then leads or follows, as the metadata says. */
  assign(replica: Replica, leadership: Leadership): void {
    replica.leadership = leadership;
    if (replica.isSteppingDown) return;
    if (replica.isServing) this.roles.serve(replica);
    // A fetch from before the failure may have brought the replica into the ISR. Control must take it out again.
    else if (replica.failure !== null) this.#options.memory.notices.post(CONTROL, replica.identity.slot);
  }

  /** Brokers were registered, fenced or unfenced, which decides whether their replicas may join an ISR. */
  brokersChanged(): void {
    for (const { leader } of this.#bySlot.values()) leader?.brokersChanged();
  }

  /** Applies changed configs of the topic, or of the node if the topic inherits them. */
  configure(slot: number, topicConfig: TopicConfig): void {
    const replica = this.#bySlot.get(slot);
    if (replica === undefined) return;
    replica.topicConfig = topicConfig;
    replica.allowCompaction();
    replica.log?.configure(this.#configs.logOf(topicConfig));
    replica.leader?.configure(this.#configs.leaderOf(topicConfig));
  }

  /**
   * Gives up a replica whose topic was deleted: rejects appends, answers those that wait, renames the directory and
   * releases the row. The row is released even if the replica was never opened here.
   */
  remove(identity: ReplicaIdentity): void {
    if (this.#isClosing) return;
    // The replica is being given up already. This ends like for any other deleted replica.
    if (this.#movingAway.delete(identity.slot)) return;
    const replica = this.#bySlot.get(identity.slot);
    if (replica === undefined) this.#departures.depart(identity, false);
    else this.#resign(replica, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  }

  /**
   * Gives up a replica whose partition has moved to other nodes: rejects appends, answers those that wait, closes the log
   * and returns the row to control, which removes the files.
   */
  moveAway(slot: number): void {
    if (this.#isClosing) return;
    const replica = this.#bySlot.get(slot);
    if (replica === undefined) return this.#return(slot);
    this.#movingAway.add(slot);
    this.#resign(replica, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }

  /** Stops leading and gives up the replica. Appends get `errorCode`. */
  #resign(replica: Replica, errorCode: ErrorCode): void {
    this.#bySlot.delete(replica.identity.slot);
    this.#options.leaderships.ended(replica);
    this.roles.end(replica, errorCode, () => this.#giveUp(replica));
  }

  get hasWork(): boolean {
    if (this.roles.hasStaged) return true;
    return this.#canOpenNext || (!this.#isClosing && this.#toGiveUp.length > 0);
  }

  get isCreatingLogs(): boolean {
    return this.#claims.underWay > 0;
  }

  get hasDirectoryNews(): boolean {
    return this.#watch.hasNews;
  }

  /** Applies changes of the log directories' states, whichever thread found them. Called once a turn. */
  lookAtDirectories(): void {
    this.#watch.look((directory) => {
      const isFailed = this.#watch.isFailed(directory);
      for (const replica of this.#bySlot.values()) {
        if (replica.identity.logDirectory !== directory) continue;
        this.#noteSpace(replica);
        if (isFailed) this.#fail(replica, this.#directoryFailure(replica));
      }
    });
  }

  /** Does the regular work on the logs that is due. Called once a turn. */
  tick(nowMs: number): void {
    if (this.#isClosing) return;
    this.#upkeep.tick(nowMs);
    this.compactions.tick();
    this.repairs.tick();
  }

  nextTickMs(): number {
    if (this.#bySlot.size === 0 || this.#isClosing) return Infinity;
    return Math.min(this.#upkeep.nextTickMs, this.compactions.nextTickMs, this.repairs.nextTickMs);
  }

  /** Flushes and closes every log. Calls `done` when each is on stable storage or has failed. */
  closeAll(done: () => void): void {
    const open = [...this.#bySlot.values()].filter(({ log }) => log !== null);
    for (const replica of open) this.#options.leaderships.ended(replica);
    this.#isClosing = true;
    this.compactions.stop();
    this.repairs.stop();
    while (this.#toGiveUp.length > 0) this.giveUpNext();
    let left = open.length;
    if (left === 0) return done();
    const closed = (): void => {
      if (--left === 0) done();
    };
    for (const replica of open) {
      const log = replica.log!;
      // Waits for a sync that is under way. If it fails, a later sync might not report the error again.
      const close = (): void =>
        log.flush(() => {
          this.#close(replica);
          closed();
        });
      log.flush(() => this.roles.end(replica, ErrorCode.NOT_LEADER_OR_FOLLOWER, close));
    }
  }

  #open(replicas: readonly Replica[]): void {
    const usable = replicas.filter((replica) => {
      if (!this.#watch.isFailed(replica.identity.logDirectory)) return true;
      this.#fail(replica, this.#directoryFailure(replica));
      return false;
    });
    const claimed = (ready: readonly Replica[]): void => {
      for (const replica of ready) if (this.#mayOpen(replica)) this.#openLog(replica);
      this.#options.wake();
    };
    this.#claims.claim(usable, claimed, (replica, failure) => {
      if (this.#mayOpen(replica)) this.#stayOffline(replica, failure);
    });
  }

  /** Whether the log of the replica is still wanted after its directory was synced. */
  #mayOpen(replica: Replica): boolean {
    return !this.#isClosing && this.#isOurs(replica);
  }

  #openLog(replica: Replica): void {
    const { config } = this.#options;
    const { logDirectory } = replica.identity;
    // Opening an earlier log may have shown that the directory has failed.
    if (this.#watch.isFailed(logDirectory)) return this.#fail(replica, this.#directoryFailure(replica));
    const failure = openReplicaLog(replica, this.#configs.logOf(replica.topicConfig), this.#options, this.#scanner);
    if (failure !== null) return this.#stayOffline(replica, failure);
    const log = replica.log!;
    log.keepIndexFiles(this.#options.files.keepsIndexFiles);
    this.#upkeep.opened(log);
    // The previous process may have died before it synced its last records. Nobody may read them until that is done, if
    // the configs demand it.
    const isDurable = log.recoveryPoint === log.logEndOffset;
    const mustSync = config.storage.flushPolicy === 'acknowledged' ? !isDurable : log.isFlushDueByMessages;
    if (!mustSync) return this.roles.serve(replica);
    log.flush((flushFailure) => {
      if (!this.#isOurs(replica) || this.#isClosing) return;
      if (flushFailure === null) this.roles.serve(replica);
      else this.#fail(replica, flushFailure);
      this.#options.wake();
    });
  }

  #stayOffline(replica: Replica, failure: LogFailure): void {
    this.#fail(replica, failure);
    // Tries again later if the reason may pass by itself, such as a full disk or too few file descriptors.
    if (failure.isTransient && !this.#watch.isFailed(replica.identity.logDirectory)) this.#upkeep.retryLater(replica);
  }

  /** Takes a replica offline because its log or its log directory has failed or its log cannot be opened. */
  #fail(replica: Replica, failure: LogFailure): void {
    if (replica.failure !== null) return;
    replica.failure = failure;
    const { identity, row, log, leader, follower } = replica;
    this.#watch.report(identity.logDirectory, failure);
    if (!this.#watch.isFailed(identity.logDirectory)) {
      const fields = { topic: identity.topic, partition: identity.partition, ...failure.offlineFields };
      this.#options.ports.log.error('a partition is offline', fields);
    }
    this.#options.leaderships.ended(replica);
    row.state = replicaState.offline;
    row.publish();
    log?.failWith(failure);
    leader?.failWith(failure);
    follower?.failWith(failure);
    this.roles.wakeWaiting(identity.slot);
    this.#options.memory.notices.post(CONTROL, identity.slot);
    this.#options.wake();
  }

  #directoryFailure({ identity }: Replica): LogFailure {
    const reason = this.#options.memory.logDirectories.reason(identity.logDirectory);
    return new LogFailure('failed', identity.directory, `its log directory is offline: ${reason}`);
  }

  /** Invalidates what readers have cached of a former replica. `giveUpNext` does the rest. */
  #giveUp(replica: Replica): void {
    const { row, identity } = replica;
    replica.leader = null;
    row.state = replicaState.closing;
    row.readEpoch = (row.readEpoch + 1) | 0;
    row.publish();
    this.roles.wakeWaiting(identity.slot);
    this.#toGiveUp.push(replica);
    this.#options.wake();
  }

  /** Closes the next logs that are given up, and renames the directories of deleted ones. Called once a turn. */
  giveUpNext(): void {
    if (this.#toGiveUp.length === 0) return;
    for (const { log, publication, identity } of this.#toGiveUp.splice(0, LOGS_GIVEN_UP_A_TURN)) {
      log?.close(false);
      publication?.close();
      if (this.#movingAway.delete(identity.slot)) this.#return(identity.slot);
      else this.#departures.depart(identity, log !== null);
    }
    this.#divideFiles();
  }

  /** Returns the row of a partition that still exists. From here on it belongs to control. */
  #return(slot: number): void {
    const { memory, wake } = this.#options;
    const row = memory.table.row(slot);
    row.state = replicaState.returned;
    row.publish();
    memory.notices.post(CONTROL, slot);
    wake();
  }

  /** Releases the row of a partition that was deleted. From here on it belongs to control. */
  #release(slot: number): void {
    const { memory, wake } = this.#options;
    memory.table.release(slot, memory.self);
    memory.notices.post(CONTROL, slot);
    wake();
  }

  #close(replica: Replica): void {
    const log = replica.log!;
    const failure = log.close(replica.failure === null);
    // If a log is offline, control must not mark the stop as clean.
    if (failure !== null) this.#fail(replica, failure);
  }

  /** Returns whether the replica is still in its slot. It may have been given up meanwhile. */
  #isOurs(replica: Replica): boolean {
    return this.#bySlot.get(replica.identity.slot) === replica;
  }
}

const LOGS_OPENED_A_TURN = 32;
const CLAIMS_MAX = 2;
const LOGS_GIVEN_UP_A_TURN = 64;
/** The first log of a new topic on this shard writes and syncs a file, which takes some milliseconds. */
const TOPICS_OPENED_A_TURN = 4;
