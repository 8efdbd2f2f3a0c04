import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono/tiny';
import { EventLog } from '../../../src/control/events/event_log.ts';
import { ASK_EVENTS, EVENTS, type EventQuery } from '../../../src/control/events/event_messages.ts';
import { ASK_ROLL, HEALTH, no, ROLL, yes, type HealthReport } from '../../../src/control/health/health_messages.ts';
import { healthPart } from '../../../src/http/health/health_part.ts';
import { HealthView, type HealthHost } from '../../../src/http/health/health_view.ts';
import { NO_MAILBOX, type Mailbox, type Subject } from '../../../src/port/mailbox.ts';
import { StopFlag } from '../../../src/shared-memory/stop_flag.ts';
import { SimClock, WallTime } from '../../simulation/ports/sim_clock.ts';
import { SimLog } from '../../simulation/ports/sim_log.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';
import { World } from '../../simulation/ports/world.ts';

/** The routes, with a control that answers questions but sends no report by itself. */
function served() {
  const world = new World(1);
  const events = new EventLog();
  const receivers = new Map<string, (message: never) => void>();
  const tell = <Message>({ name }: Subject<Message>, message: Message): void => receivers.get(name)!(message as never);
  const mailbox: Mailbox = {
    isConnected: true,
    receive: ({ name }, receiver) => void receivers.set(name, receiver),
    send({ name }, message) {
      queueMicrotask(() => {
        if (name === ASK_ROLL.name) tell(ROLL, { number: message as number, verdict: no('node 2 is stopping') });
        if (name !== ASK_EVENTS.name) return;
        const { number, query } = message as { number: number; query: EventQuery };
        tell(EVENTS, { number, incarnation: 'i', page: events.read(query) });
      });
      return true;
    },
  };
  const host: HealthHost = {
    config: { joining: null, watchdogExitMs: Infinity },
    clock: new SimClock(new SimThread(world, 'http'), new WallTime(world)),
    log: new SimLog(world, 'http'),
    mailboxes: [mailbox],
    node: { shared: { stages: new SharedArrayBuffer(128), stop: new SharedArrayBuffer(128) } },
  };
  const app = new Hono();
  for (const route of healthPart(host).routes!) app.get(route.path, (context) => route.respond(context));
  const first = new HealthView({ ...host, mailboxes: [NO_MAILBOX] }).report;
  const report = (changed: Partial<HealthReport>): void => tell(HEALTH, { ...first, ...changed });
  const get = async (path: string): Promise<string> => {
    const response = await app.request(path);
    return `${response.status} ${await response.text()}`.trimEnd();
  };
  return { world, events, report, get, stop: new StopFlag(host.node!.shared.stop) };
}

const RUNNING = { phase: 'running', started: yes('started'), ready: yes('ready') } as const;

test('a silent control is alive during the recovery, and dead once the node runs', async () => {
  const { world, report, get } = served();
  report({ phase: 'recovering', started: no('recovering'), logs: 4, remainingLogs: 3 });
  world.runFor(60_000);
  assert.equal(await get('/livez'), '200 alive');
  assert.equal(
    await get('/startupz?format=json'),
    '503 {"ok":false,"reason":"recovering","phase":"recovering","logs":4,"remainingLogs":3}',
  );
  report(RUNNING);
  assert.deepEqual([await get('/livez'), await get('/readyz')], ['200 alive', '200 ready']);
  world.runFor(12_000);
  for (const path of ['/livez', '/readyz', '/readyz?roll=1']) {
    assert.match(await get(path), /^503 control has taken no/);
  }
});

test('a shard that is stuck for ten seconds makes the node unready, but not dead', async () => {
  const { report, get } = served();
  report({ ...RUNNING, shards: [{ stuckMs: 9999, times: 1 }] });
  assert.equal(await get('/readyz'), '200 ready');
  report({ ...RUNNING, shards: [{ stuckMs: 10_000, times: 1 }] });
  assert.deepEqual(
    [await get('/readyz'), await get('/livez')],
    ['503 a shard has taken no turn for 10 s', '200 alive'],
  );
});

test('a node that has failed is unready at once, whatever control has last reported', async () => {
  const { report, get, stop } = served();
  report(RUNNING);
  stop.raise();
  assert.equal(await get('/readyz'), '503 the node has failed');
});

test('no misspelling of roll gets the yes of a plain /readyz', async () => {
  const { report, get } = served();
  report(RUNNING);
  for (const query of ['roll=1', 'roll', 'roll=true']) {
    assert.equal(await get(`/readyz?${query}`), '503 node 2 is stopping');
  }
  for (const query of ['rol=1', 'Roll=1', 'roll=yes', 'roll=1&roll=0', 'format=xml']) {
    assert.match(await get(`/readyz?${query}`), /^400 /);
  }
});

test('an event is one line or one object, whatever its text', async () => {
  const { events, get } = served();
  events.add({ kind: 'directory', subject: { directory: '/a\n"b' }, from: 'online', to: 'full', cause: 'ENOSPC' }, 0);
  events.add({ kind: 'isr', subject: { topic: 't', partition: 0 }, from: [1, 2], to: [1], cause: 'lag' }, 0);
  const time = '1970-01-01T00:00:00.000Z';
  assert.equal(
    await get('/events'),
    `200 1 ${time} directory /a\\n"b: online -> full: ENOSPC\n2 ${time} isr t-0: [1,2] -> [1]: lag`,
  );
  assert.deepEqual(JSON.parse((await get('/events?after=1&format=json')).slice(4)), {
    incarnation: 'i',
    next: 2,
    hasGap: false,
    events: [{ id: 2, time, kind: 'isr', topic: 't', partition: 0, from: [1, 2], to: [1], cause: 'lag' }],
  });
  for (const query of ['kind=x', 'after=-1', 'limit=0', 'limit=1001']) {
    assert.match(await get(`/events?${query}`), /^400 /);
  }
});
