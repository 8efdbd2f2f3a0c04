import type { DynamicLibrary } from 'node:ffi';

/** Functions of the system's C library that Node does not offer. */
export interface ForeignFunctions {
  /** Sends bytes of a file to a socket. Returns how many the kernel has taken; 0 or less if none. */
  sendFile(socket: number, file: number, position: number, bytes: number): number;
  /** Returns another descriptor for the same socket, or −1. The connection stays open until both are closed. */
  duplicate(socket: number): number;
  /**
   * Reserves room on the disk for `[position, position + bytes)` of a file, if possible. The size of the file stays the
   * same.
   */
  reserve(file: number, position: number, bytes: number): void;
  /** Gives the free memory of `malloc` back to the system. Does nothing with other C libraries than glibc. */
  trimAllocator(): void;
}

let loaded: ForeignFunctions | null | undefined;

/**
 * Returns null where these functions cannot be called: on other systems than Linux, or if this version of Node has no
 * `node:ffi`, which is experimental. Loaded on first use.
 */
export function lateForeignFunctions(): ForeignFunctions | null {
  if (loaded === undefined) loaded = load();
  return loaded;
}

function load(): ForeignFunctions | null {
  if (process.platform !== 'linux' || !IS_64_BIT.has(process.arch)) return null;
  // Node would print a warning for each thread. It prints it in the call, so no other warning is lost.
  const warnings: { emitWarning: unknown } = process;
  const { emitWarning } = warnings;
  try {
    warnings.emitWarning = () => {};
    const ffi = process.getBuiltinModule('node:ffi') as typeof import('node:ffi') | undefined;
    if (ffi === undefined) return null;
    const { lib, functions } = ffi.dlopen(null, {
      sendfile: { arguments: ['int32', 'int32', 'pointer', 'uint64'], return: 'int64' },
      fcntl: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
      fallocate: { arguments: ['int32', 'int32', 'int64', 'int64'], return: 'int32' },
    });
    // The memory of an ArrayBuffer stays where it is.
    const memory = new ArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT);
    const offset = new BigInt64Array(memory);
    const offsetPointer = ffi.getRawPointer(memory);
    return {
      sendFile: (socket, file, position, bytes) => {
        offset[0] = BigInt(position);
        return Number(functions.sendfile(socket, file, offsetPointer, BigInt(bytes)));
      },
      duplicate: (socket) => functions.fcntl(socket, F_DUPFD_CLOEXEC, 0),
      reserve: (file, position, bytes) =>
        void functions.fallocate(file, FALLOC_FL_KEEP_SIZE, BigInt(position), BigInt(bytes)),
      trimAllocator: trimmerOf(lib),
    };
  } catch {
    return null;
  } finally {
    warnings.emitWarning = emitWarning;
  }
}

function trimmerOf(library: DynamicLibrary): () => void {
  try {
    const trim = library.getFunction('malloc_trim', { arguments: ['uint64'], return: 'int32' });
    return () => void trim(0n);
  } catch {
    return () => {};
  }
}

/** On these processors, `off_t` has 8 bytes. */
const IS_64_BIT = new Set(['x64', 'arm64', 'riscv64', 'loong64', 'ppc64', 's390x']);
const F_DUPFD_CLOEXEC = 1030;
const FALLOC_FL_KEEP_SIZE = 1;
