import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Operation, Permission } from '../../../src/security/authorizer/operations.ts';
import { ACL_SETTINGS, aclsOf, EVERYTHING, type Grant } from '../../api/node_with_acls.ts';
import { VirtualNode } from './virtual_node.ts';
import { failuresOf, Queue, rangesOf } from './wire_queue.ts';

for (const resource of ['Group', 'Topic'] as const) {
  test(`a member that may not read its ${resource.toLowerCase()} neither gets nor acknowledges records`, async () => {
    const node = new VirtualNode(ACL_SETTINGS);
    const queue = await Queue.create(node, 'jobs');
    const add = async (permission: number, grants: readonly Grant[]): Promise<void> => {
      await queue.succeed('CreateAcls', { creations: aclsOf('*', permission, grants) });
      await node.pause();
    };
    await add(Permission.Allow, EVERYTHING);
    await queue.produce(4);
    const consumer = await queue.join();
    deepEqual(await consumer.fetch(1000, 2), ['0-1 #1']);

    await add(Permission.Deny, [`Read ${resource} jobs`]);
    const denied = [`${resource.toUpperCase()}_AUTHORIZATION_FAILED`];
    for (const one of [consumer, await queue.stranger()]) {
      const response = await one.fetchWith({ maxWaitMs: 1000 });
      deepEqual([failuresOf(response), rangesOf(response)], [denied, []]);
    }
    deepEqual(await consumer.acknowledgeWith({}, [0, 1, 'accept']), denied);
    deepEqual(failuresOf(await consumer.fetchWith({}, [0, 1, 'accept'])).slice(-1), denied);
    deepEqual(failuresOf(await consumer.heartbeat()), resource === 'Group' ? denied : []);
    deepEqual(await queue.progress(), { startOffset: 0, lag: 4 });

    const anyResource = { resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1 };
    const filter = { ...anyResource, principalFilter: null, hostFilter: null, operation: Operation.Read };
    await queue.succeed('DeleteAcls', { filters: [{ ...filter, permissionType: Permission.Deny }] });
    await node.pause();
    await consumer.acknowledge([0, 1, 'accept']);
    deepEqual(await consumer.fetch(), ['2-3 #1']);
  });
}
