import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '../../../../src/base/bytes.ts';
import { JoiningListener, type JoiningListenerOptions } from '../../../../src/control/seeds/joiner/joining_listener.ts';
import type { ListenerEvents, Network, Socket, SocketEvents } from '../../../../src/port/network.ts';
import { ApiKey } from '../../../../src/protocol/api_keys.ts';
import { codecOf } from '../../../../src/protocol/codec.ts';
import { beginFrame, endFrame } from '../../../../src/protocol/framing.ts';
import { writeRequestHeader } from '../../../../src/protocol/headers.ts';
import { apiVersionsRequest } from '../../../../src/protocol/schema/18_api_versions.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';

/** A connection of a stranger. */
class Stranger {
  answers = 0;
  isClosed = false;
  isReading = true;
  #events: SocketEvents | null = null;

  constructor(listener: ListenerEvents) {
    const socket: Partial<Socket> = {
      start: (events) => (this.#events = events),
      write: () => (this.answers++, this.isReading),
      destroy: () => (this.isClosed = true),
    };
    listener.accepted(socket as Socket);
  }

  ask(): void {
    const writer = new ByteWriter(simKernels.encodeText);
    const start = beginFrame(writer);
    writeRequestHeader(writer, ApiKey.ApiVersions, 3, 1, null);
    codecOf(apiVersionsRequest).encode(writer, 3, { clientSoftwareName: 'x', clientSoftwareVersion: '1' });
    endFrame(writer, start);
    const bytes = writer.written();
    this.#events!.destination().set(bytes);
    this.#events!.received(bytes.length);
  }

  read(): void {
    this.#events!.written();
  }
}

function listening(): ListenerEvents {
  const listeners: ListenerEvents[] = [];
  const network: Partial<Network> = {
    listen: (_, events) => (listeners.push(events), { close: () => {}, configure: () => null }),
    sharesPorts: true,
  };
  const nothing = (): never => assert.fail('not asked');
  const options = { probed: nothing, described: nothing, listening: () => {}, failed: () => {} };
  new JoiningListener({
    ...options,
    ports: { clock: { monotonicMs: () => 0 }, network, kernels: simKernels } as JoiningListenerOptions['ports'],
    listener: { name: 'CONTROLLER', host: '', port: 9093, tls: null, sasl: null },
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

test('idle connections do not keep other nodes away', () => {
  const listener = listening();
  const idle = Array.from({ length: 256 }, () => new Stranger(listener));
  const node = new Stranger(listener);
  node.ask();
  assert.deepEqual([node.answers, node.isClosed, idle[0]!.isClosed, idle[1]!.isClosed], [1, false, true, false]);
});
