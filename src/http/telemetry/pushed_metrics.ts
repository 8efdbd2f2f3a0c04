import {
  BYTES,
  fieldsOf,
  FIXED_64,
  messagesOf,
  nested,
  newWriter,
  readAttribute,
  tag,
  VARINT,
  writeAttributes,
  type Attributes,
} from './protobuf.ts';

/** One value of a gauge or of a sum. */
export interface Point {
  readonly name: string;
  readonly attributes: readonly (readonly [string, string])[];
  readonly value: number;
  /** Whether it only grows. */
  readonly isCounter: boolean;
  /** Whether the value is the change since the push before. */
  readonly isDelta: boolean;
}

/** The scopes of all `ResourceMetrics` that have the same resource. Java's client repeats it for each metric. */
interface Source {
  /** Each `KeyValue` of the resource, by its key. */
  readonly attributes: ReadonlyMap<string, Uint8Array>;
  readonly scopes: Uint8Array[];
}

/** The `MetricsData` of OTLP that a client has pushed. The numbers of its fields are those of `metrics.proto`. */
export class PushedMetrics {
  readonly points: Point[] = [];
  /** Values of other kinds than gauge and sum, and those without a number. */
  unsupported = 0;
  /** Values beyond `pointsMax`. */
  surplus = 0;
  readonly #pointsMax: number;
  readonly #sources = new Map<string, Source>();

  /** Throws if the bytes are malformed. */
  constructor(bytes: Uint8Array, pointsMax: number) {
    this.#pointsMax = pointsMax;
    for (const resourceMetrics of messagesOf(bytes, 1)) {
      const { scopes } = this.#sourceOf([...messagesOf(resourceMetrics, 1)].at(-1) ?? new Uint8Array());
      for (const scope of messagesOf(resourceMetrics, 2)) {
        scopes.push(scope);
        for (const metric of messagesOf(scope, 2)) this.#readMetric(metric);
      }
    }
  }

  /** Whether it has no value of any kind. */
  get isEmpty(): boolean {
    return this.points.length + this.unsupported + this.surplus === 0;
  }

  /** Returns what the client says of itself under this key. Empty if nothing. */
  resourceAttribute(key: string): string {
    const found = [...this.#sources.values()].find(({ attributes }) => attributes.has(key));
    return found === undefined ? '' : readAttribute(found.attributes.get(key)!)[1];
  }

  /**
   * Returns an `ExportMetricsServiceRequest` with all metrics unchanged. Several of them in a row are one such request.
   *
   * @param facts replace the resource's attributes of the same keys, even if they are empty
   */
  forExport(facts: Attributes): Uint8Array {
    const writer = newWriter();
    for (const { attributes, scopes } of this.#sources.values()) {
      nested(nested(writer, 1), 1);
      for (const [key, bytes] of attributes) if (!Object.hasOwn(facts, key)) writer.uint32(tag(1, BYTES)).bytes(bytes);
      writeAttributes(writer, 1, facts);
      writer.join();
      for (const scope of scopes) writer.uint32(tag(2, BYTES)).bytes(scope);
      writer.join();
    }
    // The writer's buffer can be twice as large.
    return writer.finish().slice();
  }

  #sourceOf(resource: Uint8Array): Source {
    const identity = Buffer.from(resource).toString('latin1');
    const known = this.#sources.get(identity);
    if (known !== undefined) return known;
    // The export adds the facts to each resource, which would multiply a push that consists of tiny ones.
    if (this.#sources.size === RESOURCES_MAX) throw new Error(`it has more than ${RESOURCES_MAX} different resources`);
    const attributes = new Map(messagesOf(resource, 1).map((bytes) => [readAttribute(bytes)[0], bytes]));
    const source = { attributes, scopes: [] };
    this.#sources.set(identity, source);
    return source;
  }

  #readMetric(metric: Uint8Array): void {
    let name = '';
    let kind = 0;
    let data: Uint8Array = new Uint8Array();
    for (const [found, reader] of fieldsOf(metric)) {
      if (found === tag(1, BYTES)) name = reader.string();
      else if (KINDS.has(found)) [kind, data] = [found, reader.bytes()];
    }
    let isCounter = false;
    let isDelta = false;
    for (const [found, reader] of kind === SUM ? fieldsOf(data) : []) {
      if (found === tag(2, VARINT)) isDelta = reader.uint32() === DELTA;
      else if (found === tag(3, VARINT)) isCounter = reader.bool();
    }
    for (const point of messagesOf(data, 1)) {
      if (kind !== GAUGE && kind !== SUM) this.unsupported++;
      else if (this.points.length >= this.#pointsMax) this.surplus++;
      else this.#readPoint(point, { name, isCounter, isDelta });
    }
  }

  #readPoint(point: Uint8Array, metric: Omit<Point, 'attributes' | 'value'>): void {
    const attributes: (readonly [string, string])[] = [];
    let value: number | null = null;
    for (const [found, reader] of fieldsOf(point)) {
      if (found === tag(7, BYTES)) attributes.push(readAttribute(reader.bytes()));
      else if (found === tag(4, FIXED_64)) value = reader.double();
      else if (found === tag(6, FIXED_64)) value = Number(reader.sfixed64());
    }
    if (value === null) this.unsupported++;
    else this.points.push({ ...metric, attributes, value });
  }
}

const GAUGE = tag(5, BYTES);
const SUM = tag(7, BYTES);
/** The others are two kinds of histograms, and summaries. */
const KINDS: ReadonlySet<number> = new Set([GAUGE, SUM, tag(9, BYTES), tag(10, BYTES), tag(11, BYTES)]);
const DELTA = 1;
const RESOURCES_MAX = 16;
