import { isSameDigest } from '../../base/same_digest.ts';
import type { Proofs, StoredVerifier } from '../joiner/proofs.ts';
import { metadataRecord } from '../../metadata/metadata_record.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import { clusterSecretRecord } from '../../protocol/schema/millrace/records/cluster_secret_record.ts';
import type { MembershipImage } from './membership_image.ts';

type Stored = Pick<MembershipImage, 'secretVerifier'>;

/**
 * Chooses the verifier with which the leader checks proofs of the cluster secret (see `joiner/proofs.ts`). A leader
 * that has `millrace.cluster.secret` derives the verifier from it. A leader that joined with a token may have no
 * secret, and uses the verifier that an earlier leader stored in the log.
 */
export class ClusterSecret {
  /** `millrace.secure` */
  readonly isSecure: boolean;
  readonly #own: Proofs | null;
  readonly #salt: string;
  #verifier: StoredVerifier | null = null;
  /** Whether the verifier in the log matches this node's secret. Saves repeating the slow comparison. */
  #compared: { readonly stored: StoredVerifier; readonly isOwn: boolean } | null = null;

  /**
   * @param own null if this node has no secret
   * @param salt random, such as the id of this process
   */
  constructor(own: Proofs | null, salt: string, isSecure = false) {
    this.isSecure = isSecure;
    this.#own = own;
    this.#salt = salt;
  }

  /** Whether the cluster has a secret. */
  exists({ secretVerifier }: Stored): boolean {
    return this.#own !== null || secretVerifier !== null;
  }

  /** Returns the verifier of the cluster secret, or null if the cluster has no secret. */
  verifier({ secretVerifier }: Stored): StoredVerifier | null {
    if (this.#own === null) return secretVerifier;
    return (this.#verifier ??= this.#own.verifierFor(this.#salt));
  }

  /** Whether the log has the verifier of another secret than this node's. Its tokens then date from that secret. */
  differsFrom({ secretVerifier }: Stored): boolean {
    return this.#own !== null && secretVerifier !== null && !this.#isOwn(this.#own, secretVerifier);
  }

  /** Returns the record that stores the verifier of this node's secret for later leaders, unless the log has it. */
  plan(image: Stored): readonly MetadataRecord[] {
    const stored = image.secretVerifier;
    if (this.#own === null || (stored !== null && this.#isOwn(this.#own, stored))) return [];
    const own = this.verifier(image)!;
    // The weaker, unsalted verifier is never added to the log. If the log already has it for this secret, it stays,
    // because a leader that runs an older Millrace can check no other proofs.
    const isKept = stored !== null && isSameDigest(stored.verifier, own.verifier);
    return [metadataRecord(clusterSecretRecord, 0, { ...own, verifier: isKept ? own.verifier : new Uint8Array() })];
  }

  #isOwn(own: Proofs, stored: StoredVerifier): boolean {
    if (stored !== this.#compared?.stored) {
      const { salt, saltedVerifier } = stored;
      const isOwn = salt !== '' && isSameDigest(own.verifierFor(salt).saltedVerifier, saltedVerifier);
      this.#compared = { stored, isOwn };
    }
    return this.#compared.isOwn;
  }
}
