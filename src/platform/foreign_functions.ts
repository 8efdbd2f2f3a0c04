import type { DynamicLibrary } from 'node:ffi';
import { fstatSync, readSync, writeSync } from 'node:fs';
import { isBuiltin } from 'node:module';

import { check, type FastPaths } from './fast_paths.ts';
import { loadQuietly } from './late_modules.ts';

/** Functions of the system's C library that Node does not offer. */
export interface ForeignFunctions {
  /** Sends bytes of a file to a socket. Returns how many the kernel has taken; 0 or less if none. */
  sendFile(socket: number, file: number, position: number, bytes: number): number;
  /**
   * Returns up to 8 KiB of what a socket has received, and leaves it there. The view is valid until the next call. It is
   * empty if the peer has closed the connection, and null if nothing has arrived or the call has failed.
   */
  peek(socket: number): Uint8Array | null;
  /** Returns another descriptor for the same socket, or −1. The connection stays open until both are closed. */
  duplicate(socket: number): number;
  /**
   * Reserves space on the disk for `[position, position + bytes)` of a file, if possible, and returns whether it was.
   * The size of the file stays the same.
   */
  reserve(file: number, position: number, bytes: number): boolean;
  /**
   * Gives the free memory of `malloc` back to the system. Returns 1 if there was any, else 0. Does nothing with other C
   * libraries than glibc.
   */
  trimAllocator(): number;
}

/** Returns whether there are foreign functions to try, and logs it if not. Loads nothing, so any thread may call it. */
export function offersForeignFunctions(fastPaths: FastPaths): boolean {
  if (process.platform !== 'linux' || !IS_64_BIT.has(process.arch)) {
    fastPaths.lack('foreign functions', 'it needs Linux on a 64-bit processor');
  } else if (!isBuiltin('node:ffi')) fastPaths.lack('foreign functions', 'this Node has no node:ffi');
  else return true;
  return false;
}

/**
 * Loads the functions with `node:ffi`, which is experimental, and tries each of them. Returns null if they must not be
 * used. Call it only in a thread of Millrace's own.
 */
export function proveForeignFunctions(fastPaths: FastPaths): ForeignFunctions | null {
  if (!offersForeignFunctions(fastPaths)) return null;
  return fastPaths.prove('foreign functions', () => {
    const ffi = loadQuietly('node:ffi') as typeof import('node:ffi');
    const { lib, functions } = ffi.dlopen(null, {
      sendfile: { arguments: ['int32', 'int32', 'pointer', 'uint64'], return: 'int64' },
      recv: { arguments: ['int32', 'pointer', 'uint64', 'int32'], return: 'int64' },
      fcntl: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
      fallocate: { arguments: ['int32', 'int32', 'int64', 'int64'], return: 'int32' },
      memfd_create: { arguments: ['string', 'uint32'], return: 'int32' },
      close: { arguments: ['int32'], return: 'int32' },
    });
    // The memory of an ArrayBuffer stays where it is.
    const memory = new ArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT);
    const offset = new BigInt64Array(memory);
    const offsetPointer = ffi.getRawPointer(memory);
    const peeked = new ArrayBuffer(PEEKED_BYTES_MAX);
    const peekedPointer = ffi.getRawPointer(peeked);
    const foreign: ForeignFunctions = {
      sendFile: (socket, file, position, bytes) => {
        offset[0] = BigInt(position);
        return Number(functions.sendfile(socket, file, offsetPointer, BigInt(bytes)));
      },
      peek: (socket) => {
        const bytes = Number(functions.recv(socket, peekedPointer, BigInt(PEEKED_BYTES_MAX), MSG_PEEK | MSG_DONTWAIT));
        return bytes < 0 ? null : new Uint8Array(peeked, 0, bytes);
      },
      duplicate: (socket) => functions.fcntl(socket, F_DUPFD_CLOEXEC, 0),
      reserve: (file, position, bytes) =>
        functions.fallocate(file, FALLOC_FL_KEEP_SIZE, BigInt(position), BigInt(bytes)) === 0,
      trimAllocator: trimmerOf(lib),
    };
    tryEach(foreign, () => functions.memfd_create('millrace', MFD_CLOEXEC), functions.close);
    return foreign;
  });
}

function trimmerOf(library: DynamicLibrary): () => number {
  try {
    const trim = library.getFunction('malloc_trim', { arguments: ['uint64'], return: 'int32' });
    return () => trim(0n);
  } catch {
    return () => 0;
  }
}

/** Calls each function, and checks its effect with Node's own. The files are in memory, so no disk can fail or hang. */
function tryEach(foreign: ForeignFunctions, newFile: () => number, close: (file: number) => unknown): void {
  const opened: number[] = [];
  const own = (file: number): number => {
    // A wrong result could be the number of a file that is in use.
    const { size, nlink } = fstatSync(file);
    check(file > 2 && size === 0 && nlink === 0 && !opened.includes(file), 'a call returns a wrong descriptor');
    opened.push(file);
    return file;
  };
  try {
    const source = own(newFile());
    const target = own(newFile());
    const copy = own(foreign.duplicate(target));
    writeSync(source, 'abcdef');
    check(foreign.sendFile(copy, source, 2, 3) === 3, 'sendfile returns a wrong length');
    const sent = Buffer.alloc(6);
    check(sent.toString('latin1', 0, readSync(target, sent, 0, 6, 0)) === 'cde', 'sendfile sends wrong bytes');
    check(foreign.peek(source) === null, 'recv takes a file for a socket');
    // Some kernels reserve nothing for such a file. That is harmless, but a file that grows is not.
    const isReserved = foreign.reserve(target, 0, RESERVED_BYTES);
    const { size, blocks } = fstatSync(target);
    check(size === 3 && (!isReserved || blocks * 512 >= RESERVED_BYTES), 'fallocate has a wrong effect');
    check([0, 1].includes(foreign.trimAllocator()), 'malloc_trim returns a wrong result');
  } finally {
    for (const file of opened) close(file);
  }
}

/** On these processors, `off_t` has 8 bytes. */
const IS_64_BIT = new Set(['x64', 'arm64', 'riscv64', 'loong64', 'ppc64', 's390x']);
const F_DUPFD_CLOEXEC = 1030;
const FALLOC_FL_KEEP_SIZE = 1;
const MSG_PEEK = 0x2;
const MSG_DONTWAIT = 0x40;
const PEEKED_BYTES_MAX = 8 * 1024;
const MFD_CLOEXEC = 1;
const RESERVED_BYTES = 16 * 1024;
