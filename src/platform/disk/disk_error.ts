import { constants } from 'node:os';
import { DiskError } from '../../port/disk.ts';
import { isError } from '../thrown_values.ts';

/**
 * Turns an error of the operating system into a value. Throws any other error again, because it is a bug in Millrace.
 */
export function diskErrorOf(error: unknown, operation: string, path: string): DiskError {
  const { code, errno } = error as NodeJS.ErrnoException;
  if (!isError(error) || typeof errno !== 'number' || code === undefined) throw error;
  return new DiskError(codeOf(error), operation, path);
}

/** Returns the message of an error, with the name of the cause where Node has only its number. */
export function messageWithCause(error: NodeJS.ErrnoException): string {
  return error.code === undefined ? error.message : error.message.replace(error.code, codeOf(error));
}

/** libuv has no name for some errors, such as EDQUOT and ESTALE. Node then says `UNKNOWN` or `Unknown system error -122`. */
export function codeOf({ code = 'unknown', errno = 0 }: NodeJS.ErrnoException): string {
  if (!/^unknown/i.test(code)) return code;
  return Object.entries(constants.errno).find(([, number]) => number === -errno)?.[0] ?? code;
}
