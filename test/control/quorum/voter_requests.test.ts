import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import type { VoterChange, VoterRejection } from '../../../src/consensus/events.ts';
import type { VoterEndpoint } from '../../../src/consensus/voter.ts';
import type { ClusterMetadata } from '../../../src/control/cluster_metadata.ts';
import { VoterRequests } from '../../../src/control/quorum/voter_requests.ts';
import type { PeerFailure } from '../../../src/client/peer_request.ts';
import type { Peers } from '../../../src/client/peers.ts';
import { METADATA_VERSION_OF } from '../../../src/metadata/features.ts';
import { PROBE } from '../../../src/protocol/schema/millrace/20000_probe.ts';
import { errorName } from '../../../src/protocol/errors.ts';
import { voterOf } from '../../metadata/quorum_log_fixture.ts';

const identity = { clusterId: 'cluster', groups: [], listenerName: 'CONTROLLER' };
const { directoryId: voterDirectoryId, endpoints, kraftVersions: kRaftVersionFeature } = voterOf(2);
const voter2 = { clusterId: 'cluster', voterId: 2, voterDirectoryId, listeners: [...endpoints] };
const updated2 = { ...voter2, currentLeaderEpoch: 5, kRaftVersionFeature };
const voter3 = {
  clusterId: 'cluster',
  timeoutMs: 1000,
  voterId: 3,
  voterDirectoryId: voterOf(3).directoryId,
  listeners: [...voterOf(3).endpoints],
  ackWhenCommitted: true,
};

/** Node 1 leads epoch 5 of a quorum with node 2. Other nodes answer ApiVersions with `versions`, or not yet. */
class Subject {
  readonly changes: VoterChange[] = [];
  readonly asked: string[] = [];
  readonly requests: VoterRequests;
  /** What happens after some time, by the number of milliseconds. */
  readonly timers = new Map<number, () => void>();
  #open: ((outcome: object) => void) | null = null;

  constructor({
    kraftVersion = 1,
    leaderId = 1,
    versions = [0, 1] as readonly number[] | string | null,
    processes = [] as readonly object[],
    brokers = [] as readonly number[],
    controllers = [] as readonly number[],
    metadataVersion = METADATA_VERSION_OF.controllerRegistration as number,
  } = {}) {
    const metadata = {
      image: {
        cluster: { brokers: new Set(brokers), controllers: new Set(controllers) },
        features: { metadataVersion },
      },
      leadership: { leaderId, epoch: 5, isLeader: leaderId === 1 },
      log: { voters: [voterOf(1), voterOf(2)] },
      kraftVersion,
      addressOf: () => null,
      changeVoters: (change: VoterChange, answered: (rejection: VoterRejection | null) => void) => {
        this.changes.push(change);
        answered(null);
      },
    } as unknown as ClusterMetadata;
    let probes = 0;
    const peers = {
      nextMs: Infinity,
      tick: () => {
        peers.nextMs = Infinity;
        this.#open!({ failure: 'timed-out', why: 'silence' });
      },
      setAddress: (_id: number, { host, port }: { host: string; port: number }) => this.asked.push(`${host}:${port}`),
      send: (_id: number, api: unknown, _body: unknown, answered: (outcome: object) => void, timeoutMs = Infinity) => {
        if (api === PROBE) {
          const response = processes[probes++];
          return answered(response === undefined ? { failure: 'unreachable', why: 'ECONNREFUSED' } : { response });
        }
        if (versions === null) {
          this.#open = answered;
          peers.nextMs = timeoutMs;
          return;
        }
        if (typeof versions === 'string') return answered({ failure: 'unreachable', why: versions } as PeerFailure);
        const [minVersion, maxVersion] = versions;
        answered({ response: { supportedFeatures: [{ name: 'kraft.version', minVersion, maxVersion }] } });
      },
      abandon: () => {},
    };
    const clock = {
      monotonicMs: () => 0,
      schedule: (delayMs: number, callback: () => void) => {
        this.timers.set(delayMs, callback);
        return { cancel: () => void this.timers.delete(delayMs) };
      },
    };
    this.requests = new VoterRequests(identity, metadata, peers as unknown as Peers, clock);
  }
}

function add(changes: object, options: object = {}): { error: string; text: string; changes: readonly VoterChange[] } {
  const subject = new Subject(options);
  let result = { error: 'no response', text: '' };
  subject.requests.add({ ...voter3, ...changes }, ({ errorCode, errorMessage }) => {
    result = { error: errorName(errorCode!), text: errorMessage ?? '' };
  });
  return { ...result, changes: subject.changes };
}

function update(changes: object, options: object = {}): { error: string; changes: readonly VoterChange[] } {
  const subject = new Subject(options);
  let error = 'no response';
  subject.requests.update({ ...updated2, ...changes }, ({ errorCode }) => (error = errorName(errorCode!)));
  return { error, changes: subject.changes };
}

function remove(changes: object): { error: string; changes: readonly VoterChange[] } {
  const subject = new Subject();
  let error = 'no response';
  subject.requests.remove({ ...voter2, ...changes }, ({ errorCode }) => (error = errorName(errorCode!)));
  return { error, changes: subject.changes };
}

test('a node that can be reached becomes a voter, with the levels that it supports', () => {
  const voter = { ...voterOf(3), kraftVersions: { minSupportedVersion: 0, maxSupportedVersion: 2 } };
  const added = [{ kind: 'add', awaitsCommit: true, voter }];
  deepEqual(add({}, { versions: [0, 2] }), { error: 'NONE', text: '', changes: added });
});

test('a node that has registered only as a broker gets no vote', () => {
  const { error, changes } = add({}, { brokers: [3] });
  deepEqual([error, changes], ['REQUEST_TIMED_OUT', []]);
  equal(add({}, { brokers: [3], controllers: [3] }).error, 'NONE');
  equal(add({}, { brokers: [3], metadataVersion: METADATA_VERSION_OF.controllerRegistration - 1 }).error, 'NONE');
});

test('a voter gets no new address while another process answers as that voter at the old one', () => {
  const moved = { listeners: [...voterOf(2, 'elsewhere').endpoints] };
  const outcome = (...found: (readonly [nodeId: number, instanceId: string])[]): unknown => {
    const processes = found.map(([nodeId, instanceId]) => ({ nodeId, instanceId, clusterId: identity.clusterId }));
    const { error, changes } = update(moved, { processes });
    return [error, changes.length];
  };
  deepEqual(outcome([2, 'original'], [2, 'copy']), ['DUPLICATE_VOTER', 0]);
  deepEqual(outcome([2, 'same'], [2, 'same']), ['NONE', 1]);
  deepEqual(outcome([3, 'neighbour'], [2, 'moved']), ['NONE', 1]);
});

test('a second voter must wait while the first one is being asked, and does not disturb it', () => {
  const subject = new Subject({ versions: null });
  const errors: string[] = [];
  for (const id of [3, 4]) {
    const voter = { voterId: id, voterDirectoryId: voterOf(id).directoryId, listeners: [...voterOf(id).endpoints] };
    subject.requests.add({ ...voter3, ...voter }, ({ errorCode }) => errors.push(errorName(errorCode!)));
  }
  deepEqual([subject.asked.length, errors], [1, ['REQUEST_TIMED_OUT']]);
});

test('a voter needs a node id, a directory id and an address', () => {
  const [{ name, host, port }] = voterOf(3).endpoints as [VoterEndpoint];
  const rejections = [
    add({ voterId: -1 }),
    add({ voterDirectoryId: ZERO_UUID }),
    add({ voterDirectoryId: ZERO_UUID }, { kraftVersion: 0 }),
    update({ voterDirectoryId: ZERO_UUID }, { kraftVersion: 0 }),
    remove({ voterDirectoryId: ZERO_UUID }),
    add({ listeners: [{ name, host: '', port }] }),
    add({ listeners: [{ name, host, port: 0 }] }),
  ];
  for (const { error, changes } of rejections) deepEqual([error, changes], ['INVALID_REQUEST', []]);
});

test('the leader refuses a voter that does not answer, is too old, or has no address for it', () => {
  const unreachable = add({}, { versions: 'ECONNREFUSED' });
  deepEqual(unreachable, { error: 'REQUEST_TIMED_OUT', text: unreachable.text, changes: [] });
  const rejections = [
    add({}, { versions: [0, 0] }),
    add({ listeners: [{ name: 'OTHER', host: 'node3', port: 9093 }] }),
    add({ clusterId: 'other' }),
    add({}, { leaderId: 2 }),
  ];
  deepEqual(
    rejections.map(({ error, changes }) => [error, changes.length]),
    [
      ['INVALID_REQUEST', 0],
      ['INVALID_REQUEST', 0],
      ['INCONSISTENT_CLUSTER_ID', 0],
      ['NOT_CONTROLLER', 0],
    ],
  );
});

test('no connection is opened for a change that the leader must refuse anyway', () => {
  for (const [request, options] of [
    [voter3, { kraftVersion: 0 }],
    [{ ...voter3, voterId: 2 }, {}],
  ] as const) {
    const subject = new Subject(options);
    subject.requests.add(request, () => {});
    deepEqual([subject.asked, subject.changes.length], [[], 1]);
  }
});

test('a voter is removed by its id and directory', () => {
  const changes = [{ kind: 'remove', voter: { id: 2, directoryId: voterDirectoryId } }];
  deepEqual(remove({ clusterId: null }), { error: 'NONE', changes });
});

test('a voter tells its new address, and the levels that it supports', () => {
  const moved = voterOf(2, 'elsewhere');
  deepEqual(update({ listeners: [...moved.endpoints] }), {
    error: 'NONE',
    changes: [{ kind: 'update', voter: moved }],
  });
});

test('a voter need not wait long for a response about its new address, because its fetches wait too', () => {
  const subject = new Subject({ versions: null });
  const errors: string[] = [];
  const request = { ...updated2, listeners: [...voterOf(2, 'elsewhere').endpoints] };
  subject.requests.update(request, ({ errorCode }) => errors.push(errorName(errorCode!)));
  deepEqual([errors, [...subject.timers.keys()]], [[], [500]]);
  subject.timers.get(500)!();
  deepEqual([errors, subject.changes, subject.timers.size], [['REQUEST_TIMED_OUT'], [], 0]);
});

test('a voter keeps its address if it does not answer at the new one', () => {
  const moved = { listeners: [...voterOf(2, 'elsewhere').endpoints] };
  deepEqual(update(moved, { versions: 'ECONNREFUSED' }), { error: 'REQUEST_TIMED_OUT', changes: [] });
  // The configuration names the addresses then, so the log does not contain them.
  equal(update(moved, { versions: 'ECONNREFUSED', kraftVersion: 0 }).changes.length, 1);
});

test('an update that is not for this leader, or useless, is refused', () => {
  const rejections = [
    update({ clusterId: 'other', currentLeaderEpoch: 4 }),
    update({ currentLeaderEpoch: 4 }),
    update({ currentLeaderEpoch: 6 }),
    update({}, { leaderId: 2 }),
    update({ listeners: [{ name: 'OTHER', host: 'elsewhere', port: 9093 }] }),
    update({ kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 0 } }),
    update({ kRaftVersionFeature: { minSupportedVersion: -1, maxSupportedVersion: 1 } }),
  ];
  deepEqual(
    rejections.map(({ error }) => error),
    [
      'INCONSISTENT_CLUSTER_ID',
      'FENCED_LEADER_EPOCH',
      'UNKNOWN_LEADER_EPOCH',
      'NOT_LEADER_OR_FOLLOWER',
      'INVALID_REQUEST',
      'INVALID_REQUEST',
      'INVALID_REQUEST',
    ],
  );
  deepEqual(
    rejections.flatMap(({ changes }) => changes),
    [],
  );
});
