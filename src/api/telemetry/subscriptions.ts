import { configResourceType, type ConfigsImage } from '../../metadata/configs_image.ts';
import type { Log } from '../../port/log.ts';
import { NO_COMPILER, type Pattern, type Patterns } from '../../port/patterns.ts';
import type { ClientFacts, MatchedFact } from './telemetry_messages.ts';

/** What all subscriptions together ask of one client. */
export interface Demand {
  /** Prefixes of names, sorted. `*` stands alone, and means all. */
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

export const NO_DEMAND: Demand = { metrics: [], intervalMs: 300_000 };

interface Subscription extends Demand {
  readonly name: string;
  /** Regular expressions, all of which must match. */
  readonly match: ReadonlyMap<MatchedFact, string>;
}

/** The subscriptions to client metrics in one thread's metadata. */
export class Subscriptions {
  readonly #configs: ConfigsImage;
  readonly #patterns: Patterns;
  readonly #log: Log;
  #all: readonly Subscription[] = [];
  #readAt = -1;
  /** By expression. Null for one that cannot be compiled. */
  readonly #compiled = new Map<string, Pattern | null>();
  #compiledWeight = 0;
  #ignoredCount = 0;
  /** How often the compiler of expressions could not be loaded. It changes `version`, so clients are matched again. */
  #failedLoads = 0;

  constructor(configs: ConfigsImage, patterns: Patterns, log: Log) {
    this.#configs = configs;
    this.#patterns = patterns;
    this.#log = log;
  }

  get isEmpty(): boolean {
    return this.#configs.ofType(configResourceType.clientMetrics).size === 0;
  }

  /** A number that is different whenever the demand on a client may have changed. */
  get version(): number {
    return this.#configs.changes + this.#failedLoads;
  }

  /** Combines the subscriptions that match a client. Yields after some milliseconds of work. */
  *demandOn(client: ClientFacts): Generator<void, Demand> {
    const matching: Subscription[] = [];
    let { intervalMs } = NO_DEMAND;
    let work = 0;
    for (const subscription of this.#current()) {
      let isMatch = true;
      for (const [fact, expression] of subscription.match) {
        if (work >= WORK_A_STEP) {
          work = 0;
          yield;
        }
        if (!this.#compiled.has(expression)) work += WORK_A_STEP;
        const pattern = this.#patternOf(expression, subscription.name);
        const text = client[fact] ?? '';
        work += (pattern?.size ?? 1) * (text.length + 1);
        isMatch = pattern?.matches(text) ?? false;
        if (!isMatch) break;
      }
      if (!isMatch) continue;
      matching.push(subscription);
      intervalMs = Math.min(intervalMs, subscription.intervalMs);
    }
    const metrics = new Set(matching.flatMap((subscription) => subscription.metrics));
    return { metrics: metrics.has('*') ? ['*'] : [...metrics].toSorted(), intervalMs };
  }

  #current(): readonly Subscription[] {
    if (this.#readAt === this.#configs.changes) return this.#all;
    this.#readAt = this.#configs.changes;
    this.#all = this.#read();
    const used = new Set(this.#all.flatMap(({ match }) => [...match.values()]));
    for (const [expression, pattern] of this.#compiled) {
      if (used.has(expression)) continue;
      this.#compiled.delete(expression);
      this.#compiledWeight -= pattern?.weight ?? 0;
    }
    return this.#all;
  }

  /** Parses the subscriptions that fit. A list takes many times the memory of its text. */
  #read(): readonly Subscription[] {
    const stored = this.#configs.ofType(configResourceType.clientMetrics);
    const parsed: Subscription[] = [];
    let characters = 0;
    for (const [name, configs] of stored) {
      characters += configs.values().reduce((sum, { length }) => sum + length, SUBSCRIPTION_CHARACTERS);
      if (characters > CHARACTERS_MAX) break;
      parsed.push(parse(name, configs));
    }
    const ignored = stored.size - parsed.length;
    if (ignored > this.#ignoredCount) {
      this.#log.warn('the newest subscriptions to client metrics are ignored; delete or shorten some', { ignored });
    }
    this.#ignoredCount = ignored;
    return parsed;
  }

  #patternOf(expression: string, subscription: string): Pattern | null {
    const known = this.#compiled.get(expression);
    if (known !== undefined) return known;
    const compiled = this.#patterns.compile(expression);
    if (compiled === NO_COMPILER) {
      this.#failedLoads++;
      return null;
    }
    if (typeof compiled === 'string') {
      const fields = { subscription, expression, why: compiled };
      this.#log.warn('a subscription to client metrics matches nobody; write its expression for RE2', fields);
    }
    const pattern = typeof compiled === 'string' ? null : compiled;
    const weight = this.#compiledWeight + (pattern?.weight ?? 0);
    if (weight > COMPILED_WEIGHT_MAX) return pattern;
    this.#compiledWeight = weight;
    this.#compiled.set(expression, pattern);
    return pattern;
  }
}

/** Reads a subscription from its configs, which the controller has checked. */
function parse(name: string, configs: ReadonlyMap<string, string>): Subscription {
  const listOf = (key: string): string[] =>
    (configs.get(key) ?? '')
      .split(',')
      .map((one) => one.trim())
      .filter((one) => one !== '');
  const match = listOf('match').map((one) => {
    const equals = one.indexOf('=');
    return [one.slice(0, equals).trim() as MatchedFact, one.slice(equals + 1).trim()] as const;
  });
  const intervalMs = Number(configs.get('interval.ms')) || NO_DEMAND.intervalMs;
  return { name, metrics: listOf('metrics'), intervalMs, match: new Map(match) };
}

/** A match costs the instructions of its pattern times the characters of its text. A step ends at this sum. */
const WORK_A_STEP = 200_000;
const CHARACTERS_MAX = 1_000_000;
/** What a subscription counts besides its configs. */
const SUBSCRIPTION_CHARACTERS = 500;
/** Up to 100 MB. Further expressions are compiled for each use. */
const COMPILED_WEIGHT_MAX = 250_000;
