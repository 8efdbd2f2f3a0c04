/** Makes up a valid request of any API and version from its schema. */
import { uuidOfWords, ZERO_UUID, type Uuid } from '../../src/base/uuid.ts';
import { configResourceType } from '../../src/metadata/configs_image.ts';
import type { ApiName } from '../../src/protocol/api_keys.ts';
import { Layout } from '../../src/protocol/codec_layout.ts';
import { MESSAGES } from '../../src/protocol/schema/catalog.ts';
import type { Field, Fields, Message } from '../../src/protocol/schema_language.ts';
import { CLUSTER, Operation, Permission } from '../../src/security/authorizer/operations.ts';
import { OWN_MESSAGES } from '../protocol/own_messages.ts';
import { encodeBatch } from '../simulation/clients/record_values.ts';

/** The resource of each type that requests name unless a test says otherwise. */
export const NAMES = { Topic: 'orders', Group: 'readers', TransactionalId: 'mover', Cluster: CLUSTER };
export type Names = typeof NAMES;

/** A request or a response, or a part of one. */
export type Struct = Readonly<Record<string, unknown>>;

/** Returns the fields for which a made-up value would make the request a wrong one. */
export function requestsFor(names: Names): { readonly [Name in ApiName]?: Struct } {
  const records = encodeBatch([{ number: 1, patternBytes: 1 }], 0);
  const ofTopic = { resources: [{ resourceType: configResourceType.topic, resourceName: names.Topic }] };
  const anAcl = { operation: Operation.Read, permissionType: Permission.Allow };
  return {
    Produce: { transactionalId: null, acks: 1, topicData: [{ partitionData: [{ records }] }] },
    Metadata: { topics: [{ topicId: ZERO_UUID }] },
    FindCoordinator: { key: names.Group, coordinatorKeys: [names.Group] },
    SyncGroup: { protocolType: 'consumer', protocolName: 'range' },
    DeleteTopics: { topics: [{ topicId: ZERO_UUID }], timeoutMs: 30_000 },
    DescribeConfigs: ofTopic,
    AlterConfigs: ofTopic,
    IncrementalAlterConfigs: ofTopic,
    DescribeTopicPartitions: { cursor: null },
    // A second request of the same client would be throttled.
    GetTelemetrySubscriptions: { clientInstanceId: ZERO_UUID },
    PushTelemetry: { clientInstanceId: uuidOfWords(1, 2, 3, names.TransactionalId.charCodeAt(0)), terminating: false },
    DescribeAcls: { ...anAcl, resourceTypeFilter: 1, patternTypeFilter: 1 },
    CreateAcls: { creations: [{ ...anAcl, resourceType: 2, principal: 'User:a', host: '*' }] },
    DeleteAcls: { filters: [{ ...anAcl, resourceTypeFilter: 1, patternTypeFilter: 1 }] },
  };
}

/**
 * Completes a request. Fields that `given` leaves out, at any depth, are made up: a list has one element, and a name or a
 * topic id is that of `names`.
 */
export function madeUp(
  request: Message,
  version: number,
  given: Struct,
  names: Names,
  topicIds: ReadonlyMap<string, Uuid>,
): Struct {
  const layout = new Layout(request, version, { wide: false, keepUnknownTags: false });
  const byEntity: Struct = { topicName: names.Topic, groupId: names.Group, transactionalId: names.TransactionalId };

  function structOf(fields: Fields, part: Struct): Struct {
    const topicId = topicIds.get((part['name'] ?? part['topic'] ?? names.Topic) as string) ?? UNKNOWN_ID;
    const struct: Record<string, unknown> = {};
    for (const [name, field] of Object.entries(fields)) {
      const presence = layout.presence(field);
      if (presence === 'absent' || (presence === 'tagged' && !(name in part))) continue;
      struct[name] = name === 'topicId' && !(name in part) ? topicId : valueOf(field, part[name]);
    }
    return struct;
  }

  function valueOf(field: Field<unknown, unknown>, part: unknown): unknown {
    if (part === null) return null;
    if (field.kind === 'struct') return structOf(field.fields!, (part ?? {}) as Struct);
    const entity = byEntity[field.options.entity ?? ''];
    if (field.kind === 'array') {
      const elements = (part ?? [field.element!.kind === 'string' ? entity : undefined]) as unknown[];
      return elements.map((element) => valueOf(field.element!, element));
    }
    return part ?? entity ?? field.options.default ?? BY_KIND[field.kind] ?? 0;
  }

  return structOf(request.fields, given);
}

export function messagesOf(api: ApiName): { readonly request: Message; readonly response: Message } {
  const named = (name: string): Message => [...MESSAGES, ...OWN_MESSAGES].find((message) => message.name === name)!;
  return { request: named(`${api}Request`), response: named(`${api}Response`) };
}

const BY_KIND: Struct = {
  bool: false,
  bigInt64: 0n,
  uuid: ZERO_UUID,
  string: 'text',
  bytes: new Uint8Array(0),
  records: new Uint8Array(0),
};
const UNKNOWN_ID = uuidOfWords(1, 2, 3, 4);
