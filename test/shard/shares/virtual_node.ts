import { fail, ok } from 'node:assert/strict';
import { apiTable } from '../../../src/api/table.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { messagesOf, type Struct } from '../../api/made_up_requests.ts';
import { SimClientConnection } from '../../simulation/clients/sim_client.ts';
import { steadyDisk } from '../../simulation/ports/disk_faults.ts';
import { Internet, steadyNetwork } from '../../simulation/ports/internet.ts';
import { SimNetwork } from '../../simulation/ports/sim_network.ts';
import { steadyProcess } from '../../simulation/ports/sim_process.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';
import { World } from '../../simulation/ports/world.ts';
import { clientPort, nodeConfig, product, roomySettings } from '../../simulation/product.ts';
import { SimNode } from '../../simulation/sim_node.ts';
import { QUEUE_SETTINGS, type QueueConnection, type QueueNode } from './wire_queue.ts';

/** A whole node with two shards in virtual time, for tests that let minutes or hours pass. */
export class VirtualNode implements QueueNode {
  readonly world = new World(1);
  readonly #node: SimNode;
  readonly #network: SimNetwork;

  constructor(settings: Readonly<Record<string, string | number | boolean>> = {}) {
    const internet = new Internet(this.world, steadyNetwork);
    const config = nodeConfig(
      'node',
      { ...roomySettings, arenaBytes: 8 * 1024 * 1024 },
      {
        nodeId: 1,
        roles: ['broker', 'controller'],
        voters: new Map([[1, 'localhost']]),
        lines: Object.entries({ ...QUEUE_SETTINGS, ...settings }).map(([key, value]) => `${key}=${value}`),
      },
    );
    const options = { config, process: steadyProcess, disk: steadyDisk, wallRate: 1 };
    this.#node = new SimNode(this.world, internet, 'node', product, options);
    this.#network = new SimNetwork(internet.host('client'), new SimThread(this.world, 'client'));
    this.#start();
  }

  get wallMs(): number {
    return Math.floor(this.#node.wall.nowMs());
  }

  /** Kills the node, and starts it again. */
  restart(): void {
    this.#node.kill();
    this.#start();
  }

  /** Returns the fields of the lines in the log that have this text. */
  logged(text: string): Struct[] {
    return this.#node.log.lines.filter(({ message }) => message.includes(text)).map(({ fields }) => fields);
  }

  connect(): Promise<QueueConnection> {
    const { world } = this;
    const [target, events] = [
      { host: 'node', port: clientPort },
      { opened: () => {}, closed: () => {} },
    ];
    const connection = new SimClientConnection(world, this.#network, target, 'client', events);
    ok(world.runUntil(() => connection.isOpen, WAIT_MS));
    const ask: QueueConnection['ask'] = (api, body) => {
      const call = { ...messagesOf(api), version: apiTable.get(ApiKey[api])!.maxVersion };
      let response: Struct | null = null;
      const lost = (): void => fail(`${api} has got no response: ${JSON.stringify(this.#node.exits)}`);
      connection.send(call, body, (answer) => (response = answer), lost);
      ok(world.runUntil(() => response !== null, WAIT_MS));
      return Promise.resolve(response!);
    };
    return Promise.resolve({ ask, close: () => connection.close() });
  }

  pause(): Promise<void> {
    this.world.runFor(50);
    return Promise.resolve();
  }

  #start(): void {
    this.#node.start();
    ok(this.world.runUntil(() => this.#node.state === 'up', WAIT_MS));
  }
}

const WAIT_MS = 2 * 3_600_000;
