import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf, GroupMachine } from '../../machine.ts';
import { ALL, assignmentOf, Classic, Modern, settle } from './members.ts';

test("an upgrade ignores the data in the assignments of librdkafka's cooperative assignor", () => {
  const classic = new Classic(new GroupMachine());
  classic.strategies = ['cooperative-sticky'];
  classic.join();
  classic.sync(assignmentOf(ALL, bytesOf('former partitions')));
  settle(new Modern(classic.groups), classic);
});

test('a member keeps the partitions that it lists only under its second strategy', () => {
  const classic = new Classic(new GroupMachine());
  classic.strategies = ['range', 'cooperative-sticky'];
  classic.eager = ['range'];
  classic.poll();
  const modern = new Modern(classic.groups);
  modern.poll();
  classic.join();
  modern.poll();
  deepEqual(modern.owned, []);
  classic.sync();
  settle(modern, classic);
});

test('an upgrade finds them there too', () => {
  const classic = new Classic(new GroupMachine());
  classic.strategies = ['range', 'cooperative-sticky'];
  classic.eager = ['range'];
  classic.owned = ALL;
  classic.join();
  classic.sync(assignmentOf([0, 1]));
  const modern = new Modern(classic.groups);
  modern.poll();
  deepEqual(modern.owned, []);
});
