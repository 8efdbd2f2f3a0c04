import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import {
  ForwardedRequests,
  type Attempt,
  type MakeAttempt,
  type Order,
} from '../../../src/control/requests/forwarded_requests.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { LogMachine } from '../../log/log_machine.ts';

interface Response {
  readonly topics: readonly { readonly errorCode: ErrorCode }[];
}

const TIMEOUT_MS = 30_000;
const IN_TURN: Order = { waitsForTurn: true, givesWay: false };
const UNORDERED: Order = { waitsForTurn: false, givesWay: false };
const responseWith = (...errorCodes: ErrorCode[]): Response => ({
  topics: errorCodes.map((errorCode) => ({ errorCode })),
});

function start<Body = Response>(
  requests: ForwardedRequests,
  order: Order,
  attempt: MakeAttempt<Body>,
  answer: (response: Body) => void,
  fail: () => void,
  refused = fail,
): void {
  requests.run({ order, attempt, answer, fail, refused });
}

/** Forwards a request whose attempts have the given outcomes. The last one repeats. Returns what the client gets. */
function forward(outcomes: readonly Attempt<Response>[]): { outcome: Response | null; attempts: number; ms: number } {
  const { world, clock } = new LogMachine(1);
  const requests = new ForwardedRequests(clock, TIMEOUT_MS);
  const results: (Response | null)[] = [];
  const startMs = clock.monotonicMs();
  let attempts = 0;
  start<Response>(
    requests,
    UNORDERED,
    (attempted) => {
      const outcome = outcomes[Math.min(attempts, outcomes.length - 1)]!;
      attempts++;
      attempted(outcome);
    },
    (response) => results.push(response),
    () => results.push(null),
  );
  world.runAll();
  equal(results.length, 1);
  return { outcome: results[0]!, attempts, ms: clock.monotonicMs() - startMs };
}

const arrived = (response: Response | null): Attempt<Response> => ({ response, hasArrived: true });
const nobody: Attempt<Response> = { response: responseWith(ErrorCode.NOT_CONTROLLER), hasArrived: false };

test('a request is repeated until a controller is active', () => {
  const done = responseWith(ErrorCode.NONE, ErrorCode.NONE);
  const oneRefused = responseWith(ErrorCode.NONE, ErrorCode.NOT_CONTROLLER);
  const { outcome, attempts } = forward([nobody, arrived(oneRefused), arrived(null), arrived(done)]);
  deepEqual([outcome, attempts], [done, 4]);
});

test('a controller that was not asked before can refuse a request', () => {
  const exists = responseWith(ErrorCode.TOPIC_ALREADY_EXISTS);
  deepEqual(forward([arrived(exists)]).outcome, exists);
  deepEqual(forward([nobody, nobody, arrived(exists)]).outcome, exists);
});

test('an error does not say that nothing has changed if an earlier attempt may have changed it', () => {
  const exists = responseWith(ErrorCode.TOPIC_ALREADY_EXISTS);
  equal(forward([arrived(null), arrived(exists)]).outcome, null);
  equal(forward([arrived(nobody.response), arrived(exists)]).outcome, null);
});

test('a request is repeated for the time of a request, and not longer', () => {
  const { outcome, ms } = forward([nobody]);
  deepEqual(outcome, nobody.response);
  equal(Math.floor(ms / 1000), TIMEOUT_MS / 1000);
  equal(forward([arrived(null)]).outcome, null);
});

test('when the node stops, the waiting requests end, and others are not repeated', () => {
  const { clock } = new LogMachine(1);
  const requests = new ForwardedRequests(clock, TIMEOUT_MS);
  const ended: (Response | null)[] = [];
  const run = (outcome: Attempt<Response>): void =>
    start<Response>(
      requests,
      UNORDERED,
      (attempted) => attempted(outcome),
      (response) => ended.push(response),
      () => ended.push(null),
    );
  run(nobody);
  run(arrived(null));
  deepEqual(ended, []);
  requests.stop();
  deepEqual(ended, [nobody.response, null]);
  run(nobody);
  equal(ended.length, 3);
});

test('an unserved request stays in doubt if an earlier attempt may have taken effect', () => {
  for (const hasArrived of [false, true]) {
    const { clock, world } = new LogMachine(1);
    const attempts: Attempt<null>[] = [
      { response: null, hasArrived },
      { response: null, hasArrived: true, refusal: 'unserved' as const },
    ];
    const outcomes: string[] = [];
    const note = (outcome: string) => () => void outcomes.push(outcome);
    const requests = new ForwardedRequests(clock, TIMEOUT_MS);
    start<null>(
      requests,
      UNORDERED,
      (attempted) => attempted(attempts.shift()!),
      note('answered'),
      note('failed'),
      note('unserved'),
    );
    world.runFor(TIMEOUT_MS);
    deepEqual(outcomes, [hasArrived ? 'failed' : 'unserved']);
  }
});

test('a request is not repeated after its machine was frozen or suspended for long', (t) => {
  for (const hand of ['monotonicMs', 'wallMs'] as const) {
    const { clock, world } = new LogMachine(1);
    const checks: (() => boolean)[] = [];
    const fail = t.mock.fn();
    start(
      new ForwardedRequests(clock, TIMEOUT_MS),
      UNORDERED,
      (attempted, turn) => {
        checks.push(turn!.isOverdue);
        attempted(arrived(null));
      },
      () => {},
      fail,
    );
    const laterMs = clock[hand]() + TIMEOUT_MS;
    t.mock.method(clock, hand, () => laterMs);
    world.runFor(1000);
    deepEqual([checks.length, fail.mock.callCount()], [1, 1]);
    equal(checks[0]!(), true);
  }
});

test('requests in turn reach the controller in the order of their arrival, whenever it becomes active', () => {
  for (let activeAtMs = 5; activeAtMs < 200; activeAtMs += 10) {
    const { clock, world } = new LogMachine(1);
    const requests = new ForwardedRequests(clock, TIMEOUT_MS);
    const startMs = clock.monotonicMs();
    const events: string[] = [];
    for (const name of ['grant', 'revoke', 'deny']) {
      const attempt = (attempted: (outcome: Attempt<Response>) => void): void => {
        const isActive = clock.monotonicMs() - startMs >= activeAtMs;
        if (isActive) events.push(name);
        clock.schedule(20, () => attempted(isActive ? arrived(responseWith(ErrorCode.NONE)) : nobody));
      };
      start(
        requests,
        IN_TURN,
        attempt,
        () => events.push('answered'),
        () => events.push('failed'),
      );
      world.runFor(30);
    }
    world.runAll();
    deepEqual(events, ['grant', 'answered', 'revoke', 'answered', 'deny', 'answered']);
  }
});

test('a request that has waited for its turn is not sent after its time, or after the node has stopped', () => {
  for (const stops of [false, true]) {
    const { clock, world } = new LogMachine(1);
    const requests = new ForwardedRequests(clock, TIMEOUT_MS);
    const events: string[] = [];
    const run = (name: string, outcome: Attempt<Response>): void => {
      const attempt = (attempted: (outcome: Attempt<Response>) => void): void => {
        if (name !== 'stuck') events.push(`${name} sent`);
        attempted(outcome);
      };
      start(
        requests,
        IN_TURN,
        attempt,
        () => events.push(`${name} answered`),
        () => events.push(`${name} failed`),
      );
    };
    const done = arrived(responseWith(ErrorCode.NONE));
    run('stuck', arrived(null));
    run('late', done);
    if (stops) requests.stop();
    world.runAll();
    deepEqual(events.splice(0).sort(), ['late failed', 'stuck failed']);
    run('next', done);
    deepEqual(events, ['next sent', 'next answered']);
  }
});

test('neither a request that hangs nor one that must not be repeated keeps its turn', () => {
  const { clock, world } = new LogMachine(1);
  const requests = new ForwardedRequests(clock, TIMEOUT_MS);
  const events: string[] = [];
  const run = (outcome: Attempt<Response> | null): void =>
    start<Response>(
      requests,
      IN_TURN,
      (attempted) => (outcome === null ? undefined : attempted(outcome)),
      () => events.push('answered'),
      () => events.push('failed'),
    );
  run(null);
  world.runFor(TIMEOUT_MS / 2);
  run({ response: null, hasArrived: true, isLast: true });
  run(arrived(responseWith(ErrorCode.NONE)));
  deepEqual(events.slice(), []);
  world.runAll();
  deepEqual(events, ['failed', 'answered']);
});

test('a request that is overtaken is not repeated, and holds up no later one', () => {
  const { clock, world } = new LogMachine(1);
  const requests = new ForwardedRequests(clock, TIMEOUT_MS);
  const events: string[] = [];
  const outcomes: ((outcome: Attempt<Response>) => void)[] = [];
  for (const name of ['move', 'cancel']) {
    const attempt: MakeAttempt<Response> = (attempted) => {
      events.push(`${name} sent`);
      outcomes.push(attempted);
    };
    start(
      requests,
      { waitsForTurn: false, givesWay: true },
      attempt,
      () => events.push(`${name} answered`),
      () => events.push(`${name} failed`),
    );
  }
  for (const attempted of outcomes.splice(0)) attempted(arrived(null));
  world.runFor(1000);
  deepEqual(events.toSorted(), ['cancel sent', 'cancel sent', 'move failed', 'move sent']);
});
