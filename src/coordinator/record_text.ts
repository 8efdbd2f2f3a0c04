import type { Kernels } from '../port/kernels.ts';

/** Strings in the records of coordinators, and in the responses of old versions, have at most 32,767 bytes. */
const BYTES_MAX = 0x7fff;
/** A UTF-16 code unit takes at most three bytes in UTF-8. */
const CHARACTERS_MAX = Math.floor(BYTES_MAX / 3);

/**
 * Whether a client's text fits into a record. It may need more bytes there than in the request, because each byte that
 * is not valid UTF-8 was replaced by a character of three bytes.
 */
export function fitsInRecord(text: string | null): boolean {
  return text === null || text.length <= CHARACTERS_MAX;
}

/** Like `fitsInRecord`, but counts the bytes of a long text instead of assuming the worst. */
export function fitsWhenEncoded(text: string, kernels: Kernels): boolean {
  return fitsInRecord(text) || kernels.encodeText(text).length <= BYTES_MAX;
}
