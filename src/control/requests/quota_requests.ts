import type { NodeConfig } from '../../config/node_config.ts';
import type { DecidedState } from '../../controller/decider.ts';
import { kafkaBrokers } from '../../controller/kafka_brokers.ts';
import { planQuotas } from '../../controller/quota_changes.ts';
import type { Clock } from '../../port/clock.ts';
import type {
  AlterClientQuotasRequest,
  alterClientQuotasResponse,
} from '../../protocol/schema/49_alter_client_quotas.ts';
import type { Encodable } from '../../protocol/schema_language.ts';
import { mutationQuota, UNLIMITED_MUTATIONS, type MutationQuota } from '../../security/quotas/mutation_quota.ts';
import { meterContext, type MeterContext } from '../../security/quotas/quota_meter.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { NodeMemory } from '../node_memory.ts';
import type { Sender } from './on_behalf.ts';
import type { RequestDecisions } from './request_decisions.ts';

/** Executes AlterClientQuotas on the active controller, and holds clients to their quota of mutations there. */
export class QuotaRequests {
  readonly #clock: Clock;
  readonly #meters: MeterContext;
  readonly #decisions: RequestDecisions;

  constructor(ports: ControlPorts, config: NodeConfig, memory: NodeMemory, decisions: RequestDecisions) {
    this.#clock = ports.clock;
    this.#meters = meterContext(ports, config, memory.ofControl);
    this.#decisions = decisions;
  }

  alter(
    { entries, validateOnly }: AlterClientQuotasRequest,
    answer: (value: Encodable<typeof alterClientQuotasResponse>) => void,
  ): void {
    this.#decisions.decide(
      validateOnly,
      ({ image }) => planQuotas(image.quotas, entries, kafkaBrokers(image).length > 0),
      ({ outcomes }) => answer({ entries: outcomes }),
      (rejection) => answer({ entries: entries.map(({ entity }) => ({ entity, ...rejection })) }),
    );
  }

  /**
   * Returns the quota for a request that creates or deletes partitions. What a node asks for itself has none.
   *
   * @param strictFrom the first version of the API that knows THROTTLING_QUOTA_EXCEEDED
   */
  mutationsOf({ image }: DecidedState, { client, apiVersion }: Sender, strictFrom: number): MutationQuota {
    if (client === null) return UNLIMITED_MUTATIONS;
    return mutationQuota(this.#meters, image.quotas, client, apiVersion >= strictFrom, () => this.#clock.monotonicMs());
  }
}
