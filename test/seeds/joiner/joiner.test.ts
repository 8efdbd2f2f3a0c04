import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { Joiner } from '../../../src/seeds/joiner/joiner.ts';
import { CALL_MS, UNSUPPORTED, type JoinerEffect } from '../../../src/seeds/joiner/joiner_steps.ts';
import { keyOfSecret } from '../../../src/seeds/joiner/proofs.ts';
import { JoinError, NO_JOIN_RESULT } from '../../../src/protocol/schema/millrace/20001_join.ts';
import {
  Driven,
  joinResultFor,
  memberResponse,
  optionsOf,
  ports,
  seedsOf,
  uuid,
  type JoinEffect,
} from './joiner_harness.ts';

const seeds = seedsOf('10.0.0.1:9093', '10.0.0.2:9093', '10.0.0.3:9093');
const kinds = (effects: readonly JoinerEffect[]): readonly string[] => effects.map(({ kind }) => kind);

suite('forming a cluster', () => {
  test('the first seed waits until a majority of the seeds belongs to none', () => {
    const first = new Driven(optionsOf(0, seeds));
    const second = new Joiner(ports, optionsOf(1, seeds));
    const waiting = first.run(60_000);
    assert.ok(waiting.every(({ kind }) => kind === 'waiting'));
    assert.match(JSON.stringify(waiting[0]), /majority of the 3 seeds.*10\.0\.0\.2:9093 is not reachable \(refused\)/);
    first.onProbe = (to, { request }) => (to.host === '10.0.0.2' ? second.probed(request) : 'refused');
    const formed = first.run(70_000);
    assert.deepEqual(kinds(formed), ['save', 'joined']);
    const { membership } = formed[1] as Extract<JoinerEffect, { kind: 'joined' }>;
    assert.deepEqual([membership.nodeId, membership.isFounder, membership.address], [1, true, seeds[0]]);
    assert.deepEqual(first.joiner.state, { name: 'Ready', detail: null });
  });

  test('the log names each reason to wait once, and rarely again', () => {
    const first = new Driven(optionsOf(0, seeds));
    assert.deepEqual(kinds(first.run(500_000)), ['waiting']);
    first.onProbe = () => 'no response';
    assert.match(JSON.stringify(first.run(600_000)), /^\[\{"kind":"waiting","why":"[^"]*no response[^"]*"\}\]$/);
    assert.deepEqual(kinds(first.run(1_200_000)), ['waiting']);
  });

  test('seeds that are not alike do not count, and the log says why', () => {
    const responses = [
      [{ secretKey: null }, /10\.0\.0\.2:9093 has no millrace\.cluster\.secret, and this node has one/],
      [{ secretKey: keyOfSecret(ports, 'guessed') }, /10\.0\.0\.2:9093 has another millrace\.cluster\.secret/],
      [
        { seeds: seedsOf('10.0.0.1:9093', '10.0.0.2:9093') },
        /other millrace\.seeds: 10\.0\.0\.1:9093,10\.0\.0\.2:9093/,
      ],
      [{ instanceId: uuid(1) }, /10\.0\.0\.2:9093 is the same node as 10\.0\.0\.1:9093/],
    ] as const;
    for (const [changes, why] of responses) {
      const first = new Driven(optionsOf(0, seeds));
      const second = new Joiner(ports, optionsOf(1, seeds, changes));
      first.onProbe = (to, { request }) => (to.host === '10.0.0.2' ? second.probed(request) : 'refused');
      assert.match(JSON.stringify(first.run(10_000)[0]), why);
      assert.equal(first.joiner.state.name, 'Starting');
    }
  });

  test('a seed that joins a cluster keeps the first one from forming another', () => {
    const first = new Driven(optionsOf(0, seeds));
    const second = new Joiner(ports, optionsOf(1, seeds));
    const third = new Driven(optionsOf(2, seeds));
    third.onProbe = (_, { request }) => memberResponse(request);
    third.run(1000);
    first.onProbe = (to, { request }) => (to.host === '10.0.0.2' ? second : third.joiner).probed(request);
    assert.match(JSON.stringify(first.run(1000)), /10\.0\.0\.3:9093 is forming or joining a cluster/);
  });

  test('the first seed listens before it forms one, and longer if a seed does not answer', () => {
    for (const [absent, listenMs] of [
      ['', 1000],
      ['10.0.0.3', 3000],
    ] as const) {
      const first = new Driven(optionsOf(0, seeds));
      first.onProbe = ({ host }, { request }) =>
        host === absent ? 'refused' : new Joiner(ports, optionsOf(Number(host.at(-1)) - 1, seeds)).probed(request);
      assert.deepEqual(kinds(first.run(listenMs - 1)), []);
      assert.deepEqual(kinds(first.run(listenMs + 1)), ['save', 'joined']);
    }
  });

  test('the first seed forms none while a member of an earlier one calls, unless CLUSTER_ID names another', () => {
    const call = {
      instanceId: uuid(50),
      clusterId: 'X',
      seeds: [],
      challenge: new Uint8Array(),
      proof: new Uint8Array(),
    };
    const called = (chosenClusterId: string | null): Driven => {
      const first = new Driven(optionsOf(0, seedsOf('10.0.0.1:9093'), { chosenClusterId }));
      first.run(500);
      first.joiner.probed(call);
      return first;
    };
    for (const chosenClusterId of [null, 'X']) {
      const first = called(chosenClusterId);
      assert.match(
        JSON.stringify(first.run(59_000)),
        /^\[\{"kind":"waiting".*cluster X, of which a member still runs[^{]*$/,
      );
      assert.deepEqual(kinds(first.run(63_000)), ['save', 'joined']);
    }
    assert.deepEqual(kinds(called('Y').run(2000)), ['save', 'joined']);
  });

  test('a probe from the first seed, which is just forming the cluster, is not reported as one of an earlier cluster', () => {
    const first = new Driven(optionsOf(0, seeds));
    const second = new Driven(optionsOf(1, seeds));
    first.onProbe = ({ host }, { request }) =>
      new Joiner(ports, optionsOf(Number(host.at(-1)) - 1, seeds)).probed(request);
    assert.deepEqual(kinds(first.run(2000)), ['save', 'joined']);
    second.onProbe = ({ host }, { request }) => (host === '10.0.0.1' ? first.joiner.probed(request) : 'refused');
    const none = new Uint8Array();
    second.joiner.probed({ instanceId: uuid(50), clusterId: 'X', seeds: [], challenge: none, proof: none });
    assert.match(JSON.stringify(second.run(1000)), /Waits until 10\.0\.0\.1:9093 has formed a cluster/);
  });

  test('the others never form one', () => {
    for (const number of [1, 3]) {
      const node = new Driven(optionsOf(number, seeds));
      node.onProbe = ({ host }, { request }) =>
        new Joiner(ports, optionsOf(Number(host.at(-1)) - 1, seeds)).probed(request);
      const effects = node.run(60_000);
      assert.ok(effects.every(({ kind }) => kind === 'waiting'));
      const why = number === 1 ? /until 10\.0\.0\.1:9093 has formed a cluster/ : /has not found itself among the seeds/;
      assert.match(JSON.stringify(effects[0]), why);
    }
  });

  test('without a secret, only nodes of one machine form a cluster', () => {
    const lonely = new Driven(optionsOf(0, seedsOf('10.0.0.1:9093'), { secretKey: null }));
    assert.match(JSON.stringify(lonely.run(1000)), /"failed".*millrace\.cluster\.secret/);
    const local = new Driven(optionsOf(0, seedsOf('localhost:9093'), { secretKey: null }));
    assert.deepEqual(kinds(local.run(1000)), ['save', 'joined']);
  });

  test('a seed that is only a broker does not begin, as others would find no controller there', () => {
    const broker = new Driven(optionsOf(0, seedsOf('10.0.0.1:9093'), { isController: false }));
    assert.match(
      JSON.stringify(broker.run()),
      /"failed".*Seeds must be controllers, but 10\.0\.0\.1:9093 is this node/,
    );
  });

  test('in a disaster, any node forms a new one on request', () => {
    const node = new Driven(optionsOf(1, seeds, { isForced: true, nodeId: 4 }));
    node.onProbe = (_, { request }) => memberResponse(request);
    const [save] = node.run() as [Extract<JoinerEffect, { kind: 'save' }>];
    assert.equal(save.membership.nodeId, 4);
    assert.notEqual(save.membership.clusterId, 'X');
  });
});

suite('joining a cluster', () => {
  /** Runs a node whose seeds all belong to a cluster, and returns whom it has asked in each pass. */
  const ask = (node: Driven, untilMs = 60_000): string[][] => {
    const passes: string[][] = [];
    const { onJoin } = node;
    node.onProbe = (_, { request }) => {
      if (passes.at(-1)?.length !== 0) passes.push([]);
      return memberResponse(request);
    };
    node.onJoin = (to, effect) => {
      passes.at(-1)!.push(to.host);
      return onJoin(to, effect);
    };
    node.run(untilMs);
    return passes;
  };

  test('CLUSTER_ID names a new cluster, and keeps the node away from all others', () => {
    const alone = seedsOf('10.0.0.1:9093');
    const founder = new Driven(optionsOf(0, alone, { chosenClusterId: 'mine' }));
    const [save] = founder.run(1000) as [Extract<JoinerEffect, { kind: 'save' }>];
    assert.equal(save.membership.clusterId, 'mine');
    const joiner = new Driven(optionsOf(1, seeds, { chosenClusterId: 'mine' }));
    joiner.onProbe = (_, { request }) => memberResponse(request);
    assert.match(JSON.stringify(joiner.run()), /"failed".*belongs to cluster X, but CLUSTER_ID is mine/);
  });

  test('a node proves its secret, and stores the join result', () => {
    const node = new Driven(optionsOf(1, seeds));
    node.onProbe = (_, { request }) => memberResponse(request);
    node.onJoin = (_, { request }) => joinResultFor(request);
    const effects = node.run();
    assert.deepEqual(kinds(effects), ['save', 'joined']);
    const { membership } = effects[0] as Extract<JoinerEffect, { kind: 'save' }>;
    assert.deepEqual(membership, {
      clusterId: 'X',
      nodeId: 2,
      directoryId: uuid(102),
      address: seeds[1],
      isFounder: false,
      topologyVersion: 3,
      peers: [{ nodeId: 1, address: seeds[0], isController: true }],
      groups: [{ topicName: 'g', topicId: uuid(200), partition: 0 }],
    });
  });

  test('redirects end after three, and nobody is asked twice in a pass', () => {
    const node = new Driven(optionsOf(3, seeds, { attempts: 2 }));
    let next = 10;
    node.onJoin = () => ({
      ...NO_JOIN_RESULT,
      errorCode: JoinError.NOT_LEADER,
      leader: { host: `10.0.0.${next++}`, port: 1 },
    });
    const [first, second] = ask(node);
    assert.deepEqual(first, ['10.0.0.1', '10.0.0.10', '10.0.0.11', '10.0.0.12', '10.0.0.2', '10.0.0.3']);
    assert.equal(second![0], `10.0.0.${9 + first!.length}`);
    assert.equal(node.joiner.state.name, 'Failed');

    const circle = new Driven(optionsOf(3, seeds, { attempts: 1 }));
    const named = { '10.0.0.1': '10.0.0.2', '10.0.0.2': '10.0.0.3', '10.0.0.3': '10.0.0.1' } as Record<string, string>;
    circle.onJoin = ({ host }) => ({
      ...NO_JOIN_RESULT,
      errorCode: JoinError.NOT_LEADER,
      leader: { host: named[host]!, port: 9093 },
    });
    assert.deepEqual(ask(circle), [['10.0.0.1', '10.0.0.2', '10.0.0.3']]);
  });

  test('a leader that is gone does not keep a node from finding the next one', () => {
    const node = new Driven(optionsOf(1, seeds));
    const leader = { host: '10.0.0.9', port: 9093 };
    node.onProbe = (_, { request }) => memberResponse(request, { leader });
    node.onJoin = ({ host }, { request }) => (host === '10.0.0.9' ? 'unknown host' : joinResultFor(request));
    assert.deepEqual(kinds(node.run()), ['save', 'joined']);
  });

  test('the pauses between the passes grow, and a shorter longest one shortens them all', () => {
    for (const [backoffMsMax, msMax] of [
      [16_000, 38_100],
      [2000, 5000],
    ] as const) {
      const node = new Driven(optionsOf(1, seeds, { backoffMsMax }));
      node.onJoin = () => ({ ...NO_JOIN_RESULT, errorCode: JoinError.BUSY, errorMessage: 'Another node is joining.' });
      const passes = ask(node, msMax);
      assert.equal(passes.length, 8);
      assert.match(node.joiner.state.detail!, /in 8 attempts.*10\.0\.0\.1:9093 says: Another node is joining\./);
    }
  });

  test('a node that keeps trying joins when it can', () => {
    const node = new Driven(optionsOf(1, seeds, { keepsTrying: true }));
    node.onProbe = (_, { request }) => memberResponse(request);
    node.onJoin = () => ({ ...NO_JOIN_RESULT, errorCode: JoinError.ID_TAKEN, errorMessage: 'Node 7 is another one.' });
    assert.match(JSON.stringify(node.run(100_000)), /Node 7 is another one/);
    assert.equal(node.joiner.state.name, 'Failed');
    node.onJoin = (_, { request }) => joinResultFor(request);
    assert.deepEqual(kinds(node.run(200_000)), ['save', 'joined']);
  });

  test('a final refusal ends it', () => {
    const node = new Driven(optionsOf(1, seeds));
    node.onJoin = () => ({ ...NO_JOIN_RESULT, errorCode: JoinError.ID_TAKEN, errorMessage: 'Node 7 is another one.' });
    assert.deepEqual(ask(node), [['10.0.0.1']]);
    assert.deepEqual(node.log, [{ kind: 'failed', reason: '10.0.0.1:9093: Node 7 is another one.' }]);
  });

  test('a node whose disk is a copy chooses another directory id', () => {
    const node = new Driven(optionsOf(1, seeds));
    node.onProbe = (_, { request }) => memberResponse(request);
    node.onJoin = (_, { request }) =>
      request.directoryId === uuid(102)
        ? { ...NO_JOIN_RESULT, errorCode: JoinError.DIRECTORY_TAKEN }
        : joinResultFor(request);
    const joined = node.run(10_000).at(-1) as Extract<JoinerEffect, { kind: 'joined' }>;
    assert.notEqual(joined.membership.directoryId, uuid(102));
  });

  test('a node whose disk is a copy does not join if its certificate depends on its directory id', () => {
    const node = new Driven(optionsOf(1, seeds, { asksForCertificates: true }));
    node.onJoin = () => ({ ...NO_JOIN_RESULT, errorCode: JoinError.DIRECTORY_TAKEN, errorMessage: 'One is a copy.' });
    ask(node);
    const reason = '10.0.0.1:9093: One is a copy. Start this node with empty log directories.';
    assert.deepEqual(node.log, [{ kind: 'failed', reason }]);
  });

  test('one wrong field makes a join result worthless', () => {
    const peer = { nodeId: 1, address: seeds[0]!, isController: true };
    const wrong: readonly (readonly [Parameters<typeof joinResultFor>[1], RegExp])[] = [
      [{ clusterId: 'Y' }, /for the cluster Y/],
      [{ nodeId: -1 }, /node id -1/],
      [{ topologyVersion: -1 }, /topology version/],
      [{ peers: [peer, { ...peer, nodeId: 2 }] }, /two nodes have the id 2/],
      [{ peers: [{ ...peer, address: { host: 'a b', port: 1 } }] }, /address a b:1 of node 1/],
      [{ groups: [] }, /no Raft group/],
      [{ groups: [{ topicName: 'g', topicId: uuid(1), partition: 0, role: 3 }] }, /unknown role 3/],
    ];
    for (const [changes, why] of wrong) {
      const node = new Driven(optionsOf(1, seeds, { attempts: 1 }));
      node.onJoin = (_, { request }) => joinResultFor(request, changes);
      ask(node);
      assert.deepEqual(kinds(node.log), ['failed']);
      assert.match(node.joiner.state.detail!, why);
    }
    const node = new Driven(optionsOf(1, seeds, { attempts: 1 }));
    node.onJoin = (_, { request }) => ({ ...joinResultFor(request), proof: new Uint8Array(32) });
    ask(node);
    assert.match(node.joiner.state.detail!, /does not prove that it has the same secret/);
  });

  test('a response that comes too late does not count', () => {
    const joiner = new Joiner(ports, optionsOf(1, seeds, { attempts: 1 }));
    const probes = joiner.step({ kind: 'tick' }, 0) as Extract<JoinerEffect, { kind: 'probe' }>[];
    const responses = probes.flatMap(({ number, request }) =>
      joiner.step({ kind: 'probe-answered', number, response: memberResponse(request), why: '' }, 1),
    );
    const [{ number, request }] = responses as [JoinEffect];
    assert.equal(joiner.nextMs, 1 + CALL_MS);
    joiner.step({ kind: 'tick' }, 1 + CALL_MS);
    assert.deepEqual(
      joiner.step({ kind: 'join-answered', number, response: joinResultFor(request), why: '' }, 3000),
      [],
    );
  });

  test('seeds of two clusters are an error that names both', () => {
    const node = new Driven(optionsOf(3, seeds));
    node.onProbe = ({ host }, { request }) => memberResponse(request, { clusterId: host === '10.0.0.1' ? 'Y' : 'X' });
    assert.match(
      JSON.stringify(node.run()),
      /10\.0\.0\.1:9093 belongs to cluster Y; 10\.0\.0\.2:9093 belongs to cluster X/,
    );
  });
});

suite('clusters that do not decide about joining', () => {
  test('a seed that does not know the requests is reported', () => {
    const node = new Driven(optionsOf(3, seeds));
    node.onProbe = () => UNSUPPORTED;
    assert.deepEqual(node.run(), [{ kind: 'foreign', address: seeds[0] }]);
  });

  test('so is a leader without members', () => {
    const node = new Driven(optionsOf(3, seeds));
    node.onProbe = (_, { request }) => memberResponse(request, { leader: seeds[1]! });
    node.onJoin = () => ({ ...NO_JOIN_RESULT, errorCode: JoinError.NOT_SUPPORTED });
    assert.deepEqual(node.run(), [{ kind: 'foreign', address: seeds[1] }]);
  });
});

suite('probes from other nodes', () => {
  test('a new one ends the pause, a known one does not', () => {
    const node = new Driven(optionsOf(0, seeds));
    const other = new Driven(optionsOf(1, seeds));
    const probe = (): void => {
      other.onProbe = (to, { request }) => (to.host === '10.0.0.1' ? node.joiner.probed(request) : 'refused');
      other.run(other.nowMs + 1000);
    };
    node.run(5000);
    const pauseMs = node.joiner.nextMs;
    probe();
    const wokenMs = node.joiner.nextMs;
    assert.ok(wokenMs < pauseMs);
    node.run(wokenMs);
    const nextMs = node.joiner.nextMs;
    probe();
    assert.equal(node.joiner.nextMs, nextMs);
  });
});

test('a formatted node that the cluster cannot take starts without joining, unless its proof is wrong', () => {
  for (const [errorCode, last] of [
    [JoinError.ID_TAKEN, 'foreign'],
    [JoinError.DIRECTORY_TAKEN, 'foreign'],
    [JoinError.WRONG_PROOF, 'failed'],
  ] as const) {
    const node = new Driven(optionsOf(5, seedsOf('10.0.0.1:9093'), { isFormatted: true, chosenClusterId: 'X' }));
    node.onProbe = (_, { request }) => memberResponse(request);
    node.onJoin = () => ({ ...NO_JOIN_RESULT, errorCode });
    assert.equal(node.run().at(-1)?.kind, last);
  }
});

test('a majority of fresh seeds forms no second cluster beside a seed that denies their probes', () => {
  const fresh = new Joiner(ports, optionsOf(1, seeds));
  const forms = (errorCode: number): boolean => {
    const first = new Driven(optionsOf(0, seeds));
    first.onProbe = (to, { request }) =>
      to === seeds[1] ? fresh.probed(request) : memberResponse(request, { errorCode, state: 0, clusterId: null });
    return first.run(60_000).some(({ kind }) => kind === 'save');
  };
  assert.deepEqual([ErrorCode.REQUEST_TIMED_OUT, ErrorCode.CLUSTER_AUTHORIZATION_FAILED].map(forms), [true, false]);
});
