import { isSameDigest } from '../../base/same_digest.ts';
import { SecretCheck, type ProbeRequest, type ProbeResponse } from '../../protocol/schema/millrace/20000_probe.ts';
import type { Proofs } from './proofs.ts';
import { factsOfProbe, textOf, type UnsignedProbeResponse, type ProofPorts } from './proven_facts.ts';

/** How the secret of a probed node compares with this node's. */
export type SecretFinding =
  /** Both nodes have the same secret, or neither has one. */
  | 'same'
  /** The same secret, shown by an unsalted proof. An older Millrace sends that proof to anybody who asks. */
  | 'same, unsalted'
  | 'other'
  | 'only there'
  | 'only here'
  /** The probed node has reached its rate limit, and has not checked the proof. */
  | 'postponed';

/** Limits the CPU time that strangers can cause: deriving the key for a new salt takes some milliseconds. */
const SALTS_PER_SECOND_MAX = 10;
const NO_PROOF = new Uint8Array();

/**
 * Lets two nodes find out in a Probe whether they have the same secret. The sender proves the secret first, salted with
 * the random id of its process. The receiver returns its own proof only if the sender's was right, because anybody who
 * holds a proof can test guesses of the secret offline.
 */
export class ProbeProofs {
  /**
   * True while a seed with the same secret runs an older Millrace. This node then sends unsalted proofs to anybody,
   * because that seed forms a cluster only with nodes that do. They reveal no more than that seed's own proofs.
   */
  answersUnsalted = false;
  readonly #ports: ProofPorts;
  readonly #proofs: Proofs | null;
  #secondEndMs = -Infinity;
  #salts = 0;

  /** @param proofs null if this node has no secret */
  constructor(ports: ProofPorts, proofs: Proofs | null) {
    this.#ports = ports;
    this.#proofs = proofs;
  }

  /** Returns the request with its proof. Send it to seeds only. */
  ask(request: Omit<ProbeRequest, 'proof'>): ProbeRequest {
    return { ...request, proof: this.#proofs === null ? NO_PROOF : this.#digest(request, ['ask']) };
  }

  /**
   * Checks the sender's proof, and adds the result to a Probe response. Adds this node's own proof only if the sender's
   * was right, or while `answersUnsalted` is true.
   */
  answer(request: ProbeRequest, response: UnsignedProbeResponse, nowMs: number): ProbeResponse {
    const told = (secretCheck: number, proof: Uint8Array = NO_PROOF): ProbeResponse => ({
      ...response,
      secretCheck,
      proof,
    });
    const proofs = this.#proofs;
    if (proofs === null) return told(SecretCheck.NONE);
    if (request.proof.length === 0) {
      return told(SecretCheck.UNPROVEN, this.answersUnsalted ? proofs.unsalted.ofProbe(request, response) : NO_PROOF);
    }
    if (!proofs.knows(request.instanceId) && !this.#takeSalt(nowMs)) return told(SecretCheck.POSTPONED);
    if (!isSameDigest(request.proof, this.#digest(request, ['ask']))) return told(SecretCheck.UNPROVEN);
    return told(SecretCheck.PROVEN, this.#digest(request, ['answer', ...factsOfProbe(request, response)]));
  }

  /** Checks the proof in the response to a request from `ask`. */
  compare(request: ProbeRequest, response: ProbeResponse): SecretFinding {
    const { secretCheck, proof } = response;
    const hasSecret = secretCheck !== SecretCheck.NONE || proof.length > 0;
    if (this.#proofs === null) return hasSecret ? 'only there' : 'same';
    if (!hasSecret) return 'only here';
    if (secretCheck === SecretCheck.POSTPONED) return 'postponed';
    if (isSameDigest(proof, this.#digest(request, ['answer', ...factsOfProbe(request, response)]))) return 'same';
    return isSameDigest(proof, this.#proofs.unsalted.ofProbe(request, response)) ? 'same, unsalted' : 'other';
  }

  #takeSalt(nowMs: number): boolean {
    if (nowMs >= this.#secondEndMs) {
      this.#secondEndMs = nowMs + 1000;
      this.#salts = 0;
    }
    return ++this.#salts <= SALTS_PER_SECOND_MAX;
  }

  #digest({ instanceId, challenge }: Omit<ProbeRequest, 'proof'>, facts: readonly unknown[]): Uint8Array {
    const key = this.#proofs!.keyFor('probe', instanceId);
    return this.#ports.digests.hmac('sha256', key, textOf(this.#ports, challenge, facts));
  }
}
