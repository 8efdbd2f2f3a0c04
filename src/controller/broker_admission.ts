import { UUID_BYTES, writeUuid, type Uuid } from '../base/uuid.ts';
import type { BrokerImage } from '../metadata/cluster_image.ts';
import { KRAFT_VERSION, METADATA_VERSION, METADATA_VERSION_OF } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { BrokerRegistrationRequest } from '../protocol/schema/62_broker_registration.ts';
import type { DecidedState, DecisionRejection } from './decider.ts';
import { hasSpaceForRegistration, NO_SPACE_FOR_REGISTRATION } from './registration_budget.ts';

export interface AdmissionRules {
  readonly clusterId: string;
  /** Level of `kraft.version`, which is not in the image. */
  readonly kraftVersion: number;
  /** Whether the process of a registration is alive. */
  readonly isAlive: (broker: BrokerImage) => boolean;
}

/** Returns why a broker cannot register, or null if it can. Checks in Kafka's order. */
export function rejectRegistration(
  request: BrokerRegistrationRequest,
  image: MetadataImage,
  rules: AdmissionRules,
): DecisionRejection | null {
  if (request.clusterId !== rules.clusterId) {
    return rejection(
      ErrorCode.INCONSISTENT_CLUSTER_ID,
      `The broker belongs to cluster ${request.clusterId}, this is ${rules.clusterId}.`,
    );
  }
  const present = image.cluster.brokers.get(request.brokerId);
  // After a clean stop the broker names the registration of its former process, which is then known to have ended.
  const hasEnded = present === undefined || present.epoch === request.previousBrokerEpoch;
  if (!hasEnded && present.incarnationId !== request.incarnationId && rules.isAlive(present)) {
    return rejection(
      ErrorCode.DUPLICATE_BROKER_REGISTRATION,
      `Another process is registered as broker ${request.brokerId}, and it was alive a moment ago.`,
    );
  }
  if (request.isMigratingZkBroker) {
    return rejection(ErrorCode.BROKER_ID_NOT_REGISTERED, 'Brokers that use ZooKeeper cannot register.');
  }
  const { listeners: endpoints, features, rack, logDirs: logDirectories } = request;
  const next = { endpoints, features, rack, logDirectories };
  if (!hasSpaceForRegistration(image.cluster, next, present)) return NO_SPACE_FOR_REGISTRATION;
  return rejectDirectories(request, image) ?? rejectListeners(request) ?? rejectFeatures(request, image, rules);
}

/** A request is valid only for the present registration of the broker. */
export function rejectEpoch(
  { image }: Pick<DecidedState, 'image'>,
  { brokerId, brokerEpoch }: { readonly brokerId: number; readonly brokerEpoch: number },
): DecisionRejection | null {
  const broker = image.cluster.brokers.get(brokerId);
  if (broker === undefined) return staleEpoch(`Broker ${brokerId} is not registered.`);
  if (broker.epoch === brokerEpoch) return null;
  return staleEpoch(`Broker ${brokerId} has epoch ${broker.epoch}, not ${brokerEpoch}.`);
}

export function staleEpoch(errorMessage: string): DecisionRejection {
  return { errorCode: ErrorCode.STALE_BROKER_EPOCH, errorMessage };
}

function rejectDirectories({ brokerId, logDirs }: BrokerRegistrationRequest, image: MetadataImage) {
  if (image.features.metadataVersion < METADATA_VERSION_OF.directoryAssignment) return null;
  if (logDirs.length === 0) return invalid('The request names no log directory.');
  if (logDirs.some(isReserved)) return invalid('The id of a log directory is reserved.');
  const named = new Set(logDirs);
  if (named.size < logDirs.length) return invalid('Two log directories have the same id.');
  for (const { id, logDirectories } of image.cluster.brokers.values()) {
    const shared = id === brokerId ? undefined : logDirectories.find((directory) => named.has(directory));
    if (shared !== undefined) return invalid(`Log directory ${shared} belongs to broker ${id}.`);
  }
  return null;
}

function rejectListeners({ listeners }: BrokerRegistrationRequest): DecisionRejection | null {
  const unknown = listeners.find(({ securityProtocol }) => !isSecurityProtocol(securityProtocol));
  if (unknown === undefined) return null;
  return rejection(
    ErrorCode.UNKNOWN_SERVER_ERROR,
    `Listener ${unknown.name} has the unknown security protocol ${unknown.securityProtocol}.`,
  );
}

/** A broker must support the current level of each feature. For one that it does not know, this is only level 0. */
function rejectFeatures(
  { features }: BrokerRegistrationRequest,
  image: MetadataImage,
  { kraftVersion }: AdmissionRules,
): DecisionRejection | null {
  const levels = new Map([...image.features.levels, [KRAFT_VERSION, kraftVersion]]);
  for (const { name, minSupportedVersion: min, maxSupportedVersion: max } of features) {
    const level = levels.get(name) ?? 0;
    if (level < min || level > max) return unsupported(name, level, `${min} to ${max}`);
    levels.delete(name);
  }
  if (levels.has(METADATA_VERSION)) return invalid(`The request does not say which ${METADATA_VERSION} is supported.`);
  for (const [name, level] of levels) if (level !== 0) return unsupported(name, level, 'none');
  return null;
}

/** Whether `code` is one of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL. */
export function isSecurityProtocol(code: number): boolean {
  return code >= 0 && code <= 3;
}

/** The first hundred ids have special meanings, such as "no directory yet" (KIP-858). */
function isReserved(directory: Uuid): boolean {
  const view = new DataView(new ArrayBuffer(UUID_BYTES));
  writeUuid(view, 0, directory);
  return view.getBigUint64(0) === 0n && view.getBigInt64(8) < 100n;
}

function unsupported(name: string, level: number, range: string): DecisionRejection {
  return rejection(
    ErrorCode.UNSUPPORTED_VERSION,
    `The cluster has ${name} ${level}, of which the broker supports ${range}.`,
  );
}

function invalid(errorMessage: string): DecisionRejection {
  return rejection(ErrorCode.INVALID_REGISTRATION, errorMessage);
}

function rejection(errorCode: ErrorCode, errorMessage: string): DecisionRejection {
  return { errorCode, errorMessage };
}
