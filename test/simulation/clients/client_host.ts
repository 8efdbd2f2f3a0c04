import type { Uuid } from '../../../src/base/uuid.ts';
import type { Clock } from '../../../src/port/clock.ts';
import type { Network } from '../../../src/port/network.ts';
import type { History } from '../checkers/history.ts';
import type { World } from '../ports/world.ts';
import { SimClientConnection, type ClientConnection, type ConnectionEvents } from './sim_client.ts';

/** What a client needs: ports, the address of the node, and the history. */
export interface ClientHost {
  readonly world: World;
  readonly network: Network;
  readonly clock: Clock;
  readonly history: History;
  readonly topics: readonly TopicTarget[];
  /** Opens connections that log in. Only the clients of a cluster use it. */
  readonly dial?: Dial | undefined;
  target(): Address;
}

interface Address {
  readonly host: string;
  readonly port: number;
}

export type Dial = (network: Network, target: Address, clientId: string, events: ConnectionEvents) => ClientConnection;

/** Opens a connection in the way of this machine. */
export function connectFrom(
  { world, network, dial }: Pick<ClientHost, 'world' | 'network' | 'dial'>,
  target: Address,
  clientId: string,
  events: ConnectionEvents,
): ClientConnection {
  return dial?.(network, target, clientId, events) ?? new SimClientConnection(world, network, target, clientId, events);
}

export interface TopicTarget {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: number;
}
