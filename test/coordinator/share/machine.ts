import assert from 'node:assert/strict';
import { ByteReader, ByteWriter } from '../../../src/base/bytes.ts';
import { clientCall } from '../../../src/calls/call_header.ts';
import type { EncodedCall } from '../../../src/calls/call_kind.ts';
import { Call } from '../../../src/calls/table.ts';
import type { ShareConfig } from '../../../src/config/share_config.ts';
import { Coordinators } from '../../../src/coordinator/coordinators.ts';
import { shareKind } from '../../../src/coordinator/share/share_kind.ts';
import { SHARE_STATE_TOPIC } from '../../../src/metadata/topic_image.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode, errorName } from '../../../src/protocol/errors.ts';
import type { Fields } from '../../../src/protocol/schema_language.ts';
import type { StateBatch } from '../../../src/protocol/share_partition.ts';
import { dispatchTo } from '../../calls/partial_dispatch.ts';
import { resolveNode } from '../../config/sources.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { FakeLog } from '../fake_log.ts';

export const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';

/** The result for a partition. `error` is "waits" until it has come. */
export interface Reply {
  readonly error: string;
  readonly startOffset?: number;
  readonly stateEpoch?: number;
  readonly leaderEpoch?: number;
  readonly deliveryCompleteCount?: number;
  readonly stateBatches?: readonly StateBatch[];
}

type Asked = Omit<Reply, 'error'> & { readonly groupId?: string; readonly partition?: number };

const DEFAULTS = resolveNode('').shares;
const SLOT = 3;

/** The coordinator of one partition of `__share_group_state`, with a clock and a log that the test controls. */
export class ShareMachine {
  readonly log = new FakeLog();
  readonly config: ShareConfig;
  readonly stalls = new Map<string, string>();
  partitionCount = 4;
  holdsAppends = false;
  #nowMs = 1_000_000;
  readonly #coordinators: Coordinators;

  constructor(config: Partial<ShareConfig> = {}) {
    this.config = { ...DEFAULTS, ...config };
    const clock = {
      monotonicMs: () => this.#nowMs,
      wallMs: () => this.#nowMs,
      schedule: () => assert.fail('coordinators set no timers'),
      defer: () => assert.fail('coordinators defer nothing'),
    };
    this.#coordinators = new Coordinators({
      clock,
      kernels: simKernels,
      log: { info() {}, warn() {}, error() {} },
      kinds: [shareKind({ clock, config: this.config, partitionCount: () => this.partitionCount })],
      stalls: { report: (key, message) => this.stalls.set(key, message), clear: (key) => this.stalls.delete(key) },
      loading: this.log.tools,
      isMetadataCurrent: () => true,
      wake: () => {},
    });
    this.failOver();
  }

  /** Lets a successor load what is committed. */
  failOver(): void {
    this.#coordinators.resign(SLOT);
    this.refuse(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const partition = { topic: SHARE_STATE_TOPIC, slot: SLOT, rowEpoch: 1, partition: 0 };
    this.#coordinators.lead({ ...partition, leader: this.log, hasRetention: () => false });
    this.pass(0);
  }

  /** Rejects all appends that wait, as a leader does. */
  refuse(errorCode: ErrorCode = ErrorCode.NOT_ENOUGH_REPLICAS): void {
    if (this.log.waiting.length > 0) this.log.refuseNext(errorCode);
  }

  deleteTopic(): void {
    this.partitionCount = 0;
    this.#coordinators.topicsDeleted(new Set(['orders']));
    this.pass(0);
  }

  pass(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (let isBusy = true; isBusy;) {
      this.log.read();
      this.#nowMs = Math.max(this.#nowMs, Math.min(endMs, this.#coordinators.nextTickMs()));
      this.#coordinators.tick(this.#nowMs);
      const commits = !this.holdsAppends && this.log.waiting.length > 0;
      while (commits && this.log.waiting.length > 0) this.log.commitNext();
      isBusy = commits || this.#nowMs < endMs || this.#coordinators.hasWork;
    }
  }

  initialize = (asked: Asked = {}): Reply => this.#ask(Call.InitializeShareGroupState, asked);
  read = (asked: Asked = {}): Reply => this.#ask(Call.ReadShareGroupState, asked);
  write = (asked: Asked = {}): Reply => this.#ask(Call.WriteShareGroupState, asked);
  delete = (asked: Asked = {}): Reply => this.#ask(Call.DeleteShareGroupState, asked);
  summary = (asked: Asked = {}): Reply => this.#ask(Call.ReadShareGroupStateSummary, asked);

  #ask<Q extends Fields, R extends Fields>(kind: EncodedCall<Q, R>, { groupId = 'workers', ...asked }: Asked): Reply {
    const apiVersion = kind.request.maxVersion;
    const partition = { partition: 0, stateEpoch: 1, leaderEpoch: -1, startOffset: -1, stateBatches: [], ...asked };
    const request = newWriter();
    codecOf(kind.request).encode(request, apiVersion, {
      groupId,
      topics: [{ topicId: TOPIC_ID, partitions: [partition] }],
    } as never);
    const reply = { error: 'waits' };
    dispatchTo(this.#coordinators.executors())({
      ...clientCall(kind, null, { apiVersion, slot: SLOT, rowEpoch: 1 }),
      body: readerOf(request),
      answer(write) {
        assert.equal(reply.error, 'waits', 'a call is answered once');
        const response = newWriter();
        write(response);
        const decoded: unknown = codecOf(kind.response).decode(readerOf(response), apiVersion);
        const result = (decoded as { results: [{ partitions: [{ errorCode: number }] }] }).results[0].partitions[0];
        Object.assign(reply, result, { error: errorName(result.errorCode) });
      },
      fail: () => assert.fail('the call has failed'),
    });
    this.pass(0);
    return reply;
  }
}

function newWriter(): ByteWriter {
  return new ByteWriter((text) => simKernels.encodeText(text), 256);
}

function readerOf(writer: ByteWriter): ByteReader {
  return new ByteReader((from, start, end) => simKernels.decodeText(from, start, end)).resetTo(writer.written());
}

/** Returns a batch of acknowledged records, or of those in another state. */
export function batch(firstOffset: number, lastOffset: number, deliveryState = 2, deliveryCount = 1): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount };
}
