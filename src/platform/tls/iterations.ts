import { SEQUENCE, type Der } from './der.ts';
import { StoreError } from './store.ts';

/**
 * Throws if deriving keys from a password would take too many iterations in all. The store chooses their number, and the
 * thread serves nobody meanwhile.
 */
export function checkIterations(counts: readonly number[]): void {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total <= ITERATIONS_MAX) return;
  throw new StoreError(`its password takes ${total} iterations; export it again with at most ${ITERATIONS_MAX}`);
}

/** Does the same for keys in PKCS #8. An encrypted one begins with its algorithm, and a plain one with a version. */
export function checkKeyIterations(keys: readonly Der[]): void {
  checkIterations(keys.map((key) => (key.at(0).tag === SEQUENCE ? iterationsOf(key.at(0)) : 0)));
}

/** Returns the iterations of an algorithm that encrypts with a password (RFC 8018). The count follows the salt. */
export function iterationsOf(algorithm: Der): number {
  if (algorithm.at(0).identifier !== PBES2) return algorithm.at(1).at(1).integer;
  const derivation = algorithm.at(1).at(0);
  const parameter = (index: number): number => derivation.at(1).at(index).integer;
  // The work of scrypt is the product of its cost, block size and parallelization (RFC 7914).
  return derivation.at(0).identifier === SCRYPT ? parameter(1) * parameter(2) * parameter(3) : parameter(1);
}

/** Java has this limit for each count in a PKCS #12 file. */
const ITERATIONS_MAX = 5_000_000;
export const PBES2 = '1.2.840.113549.1.5.13';
const SCRYPT = '1.3.6.1.4.1.11591.4.11';
