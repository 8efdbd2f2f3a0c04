import { createRequire } from 'node:module';
import type * as Wire from '@bufbuild/protobuf/wire';

let loaded: typeof Wire | undefined;

/** Loads the package at its first use. With an `import`, the bundle would load it at the start of the thread. */
const wire = (): typeof Wire => (loaded ??= createRequire(import.meta.url)('@bufbuild/protobuf/wire') as typeof Wire);

export type Reader = Wire.BinaryReader;
export type Writer = Wire.BinaryWriter;

/** The wire types. */
export const VARINT = 0;
export const FIXED_64 = 1;
export const BYTES = 2;

/** Returns the tag of a field, as `fieldsOf` yields it and `Writer.uint32` writes it. */
export const tag = (field: number, wireType: number): number => field * 8 + wireType;

export const newWriter = (): Writer => new (wire().BinaryWriter)();

/** Yields the tag of each field with a reader at its value. Skips the values that are not read. Throws on bad input. */
export function* fieldsOf(message: Uint8Array): Generator<readonly [number, Reader]> {
  const reader = new (wire().BinaryReader)(message);
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    const valueAt = reader.pos;
    yield [tag(field, wireType), reader];
    if (reader.pos === valueAt) reader.skip(wireType, field);
  }
}

/** Yields the values of a field of messages. */
export function* messagesOf(message: Uint8Array, field: number): Generator<Uint8Array> {
  for (const [found, reader] of fieldsOf(message)) if (found === tag(field, BYTES)) yield reader.bytes();
}

/** Begins a field that holds a message. `join` ends it. */
export const nested = (writer: Writer, field: number): Writer => writer.uint32(tag(field, BYTES)).fork();

/** Reads a `KeyValue` of OTLP. A value that is no text, number or boolean is empty. */
export function readAttribute(keyValue: Uint8Array): readonly [string, string] {
  let key = '';
  let value = '';
  for (const [found, reader] of fieldsOf(keyValue)) {
    if (found === tag(1, BYTES)) key = reader.string();
    else if (found === tag(2, BYTES)) value = readAnyValue(reader.bytes());
  }
  return [key, value];
}

function readAnyValue(anyValue: Uint8Array): string {
  let value = '';
  for (const [found, reader] of fieldsOf(anyValue)) {
    if (found === tag(1, BYTES)) value = reader.string();
    else if (found === tag(2, VARINT)) value = String(reader.bool());
    else if (found === tag(3, VARINT)) value = String(reader.int64());
    else if (found === tag(4, FIXED_64)) value = String(reader.double());
  }
  return value;
}

export type Attributes = Readonly<Record<string, string | number>>;

/** Writes a `KeyValue` for each attribute that is not empty. */
export function writeAttributes(writer: Writer, field: number, attributes: Attributes): void {
  for (const [key, value] of Object.entries(attributes)) {
    if (value === '') continue;
    nested(nested(writer, field).uint32(tag(1, BYTES)).string(key), 2);
    if (typeof value === 'string') writer.uint32(tag(1, BYTES)).string(value);
    else if (Number.isSafeInteger(value)) writer.uint32(tag(3, VARINT)).int64(value);
    else writer.uint32(tag(4, FIXED_64)).double(value);
    writer.join().join();
  }
}
