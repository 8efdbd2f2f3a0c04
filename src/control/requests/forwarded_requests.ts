import type { Refusal } from '../../calls/executor.ts';
import type { Clock, Timer } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { hasError } from '../../protocol/response_errors.ts';

/** Outcome of sending a request to the controller that this node believes to be active. */
export interface Attempt<Response> {
  /** Null if there was no response. */
  readonly response: Response | null;
  /** Whether a controller may have received the request. */
  readonly hasArrived: boolean;
  /** Why the request was not executed, if another attempt would end in the same way. */
  readonly refusal?: Refusal | undefined;
  /** Whether the request must not be repeated, although it got no response. */
  readonly isLast?: boolean;
}

/**
 * Sends a request once. If it must wait for a connection, it asks `isOverdue` before it sends. It calls `queued` if it has
 * handed the request to this node's own controller, which decides in the order of arrival.
 */
export type MakeAttempt<Response> = (
  attempted: (outcome: Attempt<Response>) => void,
  turn?: { readonly isOverdue: () => boolean; readonly queued: () => void },
) => void;

/**
 * What keeps a request from undoing a later one. Otherwise the repetition of a grant could follow its revocation, and that
 * of a deletion could hit a new topic with the same name. A request that changes nothing needs neither.
 */
export interface Order {
  /** Whether it begins only after all earlier requests of its line have had their turn. */
  readonly waitsForTurn: boolean;
  /** Whether it is not repeated once a later change has arrived. */
  readonly givesWay: boolean;
}

/** A request of a client. Exactly one of `answer`, `fail` and `refused` is called, once. */
export interface ForwardedRequest<Response> {
  readonly order: Order;
  readonly attempt: MakeAttempt<Response>;
  answer(response: Response): void;
  /** The outcome is unknown. */
  fail(): void;
  /** Nothing has changed. */
  refused(refusal: Refusal): void;
}

interface OpenRequest extends ForwardedRequest<unknown> {
  /** Whether its time is over. Sent now, it could undo a change that its client has made since. */
  readonly isOverdue: () => boolean;
  /** Whether an earlier attempt may have taken effect, or may still do so. */
  isInDoubt: boolean;
  /** Number of changes that had arrived, with this one. */
  readonly changeCount: number;
  /** As in its order, but also true once it has passed its turn on before its end. */
  givesWay: boolean;
}

/**
 * Repeats the requests of clients while the controllers change their leader, as Apache Kafka's brokers do (KIP-590). A
 * request is repeated if its connection has ended, or if the response says that another controller is active. Its
 * `Order` keeps the repetition from undoing a later request.
 *
 * A repeated request can meet its own effect: the topic that it wants to create exists. Such an error would tell the
 * client that nothing has changed. The call then fails, which tells the client that the outcome is unknown.
 */
export class ForwardedRequests {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** Ends the requests that wait for their next attempt, with the timer of each. */
  readonly #waiting = new Map<Timer, () => void>();
  /** The requests that wait for their turn. The first has it. */
  readonly #line: OpenRequest[] = [];
  /** Ends the turn of a request that hangs. Null between two turns. */
  #endOfTurn: Timer | null = null;
  #changeCount = 0;
  #isStopped = false;

  /** @param timeoutMs time from its arrival after which a request is not sent any more */
  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  run<Response>(forwarded: ForwardedRequest<Response>): void {
    const { waitsForTurn, givesWay } = forwarded.order;
    if (waitsForTurn || givesWay) this.#changeCount++;
    const request = {
      ...forwarded,
      isOverdue: this.#deadline(),
      isInDoubt: false,
      changeCount: this.#changeCount,
      givesWay,
    };
    if (waitsForTurn) {
      if (this.#line.push(request) > 1) return;
      this.#beginTurn(request);
    }
    this.#try(request);
  }

  /** Ends the waiting requests, and repeats no others. */
  stop(): void {
    this.#isStopped = true;
    this.#endOfTurn?.cancel();
    for (const [timer, end] of this.#waiting) {
      timer.cancel();
      end();
    }
    this.#waiting.clear();
  }

  /** Returns whether the time of a request that arrives now is over. */
  #deadline(): () => boolean {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    // The monotonic clock can stand still while the machine is suspended.
    const deadlineWallMs = this.#clock.wallMs() + this.#timeoutMs;
    return () => this.#clock.monotonicMs() >= deadlineMs || this.#clock.wallMs() >= deadlineWallMs;
  }

  #try(request: OpenRequest): void {
    // Committing a change and opening its logs take time, so the next request begins now. A repetition could then follow it.
    const queued = (): void => {
      request.givesWay ||= request.order.waitsForTurn;
      this.#endTurn(request);
    };
    const attempted = (outcome: Attempt<unknown>): void => {
      if (isFinal(outcome)) return this.#end(request, outcome);
      request.isInDoubt ||= outcome.hasArrived;
      const end = (): void => this.#end(request, outcome);
      if (this.#isStopped) return end();
      const timer = this.#clock.schedule(RETRY_MS, () => {
        this.#waiting.delete(timer);
        const isOvertaken = request.givesWay && request.changeCount < this.#changeCount;
        if (isOvertaken || request.isOverdue()) end();
        else this.#try(request);
      });
      this.#waiting.set(timer, end);
    };
    request.attempt(attempted, { isOverdue: request.isOverdue, queued });
  }

  #end(request: OpenRequest, { response, refusal }: Attempt<unknown>): void {
    this.#endTurn(request);
    if (refusal !== undefined && !request.isInDoubt) request.refused(refusal);
    else if (response === null || (request.isInDoubt && hasError(response, isAnyError))) request.fail();
    else request.answer(response);
  }

  /** A request that hangs loses its turn after the timeout. By then it is overdue, so it is not repeated. */
  #beginTurn(request: OpenRequest): void {
    this.#endOfTurn = this.#clock.schedule(this.#timeoutMs, () => this.#endTurn(request));
  }

  #endTurn(request: OpenRequest): void {
    if (this.#line[0] !== request || this.#endOfTurn === null) return;
    this.#endOfTurn.cancel();
    this.#endOfTurn = null;
    if (this.#line.length === 1) return void this.#line.shift();
    // Deferred, so that a long line of requests that end at once cannot overflow the stack.
    this.#clock.defer(() => {
      this.#line.shift();
      const next = this.#line[0]!;
      this.#beginTurn(next);
      if (this.#isStopped || next.isOverdue()) this.#end(next, NOT_SENT);
      else this.#try(next);
    });
  }
}

function isFinal({ response, refusal, isLast = false }: Attempt<unknown>): boolean {
  return isLast || refusal !== undefined || (response !== null && !hasError(response, isNotController));
}

function isNotController(errorCode: number): boolean {
  return errorCode === ErrorCode.NOT_CONTROLLER;
}

function isAnyError(errorCode: number): boolean {
  return errorCode !== ErrorCode.NONE;
}

const RETRY_MS = 50;
const NOT_SENT: Attempt<never> = { response: null, hasArrived: false };
