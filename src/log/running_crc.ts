import type { Kernels } from '../port/kernels.ts';
import { ATTRIBUTES_AT } from '../protocol/record_batch.ts';
import { batchIsLegacy, legacyCrcStart, storedCrc } from './batch_header.ts';
import { crc32 } from './legacy_crc.ts';

/** Checks the checksum of a stored batch that is read in pieces. */
export class RunningCrc {
  readonly #kernels: Kernels;
  #isLegacy = false;
  #stored = 0;
  #computed = 0;

  constructor(kernels: Kernels) {
    this.#kernels = kernels;
  }

  get isRight(): boolean {
    return this.#computed === this.#stored;
  }

  /** Takes the header at `at`. Returns the number of bytes at the front of the batch that the checksum does not cover. */
  begin(view: DataView, at: number): number {
    this.#isLegacy = batchIsLegacy(view, at);
    this.#stored = storedCrc(view, at);
    this.#computed = 0;
    return this.#isLegacy ? legacyCrcStart : ATTRIBUTES_AT;
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    const seed = this.#computed;
    this.#computed = this.#isLegacy ? crc32(bytes, start, end, seed) : this.#kernels.crc32c(bytes, start, end, seed);
  }
}
