import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '../../../../src/base/bytes.ts';
import type { ListenerSasl } from '../../../../src/config/sasl_config.ts';
import { JoiningListener, type JoiningListenerOptions } from '../../../../src/control/seeds/joiner/joining_listener.ts';
import type { Clock } from '../../../../src/port/clock.ts';
import type { Log } from '../../../../src/port/log.ts';
import type { ListenerEvents, Network, Socket, SocketEvents } from '../../../../src/port/network.ts';
import type { ApiKey } from '../../../../src/protocol/api_keys.ts';
import { codecOf } from '../../../../src/protocol/codec.ts';
import { beginFrame, endFrame } from '../../../../src/protocol/framing.ts';
import { writeRequestHeader } from '../../../../src/protocol/headers.ts';
import { saslHandshakeRequest } from '../../../../src/protocol/schema/17_sasl_handshake.ts';
import { apiVersionsRequest } from '../../../../src/protocol/schema/18_api_versions.ts';
import type { Encodable, Fields, Message } from '../../../../src/protocol/schema_language.ts';
import { TLS_FAILED } from '../../../../src/port/tls.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';

/** A connection of a stranger. */
class Stranger {
  answers = 0;
  isClosed = false;
  isReading = true;
  #events: SocketEvents | null = null;

  constructor(listener: ListenerEvents) {
    const socket: Partial<Socket> = {
      tls: null,
      start: (events) => (this.#events = events),
      write: () => (this.answers++, this.isReading),
      end: () => (this.isClosed = true),
      destroy: () => (this.isClosed = true),
    };
    listener.accepted(socket as Socket);
  }

  ask(clientSoftwareName = 'x'): void {
    this.send(apiVersionsRequest, 3, { clientSoftwareName, clientSoftwareVersion: '1' });
  }

  send<Request extends Fields>(message: Message<Request>, version: number, body: Encodable<Message<Request>>): void {
    const writer = new ByteWriter(simKernels.encodeText);
    const start = beginFrame(writer);
    writeRequestHeader(writer, message.apiKey as ApiKey, version, 1, null);
    codecOf(message).encode(writer, version, body);
    endFrame(writer, start);
    const bytes = writer.written();
    this.#events!.destination().set(bytes);
    this.#events!.received(bytes.length);
  }

  failHandshake(): void {
    this.#events!.closed(TLS_FAILED, 'an unknown authority');
  }

  read(): void {
    this.#events!.written();
  }
}

function listening(
  isController = true,
  sasl: ListenerSasl | null = null,
  warn: Log['warn'] = () => {},
): ListenerEvents {
  const listeners: ListenerEvents[] = [];
  const network: Partial<Network> = {
    listen: (_, events) => (listeners.push(events), { close: () => {}, configure: () => null }),
    sharesPorts: true,
  };
  const clock: Partial<Clock> = { monotonicMs: () => 0, wallMs: () => 0, schedule: () => ({ cancel() {} }) };
  const log: Partial<Log> = { warn };
  const nothing = (): never => assert.fail('not asked');
  const options = { probed: nothing, described: nothing, listening: () => {}, failed: () => {} };
  new JoiningListener({
    ...options,
    ports: { clock, log, network, kernels: simKernels } as JoiningListenerOptions['ports'],
    listener: { name: 'CONTROLLER', host: '', port: 9093, tls: null, sasl, isController },
    authorizer: null,
  });
  return listeners[0]!;
}

test('who asks on without reading the responses is disconnected', () => {
  const stranger = new Stranger(listening());
  stranger.ask();
  stranger.isReading = false;
  stranger.ask();
  stranger.read();
  stranger.ask();
  assert.deepEqual([stranger.answers, stranger.isClosed], [3, false]);
  stranger.ask();
  assert.deepEqual([stranger.answers, stranger.isClosed], [3, true]);
});

test('a failed TLS handshake is audited', () => {
  const reasons: unknown[] = [];
  new Stranger(listening(true, null, (_, fields) => reasons.push(fields?.why))).failHandshake();
  assert.deepEqual(reasons, ['an unknown authority']);
});

test('idle connections do not keep other nodes away', () => {
  const listener = listening();
  const idle = Array.from({ length: 256 }, () => new Stranger(listener));
  const node = new Stranger(listener);
  node.ask();
  assert.deepEqual([node.answers, node.isClosed, idle[0]!.isClosed, idle[1]!.isClosed], [1, false, true, false]);
});

test("a broker's listener turns Kafka's clients away without a response, so they try another broker", () => {
  const listener = listening(false);
  const [client, node] = [new Stranger(listener), new Stranger(listener)];
  client.ask('apache-kafka-java');
  node.ask('millrace');
  assert.deepEqual([client.answers, client.isClosed, node.answers, node.isClosed], [0, true, 1, false]);
});

test("a failed login gets a response on a controller's listener, but not on a broker's", () => {
  const sasl: ListenerSasl = { mechanisms: [], tokenBytesMax: 1000, failureDelayMs: 0 };
  for (const isController of [true, false]) {
    const client = new Stranger(listening(isController, sasl));
    client.send(saslHandshakeRequest, 1, { mechanism: 'PLAIN' });
    assert.deepEqual([client.answers, client.isClosed], [isController ? 1 : 0, true]);
  }
});
