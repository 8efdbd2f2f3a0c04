import { BrokerLifecycle } from '../../../src/controller-client/broker_lifecycle.ts';
import { VoterProcesses } from '../../../src/control/quorum/cloned_voter.ts';
import { LogSurvey } from '../../../src/controller/log_survey.ts';
import { VoterSelection } from '../../../src/seeds/members/voter_selection.ts';
import { ClusterImage } from '../../../src/metadata/cluster_image.ts';
import { CommittedMark } from '../../../src/metadata/committed_mark.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { RecordRemovals } from '../../../src/shard/replicas/record_removals.ts';
import { bugIn, replaceGetter, replaceMethod, type PlantedBug } from '../planted/planted_bug.ts';

const bug = bugIn('operations');

/** Mistakes that only show when a machine comes back with less than it had, or not at all. */
export const operationsBugs: readonly PlantedBug[] = [
  bug('logs-not-compared', 25, 'the last leader is elected, however short its log is', /I1 a log without/, () =>
    replaceMethod(
      LogSurvey.prototype,
      'logOf',
      (original) =>
        function (this: LogSurvey, partition, broker, givenUpBeforeMs) {
          const log = original.call(this, partition, broker, givenUpBeforeMs);
          return typeof log === 'string' ? log : { ...log, lastEpoch: 0, endOffset: 1, isReplaced: false };
        },
    ),
  ),
  bug('every-stop-clean', 55, 'a broker that has lost records says that it has stopped cleanly', /I1 /, everyStopClean),
  bug('nothing-set-aside', 42, 'a follower removes committed records without a copy', /I1 the last copy/, () =>
    replaceMethod(RecordRemovals.prototype, 'prepare', () => (_replica, _follower, _offset, done) => done(null)),
  ),
  bug('any-history-followed', 177, 'a node does not know which of its metadata is committed', /I10/, () =>
    replaceGetter(CommittedMark.prototype, 'endOffset', () => () => 0),
  ),
  bug('copy-takes-vote', 32, 'a leader does not ask whether a voter still runs at its old address', /I5 a copy/, () =>
    replaceMethod(
      VoterProcesses.prototype,
      'identify',
      (original) =>
        function (this: VoterProcesses, nodeId, address, waitMs, found) {
          original.call(this, nodeId, address, waitMs, () => found(null));
        },
    ),
  ),
  bug('lost-voter-stays', 26, 'a new voter is added before the lost one is removed', /I17 the quorum has ended/, () =>
    replaceMethod(
      VoterSelection.prototype,
      'next',
      (original) =>
        function (this: VoterSelection, quorum, members, nowMs) {
          const change = original.call(this, quorum, members, nowMs);
          const observers = quorum.observers.flatMap(({ replica }) => members.nodes.get(replica.id) ?? []);
          const member = observers.find(({ isController, state }) => isController && state === MemberState.ACTIVE);
          return change?.kind === 'remove' && member !== undefined ? { kind: 'add', member } : change;
        },
    ),
  ),
];

function everyStopClean(): () => void {
  const epochs = new Map<number, number>();
  const ends = [
    replaceMethod(
      ClusterImage.prototype,
      'registerBroker',
      (original) =>
        function (this: ClusterImage, record) {
          epochs.set(record.brokerId, record.brokerEpoch);
          original.call(this, record);
        },
    ),
    replaceMethod(
      BrokerLifecycle.prototype,
      'step',
      (original) =>
        function (this: BrokerLifecycle, event, nowMs) {
          return original.call(this, event, nowMs).map((effect) => {
            if (effect.kind !== 'ask' || effect.request.apiKey !== ApiKey.BrokerRegistration) return effect;
            const { body } = effect.request;
            const previousBrokerEpoch = epochs.get(body.brokerId) ?? -1;
            return { ...effect, request: { ...effect.request, body: { ...body, previousBrokerEpoch } } };
          });
        },
    ),
  ];
  return () => {
    for (const end of ends) end();
  };
}
