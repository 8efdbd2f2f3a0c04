import type { ByteReader, ByteWriter } from '../../../base/bytes.ts';
import { codecOf } from '../../../protocol/codec.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../protocol/schema_language.ts';

export type AssignedType = 'consumer' | 'share' | 'streams';

/** One kind of record of a group that the broker assigns. */
export interface RecordKind<Value = unknown> {
  /** The int16 that its key begins with. */
  readonly number: number;
  readonly groupType: AssignedType;
  /** What follows the group id in the key. */
  readonly subject: 'group' | 'member' | 'expression';
  /** Returns null if the value is malformed, or of a newer version. */
  read(reader: ByteReader): Value | null;
  write(writer: ByteWriter, value: Value): void;
  /** Returns the memory of a value, with all that the group derives from it. */
  bytesOf(value: Value): number;
}

export interface AssignedRecord<Value = unknown> {
  readonly type: 'assigned';
  readonly kind: RecordKind<Value>;
  readonly group: string;
  /** The member or the expression. Empty for a record of the whole group. */
  readonly id: string;
  /** Null for a tombstone. */
  readonly value: Value | null;
}

interface Conversion<F extends Fields, Value> extends Pick<RecordKind<Value>, 'groupType' | 'subject' | 'bytesOf'> {
  fromStored(stored: Decoded<Message<F>>): Value;
  toStored(value: Value): Encodable<Message<F>>;
}

/** Declares a kind of record by the schema of its value, and by the form that the value has in memory. */
export function recordKind<F extends Fields, Value>(
  schema: Message<F>,
  conversion: Conversion<F, Value>,
): RecordKind<Value> {
  return {
    number: schema.apiKey!,
    groupType: conversion.groupType,
    subject: conversion.subject,
    bytesOf: (value) => conversion.bytesOf(value),
    read(reader) {
      const stored = reader.int16() === VERSION ? codecOf(schema).decode(reader, VERSION) : null;
      return stored === null ? null : conversion.fromStored(stored);
    },
    write(writer, value) {
      writer.int16(VERSION);
      codecOf(schema).encode(writer, VERSION, conversion.toStored(value));
    },
  };
}

/** Declares a kind whose value is kept as it is decoded. */
export function plainKind<F extends Fields>(
  schema: Message<F>,
  facts: Pick<RecordKind<Decoded<Message<F>>>, 'groupType' | 'subject' | 'bytesOf'>,
): RecordKind<Decoded<Message<F>>> {
  return recordKind(schema, {
    ...facts,
    fromStored: (stored) => stored,
    toStored: (value) => value as unknown as Encodable<Message<F>>,
  });
}

export function assignedRecord<Value>(
  kind: RecordKind<Value>,
  group: string,
  id: string,
  value: Value | null,
): AssignedRecord<Value> {
  return { type: 'assigned', kind, group, id, value };
}

/** These records grow by tagged fields only. */
const VERSION = 0;
