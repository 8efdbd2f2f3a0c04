/** The requests that a client without rights sends to both Apache Kafka and Millrace, and the form of their responses. */
import { join } from 'node:path';
import { apiTable } from '../../src/api/table.ts';
import { ZERO_UUID, type Uuid } from '../../src/base/uuid.ts';
import { configResourceType } from '../../src/metadata/configs_image.ts';
import { ApiKey, type ApiName } from '../../src/protocol/api_keys.ts';
import { OWN_MESSAGES } from '../protocol/own_messages.ts';
import { NAMES, requestsFor, type Names, type Struct } from './made_up_requests.ts';
import type { Grant } from './node_with_acls.ts';

/** Kafka's responses, by the titles of the requests. */
export const RECORDING = join(import.meta.dirname, '../fixtures/behaviour/denials.json.gz');

/** The rights of each client. The second one may know what exists, so it also shows the order of the checks. */
export const STRANGERS = {
  'no rights': [],
  'only Describe': ['Describe Topic *', 'Describe Group *', 'Describe TransactionalId *'],
} as const satisfies Record<string, readonly Grant[]>;

export interface StrangerRequest {
  readonly title: string;
  readonly client: keyof typeof STRANGERS;
  readonly api: ApiName;
  readonly version: number;
  readonly listener: 'client' | 'controller';
  readonly names: Names;
  readonly given: Struct;
}

/** What an administrator sends first, so that the group and the transactional id exist. */
export const PREPARATION: readonly (readonly [ApiName, Struct])[] = [
  ['OffsetCommit', { memberId: '' }],
  ['InitProducerId', { transactionTimeoutMs: 60_000 }],
];

const MISSING: Names = { ...NAMES, Topic: 'absent', Group: 'nobody', TransactionalId: 'never' };
/** These come before a login. */
const OPEN: ReadonlySet<ApiName> = new Set(['ApiVersions', 'SaslHandshake', 'SaslAuthenticate']);

/** Returns further forms of requests, which need other permissions or take other paths. */
function formsFor({ Topic, Group, TransactionalId }: Names): { readonly [Name in ApiName]?: Record<string, Struct> } {
  const configs = {
    broker: { resources: [{ resourceType: configResourceType.broker, resourceName: '1' }] },
    group: { resources: [{ resourceType: configResourceType.group, resourceName: Group }] },
  };
  return {
    Produce: { transactional: { transactionalId: TransactionalId } },
    Fetch: { follower: { replicaId: 2, replicaState: { replicaId: 2 } } },
    Metadata: {
      'by id': { topics: [{}] },
      operations: { includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true },
    },
    OffsetFetch: { 'no topics': { topics: [], groups: [{ topics: null }] } },
    FindCoordinator: { transaction: { keyType: 1, key: TransactionalId, coordinatorKeys: [TransactionalId] } },
    ListGroups: { all: { statesFilter: [], typesFilter: [] } },
    ListTransactions: { all: { stateFilters: [], producerIdFilters: [], transactionalIdPattern: null } },
    DeleteTopics: { 'by id': { topicNames: [Topic], topics: [{ name: null }] } },
    InitProducerId: { idempotent: { transactionalId: null } },
    DescribeConfigs: configs,
    AlterConfigs: configs,
    IncrementalAlterConfigs: configs,
    ElectLeaders: { all: { topicPartitions: null } },
    DescribeCluster: { controllers: { endpointType: 2, includeClusterAuthorizedOperations: true } },
    DescribeTopicPartitions: { all: { topics: [] } },
  };
}

export function* strangerRequests(): Generator<StrangerRequest> {
  yield* requestsOf('no rights');
  for (const request of requestsOf('only Describe')) {
    const { permissions } = apiTable.get(ApiKey[request.api])!;
    if (!permissions[0].endsWith('Cluster')) yield request;
  }
}

/** Lists every version of Kafka's APIs on each listener that serves it, for resources that exist and that do not. */
function* requestsOf(client: StrangerRequest['client']): Generator<StrangerRequest> {
  for (const [existence, names] of Object.entries({ existing: NAMES, missing: MISSING })) {
    const requests = requestsFor(names);
    const forms = formsFor(names);
    for (const { key, name: api, minVersion, maxVersion, onClients, onControllers } of apiTable.values()) {
      if (OPEN.has(api) || OWN_MESSAGES.some(({ apiKey }) => apiKey === key)) continue;
      for (const listener of ['client', 'controller'] as const) {
        if (!(listener === 'client' ? onClients : onControllers)) continue;
        for (const [form, fields] of Object.entries({ plain: {}, ...forms[api] })) {
          for (let version = minVersion; version <= maxVersion; version++) {
            const title = `${api} v${version}, ${form}, ${client}, ${existence}, ${listener} listener`;
            yield { title, client, api, version, listener, names, given: { ...requests[api], ...fields } };
          }
        }
      }
    }
  }
}

/** Fields that each broker words or chooses itself. */
const OWN_CHOICE = /message$|^(host|port|clusterId|clientInstanceId|subscriptionId)$/i;

/** Returns the fields of a response by their paths, without the ids that a broker chooses. */
export function comparable(response: Struct, topicIds: ReadonlyMap<string, Uuid>): Record<string, string> {
  const fields: Record<string, string> = {};
  const add = (path: string, value: unknown): void => {
    if (value instanceof Uint8Array) fields[path] = `${value.length} bytes`;
    else if (Array.isArray(value) && value.length === 0) fields[path] = '[]';
    else if (typeof value === 'object' && value !== null) {
      for (const [name, part] of Object.entries(value)) if (!OWN_CHOICE.test(name)) add(`${path}/${name}`, part);
    } else if (path.endsWith('/topicId') && value !== ZERO_UUID) {
      fields[path] = `id of ${[...topicIds].find(([, id]) => id === value)?.[0] ?? 'another topic'}`;
    } else fields[path] = path.endsWith('/producerId') && Number(value) >= 0 ? 'an id' : String(value);
  };
  add('', response);
  return fields;
}
