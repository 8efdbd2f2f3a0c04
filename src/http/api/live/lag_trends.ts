import { totalLag } from '../../../admin/lag/group_survey.ts';
import { mapInTurns } from '../../../admin/lists.ts';
import type { GroupLoad, LagFigures } from '../../../admin/live/findings.ts';
import type { LagTrend } from '../../../admin/shapes/live.ts';

export const HISTORY_MS = 15 * 60_000;
const STEP_MS = 10_000;
const POINTS = HISTORY_MS / STEP_MS;

/** The lag of one group in one topic. */
interface Series {
  /** The first and the last step that are known. */
  first: number;
  last: number;
  /** Records and seconds of each step modulo `POINTS`, NaN if unknown. Null while all are 0. */
  values: Float32Array | null;
}

/** The lags of the last 15 minutes. They are kept by topic, because a user may see only some topics of a group. */
export class LagTrends {
  readonly #series = new Map<string, Series>();
  /** The times of the steps that have a round, the oldest first. */
  #timesMs: number[] = [];
  #space: number;

  /** @param laggingMax further series that are not 0 throughout have no trend. Each takes about 900 bytes. */
  constructor(laggingMax = 20_000) {
    this.#space = laggingMax;
  }

  /** Keeps the first round of each step. */
  async add(timeMs: number, groups: readonly GroupLoad[], pause?: () => Promise<void>): Promise<void> {
    const step = stepOf(timeMs);
    const previous = stepOf(this.#timesMs.at(-1) ?? -Infinity);
    if (step === previous) return;
    // The clock may have been set back.
    const isRecent = (other: number): boolean => other < step && other > step - POINTS;
    this.#timesMs = [...this.#timesMs.filter((ms) => isRecent(stepOf(ms))), timeMs];
    for (const [key, { last, values }] of this.#series) {
      if (isRecent(last) && (values !== null || last === previous)) continue;
      this.#series.delete(key);
      if (values !== null) this.#space += weightOf(key);
    }
    await mapInTurns(groups, pause, ({ id, topics }) => {
      for (const lag of topics) this.#keep(lag.topic.id + id, step, lag);
    });
  }

  /** Returns the trend of a group in its `topics`, and their present lag as the last point. */
  of({ id, topics }: GroupLoad, nowMs: number): Omit<LagTrend, 'isPending' | 'missing'> {
    const series = topics.flatMap(({ topic }) => this.#series.get(topic.id + id) ?? []);
    const timesMs = this.#timesMs.filter((ms) => ms < nowMs);
    const points = timesMs.map((ms) => totalLag(series.map((one) => pointOf(one, stepOf(ms)))));
    points.push(totalLag(topics));
    return {
      timesMs: [...timesMs, nowMs],
      lagRecords: points.map(({ lagRecords }) => lagRecords),
      lagSeconds: points.map(({ lagSeconds }) => lagSeconds),
    };
  }

  #keep(key: string, step: number, { lagRecords, lagSeconds }: LagFigures): void {
    const series = this.#series.get(key) ?? { first: step, last: step, values: null };
    if (lagRecords !== 0 && series.values === null) {
      if (this.#space < weightOf(key)) return;
      this.#space -= weightOf(key);
      series.values = new Float32Array(2 * POINTS);
    }
    for (let missed = series.last + 1; missed < step; missed++) series.values?.set([NaN, NaN], placeOf(missed));
    series.values?.set([lagRecords ?? NaN, lagSeconds ?? NaN], placeOf(step));
    series.last = step;
    this.#series.set(key, series);
  }
}

function pointOf({ first, last, values }: Series, step: number): LagFigures {
  if (step < first || step > last) return { lagRecords: null, lagSeconds: null };
  return { lagRecords: figureOf(values?.[placeOf(step)] ?? 0), lagSeconds: figureOf(values?.[placeOf(step) + 1] ?? 0) };
}

/** A key has its own copy of the group id, and outlasts its group. */
const weightOf = (key: string): number => 1 + Math.floor(key.length / 512);
const figureOf = (value: number): number | null => (Number.isNaN(value) ? null : Math.round(value * 10) / 10);
const stepOf = (timeMs: number): number => Math.floor(timeMs / STEP_MS);
const placeOf = (step: number): number => 2 * (step % POINTS);
