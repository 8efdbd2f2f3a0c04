import { counter, TOPIC } from './metric.ts';

const ofTopic = (name: string, help: string) => counter(`kafka_server_brokertopicmetrics_${name}_total`, help, TOPIC);

/** A topic has series from its first use on this node until its deletion. */
const TOPIC_TRAFFIC_METRICS = {
  recordsIn: ofTopic('messagesin', 'Records that this node has appended as a leader, without transaction markers.'),
  bytesIn: ofTopic('bytesin', 'Bytes of the batches that this node has appended as a leader.'),
  bytesOut: ofTopic('bytesout', 'Bytes of the batches that consumers have fetched.'),
  replicationBytesOut: ofTopic('replicationbytesout', 'Bytes of the batches that followers have fetched.'),
  produces: ofTopic(
    'totalproducerequests',
    'Produce requests and appends of coordinators, counted once for each partition.',
  ),
  producesFailed: ofTopic(
    'failedproducerequests',
    'Those of them whose batch was rejected before its append. Unlike in Kafka, a wrong leader, a batch that is too large or corrupt, and a full disk count.',
  ),
  fetches: ofTopic('totalfetchrequests', 'Partitions in responses to Fetch requests.'),
  fetchesFailed: ofTopic(
    'failedfetchrequests',
    'Those of them with an error, unless the client has only asked for the wrong leader, partition or offset.',
  ),
};

export const TRAFFIC_METRICS = {
  ...TOPIC_TRAFFIC_METRICS,
  received: counter('millrace_network_received_bytes_total', 'Bytes that the listeners have received.'),
  sent: counter('millrace_network_sent_bytes_total', 'Bytes that the listeners have sent.'),
};
