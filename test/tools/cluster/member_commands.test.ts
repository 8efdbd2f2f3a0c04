import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { administerMembers } from '../../../src/tools/cluster/member_commands.ts';
import type { ClientOptions, ParsedClientOptions } from '../../../src/tools/common/client_arguments.ts';
import { withSettings } from '../../../src/tools/common/cluster_command.ts';
import { printResult } from '../../../src/tools/common/command_result.ts';
import { AdminError } from '../../../src/admin/admin_error.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import type { MemberCommand } from '../../../src/tools/cluster/member_arguments.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { leaveResponse } from '../../../src/protocol/schema/millrace/20002_leave.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { describeMembersResponse, Liveness } from '../../../src/protocol/schema/millrace/20004_describe_members.ts';
import { describeStallsResponse } from '../../../src/protocol/schema/millrace/20009_describe_stalls.ts';
import { ownProfiles } from '../../cli/run_command.ts';
import { FakeServer } from '../common/fake_server.ts';

const DONE = { errorCode: 0, errorMessage: null };
const STALL = { nodeId: 1, message: 'a group waits for a member', fields: [], durationMs: 6000 };

/**
 * Starts a node that works.
 *
 * @param stalls null if the node is too old to tell them
 * @param liveness what it knows about itself
 */
function nodeWith(stalls: readonly (typeof STALL)[] | null, liveness: number = Liveness.ALIVE): Promise<FakeServer> {
  const address = { host: 'node1', port: 9093 };
  const roles = { isController: true, isBroker: true };
  const node = { nodeId: 1, directoryId: ZERO_UUID, state: MemberState.ACTIVE, address, ...roles, joinedMs: 0 };
  const own = { ownState: 'Ready', ownDetail: null, clusterId: 'abc', topologyVersion: 1, leaderId: 1 };
  const members = { ...DONE, ...own, nodes: [{ ...node, progress: null, liveness }], groups: [] };
  return FakeServer.serving((apiKey, writer) => {
    if (apiKey === describeMembersResponse.apiKey) codecOf(describeMembersResponse).encode(writer, 0, members);
    else if (stalls === null) return false;
    else codecOf(describeStallsResponse).encode(writer, 0, { ...DONE, stalls, omitted: 0, silentNodes: [] });
    return true;
  });
}

async function run(server: Pick<FakeServer, 'address'>, command: MemberCommand) {
  let printed = '';
  const print = (text: string): void => void (printed += text);
  const client = { servers: server.address, commandConfig: null, output: 'text' } as const;
  const exitCode = await administerMembers({ command, client }, { say: print, complain: print });
  return { exitCode, printed };
}

test('a stall is shown, but changes the exit code only if that is asked for', async () => {
  await using stalled = await nodeWith([STALL]);
  await using well = await nodeWith([]);
  const { exitCode, printed } = await run(stalled, { kind: 'describe cluster' });
  assert.match(printed, /a group waits for a member/);
  assert.equal(exitCode, 0);
  assert.equal((await run(stalled, { kind: 'describe cluster', failsOnStalls: true })).exitCode, 1);
  assert.equal((await run(well, { kind: 'describe cluster', failsOnStalls: true })).exitCode, 0);
});

test('an older node is not shown as if it had no stalls', async () => {
  await using server = await nodeWith(null, Liveness.UNKNOWN);
  const { exitCode, printed } = await run(server, { kind: 'describe cluster', failsOnStalls: true });
  assert.match(printed, /Stalls of node 1 are unknown/);
  assert.equal(exitCode, 0);
});

test('another node does not leave in the place of one that is down', async () => {
  await using down = await FakeServer.receiving((socket) => socket.destroy());
  await using other = await FakeServer.serving((_, writer) => {
    codecOf(leaveResponse).encode(writer, 0, { ...DONE, nodeId: 2 });
    return true;
  });
  const both = { address: `${down.address},${other.address}` };
  assert.equal((await run(both, { kind: 'leave', nodeId: null, isCancelled: false })).exitCode, 2);
  assert.equal((await run(both, { kind: 'leave', nodeId: 2, isCancelled: false })).exitCode, 0);
});

test('a failure in a script says that the current profile was ignored, unless the command names its cluster', async (t) => {
  const profiles = ownProfiles(t);
  mkdirSync(profiles, { recursive: true });
  writeFileSync(join(profiles, 'current'), 'prod');
  const complaintsWith = async (servers: string | null): Promise<string> => {
    let printed = '';
    const print = (text: string): void => void (printed += text);
    const client = { servers, commandConfig: null, output: 'text' } as const;
    await printResult(client, { say: print, complain: print }, () => Promise.resolve('it has failed'));
    return printed;
  };
  assert.match(await complaintsWith(null), /it has failed\nwarning: .* ignores the current profile .* --profile/);
  assert.equal(await complaintsWith('node1:9092'), 'millrace: it has failed\n');
});

/** Makes `prod` the current profile, and returns its file. */
function currentProfileFile(t: TestContext): string {
  const profiles = ownProfiles(t);
  mkdirSync(profiles, { recursive: true });
  writeFileSync(join(profiles, 'current'), 'prod');
  writeFileSync(join(profiles, 'prod.properties'), 'bootstrap.servers=prod:9092', { mode: 0o600 });
  return join(profiles, 'prod.properties');
}

test('the advice to remove a dead node names the cluster that was asked', async () => {
  await using server = await nodeWith([], Liveness.DEAD);
  const { printed } = await run(server, { kind: 'describe cluster' });
  assert.ok(printed.includes(`'millrace leave -b ${server.address} --node 1'`), printed);
});

test('a suggested command gets the connection options, unless they would mislead it', async (t) => {
  currentProfileFile(t);
  const shown = async (text: string, options: Partial<ClientOptions> = { servers: 'a:1' }): Promise<string> => {
    let said = '';
    const output = { say: (more: string): void => void (said += more), complain: () => {} };
    const client = { servers: null, commandConfig: null, output: 'text', ...options } as const;
    await printResult(client, output, () => Promise.resolve({ text, note: '', facts: text, exitCode: 0 }));
    return said;
  };
  assert.equal(await shown('use millrace cluster voters add, or'), 'use millrace cluster voters add -b a:1, or');
  assert.equal(await shown('with millrace\n  cluster reassign'), 'with millrace\n  cluster reassign -b a:1');
  assert.equal(
    await shown('millrace broker alter --all -b HOST:PORT --set'),
    'millrace broker alter -b a:1 --all --set',
  );
  assert.equal(await shown('millrace top', { profile: 'prod' }), 'millrace top --profile prod');
  assert.equal(await shown('millrace top', { servers: '[::1]:1' }), "millrace top -b '[::1]:1'");
  assert.equal(await shown('millrace top', {}), 'millrace top -b 127.0.0.1:9092', 'not the current profile');
  assert.equal(await shown('millrace top', { servers: 'a:1', output: 'json' }), '"millrace top"\n');
  for (const same of ['leave', 'token create', 'quorum rejoin', 'acl --help', 'cluster status -b b:2', 'topics']) {
    assert.equal(await shown(`'millrace ${same}'`), `'millrace ${same}'`);
  }
});

test('a name in a report stays as it is, even if it reads like a command', async () => {
  let said = '';
  const output = { say: (text: string): void => void (said += text), complain: () => {} };
  const report = { text: 'group millrace top\n', facts: null };
  await withSettings(
    { output: 'text', bootstrapServer: 'a:1' },
    { output, end: () => {} } as never,
    async () => report,
  );
  assert.equal(said, report.text);
});

test('the advice in an error has the current profile or the options, but no secret', async (t) => {
  const commandConfig = currentProfileFile(t);
  const complaintWith = async (options: Partial<ParsedClientOptions>): Promise<string> => {
    let complained = '';
    const output = { say: () => {}, complain: (text: string): void => void (complained = text) };
    const fail = (): Promise<never> => Promise.reject(new AdminError('invalid', "see 'millrace cluster status'"));
    await withSettings({ output: 'json', ...options }, { output, end: () => {} } as never, fail);
    return complained;
  };
  assert.equal(await complaintWith({}), "millrace: see 'millrace cluster status --profile prod'\n");
  assert.match(await complaintWith({ commandConfig }), /status --command-config \S+prod\.properties'?'\n$/);
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', 'sasl.username=a'];
  const commandProperty = [...login, 'sasl.password=s3cret'].map((one) => one.split('=') as [string, string]);
  assert.equal(
    await complaintWith({ bootstrapServer: 'a:1', commandProperty }),
    `millrace: see 'millrace cluster status -b a:1 -X ${login.join(' -X ')} -X sasl.password=...'\n`,
  );
});
