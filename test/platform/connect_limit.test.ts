import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { readTlsSettings } from '../../src/config/tls_config.ts';
import { createNetwork } from '../../src/platform/network/network.ts';
import type { TlsSettings } from '../../src/port/tls.ts';

const ignore = (): void => {};

test('no connection is attempted while too many descriptors are in use, with or without TLS', async () => {
  const network = createNetwork({ descriptorsInUseMax: 1 });
  const events = {
    connected: ignore,
    received: ignore,
    written: ignore,
    ended: ignore,
    destination: () => new Uint8Array(1),
  };
  for (const tls of [null, readTlsSettings(() => undefined, 'client') as TlsSettings]) {
    const { promise, resolve: closed } = Promise.withResolvers<string>();
    network.connect('127.0.0.1', -1, { ...events, closed }, tls);
    equal(await promise, 'EMFILE');
  }
});
