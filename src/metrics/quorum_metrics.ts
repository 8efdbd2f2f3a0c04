import { counter, gauge } from './metric.ts';

const ofController = (name: string, help: string) => gauge(`kafka_controller_kafkacontroller_${name}`, help);
const ofRaft = (name: string, help: string) => gauge(`kafka_server_raftmetrics_${name}`, help);
const ofChannel = (name: string, help: string) => counter(`kafka_server_raftchannelmetrics_${name}_total`, help);

/** All nodes but the active controller report 0 for the numbers of the cluster, so that sums over nodes are right. */
export const CONTROLLER_METRICS = {
  broker: gauge(
    'kafka_broker_info',
    'Always 1. Each broker reports itself once it is registered.',
    { name: 'id', bound: 'this node' },
    { name: 'address', bound: 'its first advertised listener' },
  ),
  brokers: gauge('kafka_brokers', 'Registered brokers that are not fenced. Only the active controller reports it.'),
  isActive: ofController('activecontrollercount', '1 on the active controller, else 0.'),
  activeBrokers: ofController(
    'activebrokercount',
    'Registered brokers that are not fenced. 0 except on the active controller.',
  ),
  fencedBrokers: ofController(
    'fencedbrokercount',
    'Registered brokers that are fenced. 0 except on the active controller.',
  ),
  topics: ofController('globaltopiccount', 'Topics of the cluster. 0 except on the active controller.'),
  partitions: ofController('globalpartitioncount', 'Partitions of the cluster. 0 except on the active controller.'),
  offline: ofController('offlinepartitionscount', 'Partitions without a leader. 0 except on the active controller.'),
  notPreferred: ofController(
    'preferredreplicaimbalancecount',
    'Partitions that another replica than the first leads. 0 except on the active controller.',
  ),
  uncleanElections: counter(
    'kafka_controller_controllerstats_uncleanleaderelections_total',
    'Leaders that may lack committed records, elected while this node was the active controller.',
  ),
};

export const QUORUM_METRICS = {
  state: gauge(
    'kafka_server_raftmetrics_current_state',
    'Always 1. The label is the role of this node in the metadata quorum.',
    {
      name: 'current_state',
      bound: 'one of leader, follower, observer, candidate, prospective, unattached and resigned',
    },
  ),
  leader: ofRaft('current_leader', 'Id of the leader, or -1 if this node knows none.'),
  vote: ofRaft('current_vote', 'Id of the node that this one has voted for in the epoch, or -1.'),
  epoch: ofRaft('current_epoch', 'The epoch of the quorum.'),
  voters: ofRaft('number_of_voters', 'Number of voters.'),
  highWatermark: ofRaft('high_watermark', 'End of the committed metadata, as this node knows it.'),
  logEndOffset: ofRaft('log_end_offset', 'End of the metadata log on this node.'),
  commitLatency: ofRaft(
    'commit_latency_avg',
    'Mean milliseconds from an append of this leader to its commit, since a scrape that is at least half a minute old.',
  ),
  appendRate: ofRaft(
    'append_records_rate',
    'Records per second that this node has appended as the leader, over the same time.',
  ),
  fetchRate: ofRaft(
    'fetch_records_rate',
    'Records per second that this node has fetched from the leader, over the same time.',
  ),
  requests: ofChannel('request', 'Requests that this node has sent for the quorum.'),
  responses: ofChannel('response', 'Responses to them.'),
  bytesOut: ofChannel('outgoing_byte', 'Bytes of these requests.'),
  bytesIn: ofChannel('incoming_byte', 'Bytes of these responses.'),
};
