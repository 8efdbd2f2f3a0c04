/**
 * A name of more bytes than this is long. V8 hashes a string of over 16,383 characters by its length alone, so a map of
 * such names takes quadratic time. The margin is for keys that join up to four names, such as a principal's type and name.
 */
export const LONG_NAME_BYTES = 4000;
/** Maximum number of long names in a request. Measured with 32 kB each: a map of 32 takes 3 ms, one of 512 900 ms. */
export const LONG_NAMES_MAX = 32;
export const TOO_MANY_LONG_NAMES = `it has more than ${LONG_NAMES_MAX} names of over ${LONG_NAME_BYTES} bytes; split it`;
