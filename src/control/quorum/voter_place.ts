import type { Stalls } from '../../base/stalls.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { isSameReplica, type ReplicaKey } from '../../consensus/replica_key.ts';
import type { Log } from '../../port/log.ts';

type PlaceConfig = Pick<NodeConfig, 'roles' | 'quorum' | 'joining' | 'listeners'>;

/** Tells the administrator if this node has no vote although it should, or has one that it cannot use. */
export class VoterPlace {
  readonly #log: Log;
  readonly #stalls: Stalls;
  readonly #config: PlaceConfig;
  readonly #self: ReplicaKey;
  #voters: readonly ReplicaKey[] | null = null;

  constructor(log: Log, stalls: Stalls, config: PlaceConfig, self: ReplicaKey) {
    this.#log = log;
    this.#stalls = stalls;
    this.#config = config;
    this.#self = self;
  }

  /** These are the committed voters, which the metadata log names. Cheap if they are the same as in the last call. */
  check(voters: readonly ReplicaKey[]): void {
    if (voters === this.#voters) return;
    this.#voters = voters;
    this.#stalls.clear(USELESS_VOTE);
    const { roles, quorum, joining } = this.#config;
    const lacksVote = roles.includes('controller') && !voters.some((voter) => isSameReplica(voter, this.#self));
    // These controllers become voters without a command.
    if (lacksVote && (quorum.joinsItself || joining !== null)) return;
    const ailment = ailmentOfVote(this.#config, this.#self, voters);
    if (ailment !== null) {
      this.#log.warn(`this node ${ailment}`);
      this.#stalls.show(USELESS_VOTE, `this node ${ailment}`);
    } else if (lacksVote) {
      this.#log.info('this controller is no voter of the metadata quorum', {
        advice: `make it one with ${addition(this.#self.id)}`,
      });
    }
  }
}

/**
 * Returns why a node cannot use the vote that has its id, in words that follow "node 1", or null. The node follows the leader all
 * the same, and so looks well.
 */
export function ailmentOfVote(config: PlaceConfig, self: ReplicaKey, voters: readonly ReplicaKey[]): string | null {
  const vote = voters.find(({ id }) => id === self.id);
  if (vote === undefined) return null;
  const removal = `'millrace cluster voters remove ${self.id}'`;
  if (!config.roles.includes('controller')) {
    if (!isSameReplica(vote, self)) {
      return `is a broker with the id of a voter; if that controller runs, keep its vote, and drain this broker to one with an id of its own; otherwise run ${removal}`;
    }
    // A member would get its vote back.
    const remedy = config.joining === null ? removal : `'millrace leave --node ${self.id}'`;
    return `is a voter of the metadata, but cannot vote, because it is no controller; give it that role, or remove it with ${remedy}`;
  }
  if (!isSameReplica(vote, self)) {
    return `cannot vote, because its vote belongs to another disk; if that disk is lost, run ${removal}, and then '${addition(self.id)}'`;
  }
  if (voters.length === 1 || config.listeners.some(({ isController }) => isController)) return null;
  return 'cannot vote, because it has no listener for controllers; start it with its former --seeds or controller.listener.names before another controller stops';
}

const addition = (nodeId: number): string => `millrace cluster voters add ${nodeId} --listener NAME://HOST:PORT`;

const USELESS_VOTE = 'useless vote';
