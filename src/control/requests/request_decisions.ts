import { CONFIRMATION, type DecidedState, type Decider, type DecisionRejection } from '../../controller/decider.ts';
import { DecisionRecords } from '../../controller/decision_records.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { ControlPorts } from '../control_ports.ts';

/** The plan for a request: the records, and whatever the response needs. */
interface Plan {
  readonly records: readonly MetadataRecord[];
  /** Whether all of the request is rejected. It then writes nothing, because the client may have no rights at all. */
  readonly isRejected?: boolean;
}

/** Makes the decisions that clients ask for. */
export class RequestDecisions {
  readonly #ports: ControlPorts;
  readonly #decider: Decider;

  constructor(ports: ControlPorts, decider: Decider) {
    this.#ports = ports;
    this.#decider = decider;
  }

  /**
   * Decides what `plan` returns, and calls `done` when that is committed. Calls `refused` instead if nothing of it was
   * decided, or if `plan` has rejected the request. With `validateOnly`, nothing is changed, but a plan that is too large
   * is rejected, and `done` gets it without its records.
   */
  decide<Planned extends Plan>(
    validateOnly: boolean,
    plan: (state: DecidedState) => Planned | DecisionRejection,
    done: (planned: Planned) => void,
    refused: (rejection: DecisionRejection) => void,
  ): void {
    const { kernels, log } = this.#ports;
    let planned: Planned | DecisionRejection | null = null;
    this.#decider.decide(
      (state) => {
        planned = plan(state);
        if ('errorCode' in planned) return [];
        if (!validateOnly) return planned.records.length > 0 || planned.isRejected ? planned.records : CONFIRMATION;
        const encoded = DecisionRecords.encode(kernels, planned.records);
        // The plan may wait for earlier decisions, and a short request can have megabytes of records.
        planned = encoded instanceof DecisionRecords ? { ...planned, records: [] } : encoded;
        return [];
      },
      (outcome) => {
        const response = outcome ?? planned!;
        if (!('errorCode' in response)) return done(response);
        if (response.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) {
          const why = response.errorMessage;
          log.error('cannot write the metadata log; the request of a client was refused', { why });
        }
        refused(response);
      },
    );
  }
}
