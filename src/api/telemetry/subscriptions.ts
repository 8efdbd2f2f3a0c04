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

  constructor(configs: ConfigsImage, patterns: Patterns, log: Log) {
    this.#configs = configs;
    this.#patterns = patterns;
    this.#log = log;
  }

  get isEmpty(): boolean {
    return this.#configs.ofType(configResourceType.clientMetrics).size === 0;
  }

  /** A number that is different whenever a subscription may have changed. */
  get version(): number {
    return this.#configs.changes;
  }

  /** Combines the subscriptions that match a client. Yields after some milliseconds of work. */
  *demandOn(client: ClientFacts): Generator<void, Demand> {
    const metrics = new Set<string>();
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
      for (const prefix of subscription.metrics) metrics.add(prefix);
      intervalMs = Math.min(intervalMs, subscription.intervalMs);
    }
    return { metrics: metrics.has('*') ? ['*'] : [...metrics].toSorted(), intervalMs };
  }

  #current(): readonly Subscription[] {
    if (this.#readAt === this.version) return this.#all;
    this.#readAt = this.version;
    this.#all = Array.from(this.#configs.ofType(configResourceType.clientMetrics), parse);
    const used = new Set(this.#all.flatMap(({ match }) => [...match.values()]));
    for (const expression of this.#compiled.keys()) if (!used.has(expression)) this.#compiled.delete(expression);
    return this.#all;
  }

  #patternOf(expression: string, subscription: string): Pattern | null {
    const known = this.#compiled.get(expression);
    if (known !== undefined) return known;
    const compiled = this.#patterns.compile(expression);
    if (compiled === NO_COMPILER) return null;
    if (typeof compiled === 'string') {
      const fields = { subscription, expression, why: compiled };
      this.#log.warn('a subscription to client metrics matches nobody; write its expression for RE2', fields);
    }
    const pattern = typeof compiled === 'string' ? null : compiled;
    this.#compiled.set(expression, pattern);
    return pattern;
  }
}

/** Reads a subscription from its configs, which the controller has checked. */
function parse([name, configs]: readonly [string, ReadonlyMap<string, string>]): Subscription {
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
