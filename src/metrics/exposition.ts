import { assert } from '../base/assert.ts';
import { ByteWriter, type EncodeText } from '../base/bytes.ts';
import type { Metric } from './metric.ts';

type LabelValue = string | number;

/** Writes one scrape in the text format of Prometheus. The samples of a metric follow its `begin`, without a break. */
export class Exposition {
  readonly #writer: ByteWriter;
  readonly #showsPrivate: boolean;
  readonly #chunks: Uint8Array[] = [];
  /** Null while the present metric is hidden. */
  #metric: Metric | null = null;

  /** @param showsPrivate whether the reader may see the names of topics, groups and users */
  constructor(encodeText: EncodeText, showsPrivate: boolean) {
    this.#writer = new ByteWriter(encodeText, 2 * CHUNK_BYTES);
    this.#showsPrivate = showsPrivate;
  }

  /** Begins a metric. Returns false if the reader may not see it. Its samples are ignored then. */
  begin(metric: Metric): boolean {
    const { name, type, help, labels } = metric;
    this.#metric = this.#showsPrivate || !labels.some(({ isPrivate }) => isPrivate) ? metric : null;
    if (this.#metric === null) return false;
    this.#text(`# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n# TYPE ${name} ${type}\n`);
    return true;
  }

  /** Writes a metric that has no labels. */
  single(metric: Metric, value: number): void {
    if (this.begin(metric)) this.sample(value);
  }

  /** Writes a sample of the present metric, with a value for each of its labels. */
  sample(value: number, ...labels: LabelValue[]): void {
    this.#line('', labels, null, value);
  }

  /**
   * Writes a sample of the present histogram.
   *
   * @param counts the observations up to each of `bounds` and above the one before, and last those above all bounds
   */
  distribution(bounds: readonly number[], counts: ArrayLike<number>, sum: number, ...labels: LabelValue[]): void {
    let count = 0;
    for (let bucket = 0; bucket <= bounds.length; bucket++) {
      count += counts[bucket]!;
      this.#line('_bucket', labels, bounds[bucket] ?? Infinity, count);
    }
    this.#line('_sum', labels, null, sum);
    this.#line('_count', labels, null, count);
  }

  /** Returns what was written since the last call. */
  take(): Uint8Array[] {
    this.#endChunk();
    return this.#chunks.splice(0);
  }

  #line(suffix: string, values: readonly LabelValue[], upperBound: number | null, value: number): void {
    if (this.#metric === null) return;
    const { name, labels } = this.#metric;
    assert(values.length === labels.length, 'a sample has a value for each label');
    const pairs = labels.map((label, index) => `${label.name}="${escaped(values[index]!)}"`);
    if (upperBound !== null) pairs.push(`le="${numberText(upperBound)}"`);
    this.#text(`${name}${suffix}${pairs.length === 0 ? '' : `{${pairs.join()}}`} ${numberText(value)}\n`);
  }

  #text(text: string): void {
    this.#writer.raw(this.#writer.encodeText(text));
    if (this.#writer.position >= CHUNK_BYTES) this.#endChunk();
  }

  #endChunk(): void {
    if (this.#writer.position > 0) this.#chunks.push(this.#writer.copyWritten());
    this.#writer.clear();
  }
}

function escaped(value: LabelValue): string {
  return String(value).replace(/["\\\n]/g, (character) => (character === '\n' ? '\\n' : `\\${character}`));
}

function numberText(value: number): string {
  return value === Infinity ? '+Inf' : value === -Infinity ? '-Inf' : String(value);
}

const CHUNK_BYTES = 64 * 1024;
