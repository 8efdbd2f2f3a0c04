import { closeSync, openSync, readSync } from 'node:fs';

import type { Entropy } from '../port/entropy.ts';
import { lateCrypto } from './late_modules.ts';

/** The operating system's random generator as a file. Reading it avoids loading `node:crypto`, which takes 10 ms. */
const generatorPath = '/dev/urandom';

/**
 * Creates a source of random bits from the operating system. It reads 1 KiB at a time, because one request can need 10,000
 * ids, and three system calls for each took a third of its time.
 */
export function createEntropy(): Entropy {
  const pool = new Uint8Array(1024);
  const view = new DataView(pool.buffer);
  let next = pool.length;
  /** Returns where the pool has so many unused bytes. The caller erases them, because they may become a secret. */
  const take = (length: number): number => {
    if (next + length > pool.length) {
      fill(pool);
      next = 0;
    }
    next += length;
    return next - length;
  };
  return {
    fill: (bytes) => {
      if (bytes.length > pool.length) return fill(bytes);
      const at = take(bytes.length);
      bytes.set(pool.subarray(at, next));
      pool.fill(0, at, next);
    },
    uint32: () => {
      const at = take(4);
      const value = view.getUint32(at);
      view.setUint32(at, 0);
      return value;
    },
  };
}

function fill(bytes: Uint8Array): void {
  if (!fillFromFile(bytes)) lateCrypto().randomFillSync(bytes);
}

/** Returns false if the file does not exist or returns too few bytes. */
function fillFromFile(bytes: Uint8Array): boolean {
  try {
    const descriptor = openSync(generatorPath, 'r');
    try {
      return readSync(descriptor, bytes) === bytes.length;
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return false;
  }
}
