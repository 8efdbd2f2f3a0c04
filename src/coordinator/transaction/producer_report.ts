import { ErrorCode } from '../../protocol/errors.ts';
import type { Client } from '../coordinator_kind.ts';
import { ClientWarnings } from '../client_warnings.ts';
import type { TransactionHost } from './transaction_host.ts';

/** Logs what ends a producer. Its own error names neither the rival nor the limit, and often the wrong config. */
export class ProducerReport {
  readonly #host: TransactionHost;
  readonly #warnings: ClientWarnings;

  constructor(host: TransactionHost) {
    this.#host = host;
    this.#warnings = new ClientWarnings(host.clock, host.log, 'transactionalId');
  }

  badTimeout(id: string, client: Client, timeoutMs: number): void {
    const { timeoutMsMax } = this.#host.config;
    this.#warnings.warn(id, client, BAD_TIMEOUT, { timeoutMs, timeoutMsMax });
  }

  /** Logs that `client` has started, and has aborted the transaction of its predecessor. */
  tookOver(id: string, { clientId, clientHost }: Client): void {
    this.#host.log.info(TOOK_OVER, { transactionalId: id, client: clientId, host: clientHost });
  }

  /** Logs the result of a request if the producer cannot go on after it. */
  answered(id: string, client: Client, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.PRODUCER_FENCED) this.#warnings.warn(id, client, FENCED);
    else if (errorCode === ErrorCode.INVALID_PRODUCER_ID_MAPPING) this.#warnings.warn(id, client, FORGOTTEN);
  }

  /**
   * Like `answered`, for a leader's request, which does not name the producer's client. A fenced producer is logged later, with
   * its client, if it aborts. A producer whose id is forgotten sends nothing more, so it is logged now.
   */
  answeredLeader(id: string, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.INVALID_PRODUCER_ID_MAPPING) this.#warnings.warn(id, null, FORGOTTEN);
  }
}

const BAD_TIMEOUT = 'a producer was refused: transaction.timeout.ms must be between 1 and transaction.max.timeout.ms';
const TOOK_OVER = 'a transaction is aborted because another producer has started with its transactional id';
const FENCED =
  'a producer is fenced, because another has started with its transactional id or its transaction has timed out: give each instance its own id, or raise transaction.timeout.ms';
const FORGOTTEN =
  'a producer was refused, because its transactional id was idle for transactional.id.expiration.ms or has another producer id now: start the producer again';
