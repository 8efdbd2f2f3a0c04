import assert from 'node:assert/strict';
import { keyOfSecret, Proofs } from '../../../src/seeds/joiner/proofs.ts';
import {
  Admissions,
  type AdmissionEffect,
  type AdmissionEvent,
  type ClusterView,
} from '../../../src/seeds/members/admissions.ts';
import { ClusterSecret } from '../../../src/seeds/members/cluster_secret.ts';
import type { RegisteredNode } from '../../../src/seeds/members/join_plan.ts';
import { MembershipImage } from '../../../src/seeds/members/membership_image.ts';
import type { JoinRequest, JoinResponse } from '../../../src/protocol/schema/millrace/20001_join.ts';
import { simDigests } from '../../simulation/ports/sim_digests.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { apply, directory, member } from './membership_fixture.ts';

let lastRandom = 1;
export const ports = {
  digests: simDigests,
  encodeText: simKernels.encodeText,
  entropy: {
    fill: (bytes: Uint8Array) => {
      for (let at = 0; at < bytes.length; at++) {
        lastRandom = (lastRandom * 48_271) % 2_147_483_647;
        bytes[at] = lastRandom >>> 8;
      }
    },
    uint32: () => 0,
  },
};
export const SECRET_KEY = keyOfSecret(ports, 'the secret');
export const CLUSTER = 'cluster-a';

/** A node that joins. Its process has the instance id `directory(1000 + number)`. */
export const candidate = (number: number, changes: Partial<JoinRequest> = {}): JoinRequest => ({
  clusterId: CLUSTER,
  instanceId: directory(1000 + number),
  nodeId: -1,
  directoryId: directory(number),
  address: { host: `10.0.0.${number}`, port: 9093 },
  isController: true,
  isBroker: true,
  challenge: new Uint8Array(0),
  tokenId: '',
  proof: new Uint8Array(0),
  salt: '',
  channelBinding: new Uint8Array(0),
  ...changes,
});

/**
 * The leader of a cluster, node 1. Decisions are committed at once, and every address answers as the process that the last
 * request came from, unless a test says otherwise.
 */
export class AdmissionWorld implements ClusterView {
  readonly image = new MembershipImage();
  readonly registered = new Map<number, RegisteredNode>();
  readonly idsWithReplicas = new Set<number>();
  readonly groups = [
    { topicName: '__cluster_metadata', topicId: directory(1), partition: 0, isOfControllers: false, leaderId: 1 },
    { topicName: '__millrace_cluster', topicId: directory(2), partition: 0, isOfControllers: true, leaderId: 1 },
  ];
  self = member(1);
  leadership = { leaderId: 1, isLeader: true };
  /** The instance id of the process that answers a probe. Null if there is no response. */
  answering: ((request: JoinRequest) => string | null) | null = ({ instanceId }) => instanceId;
  /** Whether decisions are committed. */
  isCommitting = true;
  readonly others: AdmissionEffect[] = [];
  readonly admissions: Admissions;
  nowMs = 0;
  wallMs = 1_000_000;
  #lastNumber = 0;
  readonly #requests = new Map<number, JoinRequest>();
  readonly #answers = new Map<number, JoinResponse>();
  #asking: JoinRequest | null = null;

  /** @param knowsSecret whether the leader has the secret itself */
  constructor(knowsSecret = true) {
    this.admissions = new Admissions({
      ports,
      clusterId: CLUSTER,
      instanceId: directory(1001),
      self: () => this.self,
      secret: new ClusterSecret(knowsSecret ? new Proofs(ports, SECRET_KEY) : null, directory(1001)),
      cluster: this,
    });
    this.step({ kind: 'tick' });
  }

  /** Lets another node lead the metadata quorum, or none. */
  set metadataLeader(leaderId: number) {
    this.groups[0]!.leaderId = leaderId;
  }

  /** Takes a step, and carries out what it demands. */
  step(event: AdmissionEvent): void {
    for (const effect of this.admissions.step(event, this.nowMs, this.wallMs)) this.#carryOut(effect);
  }

  wait(ms: number): void {
    this.nowMs += ms;
    this.wallMs += ms;
    this.step({ kind: 'tick' });
  }

  /** Sends a request as it is. Returns its number. */
  send(request: JoinRequest): number {
    const number = ++this.#lastNumber;
    this.#requests.set(number, request);
    this.#asking = request;
    this.step({ kind: 'join', number, request });
    return number;
  }

  answerTo(number: number): JoinResponse | undefined {
    return this.#answers.get(number);
  }

  /** Sends a request that must be answered at once. */
  ask(request: JoinRequest): JoinResponse {
    const response = this.answerTo(this.send(request));
    assert.ok(response !== undefined, 'the request waits');
    return response;
  }

  /** Returns the request with a proof about a new challenge. */
  proven(request: JoinRequest, key = SECRET_KEY): JoinRequest {
    const { challenge, salt, errorMessage } = this.ask(request);
    assert.ok(challenge.length > 0, errorMessage ?? 'no challenge');
    const asked = { ...request, challenge, salt };
    return { ...asked, proof: new Proofs(ports, key).ofJoin(asked) };
  }

  join(request: JoinRequest, key = SECRET_KEY): JoinResponse {
    return this.ask(this.proven(request, key));
  }

  #carryOut(effect: AdmissionEffect): void {
    if (effect.kind === 'answer') {
      assert.ok(!this.#answers.has(effect.number), 'a request is answered once');
      this.#answers.set(effect.number, effect.response);
    } else if (effect.kind === 'probe') {
      const instanceId = this.answering?.(this.#asking!);
      if (instanceId === undefined) return;
      const answer = {
        errorCode: 0,
        errorMessage: null,
        state: 1,
        clusterId: null,
        nodeId: -1,
        leader: null,
        seeds: [],
      };
      const response = instanceId === null ? null : { ...answer, instanceId, proof: new Uint8Array(0), secretCheck: 0 };
      this.step({ kind: 'probed', number: effect.number, response, why: 'connection refused' });
    } else if (effect.kind === 'decide') {
      if (!this.isCommitting) return;
      assert.equal(apply(this.image, effect.plan(this.image)), null);
      this.step({ kind: 'decided', number: effect.number, rejection: null });
    } else this.others.push(effect);
  }
}
