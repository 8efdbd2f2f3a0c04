/** Writes and reads the parts of OTLP that the tests need, without the library that the broker uses. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

const varint = (value: number): number[] => (value < 128 ? [value] : [128 | (value & 127), ...varint(value >>> 7)]);

/** A field of text, or of a message that consists of these fields. */
export function field(number: number, ...parts: readonly (Uint8Array | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(content.length)]), content]);
}

const attributes = (number: number, pairs: Readonly<Record<string, string>>): Buffer[] =>
  Object.entries(pairs).map(([key, value]) => field(number, field(1, key), field(2, field(1, value))));

/** A `NumberDataPoint`, with a double or with an integer. */
export function point(value: number | bigint, pairs: Readonly<Record<string, string>> = {}): Buffer {
  const number = Buffer.alloc(9, typeof value === 'number' ? 4 * 8 + 1 : 6 * 8 + 1);
  if (typeof value === 'number') number.writeDoubleLE(value, 1);
  else number.writeBigInt64LE(value, 1);
  return field(1, number, ...attributes(7, pairs));
}

export const gauge = (name: string, ...points: Buffer[]): Buffer => field(2, field(1, name), field(5, ...points));

export function sum(name: string, kind: 'delta' | 'cumulative' | 'up and down', ...points: Buffer[]): Buffer {
  const flags = Buffer.from([2 * 8, kind === 'delta' ? 1 : 2, 3 * 8, kind === 'up and down' ? 0 : 1]);
  return field(2, field(1, name), field(7, ...points, flags));
}

/** A `MetricsData` with one resource. */
export const metricsData = (resource: Readonly<Record<string, string>>, ...metrics: Buffer[]): Buffer =>
  field(1, field(1, ...attributes(1, resource)), field(2, ...metrics));

/** Returns all values at a path of field numbers. A varint is given as its decimal text. */
export function at(message: Uint8Array, ...[number, ...rest]: readonly number[]): Buffer[] {
  const bytes = Buffer.from(message);
  if (number === undefined) return [bytes];
  const found: Buffer[] = [];
  let position = 0;
  const next = (): bigint => {
    const byte = BigInt(bytes.readUInt8(position++));
    return byte < 128n ? byte : (byte & 127n) | (next() << 7n);
  };
  while (position < bytes.length) {
    const tag = Number(next());
    const length = tag % 8 === 1 ? 8 : tag % 8 === 2 ? Number(next()) : 0;
    const value = tag % 8 === 0 ? Buffer.from(String(next())) : bytes.subarray(position, (position += length));
    if (tag >> 3 === number) found.push(...at(value, ...rest));
  }
  return found;
}

/** Returns the `KeyValue`s at a path, as pairs of texts. */
export const pairsAt = (message: Uint8Array, ...path: readonly number[]): [string, string][] =>
  at(message, ...path).map((pair) => [String(at(pair, 1)[0]), String(at(pair, 2, 1)[0] ?? at(pair, 2, 3)[0])]);

interface Received {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A receiver on loopback that keeps all requests. */
export async function startReceiver(respond = (response: ServerResponse): unknown => response.end()) {
  const received: Received[] = [];
  const server = createServer((request, response) => {
    void buffer(request).then(
      (body) => {
        received.push({ path: request.url!, headers: request.headers, body });
        respond(response);
        server.emit('received');
      },
      () => {},
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const bodiesOf = (signal: string): Buffer =>
    Buffer.concat(received.filter(({ path }) => path.endsWith(`/v1/${signal}`)).map(({ body }) => body));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    received,
    /** Waits until `find` finds something in all requests of a signal together. */
    async until<Found>(signal: 'metrics' | 'traces', find: (request: Buffer) => Found | undefined): Promise<Found> {
      for (;;) {
        const found = find(bodiesOf(signal));
        if (found !== undefined) return found;
        await once(server, 'received');
      }
    },
    [Symbol.dispose](): void {
      server.close().closeAllConnections();
    },
  };
}
