import { ASK_EVENTS, EVENTS, type NodeEvent } from '../../src/control/events/event_messages.ts';
import { ASK_ROLL, ROLL, type Verdict } from '../../src/control/health/health_messages.ts';
import { OBSERVED_BOOT, type ObservedBoot } from '../../src/control/observed_boot.ts';
import { HealthView } from '../../src/http/health/health_view.ts';
import type { Mailbox, Subject } from '../../src/port/mailbox.ts';
import { SimClock } from './ports/sim_clock.ts';
import type { SimThread } from './ports/sim_thread.ts';
import type { SimNode } from './sim_node.ts';

/** Gives each process of a node an HTTP thread that has only the health of the node, and no server. */
export class SimHealth {
  /** Of the last process. */
  view!: HealthView;
  readonly node: SimNode;
  #mailbox!: Mailbox;
  #questions = 0;

  constructor(node: SimNode) {
    this.node = node;
    node.connectControl = (process, control) => {
      const http = process.createThread(HTTP_THREAD);
      const [ofControl, ofHttp] = connect(control, http);
      const host = {
        config: node.config,
        clock: new SimClock(http, node.wall),
        log: node.log,
        mailboxes: [ofHttp],
        node: null as ObservedBoot | null,
        killProcess: () => http.processEnded('killed in the watchdog'),
      };
      ofHttp.receive(OBSERVED_BOOT, (boot) => (host.node = boot));
      this.#mailbox = ofHttp;
      this.view = new HealthView(host);
      return ofControl;
    };
  }

  get isReady(): boolean {
    return this.node.state !== 'down' && this.view.ready().isOk;
  }

  /** Lets the world run until control has answered. */
  roll(): Verdict {
    return this.#ask(ROLL, (number) => this.#mailbox.send(ASK_ROLL, number)).verdict;
  }

  events(): readonly NodeEvent[] {
    const query = { after: 0, kind: null, topic: null, limit: 1000 };
    return this.#ask(EVENTS, (number) => this.#mailbox.send(ASK_EVENTS, { number, query })).page.events;
  }

  #ask<Answer>(subject: Subject<Answer>, send: (number: number) => void): Answer {
    const answers: Answer[] = [];
    this.#mailbox.receive(subject, (answer) => answers.push(answer));
    send(++this.#questions);
    if (!this.node.world.runUntil(() => answers.length > 0, 7000)) throw new Error('control does not answer');
    return answers[0]!;
  }
}

function connect(...threads: [SimThread, SimThread]): [Mailbox, Mailbox] {
  const receivers = threads.map(() => new Map<string, (message: never) => void>());
  const endOf = (own: number): Mailbox => ({
    isConnected: true,
    send({ name }, message) {
      const copy = name === OBSERVED_BOOT.name ? message : structuredClone(message);
      threads[1 - own]!.post(0.05, () => receivers[1 - own]!.get(name)?.(copy as never));
      return true;
    },
    receive: ({ name }, receiver) => void receivers[own]!.set(name, receiver),
  });
  return [endOf(0), endOf(1)];
}

const HTTP_THREAD = 99;
