import { deepEqual, fail, ok } from 'node:assert/strict';
import { apiTable, type Permission as ApiPermission } from '../../src/api/table.ts';
import type { Uuid } from '../../src/base/uuid.ts';
import { Pattern } from '../../src/metadata/acl_index.ts';
import { ApiKey, type ApiName } from '../../src/protocol/api_keys.ts';
import { errorName, type ErrorCode } from '../../src/protocol/errors.ts';
import { Operation, Permission, Resource } from '../../src/security/authorizer/operations.ts';
import { SimClientConnection } from '../simulation/clients/sim_client.ts';
import { steadyDisk } from '../simulation/ports/disk_faults.ts';
import { Internet, steadyNetwork } from '../simulation/ports/internet.ts';
import { SimNetwork } from '../simulation/ports/sim_network.ts';
import { steadyProcess } from '../simulation/ports/sim_process.ts';
import { SimThread } from '../simulation/ports/sim_thread.ts';
import { World } from '../simulation/ports/world.ts';
import { clientPort, nodeConfig, product, roomySettings } from '../simulation/product.ts';
import { SimNode } from '../simulation/sim_node.ts';
import { madeUp, messagesOf, NAMES, type Names, type Struct } from './made_up_requests.ts';

/** A permission, for the resource in `NAMES` or for the one that follows it. */
export type Grant = ApiPermission | `${ApiPermission} ${string}`;

export const EVERYTHING: readonly Grant[] = [
  'All Cluster',
  'All Topic *',
  'All Group *',
  'All TransactionalId *',
  'All User *',
];

export const ACL_SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  // The administrator's ACLs cover every resource, so this counts only until they are written.
  'allow.everyone.if.no.acl.found': true,
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
};

/**
 * A whole node in virtual time that denies whatever no ACL allows. It has the topics `orders` and `secret`. Each client
 * has a host of its own, for which its ACLs are written.
 */
export class NodeWithAcls {
  readonly world = new World(1);
  readonly admin: Client;
  readonly topicIds = new Map<string, Uuid>();
  readonly #internet = new Internet(this.world, steadyNetwork);
  readonly #node: SimNode;

  constructor(settings: Readonly<Record<string, string | number>> = {}, sizes: Partial<typeof roomySettings> = {}) {
    const sized = { ...roomySettings, ...sizes };
    const config = nodeConfig('node', sized, {
      nodeId: 1,
      roles: ['broker', 'controller'],
      voters: new Map([[1, 'localhost']]),
      lines: Object.entries({ ...ACL_SETTINGS, ...settings }).map(([key, value]) => `${key}=${value}`),
    });
    const options = { config, process: steadyProcess, disk: steadyDisk, wallRate: 1 };
    this.#node = new SimNode(this.world, this.#internet, 'node', product, options);
    this.#node.start();
    ok(this.world.runUntil(() => this.#node.state === 'up', WAIT_MS));
    this.admin = this.client();
    this.addAcls(this.admin, Permission.Allow, EVERYTHING);
    for (const name of [NAMES.Topic, 'secret']) {
      const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
      this.topicIds.set(name, valuesOf(this.admin.ask('CreateTopics', { topics }), 'topicId')[0] as Uuid);
    }
    this.settle();
  }

  /** Returns a new client that has these permissions. */
  client(...grants: readonly Grant[]): Client {
    const host = this.#internet.host('client');
    const client = new Client(this, host.address, new SimNetwork(host, new SimThread(this.world, 'client')));
    if (grants.length > 0) this.addAcls(client, Permission.Allow, grants);
    return client;
  }

  addAcls({ address }: Client, permissionType: number, grants: readonly Grant[]): void {
    const creations = aclsOf(address, permissionType, grants);
    deepEqual(new Set(errorsOf(this.admin.ask('CreateAcls', { creations }))), new Set(['NONE']));
    this.settle();
  }

  /** Has the topics of the coordinators created and loaded. */
  startCoordinators(): void {
    for (const keyType of [0, 1]) this.admin.ask('FindCoordinator', { keyType });
    this.world.runFor(1000);
  }

  /** Lets all threads learn of the last change of the metadata. */
  settle(): void {
    this.world.runFor(50);
  }

  /** Returns how many lines of the log have this text in their message. */
  timesLogged(text: string): number {
    return this.#node.log.lines.filter(({ message }) => message.includes(text)).length;
  }

  /** Returns what the audit log says was denied to a client, such as `Read Topic:orders`. */
  denialsOf({ address }: Client): string[] {
    return this.#node.log.lines
      .filter(({ fields }) => fields['audit'] === 'denied' && fields['address'] === address)
      .map(({ fields }) => `${String(fields['operation'])} ${String(fields['resource'])}`);
  }
}

export class Client {
  readonly address: string;
  /** The resources that its requests name unless they say otherwise. */
  names: Names = NAMES;
  readonly #node: NodeWithAcls;
  readonly #network: SimNetwork;

  constructor(node: NodeWithAcls, address: string, network: SimNetwork) {
    this.#node = node;
    this.address = address;
    this.#network = network;
  }

  /** Sends a request on a new connection, and returns the response. Fields that `given` leaves out are made up. */
  ask(api: ApiName, given: Struct = {}, version = apiTable.get(ApiKey[api])!.maxVersion, port = clientPort): Struct {
    const { world } = this.#node;
    const events = { opened: () => {}, closed: () => {} };
    const connection = new SimClientConnection(world, this.#network, { host: 'node', port }, 'client', events);
    ok(world.runUntil(() => connection.isOpen, WAIT_MS));
    const call = { ...messagesOf(api), version };
    const body = madeUp(call.request, version, given, this.names, this.#node.topicIds);
    let response: Struct | null = null;
    const lost = (): void => fail(`${api} version ${version} on port ${port} has got no response`);
    connection.send(call, body, (answer) => (response = answer), lost);
    ok(world.runUntil(() => response !== null, WAIT_MS));
    connection.close();
    return response!;
  }
}

/** Returns the ACLs that allow or deny something to every user at an address. */
export function aclsOf(address: string, permissionType: number, grants: readonly Grant[]): Struct[] {
  return grants.map((grant) => {
    const [operation, resource, name] = grant.split(' ') as [keyof typeof Operation, keyof typeof NAMES, string?];
    return {
      resourceType: Resource[resource],
      resourceName: name ?? NAMES[resource],
      resourcePatternType: Pattern.Literal,
      principal: 'User:*',
      host: address,
      operation: Operation[operation],
      permissionType,
    };
  });
}

/** Returns the names of all error codes in a response, in order. */
export function errorsOf(response: unknown): string[] {
  return valuesOf(response, 'errorCode', 'partitionErrorCode').map((code) => errorName(code as ErrorCode));
}

/** Returns the values of all fields with one of these names, at any depth and in order. */
export function valuesOf(value: unknown, ...names: readonly string[]): unknown[] {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return [];
  return Object.entries(value).flatMap(([name, field]) => (names.includes(name) ? [field] : valuesOf(field, ...names)));
}

const WAIT_MS = 3_600_000;
