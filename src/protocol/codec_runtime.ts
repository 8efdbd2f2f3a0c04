import { assert, AssertionFailure } from '../base/assert.ts';
import { STRING_BYTES_MAX, unsignedVarintBytes, type ByteReader, type ByteWriter } from '../base/bytes.ts';
import { uuidText, writeUuid } from '../base/uuid.ts';
import { shortened } from '../base/visible_text.ts';
import type { UnknownTag } from './codec_layout.ts';

/**
 * Functions that generated codecs call. Each `put…` writes at the given position and returns the position after what it
 * wrote, or -1 if the writer is full.
 */
export const CODEC_RUNTIME = {
  fail,
  text,
  longVarint,
  uuidText,
  writeUuid,
  fittingMessage,
  fittingText,
  putText,
  putCompactText,
  putBytes,
  putCompactBytes,
  putVarint,
  endTag,
  putUnknownTags,
  notInVersion,
  isNull,
};

function fail(reader: ByteReader): null {
  reader.fail();
  return null;
}

function text(reader: ByteReader, bytes: Uint8Array, at: number, length: number): string {
  return length === 0 ? '' : reader.decodeText(bytes, at, at + length);
}

/** Reads an unsigned varint of more than one byte, and moves the reader past it. */
function longVarint(reader: ByteReader, at: number): number {
  reader.position = at;
  return reader.unsignedVarint();
}

/** Cuts an error message. It can repeat a client's text, and nobody decodes a response with a string of over 32,767 bytes. */
function fittingMessage(message: string | null): string | null {
  return message && shortened(message, MESSAGE_CHARACTERS_MAX);
}

/**
 * Cuts another string of a response, if it is too long for the protocol. Requests and records must not be cut like this,
 * because the shorter name would be that of something else.
 */
function fittingText(writer: ByteWriter, value: string | null): string | null {
  if (value === null || value.length <= MESSAGE_CHARACTERS_MAX) return value;
  return writer.encodeText(value).length <= STRING_BYTES_MAX ? value : fittingMessage(value);
}

/** A character takes up to 3 bytes. */
const MESSAGE_CHARACTERS_MAX = 10_000;
/** Strings up to this length are copied character by character, until one is not ASCII. */
const ASCII_LOOP_MAX = 64;

function putCompactText(writer: ByteWriter, at: number, value: string | null): number {
  writer.position = at;
  if (value !== null && value.length <= ASCII_LOOP_MAX) {
    const length = value.length;
    if (!writer.reserve(length + 1)) return -1;
    const bytes = writer.bytes;
    bytes[at] = length + 1;
    let index = 0;
    for (; index < length; index++) {
      const code = value.charCodeAt(index);
      if (code >= 0x80) break;
      bytes[at + 1 + index] = code;
    }
    if (index === length) return at + 1 + length;
  }
  writer.compactNullableString(value);
  return writer.failed ? -1 : writer.position;
}

function putText(writer: ByteWriter, at: number, value: string | null): number {
  writer.position = at;
  if (value !== null && value.length <= ASCII_LOOP_MAX) {
    const length = value.length;
    if (!writer.reserve(length + 2)) return -1;
    const bytes = writer.bytes;
    bytes[at] = 0;
    bytes[at + 1] = length;
    let index = 0;
    for (; index < length; index++) {
      const code = value.charCodeAt(index);
      if (code >= 0x80) break;
      bytes[at + 2 + index] = code;
    }
    if (index === length) return at + 2 + length;
  }
  writer.nullableString(value);
  return writer.failed ? -1 : writer.position;
}

function putBytes(writer: ByteWriter, at: number, value: Uint8Array | null): number {
  writer.position = at;
  writer.bytesField(value);
  return writer.failed ? -1 : writer.position;
}

function putCompactBytes(writer: ByteWriter, at: number, value: Uint8Array | null): number {
  writer.position = at;
  writer.compactBytesField(value);
  return writer.failed ? -1 : writer.position;
}

/** Writes an unsigned varint. The caller has made sure that there is space. */
function putVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value >>> 0;
  while (rest >= 0x80) {
    bytes[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[at] = rest;
  return at + 1;
}

/**
 * Fills in the size of a tagged field whose content is at `[start, end)`. The caller has left one byte for the size
 * before `start`. From 128 bytes on, the size needs a longer varint, so the content is moved to make space.
 */
function endTag(writer: ByteWriter, start: number, end: number): number {
  const size = end - start;
  const more = unsignedVarintBytes(size) - 1;
  writer.position = end;
  if (more > 0) {
    if (!writer.reserve(more)) return -1;
    writer.bytes.copyWithin(start + more, start, end);
  }
  putVarint(writer.bytes, start - 1, size);
  return end + more;
}

/** Writes the tagged fields that are not in the definition. They come after those that are. */
function putUnknownTags(writer: ByteWriter, at: number, tags: readonly UnknownTag[] | undefined): number {
  writer.position = at;
  for (const { tag, bytes } of tags ?? []) {
    writer.unsignedVarint(tag);
    writer.unsignedVarint(bytes.byteLength);
    writer.raw(bytes);
  }
  return writer.failed ? -1 : writer.position;
}

/** A message sets a field that its version lacks. That is a bug, unless a client has chosen the value. */
export class FieldNotInVersion extends AssertionFailure {}

function notInVersion(path: string, version: number): void {
  throw new FieldNotInVersion(`${path} is set, but version ${version} does not have it`);
}

function isNull(path: string, version: number): void {
  assert(false, `${path} is null, but version ${version} does not allow null`);
}
