/**
 * What is used of packages with native or wasm code, and no more. Each is loaded by one file of `src/platform/`,
 * which has a fall-back for the native ones and says so once when it is taken.
 */

declare module 'lz4-napi' {
  /** One LZ4 block behind the length of its input (uint32, little-endian). */
  export function compressSync(data: Buffer): Buffer;
}

declare module 'snappyjs' {
  /** One raw block. */
  export function compress(plain: Uint8Array): Uint8Array;
}

/** Node has it; its types leave it to those of a browser. */
declare namespace WebAssembly {
  class Module {
    constructor(bytes: Uint8Array);
  }
  class Instance {
    constructor(module: Module, imports?: Readonly<Record<string, Readonly<Record<string, unknown>>>>);
    readonly exports: Readonly<Record<string, unknown>>;
  }
  class Memory<Buffer extends ArrayBufferLike = ArrayBuffer> {
    /** Sizes are in pages of 64 KiB. Shared memory needs a maximum. */
    constructor(size: { readonly initial: number; readonly maximum: number; readonly shared: boolean });
    readonly buffer: Buffer;
    /** Adds pages of 64 KiB. Afterwards, plain memory has another buffer, and views of the old one are empty. */
    grow(pages: number): number;
  }
}
