import type { CoordinatorTopicSize } from '../config/coordinator_topics.ts';
import type { DynamicConfigs } from '../config/dynamic_configs.ts';
import type { ShareSettings } from '../config/group_settings.ts';
import type { CallHeader } from '../calls/call_header.ts';
import type { ProducerIds } from '../calls/producer_ids.ts';
import type { TopicDefaults, TransactionConfig, WrittenConfig } from '../config/node_config.ts';
import type { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { Stalls } from '../base/stalls.ts';
import type { AbortedTransactions } from '../log/aborted_transactions.ts';
import type { LogReader } from '../log/log_reader.ts';
import type { ReadPosition } from '../log/read_position.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import type { CoordinatorTopic, TopicImage } from '../metadata/topic_image.ts';
import type { AppendOrigin } from '../partition/append_origin.ts';
import type { BatchRules } from '../partition/record_rules.ts';
import type { TransactionVerifier } from '../partition/transaction_verifier.ts';
import type { Clock } from '../port/clock.ts';
import type { DiskSpace } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import type { Log } from '../port/log.ts';
import type { AuditLog } from '../security/audit_log.ts';
import type { Authorizer } from '../security/authorizer/authorizer.ts';
import type { CounterBlock } from '../shared-memory/counters.ts';
import type { FollowerContacts } from '../shared-memory/follower_contacts.ts';
import type { FollowerTable } from '../shared-memory/follower_table.ts';
import type { MarkerCounts } from '../shared-memory/marker_counts.ts';
import type { PartitionColumns } from '../shared-memory/partition_columns.ts';
import type { PartitionTable } from '../shared-memory/partition_table.ts';
import type { TopicTraffic } from '../shared-memory/topic_traffic.ts';
import type { FetchPlan } from './fetch/fetch_plan.ts';
import type { FetchSessions } from './fetch/fetch_sessions.ts';
import type { MeteredCodecs } from './metered_codecs.ts';
import type { ReplicationQuota } from './fetch/replication_quota.ts';
import type { Request, ResponsePiece } from './request.ts';
import type { ClientTelemetry } from './telemetry/client_telemetry.ts';

/** The shard's clocks, metadata and logs, for its handlers. */
export interface HostView {
  /** Number of shards. Their threads are numbered from 1. */
  readonly shards: number;
  /** Number of this shard's thread. */
  readonly thread: number;
  readonly clock: Clock;
  readonly kernels: Kernels;
  readonly log: Log;
  readonly stalls: Pick<Stalls, 'report' | 'reportRefusal' | 'show' | 'clear'>;
  readonly audit: AuditLog;
  readonly authorizer: Authorizer;
  /** Returns the secret of a delegation token. Null if tokens are switched off. */
  readonly tokenHmacOf: ((tokenId: string) => Uint8Array) | null;
  readonly node: NodeView;
  readonly image: MetadataImage;
  /** Whether the node has had all metadata within the last few seconds. False while it is cut off from the controllers. */
  readonly isMetadataFresh: () => boolean;
  readonly table: PartitionTable;
  readonly columns: PartitionColumns;
  readonly followers: FollowerTable;
  readonly followerContacts: FollowerContacts;
  /** Limits what followers fetch from this node. */
  readonly leaderQuota: ReplicationQuota;
  readonly quotas: HandlerQuotas;
  readonly telemetry: ClientTelemetry;
  readonly reader: LogReader;
  readonly abortedTransactions: AbortedTransactions;
  readonly codecs: MeteredCodecs;
  /** Returns what a topic requires of the batches of its producers. */
  readonly rulesOf: (topic: TopicImage) => BatchRules;
  readonly verifier: TransactionVerifier;
  readonly producerIds: Pick<ProducerIds, 'next'>;
  readonly markerCounts: MarkerCounts;
  readonly counters: CounterBlock;
  readonly traffic: TopicTraffic;
  /** What `traffic` of each shard has counted. */
  readonly trafficBlocks: readonly SharedArrayBuffer[];
  readonly transactionConfig: Pick<TransactionConfig, 'addPartitionsBackoffMs' | 'addPartitionsBackoffMsMax'>;
  /** The sessions that this shard created. */
  readonly fetchSessions: FetchSessions;
  /** In the order of the configuration, so `logDirectory` of a row is an index into this list. */
  readonly logDirectories: readonly LogDirectoryView[];
}

/** What a handler may ask of the shard that runs it. All of it happens on the shard's thread, and nothing blocks. */
export interface ApiHost extends HostView {
  /** Both clocks, as they were read at the start of the turn. */
  readonly nowMs: number;
  readonly wallMs: number;
  /** The receiving shard's arena, which contains the request bodies. Shared memory. */
  readonly arenaBytes: Uint8Array;
  readonly arenaView: DataView;
  /** Returns a reader at the request's body. All handlers share it, so it is valid only until the handler returns. */
  body(request: Request): ByteReader;

  /** Writes the frame size and the header of the response. The handler writes the body behind them. */
  beginResponse(request: Request): ByteWriter;
  /** Sends the response, which ends at the writer's position. */
  complete(request: Request): void;
  /**
   * Handles a request in steps, so that other clients are served in between. Resumes `steps` at once and then in later
   * turns until they are done. Each step should take a few milliseconds at most. If the connection closes
   * (`request.isAbandoned`), the steps should end early.
   */
  inSteps(request: Request, steps: Iterator<void, void>): void;
  /**
   * Counts memory of an unfinished response whose size the request does not bound, because it may repeat a name or ask
   * for everything. Returns false if there is no space. The handler must then close the connection.
   *
   * @param mayWait whether the memory can be held while other parts wait, so that thousands of requests can hold as much
   */
  holdResponse(request: Request, bytes: number, mayWait?: boolean): boolean;
  /** The same for the request that was just decoded, if the requests of its API usually wait as bytes. */
  holdDecoded(request: Request): boolean;
  /** Counts up to this many error messages of a Produce response. Returns for how many there is space. */
  holdErrorTexts(request: Request, count: number): number;
  /**
   * Keeps the body of a request whose handler returns before it has read all of it. No later request of the connection
   * begins until the handler has finished, after one or more calls of `resume`.
   */
  pause(request: Request): void;
  /** Lets a request that is paused, or about to be, proceed in a turn. Can be called from any event. */
  resume(request: Request, paused: PausedRequest): void;
  /** Closes the connection, and logs why. For requests that cannot be answered. */
  closeConnection(request: Request, why: string): void;
  /** Calls `expire` of the request's handler at that time, unless the request is done before. */
  expireAt(request: Request, atMs: number): void;

  /**
   * Passes one partition's records, `[start, end)` of the arena, to the partition's owner. Adds one to `request.parts`.
   * The outcome goes to `appended` of the Produce handler, with the same `at`.
   */
  append(
    request: Request,
    slot: number,
    rowEpoch: number,
    owner: number,
    start: number,
    end: number,
    at: number,
    origin: AppendOrigin,
  ): void;

  /**
   * Copies a batch into the arena for `append`, and returns its place. It is freed with the outcome for the same `at`.
   * Without space, it returns whether there will be some.
   */
  placeBatch(request: Request, at: number, batch: Uint8Array): number | 'later' | 'never';

  /**
   * Charges bytes that are written to a log directory. Returns the throttle time for the connection in milliseconds,
   * which is 0 unless the directory is nearly full.
   */
  chargeDirectory(logDirectory: number, bytes: number): number;
  /** For this time, neither reads the request's connection nor begins its next requests. The response says so. */
  throttle(request: Request, throttleMs: number): void;

  /** Has a thread execute a call, from any event; see `ThreadCalls.ask`. Handlers wait with `Gathering` or `awaited`. */
  ask(
    thread: number,
    header: CallHeader,
    write: (writer: ByteWriter) => void,
    answered: (response: ByteReader | null) => void,
  ): void;

  /**
   * Parks a fetch that has no data yet. It is evaluated again when one of its partitions changes or its time is up. If it
   * is parked already, its partitions from `first` on are added.
   */
  park(request: Request, first?: number): void;
  /** Also evaluates the parked fetch again when `responses` has space, because it has data that could not be read. */
  awaitSpace(request: Request): void;
  /** Removes the fetch from the lists of those that wait. */
  unpark(request: Request): void;
  /**
   * Has `partitionChanged` of the Fetch handler called when the partition changes. Read its row again afterwards, because
   * earlier changes cause no call.
   */
  awaitChange(slot: number, isFollower: boolean): void;
  /** Recycles an abandoned request after its last part has come back. */
  returned(request: Request): void;
  /**
   * Returns the position where this connection's last read ended, if that is at `offset`. Otherwise returns one to
   * overwrite.
   */
  readPosition(request: Request, slot: number, offset: number): ReadPosition;
  /** Memory for the records in responses. */
  readonly responses: ResponseMemory;
}

/** What Produce and Fetch ask of `ClientQuotas`, for requests that have an account. Other handlers need not know of quotas. */
interface HandlerQuotas {
  checkTime(request: Request, host: ApiHost): void;
  limitFetch(request: Request, plan: FetchPlan, host: ApiHost): number;
}

/** Why the connection is closed when `holdResponse` fails. */
export const RESPONSE_TOO_LARGE = 'a request whose response does not fit into memory; ask for less in one request';

/** The state of a handler whose request has paused. */
export interface PausedRequest {
  /** Goes on with the request. Returns true if the handler has finished; otherwise it will call `resume` again. */
  proceed(): boolean;
}

/** A log directory, for DescribeLogDirs. */
export interface LogDirectoryView {
  readonly path: string;
  /** True if the directory has failed. It is not used again before the next start. */
  isOffline(): boolean;
  /** Space of the directory's volume; null if unknown. */
  space(): DiskSpace | null;
}

/** Memory into which the records of a response are read. */
export interface ResponseMemory {
  /** From this number of bytes on, the kernel sends records from their file, and they need no memory. */
  readonly sentFileBytesMin: number;
  /** Number of bytes of records that one more response may have. If it is 0, fetches must wait for memory. */
  readonly space: number;
  /** The same for the response to a follower. It is never less than `space`. */
  readonly followerSpace: number;
  /** Returns an empty piece with space for `bytes`, for `Request.pieces`. It is given back when the request is over. */
  take(bytes: number): ResponsePiece;
  /** Gives back a piece that will not be sent. */
  giveBack(piece: ResponsePiece): void;
}

/** The node as its clients see it. */
export interface NodeView {
  readonly clusterId: string;
  readonly nodeId: number;
  /** Random id of this process, which is in the registration of the broker. */
  readonly incarnationId: string;
  listenerName(listener: number): string;
  /** The address for clients that use this listener. */
  endpoint(listener: number): Endpoint;
  /** How the topics of the coordinators are created. */
  readonly coordinatorTopics: Readonly<Record<CoordinatorTopic, CoordinatorTopicSize>>;
  readonly topicDefaults: Pick<TopicDefaults, 'autoCreate' | 'onFirstUse'>;
  /** Configs from the start configuration. Those in the metadata override them. */
  readonly written: readonly WrittenConfig[];
  readonly fetchBytesMax: number;
  /** `group.coordinator.rebalance.protocols` */
  readonly groupProtocols: readonly string[];
  /** `group.share.max.share.sessions` */
  readonly shareSessionsMax: number;
  shareSettings(groupId: string): ShareSettings;
  /** Whether `replica.selector.class` is set, which has no effect. */
  readonly hasReplicaSelector: boolean;
  /** Returns true the first time that any shard asks about `kind`, a number below `UNSERVED_KINDS`. */
  isFirstUnserved(kind: number): boolean;
  /** `max.request.partition.size.limit` */
  readonly describedPartitionsMax: number;
  /** Level of the feature `kraft.version`, which is not part of the metadata image. */
  kraftVersion(): number;
  /** End of the part of the metadata log that this thread has applied. */
  metadataEndOffset(): number;
  /** Node id of the active controller, or -1 if none is known. */
  activeController(): number;
  /** How often the id of the active controller has changed since this node's start. A time without one does not count. */
  controllerTakeovers(): number;
  /** True if `controller.listener.names` contains the listener. */
  isControllerListener(listener: number): boolean;
  /** True for `inter.broker.listener.name`. */
  isInterBrokerListener(listener: number): boolean;
  /** Who this node is on that listener. Null if a certificate, a token or a ticket decides. */
  readonly interBrokerPrincipal: string | null;
  /** Says why this node cannot use changed TLS configs, or returns null. It reads the stores that they name. */
  readonly tlsProblem: (before: DynamicConfigs, after: DynamicConfigs) => string | null;
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Handles the requests of one API. */
export interface ApiHandler {
  /** Begins the request, and completes it now or later. */
  handle(request: Request, host: ApiHost): void;
  /** Called at the time given to `expireAt` if the request is not done. */
  expire?(request: Request, host: ApiHost): void;
  /** Evaluates a parked fetch again, because one of its partitions has changed. */
  retry?(request: Request, host: ApiHost): void;
}
