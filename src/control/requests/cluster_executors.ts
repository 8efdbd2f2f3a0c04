import { executorOf, type Executor } from '../../calls/executor.ts';
import { Call } from '../../calls/table.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { QuorumIdentity } from '../../consensus/wire/received_request.ts';
import type { BrokerRequests } from '../../controller/broker_requests.ts';
import type { NodeMemory } from '../node_memory.ts';
import type { BrokerApis } from './broker_apis.ts';
import { brokerExecutors } from './broker_executors.ts';
import type { ClusterMetadata } from '../cluster_metadata.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { ControllerLink } from './controller_link.ts';
import type { KafkaConfigChecks } from './kafka_config_checks.ts';
import { removeController } from '../quorum/controller_removal.ts';
import type { MembershipRequests } from '../seeds/members/membership_requests.ts';
import { partitionExecutors } from './partition_executors.ts';
import { QuorumDescription } from '../quorum/quorum_description.ts';
import { listenerOf, quorumExecutors, type Quorums } from '../quorum/quorum_requests.ts';
import { QuotaRequests } from './quota_requests.ts';
import { RequestDecisions } from './request_decisions.ts';
import { ConfigChanges } from './config_changes.ts';
import { TopicChanges } from './topic_changes.ts';
import { transactionsGate } from './transactions_gate.ts';
import { VoterRequests } from '../quorum/voter_requests.ts';

/**
 * The API calls that control executes for the shards. The calling shard has decoded and checked the client's request,
 * and encodes its arguments again for this thread. If another node is the active controller, `ControllerLink` passes on
 * the requests that only it can execute.
 */
export class ClusterExecutors {
  readonly #topics: TopicChanges;
  readonly #executors: readonly Executor[];

  constructor(
    ports: ControlPorts,
    config: NodeConfig,
    metadata: ClusterMetadata,
    memory: NodeMemory,
    identity: QuorumIdentity,
    quorums: Quorums,
    brokers: BrokerRequests,
    link: ControllerLink,
    members: MembershipRequests,
    brokerApis: BrokerApis,
    kafkaChecks: KafkaConfigChecks,
  ) {
    const decisions = new RequestDecisions(ports, metadata);
    const quotas = new QuotaRequests(ports, config, memory, decisions);
    const topics = new TopicChanges(config, metadata, decisions, quotas, ports.entropy, memory.slots, (nodeId) =>
      members.isGone(nodeId),
    );
    const configs = new ConfigChanges(ports, config, metadata, decisions);
    const quorum = new QuorumDescription(ports.clock, metadata);
    const voters = new VoterRequests(identity, metadata, metadata.member.peers, ports.clock);
    const gate = transactionsGate(config, metadata.image, brokerApis);
    this.#topics = topics;
    this.#executors = [
      link.executor(Call.CreateTopics, (body, answer, _fail, caller) => topics.create(body, caller, answer), gate),
      link.executor(Call.DeleteTopics, (body, answer, _fail, caller) => topics.delete(body, caller, answer)),
      link.executor(Call.CreatePartitions, (body, answer, _fail, caller) => topics.grow(body, caller, answer)),
      link.executor(
        Call.AlterConfigs,
        (body, answer, _fail, { rights }) => configs.alterWhole(body, rights, answer),
        kafkaChecks.whole,
      ),
      link.executor(
        Call.IncrementalAlterConfigs,
        (body, answer, _fail, { rights }) => configs.alterSingle(body, rights, answer),
        kafkaChecks.single,
      ),
      link.executor(Call.AlterClientQuotas, (body, answer) => quotas.alter(body, answer)),
      link.executor(Call.DescribeQuorum, (body, answer) => answer(quorum.describe(body))),
      link.executor(Call.UpdateFeatures, (body, answer) => configs.updateFeatures(body, answer)),
      link.executor(Call.AllocateProducerIds, (body, answer) => configs.allocateProducerIds(body, answer)),
      link.executor(Call.UnregisterBroker, (body, answer) => brokers.unregisterBroker(body, answer)),
      link.executor(Call.UnregisterController, (body, answer) =>
        removeController(body, config.nodeId, metadata.log.voters, decisions, answer),
      ),
      link.executor(Call.AddRaftVoter, (body, answer) =>
        voters.add(body, answer, (voter, at) => members.rejectVoter(voter, at)),
      ),
      link.executor(Call.RemoveRaftVoter, (body, answer) => voters.remove(body, answer)),
      executorOf(Call.UpdateRaftVoter, (body, answer, _fail, call) =>
        voters.update(body, answer, listenerOf(call, config.listeners)),
      ),
      ...quorumExecutors(identity, quorums, config.listeners),
      ...brokerExecutors(brokers, ports.clock),
      ...partitionExecutors(brokers.partitions, link, ports.clock),
      ...members.executors,
      ...brokerApis.executors(),
    ];
  }

  executors(): readonly Executor[] {
    return this.#executors;
  }

  /** The partition's log was opened or is offline. Answers the calls that waited for it. */
  opened(slot: number): void {
    this.#topics.opened(slot);
  }
}
