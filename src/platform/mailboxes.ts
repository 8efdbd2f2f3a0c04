import { MessageChannel, type MessagePort } from 'node:worker_threads';

import type { Mailbox, Subject } from '../port/mailbox.ts';

/** What a thread needs to open its end of a mailbox. Transfer `port` with it. */
export interface MailboxEnd {
  readonly port: MessagePort;
  /** Word 0 is 1 once the mailbox is closed. Words 1 and 2 are the bytes that each end has sent and the other not read. */
  readonly state: SharedArrayBuffer;
  readonly side: 1 | 2;
}

export function newMailbox(): readonly [MailboxEnd, MailboxEnd] {
  const { port1, port2 } = new MessageChannel();
  const state = new SharedArrayBuffer(12);
  return [
    { port: port1, state, side: 1 },
    { port: port2, state, side: 2 },
  ];
}

/** Tells both ends that the HTTP thread has ended, or will never run. Any thread may call it. */
export function closeMailbox({ state }: MailboxEnd): void {
  Atomics.store(new Int32Array(state), CLOSED, 1);
}

type Letter = readonly [subject: string, bytes: number, message: unknown];

/** Opens an end in the calling thread. Set the receivers in the same event. The mailbox does not keep the thread alive. */
export function openMailbox({ port, state, side }: MailboxEnd): Mailbox {
  const words = new Int32Array(state);
  const receivers = new Map<string, (message: never) => void>();
  port.on('message', ([subject, bytes, message]: Letter) => {
    Atomics.sub(words, 3 - side, bytes);
    receivers.get(subject)?.(message as never);
  });
  port.unref();
  return {
    get isConnected() {
      return Atomics.load(words, CLOSED) === 0;
    },
    send<Message>({ name, isVital = false }: Subject<Message>, message: Message, bytes = 1024): boolean {
      if (!this.isConnected || (!isVital && Atomics.load(words, side) > UNREAD_BYTES_MAX)) return false;
      Atomics.add(words, side, bytes);
      port.postMessage([name, bytes, message] satisfies Letter);
      return true;
    },
    receive: ({ name }, receiver) => void receivers.set(name, receiver),
  };
}

const CLOSED = 0;
const UNREAD_BYTES_MAX = 8 * 1024 * 1024;
