import { youngMap } from '../../base/short_lived.ts';
import { UNPACKED_BYTES_MAX } from '../../log/decompressor.ts';
import type { TopicImage } from '../../metadata/topic_image.ts';
import {
  BEHIND_REJECTED_FIRST,
  BEHIND_REJECTED_LATER,
  FROM_CLIENT,
  FROM_OVERTAKING_CLIENT,
} from '../../partition/append_origin.ts';
import { BatchUnpacking, needsUnpacking, type UnpackingRequest } from '../../partition/batch_unpacking.ts';
import { mayBeSplit } from '../../partition/batch_validation.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { LONG_NAMES_MAX, TOO_MANY_LONG_NAMES } from '../../protocol/long_names.ts';
import { patchProducePartition, ProduceResponseTemplate } from '../../protocol/produce_response.ts';
import { ProduceRequestWalker } from '../../protocol/produce_walker.ts';
import {
  batchSizeAt,
  CODEC_ZSTD,
  codecOf,
  CURRENT_MAGIC,
  INCOMPLETE,
  isTransactional,
  magicOf,
  MALFORMED,
  RECORDS_AT,
} from '../../protocol/record_batch.ts';
import { Operation, Resource } from '../../security/authorizer/operations.ts';
import { countThrottle } from '../../security/quotas/throttle_counts.ts';
import { replicaState, RowPlacement, RowSnapshot } from '../../shared-memory/partition_table.ts';
import { traffic } from '../../shared-memory/topic_traffic.ts';
import type { CurrentLeader } from '../current_leaders.ts';
import { denial } from '../denials.ts';
import type { EarlyBatches } from './early_batches.ts';
import type { ApiHost, PausedRequest } from '../host.ts';
import { shouldAwaitMetadata, type NewPartitions } from '../new_partitions.ts';
import type { OpenTransactionCache } from './open_transaction_cache.ts';
import { completeProduce, noteDetails, noteMessage, noteOutcome, noteRecordErrors } from './produce_outcomes.ts';
import { ProduceVerification } from './produce_verification.ts';
import type { RejectionLog } from './rejection_log.ts';
import { isFromJava, type Request } from '../request.ts';

/** What comes next for the current partition. `null` if it has been handed out or rejected. */
type Step = 'verify' | 'await metadata' | 'await log' | 'unpack' | 'hand out' | null;

/** What the Produce requests of a shard have in common. */
interface SharedByRequests {
  readonly rejections: RejectionLog;
  readonly earlyBatches: EarlyBatches;
  readonly newPartitions: NewPartitions;
  readonly openTransactions: OpenTransactionCache;
  readonly leader: CurrentLeader;
  /** Of the requests that wait for one. */
  verifications: Map<Request, ProduceVerification>;
}

/**
 * Hands the batches of one Produce request to the owners of their partitions, in order, and writes the template of the
 * response on the way. Transactions are verified first, and compressed batches are checked.
 *
 * Nearly always this is done in one go, and the object serves the next request. But if a batch is large, or the connection
 * has used its share of this turn, or another thread takes part in the verification, or a new log is not open yet, the
 * request pauses and keeps the object. Later requests of the connection wait for it.
 */
export class ProduceDistribution implements UnpackingRequest, PausedRequest {
  unpackedBytesLeft = 0;
  readonly #host: ApiHost;
  readonly #shared: SharedByRequests;
  readonly #walker = new ProduceRequestWalker();
  readonly #template = new ProduceResponseTemplate();
  readonly #row = new RowPlacement();
  /** Null until the first batch needs it, because most transactions make a new distribution. */
  #unpackingIfAny: BatchUnpacking | null = null;
  #request: Request | null = null;
  /** Null unless the request has transactional batches. */
  #verification: ProduceVerification | null = null;
  #throttleMs = 0;
  /** The request's timeout does not cover the wait for a log, because some clients lose records when they retry. */
  #timeoutFromMs = 0;
  /** The error for all partitions if the client may not write the request's transactional batches. */
  #transactionDenial: ErrorCode = ErrorCode.NONE;
  /** The current topic. Null if it is unknown. */
  #topic: TopicImage | null = null;
  /** The error for the partitions of the current topic if the client may not write them. */
  #denial: ErrorCode = ErrorCode.NONE;
  #isInTopic = false;
  /** The current partition: its row, its place in the response, and what is left to do for it. */
  #slot = 0;
  #at = 0;
  #step: Step = null;
  #origin = FROM_CLIENT;
  /** When the current batch began to wait for memory. Infinity if it does not wait. */
  #waitsSinceMs = Infinity;

  constructor(host: ApiHost, shared: SharedByRequests) {
    this.#host = host;
    this.#shared = shared;
  }

  get #unpacking(): BatchUnpacking {
    const { kernels, codecs, arenaBytes: bytes, arenaView: view } = this.#host;
    return (this.#unpackingIfAny ??= new BatchUnpacking(kernels, codecs, { bytes, view }, this));
  }

  /** Returns false if the request has paused. */
  begin(request: Request): boolean {
    const host = this.#host;
    const walker = this.#walker;
    const { apiVersion, bodyStart, bodyEnd } = request;
    if (!walker.reset(host.arenaView, host.arenaBytes, bodyStart, bodyEnd, apiVersion)) {
      host.closeConnection(request, 'a malformed Produce request');
      return true;
    }
    if (walker.longNameCount > LONG_NAMES_MAX) {
      host.closeConnection(request, `a Produce request: ${TOO_MANY_LONG_NAMES}`);
      return true;
    }
    if (walker.partitionCountTotal > PARTITIONS_MAX) {
      host.closeConnection(request, 'a Produce request that names too many partitions; split it');
      return true;
    }
    request.acks = walker.acks;
    request.silent = walker.acks === 0;
    // Counts as one part, so that partitions that answer at once cannot complete the request while others are still to
    // be handed out.
    request.parts = 1;
    this.#request = request;
    this.#throttleMs = 0;
    this.#timeoutFromMs = request.arrivalMs;
    this.#isInTopic = false;
    this.unpackedBytesLeft = UNPACKED_BYTES_MAX + USUAL_RATIO_MAX * (bodyEnd - bodyStart);
    this.#template.begin(request.response, apiVersion, request.correlationId, walker.filledTopicCount);
    this.#verification = null;
    this.#transactionDenial = ErrorCode.NONE;
    if (walker.hasTransactionalRecords) {
      this.#transactionDenial = this.#denialOfTransaction(request);
      if (this.#transactionDenial === ErrorCode.NONE) {
        this.#verification = new ProduceVerification(host, request, walker, this.#shared.openTransactions);
        if (!this.#verify(request)) return false;
      }
    }
    return this.#distribute(request);
  }

  #denialOfTransaction(request: Request): ErrorCode {
    const host = this.#host;
    const { bytes, transactionalIdStart: start, transactionalIdEnd: end } = this.#walker;
    // Without a transactional id, nobody may write transactional records.
    if (start < 0) return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (!host.authorizer.isEnabled) return ErrorCode.NONE;
    return denial(request, host, Operation.Write, Resource.TransactionalId, host.kernels.decodeText(bytes, start, end));
  }

  /** Returns false if the request must pause. */
  #verify(request: Request): boolean {
    const walker = this.#walker;
    const verification = this.#verification!;
    while (this.#step === 'verify' || this.#nextTransactionalBatch(request)) {
      const rejection = this.#rejection(request);
      this.#step = this.#waitInsteadOf(rejection, request) === 'await log' ? 'verify' : null;
      if (this.#step !== null) return this.#awaitLog(request);
      verification.add(this.#topic?.name ?? '', this.#slot, this.#row, rejection, this.#followsEarlyBatch(request));
    }
    walker.rewind();
    if (verification.begin()) return true;
    const verifications = (this.#shared.verifications = youngMap(this.#shared.verifications));
    verifications.set(request, verification);
    this.#host.expireAt(request, this.#timeoutFromMs + Math.max(walker.timeoutMs, TIMEOUT_MS_MIN));
    verification.whenOver(() => {
      verifications.delete(request);
      request.deadlineMs = Infinity;
      this.resume();
    });
    return false;
  }

  /** Returns false if there is none. */
  #nextTransactionalBatch(request: Request): boolean {
    const walker = this.#walker;
    do {
      while (!walker.nextPartition()) {
        if (!walker.nextTopic()) return false;
        this.#findTopic(request);
      }
    } while (!this.#hasHeader() || !isTransactional(walker.view, walker.recordsStart));
    return true;
  }

  proceed(): boolean {
    const request = this.#request!;
    if (request.origin.awaitsLog === true) this.#timeoutFromMs = this.#host.nowMs;
    request.origin.awaitsLog = false;
    if (request.isAbandoned) {
      request.parts--;
      return true;
    }
    // The topic may have been deleted during the pause. Its rows can belong to other topics by now.
    if (this.#topic !== null) this.#topic = this.#host.image.topicById(this.#topic.id) ?? null;
    if (this.#step === 'verify') return this.#verify(request) && this.#distribute(request);
    if (this.#step === 'await log' || this.#step === 'await metadata') {
      if (this.#step === 'await metadata') this.#findTopic(request);
      this.#step = null;
      this.#admit(request, true);
    } else if (this.#topic === null && this.#step !== null) {
      noteOutcome(request, this.#at, unknownTopic(request), -1, -1, -1);
      this.#step = null;
      this.#waitsSinceMs = Infinity;
    }
    return this.#distribute(request);
  }

  /** Returns false if the request must pause. */
  #distribute(request: Request): boolean {
    while (this.#step !== null || this.#nextPartition(request)) {
      if (this.#step === 'await log' || this.#step === 'await metadata') return this.#awaitLog(request);
      if (this.#step === 'unpack' && !this.#unpack()) return false;
      if (this.#step === 'hand out' && !this.#handOutUnpacked(request)) return false;
    }
    this.#end(request);
    return true;
  }

  #awaitLog(request: Request): false {
    request.origin.awaitsLog = true;
    this.#host.clock.schedule(LOG_POLL_MS, () => this.resume());
    return false;
  }

  get isWanted(): boolean {
    return !this.#request!.isAbandoned;
  }

  resume(): void {
    this.#host.resume(this.#request!, this);
  }

  /** Goes to the next partition, and admits its batch. Returns false if there is none. */
  #nextPartition(request: Request): boolean {
    const walker = this.#walker;
    while (!this.#isInTopic || !walker.nextPartition()) {
      if (!walker.nextTopic()) return false;
      this.#isInTopic = walker.partitionCount > 0;
      if (this.#isInTopic) this.#enterTopic(request);
    }
    this.#at = this.#template.partition(walker.partitionIndex);
    this.#admit(request, false);
    return true;
  }

  /** Hands out or rejects the current batch, unless it must wait for its log or be unpacked first. */
  #admit(request: Request, hasWaited: boolean): void {
    const walker = this.#walker;
    this.#origin = FROM_CLIENT;
    const rejection = this.#verification === null ? this.#rejection(request) : this.#rejectionOfVerified(request);
    if (rejection !== ErrorCode.NONE) {
      // A transactional batch has waited before its verification, whose result is final.
      this.#step = this.#verification === null ? this.#waitInsteadOf(rejection, request) : null;
      if (this.#step !== null) return;
      // To close at once would lose the records for other partitions that have gathered during the wait.
      if (hasWaited && request.silent) request.origin.cut?.(WAITED_IN_VAIN);
      return this.#rejectAtOnce(request, rejection);
    }
    if (this.#continuesRejected(request)) this.#origin |= BEHIND_REJECTED_LATER;
    if (this.#followsEarlyBatch(request)) this.#origin |= BEHIND_REJECTED_FIRST;
    if (isOvertakingClient(request)) this.#origin |= FROM_OVERTAKING_CLIENT;
    const host = this.#host;
    const { recordsStart, recordsEnd } = walker;
    // The template's error code is NONE. Until the outcome is known it must be REQUEST_TIMED_OUT.
    patchProducePartition(request.response.view, this.#at, request.apiVersion, ErrorCode.REQUEST_TIMED_OUT, -1, -1, -1);
    const throttleMs = host.chargeDirectory(this.#row.logDirectory, recordsEnd - recordsStart);
    if (throttleMs > this.#throttleMs) this.#throttleMs = throttleMs;
    if (needsUnpacking(codecOf(host.arenaView, recordsStart), host.rulesOf(this.#topic!))) this.#step = 'unpack';
    else this.#handOut(request, recordsStart, recordsEnd);
  }

  #waitInsteadOf(rejection: ErrorCode, request: Request): Step {
    if (!WITHOUT_LEADER.has(rejection) || request.closes) return null;
    const host = this.#host;
    if (rejection !== ErrorCode.NOT_LEADER_OR_FOLLOWER) {
      return shouldAwaitMetadata(request, host) ? 'await metadata' : null;
    }
    // While the socket is not read, the client may reconnect unnoticed. These records would then land behind its newer ones.
    if (!request.silent && request.origin.mayAwaitLog === false) return null;
    const { partitionIndex } = this.#walker;
    const { newPartitions } = this.#shared;
    return newPartitions.shouldAwait(this.#topic!, partitionIndex, this.#row.state, request, host) ? 'await log' : null;
  }

  #enterTopic(request: Request): void {
    const walker = this.#walker;
    if (request.apiVersion >= TOPIC_IDS_FROM) {
      this.#template.topicId(walker.topicId0, walker.topicId1, walker.topicId2, walker.topicId3, walker.partitionCount);
    } else this.#template.topicName(walker.bytes, walker.topicNameStart, walker.topicNameEnd, walker.partitionCount);
    this.#findTopic(request);
  }

  /** Looks up the walker's topic, and whether the client may write it. */
  #findTopic(request: Request): void {
    const walker = this.#walker;
    const { image, authorizer } = this.#host;
    this.#topic =
      request.apiVersion >= TOPIC_IDS_FROM
        ? image.index.byId(walker.topicId0, walker.topicId1, walker.topicId2, walker.topicId3)
        : image.index.byName(walker.bytes, walker.topicNameStart, walker.topicNameEnd);
    this.#denial = this.#transactionDenial;
    if (authorizer.isEnabled && this.#denial === ErrorCode.NONE) this.#denial = this.#denialOfTopic(request);
  }

  #denialOfTopic(request: Request): ErrorCode {
    // An unknown id has no name that an ACL could cover.
    if (this.#topic === null && request.apiVersion >= TOPIC_IDS_FROM) return ErrorCode.UNKNOWN_TOPIC_ID;
    const { bytes, topicNameStart, topicNameEnd } = this.#walker;
    const name = this.#topic?.name ?? this.#host.kernels.decodeText(bytes, topicNameStart, topicNameEnd);
    return denial(request, this.#host, Operation.Write, Resource.Topic, name);
  }

  /** Like `#rejection`, in a request with transactional batches. Sets the origin of the append. */
  #rejectionOfVerified(request: Request): ErrorCode {
    if (this.#verification!.hasSeveralProducers) return this.#denial || ErrorCode.INVALID_PRODUCER_ID_MAPPING;
    const batch = this.#verification!.take(this.#walker.recordsStart);
    const rejection = this.#rejection(request);
    if (batch === null || rejection !== ErrorCode.NONE) return rejection;
    if (batch.message !== null) noteMessage(request, this.#host, this.#at, batch.message);
    if (batch.errorCode !== ErrorCode.NONE) return batch.errorCode;
    this.#origin = batch.guard;
    // The topic may have been created again during the pause.
    return batch.slot === this.#slot && batch.rowEpoch === this.#row.rowEpoch
      ? ErrorCode.NONE
      : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  #hasHeader(): boolean {
    const { view, recordsStart: start, recordsEnd: end } = this.#walker;
    return start >= 0 && end - start >= RECORDS_AT && magicOf(view, start) === CURRENT_MAGIC;
  }

  #followsEarlyBatch({ apiVersion }: Request): boolean {
    return this.#shared.earlyBatches.precede(this.#walker, apiVersion >= TOPIC_IDS_FROM, this.#host.nowMs);
  }

  #continuesRejected({ apiVersion }: Request): boolean {
    return this.#shared.earlyBatches.extend(this.#walker, apiVersion >= TOPIC_IDS_FROM, this.#host.nowMs);
  }

  #awaitRetry({ apiVersion, origin }: Request): void {
    this.#shared.earlyBatches.rejected(this.#walker, apiVersion >= TOPIC_IDS_FROM, this.#host.nowMs, origin);
  }

  #rejectAtOnce(request: Request, errorCode: ErrorCode): void {
    this.#countRejection();
    noteOutcome(request, this.#at, errorCode, -1, -1, -1);
    if (RETRIED.has(errorCode) && this.#hasHeader()) this.#awaitRetry(request);
    if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER && this.#shared.leader.find(this.#slot, this.#host)) {
      const { id, epoch } = this.#shared.leader;
      noteDetails(request, { place: this.#at, records: [], message: null, leader: { id, epoch } });
    }
  }

  /** Finds the row of the current partition. Returns the error if its batch cannot go to a leader. */
  #rejection(request: Request): ErrorCode {
    const walker = this.#walker;
    const topic = this.#topic;
    const row = this.#row;
    if (this.#denial !== ErrorCode.NONE) return this.#denial;
    if (topic === null) return unknownTopic(request);
    this.#slot = topic.slotOf(walker.partitionIndex);
    if (this.#slot < 0 || !this.#host.table.placement(this.#slot, row)) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const rejection = this.#rejectionOfRecords(request, this.#host.arenaView);
    if (rejection !== ErrorCode.NONE) return rejection;
    if (walker.acks < -1 || walker.acks > 1) return ErrorCode.INVALID_REQUIRED_ACKS;
    if (topic.isInternal) return ErrorCode.INVALID_TOPIC_EXCEPTION;
    if (row.state === replicaState.offline) return ErrorCode.KAFKA_STORAGE_ERROR;
    return row.state === replicaState.leader ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  /**
   * Checks the first batch header: there must be exactly one batch, of magic 2, with a codec that this version allows.
   */
  #rejectionOfRecords(request: Request, view: DataView): ErrorCode {
    const { recordsStart: start, recordsEnd: end } = this.#walker;
    if (start < 0) return ErrorCode.INVALID_RECORD;
    const size = batchSizeAt(view, start, end);
    if (size === MALFORMED) return ErrorCode.CORRUPT_MESSAGE;
    if (size === INCOMPLETE || magicOf(view, start) !== CURRENT_MAGIC) return ErrorCode.INVALID_RECORD;
    if (size < RECORDS_AT) return ErrorCode.CORRUPT_MESSAGE;
    if (batchSizeAt(view, start + size, end) >= 0) return ErrorCode.INVALID_RECORD;
    return request.apiVersion < ZSTD_FROM && codecOf(view, start) === CODEC_ZSTD
      ? ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
      : ErrorCode.NONE;
  }

  /** Returns false if the request must pause. */
  #unpack(): boolean {
    const host = this.#host;
    if (host.codecs.isShareUsed || host.codecs.isTurnUsed) {
      this.resume();
      return false;
    }
    this.#step = 'hand out';
    return this.#unpacking.begin(
      this.#walker.recordsStart,
      this.#walker.recordsEnd,
      host.rulesOf(this.#topic!),
      host.wallMs,
    );
  }

  /** Returns false if the request must pause. */
  #handOutUnpacked(request: Request): boolean {
    const { errorCode, converted } = this.#unpacking;
    const { recordsStart: start, recordsEnd: end } = this.#walker;
    if (errorCode !== ErrorCode.NONE) this.#rejectUnpacked(request);
    else if (converted === null) this.#handOut(request, start, end);
    else if (converted.length <= end - start) {
      this.#host.arenaBytes.set(converted, start);
      this.#handOut(request, start, start + converted.length);
    } else if (!this.#handOutGrown(request, converted)) return false;
    this.#step = null;
    return true;
  }

  /** Hands out a batch that no longer fits into its place in the request. Returns false while it waits for memory. */
  #handOutGrown(request: Request, batch: Uint8Array): boolean {
    const host = this.#host;
    const place = host.placeBatch(request, this.#at, batch);
    this.#waitsSinceMs = Math.min(this.#waitsSinceMs, host.nowMs);
    if (typeof place === 'number') this.#handOut(request, place, place + batch.length);
    else if (place === 'never') this.#reject(request, ErrorCode.MESSAGE_TOO_LARGE, NO_MEMORY);
    else if (host.nowMs - this.#waitsSinceMs < MEMORY_WAIT_MS_MAX) {
      host.clock.schedule(1, () => this.resume());
      return false;
    } else this.#reject(request, ErrorCode.REQUEST_TIMED_OUT, NO_MEMORY);
    this.#waitsSinceMs = Infinity;
    return true;
  }

  #handOut(request: Request, start: number, end: number): void {
    this.#host.append(request, this.#slot, this.#row.rowEpoch, this.#row.owner, start, end, this.#at, this.#origin);
  }

  #rejectUnpacked(request: Request): void {
    const { errorCode, message, ruleCheck } = this.#unpacking;
    if (ruleCheck.errors.count > 0) noteRecordErrors(request, this.#host, this.#at, errorCode, ruleCheck.errors);
    this.#reject(request, errorCode, message);
  }

  #reject(request: Request, errorCode: ErrorCode, message: string | null): void {
    if (message !== null) {
      noteMessage(request, this.#host, this.#at, message);
      this.#shared.rejections.note(request, this.#host, this.#topic!.name, message);
    }
    const { view, recordsStart } = this.#walker;
    const comesInParts = isOvertakingClient(request) && mayBeSplit(errorCode, view, recordsStart);
    if (comesInParts || errorCode === ErrorCode.REQUEST_TIMED_OUT) this.#awaitRetry(request);
    this.#countRejection();
    const row = new RowSnapshot();
    const logStartOffset = this.#host.table.snapshot(this.#slot, row) ? row.logStartOffset : -1;
    noteOutcome(request, this.#at, errorCode, -1, -1, logStartOffset);
  }

  /** The owner of the partition counts the batches that are handed out. */
  #countRejection(): void {
    if (this.#topic === null) return;
    const counts = this.#host.traffic;
    const entry = counts.entryOf(this.#topic.id);
    counts.add(entry, traffic.produces, 1);
    counts.add(entry, traffic.producesFailed, 1);
  }

  #end(request: Request): void {
    const host = this.#host;
    const { timeoutMs, acks } = this.#walker;
    if (this.#throttleMs > 0) {
      countThrottle(host.counters, 'disk', this.#throttleMs);
      host.throttle(request, this.#throttleMs);
    }
    if (request.account !== null) host.quotas.checkTime(request, host);
    this.#template.end(request.throttleMs);
    request.parts--;
    if (request.parts === 0) completeProduce(request, host);
    else if (timeoutMs >= 0 && acks === -1) host.expireAt(request, this.#timeoutFromMs + timeoutMs);
  }
}

const unknownTopic = ({ apiVersion }: Request): ErrorCode =>
  apiVersion >= TOPIC_IDS_FROM ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;

/**
 * Returns whether the client sends later batches while an earlier one is at the former leader, or is being split. Others must not be
 * rejected as a precaution: kafkajs can lose records in any retry, and aiokafka never sends a batch again that was too large.
 */
function isOvertakingClient(request: Request): boolean {
  return isFromJava(request);
}

const WITHOUT_LEADER: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
]);
/** A client sends its batch again after these errors. The leader has not seen that batch, so it cannot stop the next from overtaking. */
const RETRIED: ReadonlySet<number> = new Set([
  ...WITHOUT_LEADER,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.REQUEST_TIMED_OUT,
]);
/** A verification gets this time even if the request's timeout is shorter, or such a client could never write. */
const TIMEOUT_MS_MIN = 1000;
/** A request may decompress to as much as one batch may, and to this many times its own size in addition. */
const USUAL_RATIO_MAX = 32;
const WAITED_IN_VAIN = 'records with acks=0 for a partition that is unknown or not ready on this node';
const LOG_POLL_MS = 5;
const MEMORY_WAIT_MS_MAX = 30_000;
const NO_MEMORY = "the batch finds no memory in the topic's compression.type; raise millrace.arena.bytes";
const TOPIC_IDS_FROM = 13;
/** KIP-110: zstd is allowed from this version on. */
const ZSTD_FROM = 7;

/**
 * The most partitions that one request may name. A request of 100 MiB with a batch for each partition stays below this.
 * Without records it could name 17 million, at six bytes each, and block the shard for seconds.
 */
const PARTITIONS_MAX = 2_000_000;
