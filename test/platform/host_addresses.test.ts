import { deepEqual, equal } from 'node:assert/strict';
import dns from 'node:dns';
import { test } from 'node:test';
import { addressesOf, listenAddressOf, lookupForConnection, shuffled } from '../../src/platform/host_addresses.ts';

test('a listener whose host name has addresses of both families listens on the IPv4 address', () => {
  equal(listenAddressOf(['::1', '127.0.0.1']), '127.0.0.1');
  equal(listenAddressOf(['::1']), '::1');
  equal(listenAddressOf([]), null);
});

test('an IP address needs no resolver, and a name that cannot be resolved has no addresses', async () => {
  deepEqual(await addressesOf('10.1.2.3'), ['10.1.2.3']);
  deepEqual(await addressesOf('0:0:0:0:0:0:0:1'), ['::1']);
  deepEqual(await addressesOf('::ffff:10.1.2.3'), ['10.1.2.3']);
  deepEqual(await addressesOf('0000:0000:0000:0000:0000:ffff:10.1.1.123%eth0'), ['10.1.1.123']);
  deepEqual(await addressesOf('no such name'), []);
});

test('each address of a name comes first in some connection, but never one of the other family', () => {
  const named = ['10.0.0.1', '10.0.0.2', '10.0.0.3'].map((address) => ({ address, family: 4 }));
  const firsts = new Set<string>();
  for (let connections = 0; connections < 1000; connections++) {
    const [first, ...others] = shuffled([...named, { address: '::1', family: 6 }]);
    firsts.add(first!.address);
    equal(others.length, 3);
  }
  deepEqual([...firsts].toSorted(), ['10.0.0.1', '10.0.0.2', '10.0.0.3']);
});

test('attempts to connect share the lookup of their host while it is under way', (t) => {
  const asked: ((error: null, address: string) => void)[] = [];
  t.mock.method(dns, 'lookup', (_host: string, _options: object, found: (typeof asked)[number]) => asked.push(found));
  const told: unknown[] = [];
  const connect = (host: string): void => lookupForConnection(host, {}, (_error, address) => told.push(address));
  for (const host of ['a', 'a', 'b']) connect(host);
  asked[0]!(null, '127.0.0.1');
  connect('a');
  deepEqual([asked.length, told], [3, ['127.0.0.1', '127.0.0.1']]);
});
