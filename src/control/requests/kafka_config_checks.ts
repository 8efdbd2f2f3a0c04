import { controlClient } from '../../client/node_clients.ts';
import { routeToBroker, type NodeLinks } from '../../client/node_links.ts';
import type { PeerApi } from '../../client/peer_request.ts';
import type { ClientPorts } from '../../client/peers.ts';
import { findBrokerKey } from '../../config/listener_keys.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { Call } from '../../calls/table.ts';
import { changedValue } from '../../controller/config_changes.ts';
import { deniedChange, outcomeOf, type ResourceChange, type WholeConfigs } from '../../controller/config_manager.ts';
import type { ConfigRejection } from '../../controller/config_validation.ts';
import {
  changesInDoubt,
  judgeAlike,
  kafkaBrokers,
  nextStartProblem,
  THREAD_POOL,
} from '../../controller/kafka_brokers.ts';
import type { BrokerImage } from '../../metadata/cluster_image.ts';
import { CLUSTER_DEFAULT, configResourceType } from '../../metadata/configs_image.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import type { AlterConfigsRequest, alterConfigsResponse } from '../../protocol/schema/33_alter_configs.ts';
import type { IncrementalAlterConfigsRequest } from '../../protocol/schema/44_incremental_alter_configs.ts';
import type { Encodable, Fields } from '../../protocol/schema_language.ts';
import type { Gate } from './controller_link.ts';

type Response = Encodable<typeof alterConfigsResponse>;
type Api = PeerApi<Fields, (typeof alterConfigsResponse)['fields']>;
type Entries = ReadonlyMap<string, string>;
type Checked = (rejection: ConfigRejection | null) => void;

/**
 * Has brokers of Apache Kafka validate the changes of broker configs that only they can check (`kafka_brokers.ts`).
 *
 * Only the node that a client has asked does this. Kafka forwards the question to the active controller, which must not
 * ask back. The waiting request holds no connection between nodes, so the question cannot get stuck behind it.
 */
export class KafkaConfigChecks {
  readonly whole = this.#gate<AlterConfigsRequest['resources'][number]>(Call.AlterConfigs, replaced);
  readonly single = this.#gate<IncrementalAlterConfigsRequest['resources'][number]>(
    Call.IncrementalAlterConfigs,
    changed,
  );
  readonly #ports: ClientPorts;
  readonly #config: NodeConfig;
  readonly #links: NodeLinks;
  readonly #image: MetadataImage;
  /** Each function gives up a check that is under way. */
  readonly #cancels = new Set<() => void>();

  constructor(ports: ClientPorts, config: NodeConfig, links: NodeLinks, image: MetadataImage) {
    this.#ports = ports;
    this.#config = config;
    this.#links = links;
    this.#image = image;
  }

  /** Forgets the requests that wait, because the thread ends. */
  close(): void {
    for (const cancel of this.#cancels) cancel();
  }

  #gate<R extends WholeConfigs>(
    api: Api,
    entriesOf: (resource: R, present: Entries) => Entries,
  ): Gate<{ resources: R[]; validateOnly: boolean }, Response> {
    return (body, answer, proceed, rights, isForwarded) => {
      if (isForwarded === true) return proceed(body, answer);
      const names = new Set(kafkaBrokers(this.#image).flatMap(({ id }) => [CLUSTER_DEFAULT, String(id)]));
      const unchecked = body.resources.filter((one) => isOfBrokers(one) && names.delete(one.resourceName));
      const refused = new Map<string, Response['responses'][number]>();
      const refusalOf = (one: R) => (isOfBrokers(one) ? refused.get(one.resourceName) : undefined);
      const finish = (): void => {
        if (refused.size === 0) return proceed(body, answer);
        proceed({ ...body, resources: body.resources.filter((one) => refusalOf(one) === undefined) }, (rest) => {
          let next = 0;
          answer({
            ...rest,
            responses: body.resources.flatMap((one) => refusalOf(one) ?? rest.responses[next++] ?? []),
          });
        });
      };
      let left = unchecked.length;
      if (left === 0) return finish();
      const isBusy = this.#cancels.size >= CHECKS_MAX;
      const after = (one: R): Entries =>
        entriesOf(one, this.#image.configs.of(configResourceType.broker, one.resourceName));
      const isInDoubt = (one: R): boolean =>
        changesInDoubt(this.#image, this.#config.written, one.resourceName, after(one)).length > 0;
      // Kafka validates each resource against the present configs, so nobody would check them together.
      const hasBothLayers = left > 1 && !names.has(CLUSTER_DEFAULT);
      // The question goes in the name of this node, so the client's permission comes first. It is one for all brokers.
      const rejectionOfAll =
        deniedChange(unchecked[0]!, rights) ??
        (isBusy ? BUSY : null) ??
        (hasBothLayers && unchecked.some(isInDoubt) ? BOTH_LAYERS : null);
      for (const resource of unchecked) {
        const checked: Checked = (rejection) => {
          if (rejection !== null) refused.set(resource.resourceName, outcomeOf(resource, rejection));
          if (--left === 0) finish();
        };
        if (rejectionOfAll !== null) checked(rejectionOfAll);
        else this.#check(api, resource, after(resource), checked);
      }
    };
  }

  #check(api: Api, resource: WholeConfigs, entries: Entries, checked: Checked): void {
    const doubts = changesInDoubt(this.#image, this.#config.written, resource.resourceName, entries);
    const { configs } = this.#image;
    for (const { broker, names } of doubts) {
      for (const name of names.filter((one) => entries.has(one))) {
        const change = { resourceName: resource.resourceName, name, text: entries.get(name)! };
        const problem = nextStartProblem(change, this.#config.written, configs.ofBroker(broker.id));
        if (problem === null) continue;
        const message = `Broker ${broker.id} runs Apache Kafka, and ${problem}`;
        return checked({ errorCode: ErrorCode.INVALID_REQUEST, message });
      }
    }
    // A removed config may be what keeps a broker down. But a running broker can refuse the former size of a pool.
    let risks = doubts.filter(({ broker, names }) =>
      names.some((name) => entries.has(name) || (!broker.isFenced && THREAD_POOL.test(name))),
    );
    const rejection = (): ConfigRejection | null => (risks[0] === undefined ? null : notAsked(risks[0].broker));
    // Configs reach a broker over the link to controllers. A secret must not take a less protected way.
    const needsTls = this.#links.toControllers.tls !== null && resource.configs.some(mayBeSecret);
    const asked = doubts.flatMap(({ broker: { id, isFenced, endpoints } }) => {
      const route = isFenced ? null : routeToBroker(this.#links, endpoints);
      return route === null || (needsTls && route.link.tls === null) ? [] : [{ id, route }];
    });
    if (asked.length === 0) return checked(rejection());

    const limits = { link: this.#links.toBrokers, requestTimeoutMs: RESPONSE_MS_MAX };
    const peers = controlClient(this.#ports, this.#config.nodeId, limits);
    const cancel = (): void => {
      this.#cancels.delete(cancel);
      timer.cancel();
      peers.close();
    };
    const end: Checked = (outcome) => {
      cancel();
      checked(outcome);
    };
    const timer = this.#ports.clock.schedule(RESPONSE_MS_MAX, () => end(rejection()));
    this.#cancels.add(cancel);
    let unanswered = asked.length;
    for (const { id, route } of asked) {
      peers.setAddress(id, route);
      peers.send(id, api, { resources: [resource], validateOnly: true } as never, (outcome) => {
        const result = 'failure' in outcome ? undefined : outcome.response.responses[0];
        if (result !== undefined && !NO_VERDICT.has(result.errorCode)) {
          if (result.errorCode !== ErrorCode.NONE) return end(refusedBy(id, result.errorCode, result.errorMessage));
          risks = risks.filter(
            ({ broker, names }) =>
              broker.id !== id && !judgeAlike(names, configs.ofBroker(id), configs.ofBroker(broker.id)),
          );
        }
        if (--unanswered === 0) end(rejection());
      });
    }
  }
}

function isOfBrokers({ resourceType }: WholeConfigs): boolean {
  return resourceType === configResourceType.broker;
}

function replaced({ configs }: WholeConfigs): Entries {
  return new Map(configs.map(({ name, value }) => [name, value ?? '']));
}

/** Skips an invalid operation, because the controller rejects it. */
function changed({ resourceType, configs }: ResourceChange, present: Entries): Entries {
  const entries = new Map(present);
  for (const change of configs) {
    const value = changedValue(resourceType, change, present.get(change.name) ?? null);
    if (value === null) entries.delete(change.name);
    else if (typeof value === 'string') entries.set(change.name, value);
  }
  return entries;
}

function mayBeSecret({ name, value }: WholeConfigs['configs'][number]): boolean {
  return value !== null && (findBrokerKey(name)?.type ?? 'PASSWORD') === 'PASSWORD';
}

function refusedBy(id: number, errorCode: number, why: string | null): ConfigRejection {
  const reason = why?.slice(0, REASON_LENGTH_MAX) ?? errorName(errorCode);
  return { errorCode: errorCode as ErrorCode, message: `Broker ${id} (Apache Kafka) refuses this change: ${reason}` };
}

function notAsked({ id }: BrokerImage): ConfigRejection {
  const message =
    `Broker ${id} runs Apache Kafka and must check this change, but this node cannot ask it. It must be running, and ` +
    'this node needs AlterConfigs on the cluster. Or send the request to that broker. If it is gone for good, unregister it.';
  return { errorCode: ErrorCode.INVALID_REQUEST, message };
}

/** Kafka 4.4 checks the permission of this node before it validates, so a denial says nothing about the change. */
const NO_VERDICT: ReadonlySet<number> = new Set([ErrorCode.REQUEST_TIMED_OUT, ErrorCode.CLUSTER_AUTHORIZATION_FAILED]);
const BUSY: ConfigRejection = {
  errorCode: ErrorCode.REQUEST_TIMED_OUT,
  message: 'Too many changes wait for a check by Apache Kafka. Nothing has changed. Try again.',
};
const BOTH_LAYERS: ConfigRejection = {
  errorCode: ErrorCode.INVALID_REQUEST,
  message:
    "Apache Kafka cannot check these changes together. Send the cluster-wide configs and a broker's own in separate requests.",
};
/** Each check has its own connections. No further request begins any while there are this many. */
const CHECKS_MAX = 32;
/** Leaves time for the change itself: clients wait 30 seconds by default. */
const RESPONSE_MS_MAX = 10_000;
const REASON_LENGTH_MAX = 1000;
