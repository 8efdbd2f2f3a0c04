import { CurrentLeader } from '../../../src/api/current_leaders.ts';
import { FoundLogs } from '../../../src/control/logs/found_logs.ts';
import { ConfigChanges } from '../../../src/control/requests/config_changes.ts';
import { BrokerSessions } from '../../../src/controller/broker_sessions.ts';
import { Registration } from '../../../src/controller/registration.ts';
import { LogProducers } from '../../../src/log/log_producers.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { deletedIdServed } from './deleted_id_served.ts';
import { bugIn, replaceMethod, type PlantedBug } from './planted_bug.ts';

const brokersBug = bugIn('brokers');

/** Mistakes that clients of a cluster notice, although no partition has a second replica. */
export const brokersBugs: readonly PlantedBug[] = [
  brokersBug('producer-ids-given-twice', 2, 'two brokers get the same block of producer ids', /I6/, () =>
    replaceMethod(
      ConfigChanges.prototype,
      'allocateProducerIds',
      (original) =>
        function (this: ConfigChanges, request, answer) {
          original.call(this, request, (block) => answer({ ...block, producerIdStart: 1000n }));
        },
    ),
  ),
  brokersBug('sessions-end-with-election', 4, 'a new controller takes all brokers for silent', /I18/, () =>
    replaceMethod(
      BrokerSessions.prototype,
      'restart',
      (original) =>
        function (this: BrokerSessions, brokers, endOffset) {
          original.call(this, brokers, endOffset, -Infinity);
        },
    ),
  ),
  brokersBug('leaders-not-elected', 0, 'a broker that returns does not lead its partitions again', /I17/, () => {
    const restore = [
      replaceMethod(Registration.prototype, 'electMissingLeaders', () => () => []),
      replaceMethod(
        Registration.prototype,
        'unfence',
        (original) =>
          function (this: Registration, brokerId) {
            return original.call(this, brokerId).slice(0, 1);
          },
      ),
    ];
    return () => restore.forEach((undo) => undo());
  }),
  brokersBug('broker-epoch-zero', 1, 'each process of a broker gets the epoch 0', /I5/, () =>
    replaceMethod(
      Registration.prototype,
      'registerBroker',
      (original) =>
        function (this: Registration, broker, _epoch, wasCleanStop) {
          return original.call(this, broker, 0, wasCleanStop);
        },
    ),
  ),
  brokersBug('replica-placed-twice', 0, 'a start does not find the logs, and places them again', /I1|I2|I3|I4/, () =>
    replaceMethod(FoundLogs.prototype, 'take', () => () => null),
  ),
  brokersBug('duplicates-appended', 11, 'a repeated batch is appended again', /I6/, () =>
    replaceMethod(
      LogProducers.prototype,
      'check',
      (original) =>
        function (this: LogProducers, view, batch, isVerified) {
          const verdict = original.call(this, view, batch, isVerified);
          return verdict === ErrorCode.DUPLICATE_SEQUENCE_NUMBER ? ErrorCode.NONE : verdict;
        },
    ),
  ),
  brokersBug('wrong-leader-named', 3, 'a broker that does not lead a partition names itself as its leader', /I17/, () =>
    replaceMethod(
      CurrentLeader.prototype,
      'find',
      (original) =>
        function (this: CurrentLeader, slot, host) {
          const isFound = original.call(this, slot, host);
          this.id = host.node.nodeId;
          this.epoch++;
          return isFound;
        },
    ),
  ),
  brokersBug(
    'dead-process-taken-for-alive',
    1,
    'a broker cannot register again after its process was killed',
    /I17/,
    () => replaceMethod(BrokerSessions.prototype, 'isAlive', () => () => true),
  ),
  {
    ...deletedIdServed,
    name: 'deleted-id-served-by-brokers',
    title: 'a broker resolves the id of a deleted topic to the new topic with the same name',
    suite: 'brokers',
    seed: 3,
  },
];
