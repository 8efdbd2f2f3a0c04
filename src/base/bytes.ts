import { assert } from './assert.ts';
import { uuidText, writeUuid, ZERO_UUID, type Uuid } from './uuid.ts';

/** Converts UTF-8 to text. Malformed sequences become U+FFFD. */
export type DecodeText = (bytes: Uint8Array, start: number, end: number) => string;
/** Converts text to UTF-8. */
export type EncodeText = (text: string) => Uint8Array;

/** Maximum number of elements of one array in a request, as in Apache Kafka. */
export const ARRAY_ELEMENTS_MAX = 1_000_000;
/** Maximum number of elements of one array in stored records and in this node's own answers. No real array is as large. */
export const OWN_ARRAY_ELEMENTS_MAX = 0x3fff_ffff;
/** Estimate of the heap that one array element of a request takes until the request is answered. */
export const DECODED_ELEMENT_BYTES = 256;
/** Maximum number of tagged fields of one struct, as in Apache Kafka. */
export const TAGGED_FIELDS_MAX = 10_000;

const TWO_32 = 0x1_0000_0000;
/** A 64-bit integer fits exactly into a number if its high half is in [-2^21, 2^21). */
const SAFE_HIGH_HALF = 0x20_0000;

/**
 * Reads big-endian fields in place. It never throws because of the bytes. After the first field that does not fit,
 * `failed` is set, nothing is left to read, and every call returns zero, null or an empty value. So callers check
 * `failed` only once, at the end. Array counts are checked against the remaining bytes before anyone loops or allocates
 * memory for them.
 *
 * Use a reader either for plain or for shared memory. A reader that sees both is half as fast.
 */
export class ByteReader {
  view: DataView;
  bytes: Uint8Array;
  position: number;
  end: number;
  failed: boolean;
  /**
   * Number of elements that this message may still contain, over all its arrays. A limit on the bytes is not enough,
   * because an element of three bytes can become an object of a hundred.
   */
  elementsLeft: number;
  /** Number of long names that a codec may still decode; negative if it has met more. `reset` lifts the limit. */
  longNamesLeft: number;
  readonly arrayElementsMax: number;
  readonly decodeText: DecodeText;

  /**
   * `arrayElementsMax` limits the elements of one array. All arrays of a message together may have twice as many. Pass
   * `OWN_ARRAY_ELEMENTS_MAX` only if a node has encoded the bytes, and they are not a request.
   */
  constructor(decodeText: DecodeText, arrayElementsMax = ARRAY_ELEMENTS_MAX) {
    this.bytes = new Uint8Array(0);
    this.view = new DataView(this.bytes.buffer);
    this.position = 0;
    this.end = 0;
    this.failed = false;
    this.elementsLeft = 2 * arrayElementsMax;
    this.longNamesLeft = OWN_ARRAY_ELEMENTS_MAX;
    this.arrayElementsMax = arrayElementsMax;
    this.decodeText = decodeText;
  }

  /**
   * Moves the reader to `[start, end)`. `view` and `bytes` must refer to the same memory. It must not change while
   * fields are read.
   */
  reset(view: DataView, bytes: Uint8Array, start: number, end: number): this {
    this.view = view;
    this.bytes = bytes;
    this.position = start;
    this.end = end;
    this.failed = false;
    this.elementsLeft = 2 * this.arrayElementsMax;
    this.longNamesLeft = OWN_ARRAY_ELEMENTS_MAX;
    return this;
  }

  /** Moves the reader to all of `bytes`. Creates a view, so it is too slow for the byte path. */
  resetTo(bytes: Uint8Array): this {
    return this.reset(new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength), bytes, 0, bytes.byteLength);
  }

  get remaining(): number {
    return this.end - this.position;
  }

  /** Number of array elements in what was read of this message. */
  get elementsRead(): number {
    return 2 * this.arrayElementsMax - this.elementsLeft;
  }

  fail(): void {
    this.failed = true;
    this.position = this.end;
  }

  /** Skips `length` bytes and returns the position of the first one, or -1 if there are fewer. */
  take(length: number): number {
    const start = this.position;
    if (length < 0 || length > this.end - start) {
      this.fail();
      return -1;
    }
    this.position = start + length;
    return start;
  }

  int8(): number {
    const at = this.take(1);
    return at < 0 ? 0 : this.view.getInt8(at);
  }

  uint8(): number {
    const at = this.take(1);
    return at < 0 ? 0 : this.view.getUint8(at);
  }

  /** Every byte except 0 means true. */
  boolean(): boolean {
    return this.int8() !== 0;
  }

  int16(): number {
    const at = this.take(2);
    return at < 0 ? 0 : this.view.getInt16(at);
  }

  uint16(): number {
    const at = this.take(2);
    return at < 0 ? 0 : this.view.getUint16(at);
  }

  int32(): number {
    const at = this.take(4);
    return at < 0 ? 0 : this.view.getInt32(at);
  }

  uint32(): number {
    const at = this.take(4);
    return at < 0 ? 0 : this.view.getUint32(at);
  }

  /** Reads a 64-bit integer as a number. Fails outside ±2^53. */
  int64(): number {
    const at = this.take(8);
    if (at < 0) return 0;
    const high = this.view.getInt32(at);
    if (high < -SAFE_HIGH_HALF || high >= SAFE_HIGH_HALF) {
      this.fail();
      return 0;
    }
    return high * TWO_32 + this.view.getUint32(at + 4);
  }

  bigInt64(): bigint {
    const at = this.take(8);
    return at < 0 ? 0n : this.view.getBigInt64(at);
  }

  float64(): number {
    const at = this.take(8);
    return at < 0 ? 0 : this.view.getFloat64(at);
  }

  /** Reads up to five bytes in base 128, least significant first. Like Kafka, drops the bits beyond the 32nd. */
  unsignedVarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.uint8();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    this.fail();
    return 0;
  }

  /** Reads a zigzag varint. */
  varint(): number {
    const raw = this.unsignedVarint();
    return (raw >>> 1) ^ -(raw & 1);
  }

  /** Reads a zigzag varint of up to ten bytes as a number. Fails outside ±2^53. */
  varlong(): number {
    const value = this.bigVarlong();
    if (value >= 9007199254740992n || value < -9007199254740992n) {
      this.fail();
      return 0;
    }
    return Number(value);
  }

  bigVarlong(): bigint {
    let low = 0;
    let high = 0;
    for (let index = 0; index < 10; index++) {
      const byte = this.uint8();
      const bits = byte & 0x7f;
      if (index < 4) low |= bits << (7 * index);
      else if (index === 4) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (7 * index - 32);
      if (byte < 0x80) {
        const raw = (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
        return BigInt.asIntN(64, (raw >> 1n) ^ -(raw & 1n));
      }
    }
    this.fail();
    return 0n;
  }

  uuid(): Uuid {
    const at = this.take(16);
    return at < 0 ? ZERO_UUID : uuidText(this.view, at);
  }

  /** Reads the length of a classic nullable string, -1 for null. Fails if fewer bytes are left. */
  nullableStringLength(): number {
    return this.#length(this.int16());
  }

  /** Reads the length of a compact nullable string or byte field, -1 for null. Fails if fewer bytes are left. */
  compactNullableLength(): number {
    return this.#length(this.unsignedVarint() - 1);
  }

  /** Reads the length of a classic nullable byte field, -1 for null. Fails if fewer bytes are left. */
  nullableBytesLength(): number {
    return this.#length(this.int32());
  }

  string(): string {
    return this.#text(this.#notNull(this.nullableStringLength()));
  }

  nullableString(): string | null {
    const length = this.nullableStringLength();
    return length < 0 ? null : this.#text(length);
  }

  compactString(): string {
    return this.#text(this.#notNull(this.compactNullableLength()));
  }

  compactNullableString(): string | null {
    const length = this.compactNullableLength();
    return length < 0 ? null : this.#text(length);
  }

  /** Reads `length` bytes of UTF-8. */
  text(length: number): string {
    return this.#text(length);
  }

  /** Reads a classic byte field and returns a copy, which the caller owns. */
  bytesField(): Uint8Array {
    return this.copy(this.#notNull(this.nullableBytesLength()));
  }

  nullableBytesField(): Uint8Array | null {
    const length = this.nullableBytesLength();
    return length < 0 ? null : this.copy(length);
  }

  compactBytesField(): Uint8Array {
    return this.copy(this.#notNull(this.compactNullableLength()));
  }

  compactNullableBytesField(): Uint8Array | null {
    const length = this.compactNullableLength();
    return length < 0 ? null : this.copy(length);
  }

  /** Returns a copy of the next `length` bytes in plain memory. */
  copy(length: number): Uint8Array {
    const at = this.take(length);
    return at < 0 ? new Uint8Array(0) : this.bytes.slice(at, at + length);
  }

  /**
   * Reads the element count of a classic array, -1 for null. `elementBytesMin` (≥ 1) is the minimum size of an element
   * on the wire. Fails if the remaining bytes cannot contain that many elements, before anyone loops over them.
   */
  arrayCount(elementBytesMin: number): number {
    return this.#count(this.int32(), elementBytesMin);
  }

  /** Like `arrayCount`, for a compact array. */
  compactArrayCount(elementBytesMin: number): number {
    return this.#count(this.unsignedVarint() - 1, elementBytesMin);
  }

  /**
   * Skips a section of tagged fields. Their tags must ascend, as the protocol demands.
   */
  skipTaggedFields(): void {
    const count = this.unsignedVarint();
    if (count === 0) return;
    if (count > TAGGED_FIELDS_MAX || count * 2 > this.remaining) return this.fail();
    let previous = -1;
    for (let index = 0; index < count; index++) {
      const tag = this.unsignedVarint();
      if (tag <= previous) return this.fail();
      previous = tag;
      if (this.take(this.unsignedVarint()) < 0) return;
    }
  }

  #length(length: number): number {
    if (length < -1 || length > this.end - this.position) {
      this.fail();
      return 0;
    }
    return this.failed ? 0 : length;
  }

  #notNull(length: number): number {
    if (length >= 0) return length;
    this.fail();
    return 0;
  }

  #count(count: number, elementBytesMin: number): number {
    if (this.failed) return 0;
    const isTooLarge = count > this.arrayElementsMax || count > this.elementsLeft;
    if (count < -1 || isTooLarge || count * elementBytesMin > this.end - this.position) {
      this.fail();
      return 0;
    }
    if (count > 0) this.elementsLeft -= count;
    return count;
  }

  #text(length: number): string {
    if (length === 0) return '';
    const at = this.take(length);
    return at < 0 ? '' : this.decodeText(this.bytes, at, at + length);
  }
}

/**
 * Writes big-endian fields one after the other. A growing writer doubles its own plain memory when necessary. `view`
 * and `bytes` are then new objects, so callers must keep positions and not views. A fixed writer writes into given
 * memory. When that is full, it sets `failed` and writes nothing more.
 */
export class ByteWriter {
  view: DataView;
  bytes: Uint8Array;
  /** End of the written bytes. */
  position: number;
  /** End of the memory that can be written without `reserve`. */
  limit: number;
  failed: boolean;
  readonly growing: boolean;
  readonly encodeText: EncodeText;

  /**
   * Creates a growing writer with an initial capacity of `into` bytes, or a fixed writer for all of the array `into`.
   */
  constructor(encodeText: EncodeText, into: number | Uint8Array = 512) {
    this.growing = typeof into === 'number';
    this.bytes = typeof into === 'number' ? new Uint8Array(into) : into;
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.byteLength);
    this.position = 0;
    this.limit = this.bytes.byteLength;
    this.failed = false;
    this.encodeText = encodeText;
  }

  /** Starts again at the beginning of the same memory. */
  clear(): this {
    this.position = 0;
    this.limit = this.bytes.byteLength;
    this.failed = false;
    return this;
  }

  /** Moves a fixed writer to `[start, end)` of other memory. */
  reset(view: DataView, bytes: Uint8Array, start: number, end: number): this {
    assert(!this.growing, 'a growing writer writes to its own memory');
    this.view = view;
    this.bytes = bytes;
    this.position = start;
    this.limit = end;
    this.failed = false;
    return this;
  }

  /** Starts again with less memory. For a growing writer, after a rare large message. */
  shrink(capacity: number): void {
    this.bytes = new Uint8Array(capacity);
    this.view = new DataView(this.bytes.buffer);
    this.clear();
  }

  /** Returns a view of the written bytes, which is valid until the next write. */
  written(): Uint8Array {
    return this.bytes.subarray(0, this.position);
  }

  /** Returns a copy of the written bytes. */
  copyWritten(): Uint8Array<ArrayBuffer> {
    return this.bytes.slice(0, this.position) as Uint8Array<ArrayBuffer>;
  }

  /** Ensures that there is space for `length` bytes at `position`. Returns false only if a fixed writer is full. */
  reserve(length: number): boolean {
    const needed = this.position + length;
    if (needed <= this.limit) return !this.failed;
    if (!this.growing) {
      this.failed = true;
      this.limit = this.position;
      return false;
    }
    const grown = new Uint8Array(Math.max(needed, this.bytes.byteLength * 2));
    grown.set(this.bytes.subarray(0, this.position));
    this.bytes = grown;
    this.view = new DataView(grown.buffer);
    this.limit = grown.byteLength;
    return true;
  }

  /**
   * Reserves `length` bytes for the caller to fill, and returns the position of the first one. Returns -1 if the writer
   * is full.
   */
  take(length: number): number {
    if (!this.reserve(length)) return -1;
    const at = this.position;
    this.position = at + length;
    return at;
  }

  int8(value: number): void {
    const at = this.take(1);
    if (at >= 0) this.view.setInt8(at, value);
  }

  boolean(value: boolean): void {
    this.int8(value ? 1 : 0);
  }

  int16(value: number): void {
    const at = this.take(2);
    if (at >= 0) this.view.setInt16(at, value);
  }

  uint16(value: number): void {
    this.int16(value);
  }

  int32(value: number): void {
    const at = this.take(4);
    if (at >= 0) this.view.setInt32(at, value);
  }

  uint32(value: number): void {
    this.int32(value);
  }

  /** Writes an integer within ±2^53 as 64 bits. */
  int64(value: number): void {
    const at = this.take(8);
    if (at < 0) return;
    this.view.setInt32(at, Math.floor(value / TWO_32));
    this.view.setInt32(at + 4, value | 0);
  }

  bigInt64(value: bigint): void {
    const at = this.take(8);
    if (at >= 0) this.view.setBigInt64(at, value);
  }

  float64(value: number): void {
    const at = this.take(8);
    if (at >= 0) this.view.setFloat64(at, value);
  }

  unsignedVarint(value: number): void {
    let rest = value >>> 0;
    let at = this.take(unsignedVarintBytes(rest));
    if (at < 0) return;
    while (rest >= 0x80) {
      this.view.setUint8(at++, (rest & 0x7f) | 0x80);
      rest >>>= 7;
    }
    this.view.setUint8(at, rest);
  }

  varint(value: number): void {
    this.unsignedVarint((value << 1) ^ (value >> 31));
  }

  /** Writes an integer within ±2^53 as a zigzag varint. */
  varlong(value: number): void {
    if ((value | 0) === value) this.varint(value);
    else this.bigVarlong(BigInt(value));
  }

  bigVarlong(value: bigint): void {
    let rest = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n));
    while (rest >= 0x80n) {
      this.int8(Number(rest & 0x7fn) | 0x80);
      rest >>= 7n;
    }
    this.int8(Number(rest));
  }

  uuid(value: Uuid): void {
    const at = this.take(16);
    if (at >= 0) writeUuid(this.view, at, value);
  }

  string(value: string): void {
    this.nullableString(value);
  }

  /**
   * Cuts a text that is too long for its 16-bit length. A client's text can grow to that when bytes that are not UTF-8 are
   * replaced. If the length wrapped around, a reader would take the rest of the text for the following fields.
   */
  nullableString(value: string | null): void {
    if (value === null) return this.int16(-1);
    let text = value.length <= STRING_BYTES_MAX && this.#ascii(value) ? null : this.encodeText(value);
    if (text !== null && text.byteLength > STRING_BYTES_MAX) text = text.subarray(0, STRING_BYTES_MAX);
    this.int16(text === null ? value.length : text.byteLength);
    this.#putText(value, text);
  }

  compactString(value: string): void {
    this.compactNullableString(value);
  }

  compactNullableString(value: string | null): void {
    if (value === null) return this.unsignedVarint(0);
    const text = this.#ascii(value) ? null : this.encodeText(value);
    this.unsignedVarint((text === null ? value.length : text.byteLength) + 1);
    this.#putText(value, text);
  }

  /** Writes a classic byte field, which may be null. */
  bytesField(value: Uint8Array | null): void {
    if (value === null) return this.int32(-1);
    this.int32(value.byteLength);
    this.raw(value);
  }

  compactBytesField(value: Uint8Array | null): void {
    if (value === null) return this.unsignedVarint(0);
    this.unsignedVarint(value.byteLength + 1);
    this.raw(value);
  }

  /** Writes the bytes without a length. */
  raw(value: Uint8Array): void {
    const at = this.take(value.byteLength);
    if (at >= 0) this.bytes.set(value, at);
  }

  /** Writes the element count of a classic array, -1 for null. */
  arrayCount(count: number): void {
    this.int32(count);
  }

  /** Writes the element count of a compact array, -1 for null. */
  compactArrayCount(count: number): void {
    this.unsignedVarint(count + 1);
  }

  /** Writes an empty section of tagged fields. */
  noTaggedFields(): void {
    this.int8(0);
  }

  #ascii(text: string): boolean {
    for (let index = 0; index < text.length; index++) if (text.charCodeAt(index) >= 0x80) return false;
    return true;
  }

  #putText(text: string, encoded: Uint8Array | null): void {
    if (encoded !== null) return this.raw(encoded);
    const at = this.take(text.length);
    if (at < 0) return;
    for (let index = 0; index < text.length; index++) this.bytes[at + index] = text.charCodeAt(index);
  }
}

/** Maximum length of a string in a message, also of a compact one. */
export const STRING_BYTES_MAX = 0x7fff;

/** Returns a view of the same memory. */
export function viewOf<Memory extends ArrayBufferLike>(bytes: Uint8Array<Memory>): DataView<Memory> {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns the length of an unsigned varint with this 32-bit value. */
export function unsignedVarintBytes(value: number): number {
  const bits = 32 - Math.clz32(value | 1);
  return ((bits + 6) / 7) | 0;
}
