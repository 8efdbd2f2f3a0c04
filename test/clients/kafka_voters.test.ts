/** Controllers of Millrace and Apache Kafka join and leave a running quorum, whichever kind leads it (KIP-853). */
import { after, before, describe, test } from 'node:test';
import { brokerKind } from '../processes/broker_process.ts';
import { hangLimitMs } from '../processes/hang_limit.ts';
import { MixedCluster, shortSessions } from './mixed_cluster.ts';
import { skipKafkaTools } from './runtimes.ts';

const limited = { timeout: hangLimitMs };
const skip = brokerKind === 'kafka' ? 'these tests start both brokers' : skipKafkaTools;
const joinsItself = { 'controller.quorum.auto.join.enable': 'true' };

describe('a quorum that Millrace leads', { skip }, () => {
  const KAFKA = 2;
  let cluster: MixedCluster;

  before(async () => {
    const members = {
      1: { kind: 'millrace', roles: 'broker,controller' },
      [KAFKA]: { kind: 'kafka', roles: 'controller', joinsLater: true },
      3: { kind: 'millrace', roles: 'controller', joinsLater: true },
    } as const;
    cluster = await MixedCluster.start(members, shortSessions, true);
  });

  after(() => cluster[Symbol.asyncDispose]());

  test('a controller of Apache Kafka joins and leaves by commands', limited, async () => {
    // With `joinsItself`, it could join again before anybody has seen it leave.
    await cluster.start(KAFKA);
    await cluster.addVoter(KAFKA);
    await cluster.untilVotersAre(1, KAFKA);
    await cluster.removeVoter(KAFKA);
    await cluster.untilVotersAre(1);
    await cluster.kill(KAFKA);
  });

  test('a controller of Millrace joins by a command, and one of Apache Kafka by itself', limited, async () => {
    await cluster.start(3);
    await cluster.addVoter(3);
    await cluster.start(KAFKA, joinsItself);
    await cluster.untilVotersAre(1, KAFKA, 3);
    // The next step kills the other voters. Kafka's controller can only lead once its own log names it as a voter.
    await cluster.node(KAFKA).line(/Latest set of voters is .*2=VoterNode.*3=VoterNode/);
    await cluster.whileLedBy('kafka', (attempt) => cluster.useAllBrokers(`led-by-the-new-voter-${attempt}`));
  });
});

describe('a quorum that Apache Kafka leads', { skip }, () => {
  const KAFKA = 1;
  let cluster: MixedCluster;

  before(async () => {
    const members = {
      [KAFKA]: { kind: 'kafka', roles: 'broker,controller' },
      2: { kind: 'millrace', roles: 'controller', joinsLater: true },
      3: { kind: 'millrace', roles: 'broker,controller', joinsLater: true },
    } as const;
    cluster = await MixedCluster.start(members, shortSessions, true);
  });

  after(() => cluster[Symbol.asyncDispose]());

  test('a controller of Millrace joins by itself, and another one by a command', limited, async () => {
    await cluster.start(2, joinsItself);
    await cluster.untilVotersAre(KAFKA, 2);
    await cluster.start(3);
    await cluster.addVoter(3);
    await cluster.untilVotersAre(KAFKA, 2, 3);
  });

  test('the leader is removed, and Millrace leads', limited, async () => {
    await cluster.removeVoter(KAFKA);
    await cluster.untilVotersAre(2, 3);
    await cluster.useAllBrokers('without-the-founder');
  });
});
