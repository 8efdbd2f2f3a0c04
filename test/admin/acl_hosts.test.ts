import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { foreignHostWarnings } from '../../src/admin/acl_hosts.ts';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import type { Acl } from '../../src/admin/shapes/acls.ts';

/** Broker 1 is Millrace, and the parameters describe broker 2. */
function warningsOf(host: string, isMillrace = false, isFenced = false): Promise<string[]> {
  const cluster = {
    learn() {},
    anyBroker: () => 1,
    askAny: () => ({ errorCode: 0, brokers: [{ brokerId: 1 }, { brokerId: 2, host: 'b', port: 1, isFenced }] }),
    versionsOf: (nodeId: number) => ({ isMillrace: isMillrace || nodeId === 1 }),
  };
  Object.setPrototypeOf(cluster, ClusterClient.prototype);
  return foreignHostWarnings(cluster as unknown as ClusterClient, [{ host } as Acl]);
}

test('warns of hosts that only Millrace understands', async () => {
  match((await warningsOf('2001:DB8::1')).join(), /write it as 2001:db8:0:0:0:0:0:1$/);
  match((await warningsOf('10.0.0.0/8')).join(), /before 4\.4/);
  for (const host of ['*', '10.0.0.1', '0:0:0:0:0:0:0:1']) deepEqual(await warningsOf(host), []);
  deepEqual(await warningsOf('::1', true), []);
  match((await warningsOf('::1', true, true)).join(), /no client of Apache Kafka/);
});
