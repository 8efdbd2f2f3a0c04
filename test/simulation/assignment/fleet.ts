import { ClassicMember } from './classic_member.ts';
import { ConsumerMember, NameBoundMember } from './consumer_member.ts';
import type { Member, Protocol } from './member.ts';
import type { RunOptions } from './options.ts';
import { TOPIC_NAMES, type Instance, type Stage } from './stage.ts';
import { StreamsMember } from './streams_member.ts';

const CLIENTS = { classic: ClassicMember, consumer: ConsumerMember, streams: StreamsMember };

/** The clients of the group. */
export class Fleet {
  readonly instances: readonly Instance[];
  readonly #stage: Stage;
  readonly #members: Member[] = [];
  readonly #regexChance: number;
  readonly #protocols: readonly Protocol[];

  constructor(stage: Stage, { instances, staticChance, regexChance, protocols }: RunOptions) {
    const { random } = stage.world;
    this.#stage = stage;
    this.#protocols = protocols;
    this.#regexChance = regexChance;
    const usual = this.drawSubscription();
    this.instances = Array.from({ length: instances }, (_, at) => ({
      name: `client${at}`,
      instanceId: random.chance(staticChance) ? `instance${at}` : null,
      processId: `process${random.between(0, 2)}`,
      subscription: random.chance(0.8) ? usual : this.drawSubscription(),
      announced: '',
    }));
    for (const instance of this.instances) this.start(instance);
  }

  /** The processes that run, and are not about to end. */
  get running(): Member[] {
    return this.#members.filter(({ isRunning, isClosing }) => isRunning && !isClosing);
  }

  processesOf(instance: Instance): Member[] {
    return this.running.filter((member) => member.instance === instance);
  }

  start(instance: Instance): void {
    const { random } = this.#stage.world;
    const protocol = random.pick(this.#protocols);
    const number = this.#members.length;
    const Client = protocol === 'consumer' && number % 3 === 2 ? NameBoundMember : CLIENTS[protocol];
    const member = new Client(this.#stage, instance, `${instance.name}.${number}`);
    this.#members.push(member);
    member.start(random.between(0, random.pick([300, 1500])));
  }

  drawSubscription(): Instance['subscription'] {
    const { random } = this.#stage.world;
    const names = [...new Set([random.pick(TOPIC_NAMES), random.pick(TOPIC_NAMES)])];
    if (!random.chance(this.#regexChance)) return { names, regex: '' };
    return { names: random.chance(0.8) ? [] : names, regex: random.pick(['orders.*', '[op].*s']) };
  }

  /** Ends the processes that cannot be in the group together with the others. */
  endRivalries(): void {
    const isStreams = this.#stage.world.random.pick(this.#protocols) === 'streams';
    for (const member of this.running) {
      if ((member.protocol === 'streams') !== isStreams || this.processesOf(member.instance).length > 1) member.kill();
    }
  }
}
