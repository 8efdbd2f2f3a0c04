import { toJsonSchema, type JsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';

import type { Caller } from '../transport/exchange.ts';
import { HttpError } from './responses.ts';
import type { Declared } from './route.ts';

/** Reads and checks the input of one operation. */
export class InputReader<Input> {
  readonly #route: Declared<Input, unknown>;
  #fields: ReadonlyMap<string, JsonSchema> | undefined;

  constructor(route: Declared<Input, unknown>) {
    this.#route = route;
  }

  /** @param inPath the parameters of the path, still encoded */
  async read(caller: Caller, inPath: Readonly<Record<string, string>>, bodyBytesMax: number): Promise<Input> {
    const fields = (this.#fields ??= fieldsOf(jsonSchemaOf(this.#route.input, 'input')));
    const takesBody = hasBody(this.#route);
    if (takesBody && caller.query !== '') {
      throw invalid(`${caller.method} takes its parameters in the body, not in the query`);
    }
    const given = new Map(takesBody ? Object.entries(await bodyOf(caller, bodyBytesMax)) : []);
    const texts = new URLSearchParams(caller.query);
    decoded(caller.query);
    for (const [name, text] of Object.entries(inPath)) texts.append(name, decoded(text));
    // A mistyped `dryRun` must not be ignored.
    const unknown = [...given.keys(), ...texts.keys()].find((name) => !fields.has(name));
    if (unknown !== undefined) {
      throw invalid(
        `there is no parameter ${unknown}; this operation takes ${[...fields.keys()].join(', ') || 'none'}`,
      );
    }
    for (const [name, value] of given) refuseArrayForObject(name, value, fields.get(name)!);
    for (const name of new Set(texts.keys())) {
      const value = valueOf(name, texts.getAll(name), fields.get(name)!);
      if ((given.get(name) ?? value) !== value) throw invalid(`${name} differs between the path and the body`);
      given.set(name, value);
    }
    const result = v.safeParse(this.#route.input, Object.fromEntries(given), { abortEarly: true });
    if (result.success) return result.output;
    const [first] = result.issues;
    const issue = first.type === 'union' && first.path === undefined ? issueOfVariant(first) : first;
    const name = v.getDotPath(issue) ?? 'the input';
    if (issue.expected === 'never') throw invalid(`there is no parameter ${name}`);
    throw invalid(issue.input === undefined ? `${name} is missing` : `${name} ${demandOf(issue)}`);
  }
}

/**
 * Returns the issue of the form that the caller has meant, for an input with several forms such as a login. Each form has one
 * issue, because the check stops at the first.
 */
function issueOfVariant(union: v.BaseIssue<unknown>): v.BaseIssue<unknown> {
  const issues = union.issues ?? [];
  return issues.find(({ input }) => input !== undefined) ?? issues[0] ?? union;
}

/** Says what is allowed. The library's own message would quote the value, which may be a password. */
function demandOf({ kind, type, expected, requirement, input }: v.BaseIssue<unknown>): string {
  const limit = String(requirement);
  if (type === 'min_value') return `must be at least ${limit}`;
  if (type === 'max_value') return `must be at most ${limit}`;
  if (type === 'min_length') return `must have a length of at least ${limit}`;
  if (type === 'max_length') return `must have a length of at most ${limit}`;
  if (type === 'non_empty') return 'must not be empty';
  if (type === 'integer') return 'must be a whole number';
  if (type === 'safe_integer') return 'must be a whole number between -2^53 and 2^53';
  const isTooLarge =
    type === 'number' && typeof input === 'string' && Math.abs(Number(input)) > Number.MAX_SAFE_INTEGER;
  if (isTooLarge) return `must be between -2^53 and 2^53, not ${input}`;
  if (kind !== 'schema' || expected === null) return 'is not valid';
  const choices = expected.replace(/[()]/g, '').split(' | ');
  return `must be ${choices.map((choice) => TYPE_WORDS[choice] ?? choice).join(' or ')}`;
}

const TYPE_WORDS: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  boolean: 'true or false',
  Array: 'an array',
  Object: 'an object with the fields and limits that /api/v1/openapi.json gives',
};

export function hasBody({ method }: Pick<Declared<unknown, unknown>, 'method'>): boolean {
  return method !== 'GET' && method !== 'DELETE';
}

/** Leaves out the checks that JSON Schema cannot express. */
export function jsonSchemaOf(schema: v.GenericSchema, typeMode: 'input' | 'output'): JsonSchema {
  const { $schema: _, ...described } = toJsonSchema(schema, { target: 'draft-2020-12', errorMode: 'ignore', typeMode });
  return described;
}

/** Returns the fields of an object, in all of its variants. */
export function fieldsOf(schema: JsonSchema): Map<string, JsonSchema> {
  return new Map(
    variantsOf(schema).flatMap(({ properties = {} }) => Object.entries(properties) as [string, JsonSchema][]),
  );
}

/** Returns the schema of an object without some of its fields. */
export function withoutFields(schema: JsonSchema, names: readonly string[]): JsonSchema {
  const copy = structuredClone(schema);
  for (const variant of variantsOf(copy)) {
    for (const name of names) delete variant.properties?.[name];
    variant.required &&= variant.required.filter((name) => !names.includes(name));
  }
  return copy;
}

function variantsOf(schema: JsonSchema): JsonSchema[] {
  return ((schema.anyOf ?? schema.oneOf ?? schema.allOf) as JsonSchema[] | undefined)?.flatMap(variantsOf) ?? [schema];
}

/** Gives the texts of a parameter the type of its field. A text that does not fit stays, for the schema to reject. */
function valueOf(name: string, texts: readonly string[], field: JsonSchema): unknown {
  const variants = variantsOf(field);
  const list = variants.find(({ type }) => type === 'array');
  if (list !== undefined && texts.some((text) => /^\d+(?: *, *\d+)+$/.test(text))) {
    throw invalid(`${name} takes no commas; repeat the name for each value, as in ${name}=0&${name}=1`);
  }
  if (list !== undefined) return texts.map((text) => valueOf(name, [text], list.items as JsonSchema));
  if (texts.length > 1) throw invalid(`${name} is given more than once`);
  const text = texts[0]!;
  const types = new Set(variants.flatMap((variant) => variant.type ?? typeof variant.const));
  if (types.has('boolean') && /^(?:true|false)$/.test(text)) return text === 'true';
  const isNumber = /^-?\d+(?:\.\d+)?$/.test(text) && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER;
  return isNumber && (types.has('number') || types.has('integer')) ? Number(text) : text;
}

async function bodyOf(caller: Caller, bytesMax: number): Promise<object> {
  const { 'content-length': length = '0', 'content-type': type = '' } = caller.headers;
  // A page of another origin cannot send this type without a CORS preflight, which the API refuses.
  if (!/^application\/json\s*(?:;|$)/i.test(type)) throw new HttpError(415, 'send Content-Type: application/json');
  if (Number(length) > bytesMax) {
    throw new HttpError(413, `the body has ${length} bytes; at most ${bytesMax} are allowed`);
  }
  let body: unknown;
  try {
    body = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(await caller.body()) || '{}');
  } catch {
    // The parser's message would quote the body, which may have a password.
    throw invalid('the body is not valid JSON in UTF-8');
  }
  if (typeof body !== 'object' || body === null || Array.isArray(body)) throw invalid('the body must be a JSON object');
  limitFields('the body', body);
  for (const [name, value] of Object.entries(body)) {
    limitFields(name, value);
    const dropped = DROPPED_FIELDS.find((field) => value !== null && Object.hasOwn(value as object, field));
    if (dropped !== undefined) throw invalid(`${name} cannot have a field named ${dropped}`);
  }
  return body;
}

/** Checking and encoding a whole body of tiny fields would hold up this thread, and so the probes, for seconds. */
function limitFields(name: string, value: unknown): void {
  const count = typeof value !== 'object' || value === null || Array.isArray(value) ? 0 : Object.keys(value).length;
  if (count > FIELDS_MAX) throw invalid(`${name} has ${count} fields; at most ${FIELDS_MAX} are allowed`);
}

/**
 * Valibot would take the indexes of an array for the names of configs, and `limitFields` does not count them. An empty array
 * passes, because PHP and Lua write an empty map that way.
 */
function refuseArrayForObject(name: string, value: unknown, { type }: JsonSchema): void {
  if (type === 'object' && Array.isArray(value) && value.length > 0) {
    throw invalid(`${name} must be an object, not an array`);
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid('the URL has a percent sign that does not encode UTF-8');
  }
}

const invalid = (message: string): HttpError => new HttpError(400, message.slice(0, MESSAGE_LENGTH_MAX));

const MESSAGE_LENGTH_MAX = 500;
const FIELDS_MAX = 10_000;
/** Valibot drops these from configs and quotas without an error, so a change would succeed without them. */
const DROPPED_FIELDS = ['__proto__', 'constructor', 'prototype'];
