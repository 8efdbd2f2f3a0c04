import { uuidVersion, type Uuid } from '../base/uuid.ts';
import type { BrokerRegistrationChangeRecord } from '../protocol/schema/metadata/broker_registration_change_record.ts';
import type { RegisterBrokerRecord } from '../protocol/schema/metadata/register_broker_record.ts';
import type { RegisterControllerRecord } from '../protocol/schema/metadata/register_controller_record.ts';
import { replaceEntries } from './replaced_entries.ts';

export interface RegisteredEndpoint {
  /** Name of the listener. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** Code of Kafka's `SecurityProtocol`. */
  readonly securityProtocol: number;
}

export interface SupportedFeature {
  readonly name: string;
  readonly minSupportedVersion: number;
  readonly maxSupportedVersion: number;
}

/** The registration of a broker. Objects are never changed: each change creates a new one. */
export interface BrokerImage {
  readonly id: number;
  /** Offset of the registration record. */
  readonly epoch: number;
  /** Random id that a broker chooses at each start. */
  readonly incarnationId: Uuid;
  readonly endpoints: readonly RegisteredEndpoint[];
  readonly features: readonly SupportedFeature[];
  readonly rack: string | null;
  /** A fenced broker leads no partitions, and clients do not learn of it. */
  readonly isFenced: boolean;
  /** True while the broker stops and gives up its leaderships. */
  readonly isInControlledShutdown: boolean;
  readonly isMigratingZkBroker: boolean;
  /** The online log directories (KIP-858). Empty if the cluster's `metadata.version` does not record them. */
  readonly logDirectories: readonly Uuid[];
  /** Log directories that receive no new replicas (KIP-1066). Null if the broker has never reported any. */
  readonly cordonedLogDirectories: readonly Uuid[] | null;
}

export interface ControllerImage {
  readonly id: number;
  readonly incarnationId: Uuid;
  readonly endpoints: readonly RegisteredEndpoint[];
  readonly features: readonly SupportedFeature[];
  readonly isZkMigrationReady: boolean;
}

/** The registered brokers and controllers of the cluster (KIP-631, KIP-919). */
export class ClusterImage {
  readonly #brokers = new Map<number, BrokerImage>();
  readonly #controllers = new Map<number, ControllerImage>();

  get brokers(): ReadonlyMap<number, BrokerImage> {
    return this.#brokers;
  }

  get controllers(): ReadonlyMap<number, ControllerImage> {
    return this.#controllers;
  }

  registerBroker(record: RegisterBrokerRecord): void {
    this.#brokers.set(record.brokerId, {
      id: record.brokerId,
      epoch: record.brokerEpoch,
      incarnationId: record.incarnationId,
      endpoints: record.endPoints,
      features: record.features,
      rack: record.rack,
      isFenced: record.fenced,
      isInControlledShutdown: record.inControlledShutdown,
      isMigratingZkBroker: record.isMigratingZkBroker,
      logDirectories: record.logDirs,
      cordonedLogDirectories: record.cordonedLogDirs,
    });
  }

  unregisterBroker(id: number): void {
    this.#brokers.delete(id);
  }

  registerController(record: RegisterControllerRecord): void {
    this.#controllers.set(record.controllerId, {
      id: record.controllerId,
      incarnationId: record.incarnationId,
      endpoints: record.endPoints,
      features: record.features,
      isZkMigrationReady: record.zkMigrationReady,
    });
  }

  unregisterController(id: number): void {
    this.#controllers.delete(id);
  }

  /** Returns false if the broker has no registration with this epoch. */
  fence(id: number, epoch: number, isFenced: boolean): boolean {
    return this.#change(id, epoch, { isFenced });
  }

  /** Returns false if the broker has no registration with this epoch, or if the record has unknown values. */
  changeBroker(record: BrokerRegistrationChangeRecord): boolean {
    const { brokerId, brokerEpoch, fenced, inControlledShutdown, logDirs, cordonedLogDirs } = record;
    if (fenced < -1 || fenced > 1 || inControlledShutdown < 0 || inControlledShutdown > 1) return false;
    return this.#change(brokerId, brokerEpoch, {
      ...(fenced === 0 ? {} : { isFenced: fenced === 1 }),
      ...(inControlledShutdown === 0 ? {} : { isInControlledShutdown: true }),
      ...(logDirs.length === 0 ? {} : { logDirectories: logDirs }),
      ...(cordonedLogDirs === null ? {} : { cordonedLogDirectories: cordonedLogDirs }),
    });
  }

  /** Takes over the registrations of `next`. Returns whether any of them has changed. */
  takeOver(next: ClusterImage): boolean {
    const hasOtherBrokers = replaceEntries(this.#brokers, next.#brokers, isSameRegistration);
    return replaceEntries(this.#controllers, next.#controllers, isSameRegistration) || hasOtherBrokers;
  }

  #change(id: number, epoch: number, change: Partial<BrokerImage>): boolean {
    const broker = this.#brokers.get(id);
    if (broker === undefined || broker.epoch !== epoch) return false;
    this.#brokers.set(id, { ...broker, ...change });
    return true;
  }
}

/** Registrations are plain data, and always have their fields in the same order. */
function isSameRegistration(one: object, other: object): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/** Lists the listeners of a broker for a message. */
export function addressesOf({ endpoints }: BrokerImage): string {
  return endpoints.map(({ host, port }) => `${host}:${port}`).join(', ');
}

/** Whether a broker may lead partitions and be in an ISR: it is registered, not fenced, and not shutting down. */
export function isActive(broker: Pick<BrokerImage, 'isFenced' | 'isInControlledShutdown'> | undefined): boolean {
  return broker !== undefined && !broker.isFenced && !broker.isInControlledShutdown;
}

/**
 * Whether a broker removes records that its leader lacks without setting them aside, as Apache Kafka and older builds do.
 * A registration has no field for that. But their incarnation ids have version 4, and those of this build version 8.
 */
export function mayDestroyRecords(broker: Pick<BrokerImage, 'incarnationId'> | undefined): boolean {
  return broker !== undefined && uuidVersion(broker.incarnationId) === 4;
}

/** Returns whether the log directory of a broker's replica is online, as far as the cluster knows. */
export function hasOnlineDirectory(broker: Pick<BrokerImage, 'logDirectories'>, directory: Uuid): boolean {
  if (directory === UNASSIGNED_DIRECTORY || directory === MIGRATING_DIRECTORY) return true;
  if (isLost(directory)) return false;
  return broker.logDirectories.length === 0 || broker.logDirectories.includes(directory);
}

/** Whether the id says that a replica is offline, without naming its directory. */
export function isLost(directory: Uuid | undefined): boolean {
  return directory === LOST_DIRECTORY || directory === LOST_UNDER_KAFKA;
}

// Reserved directory ids (KIP-858). They describe the state of a replica and do not name a directory.
// Apache Kafka numbers them differently: 0 is migrating, 1 unassigned, and 2 lost. Ours must stay, because stored metadata has them.

/** The broker has not reported the log directory of the replica yet. */
export const UNASSIGNED_DIRECTORY: Uuid = 'AAAAAAAAAAAAAAAAAAAAAA';
/** The replica is in an offline log directory whose id is unknown. */
export const LOST_DIRECTORY: Uuid = 'AAAAAAAAAAAAAAAAAAAAAQ';
/** The same, for a controller of Apache Kafka. No broker can register the id 99, so both Kafka and Millrace treat it as offline. */
export const LOST_UNDER_KAFKA: Uuid = 'AAAAAAAAAAAAAAAAAAAAYw';
/** Older builds gave this id to replicas that predate directory ids. Do not assign it, because Kafka reads it as lost. */
export const MIGRATING_DIRECTORY: Uuid = 'AAAAAAAAAAAAAAAAAAAAAg';
