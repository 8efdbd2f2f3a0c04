import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closeMailbox, newMailbox, openMailbox } from '../../src/platform/mailboxes.ts';
import type { Subject } from '../../src/port/mailbox.ts';

const NUMBER: Subject<number> = { name: 'number' };

test('messages are dropped while too much is unread, and after the mailbox was closed', async (t) => {
  const [one, other] = newMailbox();
  t.after(() => one.port.close());
  const [sender, receiver] = [openMailbox(one), openMailbox(other)];
  other.port.ref();
  const received: number[] = [];
  const second = new Promise<void>((resolve) => {
    receiver.receive(NUMBER, (number) => {
      if (received.push(number) === 2) resolve();
    });
  });
  assert.deepEqual(
    [1, 2, 3].map((number) => sender.send(NUMBER, number, 5 << 20)),
    [true, true, false],
  );
  await second;
  assert.deepEqual(received, [1, 2]);
  assert.ok(sender.send(NUMBER, 4));
  closeMailbox(other);
  assert.deepEqual([sender.isConnected, sender.send(NUMBER, 5)], [false, false]);
});
