import { assert } from '../base/assert.ts';

/** Kafka's value types. A LONG beyond 2^53 is rounded when parsed as a number; its text stays exact. */
export type ConfigType = 'BOOLEAN' | 'STRING' | 'INT' | 'SHORT' | 'LONG' | 'DOUBLE' | 'LIST' | 'CLASS' | 'PASSWORD';

type Importance = 'HIGH' | 'MEDIUM' | 'LOW';

/** How a value can be changed at run time: not at all, for one broker only, or also for the whole cluster. */
type UpdateMode = 'read-only' | 'per-broker' | 'cluster-wide';

/** Which values of its type a key allows. This is data, so that error messages and documentation can describe it. */
export interface Allowed {
  readonly min: number | null;
  readonly max: number | null;
  /** A single allowed value outside of [min, max]. */
  readonly orElse: number | null;
  /** The only allowed values of a STRING, or of each element of a LIST. */
  readonly oneOf: readonly string[] | null;
  readonly ignoreCase: boolean;
  readonly notEmpty: boolean;
  /** The value of a STRING, or each element of a LIST, must match this pattern. */
  readonly pattern: RegExp | null;
  /** Description of the pattern for error messages. Null if there is no pattern. */
  readonly patternWords: string | null;
}

/** The definition of one configuration key, like an entry of Kafka's ConfigDef. */
export interface ConfigKey {
  readonly name: string;
  readonly type: ConfigType;
  /** The default as text. Null if the key is unset by default. */
  readonly default: string | null;
  readonly allowed: Allowed;
  readonly importance: Importance;
  readonly updateMode: UpdateMode;
  /** Keys from which the value can come, the one with the highest priority first. Includes the key itself. */
  readonly synonyms: readonly string[];
  /** True for keys that are not meant for users. Kafka lists them only if they are set. */
  readonly internal: boolean;
  /** Whether clients never get the value. True for every password. */
  readonly isSensitive: boolean;
  /** Description of what the key does in Millrace. Null if it has no effect. */
  readonly effect: string | null;
}

/** Columns: name, type, default, allowed values, importance, update mode, rarely used columns. */
export type BrokerRow =
  | readonly [string, ConfigType, string | null, Allowed, Importance, UpdateMode]
  | readonly [string, ConfigType, string | null, Allowed, Importance, UpdateMode, RareColumns];

/**
 * Columns: name, type, default, allowed values, importance, broker keys that supply the default, rarely used columns.
 */
export type TopicRow =
  | readonly [string, ConfigType, string | null, Allowed, Importance, readonly string[]]
  | readonly [string, ConfigType, string | null, Allowed, Importance, readonly string[], RareColumns];

export interface RareColumns {
  readonly synonyms?: readonly string[];
  readonly internal?: boolean;
  readonly isSensitive?: boolean;
}

export const ANY: Allowed = {
  min: null,
  max: null,
  orElse: null,
  oneOf: null,
  ignoreCase: false,
  notEmpty: false,
  pattern: null,
  patternWords: null,
};

export const NOT_EMPTY: Allowed = { ...ANY, notEmpty: true };

/** Elements of the lists of throttled replicas (replication quotas). */
export const THROTTLED_REPLICAS: Allowed = matching(/^(?:\*|\d+:\d+)$/, 'partition:broker pairs, or *');

export function matching(pattern: RegExp, patternWords: string): Allowed {
  return { ...ANY, pattern, patternWords };
}

export function atLeast(min: number): Allowed {
  return { ...ANY, min };
}

export function between(min: number, max: number): Allowed {
  assert(min <= max, 'a range has its bounds in order');
  return { ...ANY, min, max };
}

/** A compression level: a range, or `codecDefault`, which selects the codec's own default. */
export function levels(min: number, max: number, codecDefault: number): Allowed {
  return { ...between(min, max), orElse: codecDefault };
}

export function oneOf(...values: string[]): Allowed {
  return { ...ANY, oneOf: values };
}

export function oneOfIgnoringCase(...values: string[]): Allowed {
  return { ...oneOf(...values), ignoreCase: true };
}

/** Describes the allowed values for error messages and documentation: "at least 1". Empty if every value is allowed. */
export function describeAllowed(allowed: Allowed): string {
  if (allowed.oneOf !== null) {
    return `one of ${allowed.oneOf.join(', ')}${allowed.ignoreCase ? ' (upper or lower case)' : ''}`;
  }
  if (allowed.patternWords !== null) return allowed.patternWords;
  if (allowed.notEmpty) return 'not empty';
  const { min, max, orElse } = allowed;
  if (min !== null && max !== null) return `${min} to ${max}${orElse === null ? '' : `, or ${orElse}`}`;
  return min === null ? '' : `at least ${min}`;
}
