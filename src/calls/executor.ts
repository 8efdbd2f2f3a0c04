import type { ByteReader } from '../base/bytes.ts';
import { codecOf } from '../protocol/codec.ts';
import type { Decoded, Encodable, Fields, Message } from '../protocol/schema_language.ts';
import type { CallKind, EncodedCall } from './call_kind.ts';
import type { ReceivedCall } from './call_header.ts';

/** Executes one kind of call. */
export interface Executor {
  readonly kind: CallKind;
  execute(call: ReceivedCall): void;
}

/** Executes a decoded request. It calls either `answer` or `fail`, once. */
export type Execute<Q extends Fields, R extends Fields> = (
  body: Decoded<Message<Q>>,
  answer: (value: Encodable<Message<R>>) => void,
  fail: () => void,
) => void;

/** Returns an executor that decodes the arguments and encodes the answer. `execute` gets the call last. */
export function executorOf<Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  execute: (...parameters: [...Parameters<Execute<Q, R>>, call: ReceivedCall]) => void,
): Executor {
  return {
    kind,
    execute(call) {
      const body = argumentsOf(kind, call);
      if (body !== null) execute(body, answerOf(kind, call), () => call.fail(), call);
    },
  };
}

/** Decodes the arguments of a call. If they are malformed, fails the call and returns null. */
export function argumentsOf<Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  call: ReceivedCall,
): Decoded<Message<Q>> | null {
  const body = codecOf(kind.request).decode(call.body, call.apiVersion);
  if (body === null) call.fail();
  return body;
}

/** Returns a function that encodes its argument as the answer to a call. */
export function answerOf<Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  call: ReceivedCall,
): (value: Encodable<Message<R>>) => void {
  return (value) => call.answer((writer) => codecOf(kind.response).encode(writer, call.apiVersion, value));
}

/**
 * Forwards a request to another node with `pass`, or executes it here if `pass` returns false. If the other node does
 * not respond, the call fails: an error code would claim that nothing has changed, but that node may have executed it.
 */
export function passingOn<Q extends Fields, R extends Fields>(
  pass: (body: Encodable<Message<Q>>, answered: (response: Decoded<Message<R>> | null) => void) => boolean,
  execute: Execute<Q, R>,
): Execute<Q, R> {
  return (body, answer, fail) => {
    // A decoded message can always be encoded again, but the compiler cannot prove that for a generic message.
    const isPassedOn = pass(body as never, (response) => (response === null ? fail() : answer(response as never)));
    if (!isPassedOn) execute(body, answer, fail);
  };
}

/**
 * Why a call was not executed, so that nothing has changed.
 *
 * - `unserved`: the node to which its route leads does not serve its API.
 * - `denied`: the client lacks the permission that the whole request needs.
 * - `not forwarded`: the active controller does not accept the Envelopes of this node.
 * - `late`: the call has waited so long for control that its client may have given up. Only the caller can tell.
 */
export type Refusal = (typeof REFUSALS)[number];
const REFUSALS = ['unserved', 'denied', 'not forwarded', 'late'] as const;

/** Answers a call that was not executed. */
export function refuse(call: ReceivedCall, refusal: Refusal): void {
  call.answer((writer) => writer.int8(REFUSALS.indexOf(refusal)));
}

/** Returns the reason if an unread answer comes from `refuse`. An encoded response has at least two bytes. */
export function refusalOf(answer: ByteReader): Refusal | null {
  return answer.remaining === 1 ? REFUSALS[answer.int8()]! : null;
}
