import type { Stalls } from '../base/stalls.ts';
import type { NodeLinks } from '../client/node_links.ts';
import type { Leadership } from '../consensus/consensus.ts';
import type { VoterChange, VoterRejection } from '../consensus/events.ts';
import type { QuorumRequest, QuorumResponse } from '../consensus/messages.ts';
import type { NamedEndpoint, NodeAddress } from '../consensus/wire/translation.ts';
import type { Decider } from '../controller/decider.ts';
import type { NodeConfig } from '../config/node_config.ts';
import { CLUSTER_DEFAULT } from '../metadata/configs_image.ts';
import { LeaseCheck } from '../metadata/lease_check.ts';
import type { MetadataChanges } from '../metadata/metadata_changes.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { MetadataSnapshots } from '../metadata/metadata_snapshots.ts';
import type { PartitionIndex } from '../metadata/partition_index.ts';
import { METADATA_TOPIC_DIRECTORY } from '../metadata/metadata_topic.ts';
import type { QuorumLog } from '../metadata/quorum_log.ts';
import type { QuorumVoter } from '../consensus/voter.ts';
import type { TopicImage } from '../metadata/topic_image.ts';
import type { PublishedOffset } from '../metadata/published_offset.ts';
import { TaskFailure } from '../port/background.ts';
import type { Log } from '../port/log.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { counter, type CounterBlock } from '../shared-memory/counters.ts';
import type { PartitionColumns, PartitionColumnsWriter, PartitionValues } from '../shared-memory/partition_columns.ts';
import type { LogDirs } from '../log-dirs/log_dirs.ts';
import { ActiveController } from './active_controller.ts';
import { CommittedMetadata } from './committed_metadata.ts';
import type { ControlPorts } from './control_ports.ts';
import { LeaderReports } from './quorum/leader_reports.ts';
import { OwnVoter } from './quorum/own_voter.ts';
import { CANNOT_STORE_VOTE } from './quorum/quorum_driver.ts';
import { QuorumMember } from './quorum/quorum_member.ts';
import { GIVE_UP_HISTORY, openMetadataLog } from './quorum/quorum_opening.ts';
import { QuorumMeter } from './quorum/quorum_meter.ts';
import type { QuorumRequests } from './quorum/quorum_requests.ts';
import { VoterPlace } from './quorum/voter_place.ts';
import type { LocalReplicas } from './logs/local_replicas.ts';
import { withStoredTls } from './stored_tls.ts';
import { MetadataLease } from './metadata_lease.ts';
import { Withdrawal } from './withdrawal.ts';
import { UncleanElections } from './unclean_elections.ts';

export interface ClusterMetadataOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly directories: LogDirs;
  readonly stalls: Stalls;
  readonly links: NodeLinks;
  readonly localReplicas: LocalReplicas;
  readonly index: PartitionIndex;
  readonly columns: PartitionColumns;
  readonly columnsWriter: PartitionColumnsWriter;
  readonly publishedOffset: PublishedOffset;
  readonly counters: CounterBlock;
  /** Returns the addresses of this node's listeners for controllers. */
  readonly controllerEndpoints: () => readonly NamedEndpoint[];
  /** Called after the published offset moved. Wakes every thread that follows the metadata. */
  readonly advanced: () => void;
}

/** Is told of committed records while they are applied. */
export interface MetadataObserver {
  /** `before` and `after` are only valid during the call. */
  partitionChanged(topic: TopicImage, partition: number, before: PartitionValues, after: PartitionValues): void;
  brokersChanged(): void;
  /** All committed records are applied. After a snapshot, some changes were not reported. */
  applied(kind: 'start' | 'snapshot' | 'records'): void;
}

/**
 * Everything that the rest of control needs to know or to change about the metadata of the cluster. This class only
 * connects the parts that do the work:
 *
 *     decide ──► ActiveController ──► QuorumDriver ──► CommittedMetadata ──► `changed`
 *                plans the records    commits them       applies and publishes them
 */
export class ClusterMetadata implements MetadataChanges, Decider, QuorumRequests {
  readonly image: MetadataImage;
  /** Called when the metadata directory failed. The node must end. */
  failed: (why: string) => void = () => {};
  /**
   * Called once, when the committed metadata is known and all its replicas have their places, and before any other thread
   * can read it. Returns null, or why the node cannot start.
   */
  applied: () => string | null = () => null;
  /** Called when a dynamic config of this broker, or the cluster-wide default, may have changed. */
  configured: () => void = () => {};
  /** Called after each record about a broker, while further records may wait to be applied. */
  brokerChanged: (isFromSnapshot: boolean) => void = () => {};
  /** Called when this node begins to make decisions. */
  activated: () => void = () => {};
  /** Called on the active controller when a committed record leaves a partition with several replicas without a leader. */
  leaderLost: () => void = () => {};
  /** Called after records were committed and applied, and when this node begins or ends to make decisions. */
  changed: () => void = () => {};
  /** It is not told of the old changes that the start reads. */
  observer: MetadataObserver | null = null;
  /** The configuration that holds from `open` until the metadata is known. */
  earlyConfig: NodeConfig;
  readonly #options: ClusterMetadataOptions;
  #member: QuorumMember | null = null;
  #ownVoter: OwnVoter | null = null;
  #place: VoterPlace | null = null;
  #controller: ActiveController | null = null;
  #snapshots: MetadataSnapshots | null = null;
  #isApplyingSnapshot = false;
  readonly #committedMetadata: CommittedMetadata;
  #isKnown = false;
  /** True while `configured` is due. It reads all configs, so it is not called for each record. */
  #haveConfigsChanged = false;
  /** `nextMs` after the last step of the quorum. */
  #dueMs = Infinity;
  readonly #reports: LeaderReports;
  readonly #uncleanElections: UncleanElections;
  readonly #meter: QuorumMeter;
  readonly #lease: MetadataLease;
  readonly #leaseCheck: LeaseCheck;
  readonly #withdrawal: Withdrawal;

  constructor(options: ClusterMetadataOptions) {
    this.#options = options;
    const { ports, config, directories, localReplicas, index, columns, columnsWriter, publishedOffset, advanced } =
      options;
    this.#lease = new MetadataLease(config.quorum.fetchTimeoutMs);
    this.#leaseCheck = new LeaseCheck(ports.clock, config.quorum.fetchTimeoutMs);
    this.#withdrawal = new Withdrawal(options.stalls, directories.metadata.path);
    const { disk, kernels } = ports;
    this.earlyConfig = config;
    this.#reports = new LeaderReports(ports.log, config.nodeId);
    this.#uncleanElections = new UncleanElections(ports.log);
    this.#meter = new QuorumMeter(options.counters, config.nodeId);
    this.#committedMetadata = new CommittedMetadata({
      disk,
      kernels,
      directory: `${directories.metadata.path}/${METADATA_TOPIC_DIRECTORY}`,
      columns,
      columnsWriter,
      index,
      localReplicas,
      publishedOffset,
      changes: this,
      partitionChanged: (topic, partition, before, after) => {
        if (this.#isKnown) this.observer?.partitionChanged(topic, partition, before, after);
        if (this.#controller?.isActive !== true) return;
        this.#uncleanElections.changed(topic, partition, before, after);
        if (after.leader < 0 && after.replicas.length > 1) this.leaderLost();
      },
      published: advanced,
    });
    this.image = this.#committedMetadata.image;
  }

  /**
   * Opens the metadata log. A sole voter also elects itself and applies all records; other nodes learn from their leader
   * later which records are committed. Returns an error message if the node cannot start, or null. Blocks.
   */
  open(): string | null {
    const { ports, config, directories, columns, controllerEndpoints } = this.#options;
    const { clusterId } = directories;
    const files = openMetadataLog(ports, config, directories);
    if (typeof files === 'string') return `Cannot open the metadata log: ${files}`;
    const early = withStoredTls(ports, config, files);
    if (typeof early === 'string') return early;
    this.earlyConfig = early;
    this.#options.links.toControllers.tls = early.links.toControllers.tls;
    let problem: string | null = null;
    this.failed = (why) => (problem ??= why);
    const failed = (why: string): void => this.#fail(why);
    const excluded = (message: string): void => this.failed(message);
    const member = new QuorumMember({
      ports,
      config,
      clusterId,
      incarnationId: directories.incarnationId,
      controllerEndpoints,
      files,
      stalls: this.#options.stalls,
      link: this.#options.links.toControllers,
      events: {
        votersChange: () => this.#controller!.appendGathered(),
        committed: (highWatermark, isNewStart) => this.#committed(highWatermark, isNewStart),
        // The files of the log are removed next.
        snapshotInstalled: () => this.#committedMetadata.suspend(),
        leaderChanged: () => this.#leaderChanged(),
        stepped: () => this.#stepped(),
        excluded,
        failed,
      },
    });
    this.#member = member;
    const leadership = (): Leadership => member.leadership;
    this.#place = new VoterPlace(ports.log, this.#options.stalls, config, files.self);
    const { peers, driver } = member;
    const warn: Log['warn'] = (message, fields) => ports.log.warn(message, fields);
    this.#ownVoter = new OwnVoter({ clusterId, log: files, leadership, peers, driver, warn, excluded });
    this.#controller = new ActiveController({
      ports,
      config,
      quorum: member.driver,
      leadership,
      image: this.image,
      columns,
      changed: (isActive) => {
        if (isActive) this.activated();
        this.changed();
      },
      failed,
    });
    this.#snapshots = this.#snapshotsOf(files);
    member.begin();
    return problem;
  }

  /** The listeners for controllers are open, so this node can lead the quorum. */
  reachable(): void {
    this.#member!.reachable();
  }

  /** Whether the committed metadata is known, so that the logs can be opened. Until then `image` is empty. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** Whether `image` has the features of a new cluster, and so its first users. Until then, correct passwords would be refused. */
  get hasFirstRecords(): boolean {
    return this.#isKnown && this.image.features.hasFirstRecords;
  }

  /** Who leads the quorum, as this node knows. */
  get leadership(): Leadership {
    return this.#member!.leadership;
  }

  /** Says why the metadata is not known yet, for the administrator. */
  describeWait(nowMs: number): string {
    const member = this.#member!;
    const { saveFailure } = member.driver;
    if (saveFailure !== null) return `waiting until the vote of this node can be stored: ${saveFailure}`;
    if (member.isSoleVoter && !this.#options.config.roles.includes('controller')) {
      // A former controller and a broker that has once started without its start file have the same kind of log.
      return (
        'no leader can be elected, because this node is the only voter and is not a controller. If no other node leads its ' +
        `cluster, add controller to process.roles. Otherwise it has begun a second history, so stop it. ${GIVE_UP_HISTORY}`
      );
    }
    const { leaderId } = this.leadership;
    if (member.isLed) {
      const leads = leaderId === this.#options.config.nodeId;
      return leads ? 'waiting for the first commit as leader' : `reading the metadata from controller ${leaderId}`;
    }
    const { disagreement, knowsOfElection } = member.consensus;
    if (disagreement !== null) {
      return `waiting for a leader with the history of this node; node ${disagreement.leaderId} leads, but ${disagreement.why}`;
    }
    const hidden = member.describeHidden();
    if (hidden !== '') {
      return (
        `waiting to found the cluster, because a controller that could not be asked may belong to one: ${hidden}; ` +
        'correct TLS or the login, or restart this node if that controller is gone for good'
      );
    }
    const missing = member.describeMissing(nowMs);
    const isNew = this.log.voters.length === 0 && !knowsOfElection;
    if (missing === '' && isNew) {
      // A node with seeds was a member already, and must not be told to found a cluster.
      if (this.#options.config.joining !== null) {
        return 'waiting for a cluster: no node of millrace.seeds belongs to one; add the address of a running controller there';
      }
      return (
        'waiting for a cluster: no node of controller.quorum.bootstrap.servers belongs to one; name its controllers there, ' +
        'or format the first controller of a new cluster with --standalone'
      );
    }
    if (missing === '') return 'waiting for the controllers to elect a leader';
    return `waiting for a majority of the controllers; missing: ${missing}`;
  }

  /** Whether the lease of the metadata holds. See `MetadataLease`. */
  get isFresh(): boolean {
    return this.#leaseCheck.holds(this.#options.publishedOffset.leaseEndMs);
  }

  /** Whether this node is out of service. See `Withdrawal`. */
  get isWithdrawn(): boolean {
    return this.#options.publishedOffset.isWithdrawn;
  }

  /** Whether this node makes the decisions. */
  get isActiveController(): boolean {
    return this.#controller!.isActive;
  }

  /** Does the periodic work that is due: elections, snapshots, log cleaning, and the checkpoint. */
  tick(nowMs: number): void {
    const member = this.#member!;
    member.tick(nowMs);
    const why = member.driver.saveFailure;
    if (why === null) this.#options.stalls.clear(CANNOT_STORE_VOTE);
    else this.#options.stalls.show(CANNOT_STORE_VOTE, CANNOT_STORE_VOTE, { why });
    this.#ownVoter!.tick(nowMs);
    this.#controller!.tick(nowMs);
    if (!member.hasNewStart) this.#snapshots!.tick(nowMs);
    const { publishedOffset } = this.#options;
    if (!member.hasNewStart) publishedOffset.offer(this.log.start);
    publishedOffset.leaseEndMs = this.#lease.renew(member);
    publishedOffset.isWithdrawn = this.#withdrawal.tick(nowMs, member);
    this.#meter.stepped(member, this.isActiveController, this.#options.ports.clock.monotonicMs());
    if (this.#isKnown && member.hasOtherVoters && !member.isHandingOver && !member.isKeptFromLeader) {
      this.#reports.tick(nowMs, member.isLed, this.leadership, () => member.describeMissing(nowMs));
    }
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return Math.min(this.#member!.nextMs, this.#ownVoter!.nextMs, this.#controller!.nextMs);
  }

  /** The log, consensus and connections of this node. Only valid after `open`. */
  get member(): QuorumMember {
    return this.#member!;
  }

  /** The metadata log. Only valid after `open`. */
  get log(): QuorumLog {
    return this.#member!.files;
  }

  /** Level of the feature `kraft.version`. */
  get kraftVersion(): number {
    return this.log.kraftVersion;
  }

  /** Makes a decision. See `Decider`. */
  decide: Decider['decide'] = (plan, told) => this.#controller!.decide(plan, told);

  /** The voters as far as they are committed. Null while this node does not know everything that is committed. */
  get committedVoters(): readonly QuorumVoter[] | null {
    return this.#member!.committedVoters;
  }

  /** Changes the voters of the quorum. `answered` gets null, or why this node has not changed them. */
  changeVoters(change: VoterChange, answered: (rejection: VoterRejection | null) => void): void {
    this.#member!.changeVoters(change, answered);
  }

  /** Everything below `highWatermark` is committed. Applies it here, then publishes it to every thread. */
  #committed(highWatermark: number, isNewStart: boolean): void {
    const metadata = this.#committedMetadata;
    if (isNewStart) {
      let rejection: string | null = null;
      this.#isApplyingSnapshot = true;
      const problem = metadata.follow(this.log.start, highWatermark, () => {
        if (!this.#isKnown) rejection = this.applied();
        return rejection;
      });
      // A broker may have been unfenced and fenced again, which leaves no difference to report.
      if (problem === null) this.brokersChanged();
      this.#isApplyingSnapshot = false;
      if (rejection !== null) return this.failed(rejection);
      if (problem !== null) return this.#fail(problem);
      this.observer?.applied(this.#isKnown ? 'snapshot' : 'start');
      this.#isKnown = true;
      this.#configure();
      this.#reportLeader();
    } else {
      const problem = metadata.advance(highWatermark);
      if (problem !== null) return this.#fail(problem);
      if (this.#haveConfigsChanged) this.#configure();
      this.#options.counters.add(counter.uncleanElections, this.#uncleanElections.report());
      this.observer?.applied('records');
    }
    this.#controller!.committed(highWatermark);
    if (this.kraftVersion > 0 && this.committedVoters !== null) this.#place!.check(this.committedVoters);
    this.changed();
  }

  #configure(): void {
    this.#haveConfigsChanged = false;
    this.configured();
  }

  #stepped(): void {
    this.#meter.stepped(this.#member!, this.isActiveController, this.#options.ports.clock.monotonicMs());
    const { nextMs } = this;
    if (nextMs < this.#dueMs) this.changed();
    this.#dueMs = nextMs;
  }

  #leaderChanged(): void {
    this.#reportLeader();
    this.#controller!.leaderChanged();
    this.changed();
  }

  /**
   * Until the metadata is known, the leader may be the one of the last run. A sole voter needs no message, unless there
   * were others before.
   */
  #reportLeader(): void {
    const { hasOtherVoters } = this.#member!;
    if (this.#isKnown && (hasOtherVoters || this.#reports.hasReported)) this.#reports.changed(this.leadership);
  }

  request(request: QuorumRequest, answer: (response: QuorumResponse | null) => void): void {
    const voterIds = this.log.voters.map(({ id }) => id);
    // If the log names the voters, a node can lack their last change for a moment.
    if (this.kraftVersion === 0) this.#reports.asked(request, voterIds);
    const member = this.#member!;
    member.request(request, (response) => {
      const isForeign = response?.errorCode === ErrorCode.INVALID_VOTER_KEY && this.#isKnown && member.isSoleVoter;
      if (isForeign) this.#reports.disagreed(request);
      answer(response);
    });
  }

  addressOf(nodeId: number, listener?: string): NodeAddress | null {
    return this.#member!.addressOf(nodeId, listener);
  }

  learned(leader: NodeAddress): void {
    this.#member!.learned(leader);
  }

  /**
   * Lets another controller lead before this node stops, while the others can still reach this one. Call it until it
   * returns true: another one leads then, or none could be elected in time.
   */
  handOver(nowMs: number): boolean {
    return this.#member!.handOver(nowMs);
  }

  /** Offset of the last record that is committed and applied to `image`. */
  get appliedOffset(): number {
    return this.#committedMetadata.endOffset - 1;
  }

  /** Offset of the next record. */
  get nextOffset(): number {
    return this.log.endOffset;
  }

  /** Rows of placed partitions whose owner shards have not opened the log yet. */
  get opening(): Set<number> {
    return this.#options.localReplicas.opening;
  }

  /** Rows of logs that still need recovery after a crash. They belong to control until then. */
  get recovering(): ReadonlySet<number> {
    return this.#options.localReplicas.recovering;
  }

  partitionAdded(_topic: TopicImage, _partition: number): void {}

  partitionChanged(_topic: TopicImage, _partition: number): void {}

  topicRemoved(_topic: TopicImage): void {}

  topicConfigured(_topic: TopicImage): void {}

  brokerConfigured(name: string): void {
    if (name === CLUSTER_DEFAULT || name === String(this.#options.config.nodeId)) this.#haveConfigsChanged = true;
  }

  brokersChanged(): void {
    if (!this.#isKnown) return;
    this.observer?.brokersChanged();
    this.brokerChanged(this.#isApplyingSnapshot);
  }

  featuresChanged(): void {}

  /** Closes the log. Returns null, or why the stop is not clean. */
  close(): string | null {
    this.#committedMetadata.close();
    return this.#member?.close() ?? null;
  }

  #snapshotsOf(files: QuorumLog): MetadataSnapshots {
    const { ports, config, publishedOffset } = this.#options;
    const { disk, kernels, clock, background, log } = ports;
    const { partitionsMax } = config.storage;
    return new MetadataSnapshots({
      disk,
      kernels,
      clock,
      config: config.storage.metadata,
      log: files,
      committed: () => ({
        nextOffset: this.#committedMetadata.endOffset,
        bytesRead: this.#committedMetadata.bytesRead,
      }),
      fetchedFrom: () => this.#member!.fetchedFrom,
      publishedOffset,
      isInTransaction: () => this.image.isInTransaction,
      run: (range, done) =>
        background.run({ kind: 'metadata-snapshot', ...range, partitionsMax }, (outcome) =>
          done(outcome instanceof TaskFailure ? null : outcome),
        ),
      warn: (message, why) => log.warn(message, { why }),
      failed: (why) => this.#fail(why),
    });
  }

  #fail(why: string): void {
    this.failed(`The metadata directory failed: ${why}`);
  }
}
