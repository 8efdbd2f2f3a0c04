/**
 * The proofs of an older Millrace. They work like SCRAM (RFC 5802), but with the same salt in all clusters. Anybody who
 * has the verifier and sees one proof can forge others, so a node sends them only to peers that support no other kind.
 */
import { isSameDigest } from '../../base/same_digest.ts';
import type { ProbeRequest } from '../../protocol/schema/millrace/20000_probe.ts';
import type { JoinRequest } from '../../protocol/schema/millrace/20001_join.ts';
import {
  factsOfResult,
  factsOfJoin,
  factsOfProbe,
  textOf,
  type JoinResult,
  type UnsignedProbeResponse,
  type ProofPorts,
} from './proven_facts.ts';

const DIGEST_BYTES = 32;

export class UnsaltedProofs {
  /** The digest of the join key, followed by the result key. */
  readonly verifier = new Uint8Array(2 * DIGEST_BYTES);
  readonly #ports: ProofPorts;
  readonly #key: Uint8Array;
  readonly #joinKey: Uint8Array;

  constructor(ports: ProofPorts, key: Uint8Array) {
    const { digests, encodeText } = ports;
    this.#ports = ports;
    this.#key = key;
    this.#joinKey = digests.hmac('sha256', key, encodeText('join'));
    this.verifier.set(digests.hash('sha256', this.#joinKey));
    this.verifier.set(digests.hmac('sha256', key, encodeText('grant')), DIGEST_BYTES);
  }

  ofProbe(request: ProbeRequest, response: UnsignedProbeResponse): Uint8Array {
    const text = textOf(this.#ports, request.challenge, factsOfProbe(request, response));
    return this.#ports.digests.hmac('sha256', this.#key, text);
  }

  ofJoin(request: Omit<JoinRequest, 'proof'>): Uint8Array {
    return new UnsaltedVerifier(this.#ports, this.verifier).cover(request, this.#joinKey);
  }
}

export class UnsaltedVerifier {
  readonly #ports: ProofPorts;
  readonly #joinDigest: Uint8Array;
  readonly #resultKey: Uint8Array;

  /** @param verifier if it is empty, no proof is right */
  constructor(ports: ProofPorts, verifier: Uint8Array) {
    this.#ports = ports;
    this.#joinDigest = verifier.slice(0, DIGEST_BYTES);
    this.#resultKey = verifier.slice(DIGEST_BYTES);
  }

  isProven(request: JoinRequest): boolean {
    if (request.proof.length !== DIGEST_BYTES) return false;
    const joinKey = this.cover(request, request.proof);
    return isSameDigest(this.#ports.digests.hash('sha256', joinKey), this.#joinDigest);
  }

  /**
   * XORs `key` with an HMAC of the request, as SCRAM does. This turns the join key into a proof, and a proof back into
   * the key.
   */
  cover(request: Omit<JoinRequest, 'proof'>, key: Uint8Array): Uint8Array {
    const text = textOf(this.#ports, request.challenge, factsOfJoin(request));
    return this.#ports.digests.hmac('sha256', this.#joinDigest, text).map((byte, at) => byte ^ key[at]!);
  }

  ofResult(request: Omit<JoinRequest, 'proof'>, result: JoinResult): Uint8Array {
    const text = textOf(this.#ports, request.challenge, factsOfResult(request, result));
    return this.#ports.digests.hmac('sha256', this.#resultKey, text);
  }
}
