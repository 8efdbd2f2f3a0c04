import type { Mailbox, Subject } from '../../../src/port/mailbox.ts';

/** Keeps a copy of what is sent, and passes it to the receiver that was set at the same end. */
export class KeptMailbox implements Mailbox {
  isConnected = true;
  isFull = false;
  readonly #letters: (readonly [string, unknown])[] = [];
  readonly #receivers = new Map<string, (message: never) => void>();

  send<Message>({ name }: Subject<Message>, message: Message): boolean {
    if (this.isFull) return false;
    this.#letters.push([name, structuredClone(message)]);
    this.#receivers.get(name)?.(message as never);
    return true;
  }

  receive<Message>({ name }: Subject<Message>, receiver: (message: Message) => void): void {
    this.#receivers.set(name, receiver);
  }

  all<Message>({ name }: Subject<Message>): Message[] {
    return this.#letters.filter(([subject]) => subject === name).map(([, message]) => message as Message);
  }
}
