import { isSameDigest } from '../../base/same_digest.ts';
import type { ProofPorts } from '../joiner/proven_facts.ts';
import type { Entropy } from '../../port/entropy.ts';

/**
 * Whether a proof may use a challenge. `unknown` means forged, or issued by another process such as an earlier leader.
 */
export type ChallengeState = 'valid' | 'unknown' | 'expired' | 'replayed';

/**
 * Issues challenges: random bytes that a node must sign to prove that it has a secret. A challenge is valid once and
 * for 30 seconds, so a recorded proof cannot be replayed.
 *
 * A challenge carries its creation time and an HMAC, so the leader stores nothing until a correct proof has used it.
 * Unauthenticated clients therefore cannot exhaust memory by asking for challenges.
 */
export class JoinChallenges {
  readonly #ports: ProofPorts & { readonly entropy: Entropy };
  readonly #key = new Uint8Array(32);
  /** The used challenges, oldest first, each with the time after which it has surely expired and can be dropped. */
  readonly #used = new Map<string, number>();

  constructor(ports: ProofPorts & { readonly entropy: Entropy }) {
    this.#ports = ports;
    ports.entropy.fill(this.#key);
  }

  create(nowMs: number): Uint8Array {
    const challenge = new Uint8Array(SIGNATURE_AT + SIGNATURE_BYTES);
    this.#ports.entropy.fill(challenge.subarray(TIME_BYTES, SIGNATURE_AT));
    new DataView(challenge.buffer).setFloat64(0, nowMs);
    challenge.set(this.#signatureOf(challenge), SIGNATURE_AT);
    return challenge;
  }

  stateOf(challenge: Uint8Array, nowMs: number): ChallengeState {
    if (challenge.length !== SIGNATURE_AT + SIGNATURE_BYTES) return 'unknown';
    if (!isSameDigest(challenge.subarray(SIGNATURE_AT), this.#signatureOf(challenge))) return 'unknown';
    if (this.#used.has(challenge.join())) return 'replayed';
    const view = new DataView(challenge.buffer, challenge.byteOffset);
    return nowMs > view.getFloat64(0) + VALID_MS ? 'expired' : 'valid';
  }

  /** Marks a challenge as used. Call it after its proof was accepted. */
  use(challenge: Uint8Array, nowMs: number): void {
    for (const [used, endMs] of this.#used) {
      if (nowMs <= endMs) break;
      this.#used.delete(used);
    }
    this.#used.set(challenge.join(), nowMs + VALID_MS);
  }

  #signatureOf(challenge: Uint8Array): Uint8Array {
    const { digests } = this.#ports;
    return digests.hmac('sha256', this.#key, challenge.slice(0, SIGNATURE_AT)).subarray(0, SIGNATURE_BYTES);
  }
}

const VALID_MS = 30_000;
const TIME_BYTES = 8;
const SIGNATURE_AT = 24;
const SIGNATURE_BYTES = 16;
