import { ADMINISTRATOR, type SecureConfig } from '../../config/secure_config.ts';
import type { Decider } from '../../controller/decider.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { SCRAM_MECHANISMS, newPassword, saltAnew, scramCredentialRecord } from '../../security/scram_credential.ts';
import type { ControlEvents } from '../control_events.ts';
import type { ControlPorts } from '../control_ports.ts';

/**
 * Creates the user `admin` in a cluster with `millrace.secure`, if it does not exist. Only the active controller does that,
 * so one node chooses the password, in a new cluster as in one that has just got the option.
 */
export class FirstAdministrator {
  readonly #ports: Pick<ControlPorts, 'digests' | 'entropy' | 'kernels' | 'log'>;
  readonly #decider: Decider;
  readonly #config: SecureConfig;
  readonly #events: Pick<ControlEvents, 'administratorCreated'>;
  #state: 'due' | 'deciding' | 'done' = 'due';

  constructor(
    ports: ControlPorts,
    config: SecureConfig,
    decider: Decider,
    events: Pick<ControlEvents, 'administratorCreated'>,
  ) {
    this.#ports = ports;
    this.#config = config;
    this.#decider = decider;
    this.#events = events;
  }

  /** Call it only on the active controller. */
  tick(): void {
    if (this.#state !== 'due') return;
    this.#state = 'deciding';
    const ports = this.#ports;
    const { adminPassword } = this.#config;
    const password = adminPassword ?? newPassword(ports.entropy);
    let isNew = false;
    this.#decider.decide(
      ({ image }) => {
        isNew = SCRAM_MECHANISMS.every(({ type }) => image.scram.of(type, ADMINISTRATOR) === undefined);
        if (!isNew) return [];
        // Kafka's tools replace a password for one mechanism, so this one would outlive that in a second credential.
        return saltAnew(ports, password)
          .filter(({ mechanism }) => mechanism.name === 'SCRAM-SHA-512')
          .map((salted) => scramCredentialRecord(ports.digests, ADMINISTRATOR, salted));
      },
      (rejection) => {
        this.#state = rejection === null ? 'done' : 'due';
        if (!isNew) return;
        if (rejection !== null) {
          // The next controller may commit the user. It then sees no reason to print a password.
          if (adminPassword === null && rejection.errorCode === ErrorCode.NOT_CONTROLLER) ports.log.warn(IN_DOUBT);
          return;
        }
        ports.log.info('created the first administrator', { user: ADMINISTRATOR });
        if (adminPassword !== null) return;
        if (this.#events.administratorCreated !== undefined) return this.#events.administratorCreated(password);
        ports.log.warn(
          "an embedded node cannot print the administrator's password; 'millrace admin reset' sets another",
        );
      },
    );
  }
}

const IN_DOUBT =
  'the controller has changed while it created the first administrator; if no node prints the password, ' +
  "'millrace admin reset' sets another";
