/** Compares the responses to a client without rights with those of Apache Kafka, which `record_denials.ts` has recorded. */
import { deepEqual, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { errorsIn } from '../processes/patient_requests.ts';
import { clientPort, controllerPort } from '../simulation/product.ts';
import { NodeWithAcls } from './node_with_acls.ts';
import { comparable, PREPARATION, RECORDING, STRANGERS, strangerRequests } from './stranger_requests.ts';

const { CLUSTER_AUTHORIZATION_FAILED, DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, UNKNOWN_SERVER_ERROR } = ErrorCode;

/** Patterns for the differences that are meant. docs/differences.md lists them. */
const INTENDED = [
  // Kafka's controllers do not serve these two APIs.
  `^DescribeDelegationToken .*controller listener: /errorCode is ${DELEGATION_TOKEN_REQUEST_NOT_ALLOWED}, not ${UNKNOWN_SERVER_ERROR}$`,
  `^DescribeUserScramCredentials .*controller listener: .*/errorCode is ${CLUSTER_AUTHORIZATION_FAILED}, not ${UNKNOWN_SERVER_ERROR}$`,
  // Millrace asks for cumulative sums.
  '^GetTelemetrySubscriptions .*: /deltaTemporality is false, not true$',
  // Millrace prefers gzip for the metrics of clients, because Java needs no library for it.
  '^GetTelemetrySubscriptions .*: /acceptedCompressionTypes/(0 is 1, not 4|1 is 4, not 3|2 is 3, not 1)$',
  // Kafka leaves the name empty.
  '^DescribeUserScramCredentials .*: /results/0/user is text, not $',
  // Kafka repeats the partitions of the request, as if they were being reassigned to no replicas.
  String.raw`^ListPartitionReassignments .*: /topics(/0/\S+ is missing| is \[\]),`,
  // Kafka lists no partitions, after which aiokafka resets its position.
  `^OffsetFetch v[23], plain, no rights.*: /topics/0/partitions/0/errorCode is ${ErrorCode.GROUP_AUTHORIZATION_FAILED}, not missing$`,
  '^OffsetFetch v[23], plain, no rights.*: /topics( is missing|/0/name is [a-z]+),',
  '^OffsetFetch v[23], plain, no rights.*/0/(partitionIndex is 0|committed(Offset|LeaderEpoch) is -1|metadata is ), not missing$',
].map((pattern) => new RegExp(pattern));

test('a client without rights gets the responses of Apache Kafka, field by field', () => {
  const recorded = JSON.parse(gunzipSync(readFileSync(RECORDING)).toString()) as Record<string, Record<string, string>>;
  const node = new NodeWithAcls();
  node.startCoordinators();
  for (const [api, given] of PREPARATION) deepEqual(errorsIn(node.admin.ask(api, given)), []);
  const clients = new Map(Object.entries(STRANGERS).map(([name, grants]) => [name, node.client(...grants)]));
  const differences: string[] = [];
  for (const { title, client, api, version, listener, names, given } of strangerRequests()) {
    const ofKafka = recorded[title];
    ok(ofKafka !== undefined, `${title} is not recorded: run record_denials.ts`);
    const stranger = clients.get(client)!;
    stranger.names = names;
    const response = stranger.ask(api, given, version, listener === 'client' ? clientPort : controllerPort);
    const own = comparable(response, node.topicIds);
    for (const path of Object.keys({ ...ofKafka, ...own })) {
      if (own[path] === ofKafka[path]) continue;
      differences.push(`${title}: ${path} is ${own[path] ?? 'missing'}, not ${ofKafka[path] ?? 'missing'}`);
    }
  }
  const unexpected = differences.filter((difference) => !INTENDED.some((pattern) => pattern.test(difference)));
  const outdated = INTENDED.filter((pattern) => !differences.some((difference) => pattern.test(difference)));
  deepEqual({ unexpected, outdated }, { unexpected: [], outdated: [] });
});
