import type { Stalls } from '../../base/stalls.ts';
import { AutoJoin, type AutoJoinEvent } from '../../controller-client/auto_join.ts';
import { JOIN_APIS, type JoinResponse, type JoinRequest } from '../../controller-client/join_requests.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { isAfterRecovery } from '../../consensus/other_history.ts';
import type { PeerApi } from '../../client/peer_request.ts';
import type { Fields } from '../../protocol/schema_language.ts';
import type { ListenerPorts } from '../../shard/shard_boot.ts';
import type { ControllerLink } from '../requests/controller_link.ts';
import { THIS_NODE } from '../requests/on_behalf.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { Foundation } from '../foundation.ts';
import { ownEndpoints } from '../own_endpoints.ts';
import type { QuorumMember } from './quorum_member.ts';

/**
 * Lets this controller join its quorum by itself (`controller.quorum.auto.join.enable`). Begins when its listener is open,
 * because the leader connects to it before it agrees. The start of the node goes on meanwhile.
 */
export class VoterJoining {
  readonly #ports: ControlPorts;
  readonly #link: ControllerLink;
  readonly #stalls: Stalls;
  readonly #machine: AutoJoin;

  constructor(
    ports: ControlPorts,
    { nodeId, listeners }: NodeConfig,
    { directories, metadata, membershipGroup, stalls }: Foundation,
    listenerPorts: ListenerPorts,
    link: ControllerLink,
  ) {
    this.#ports = ports;
    this.#link = link;
    this.#stalls = stalls;
    const { metadata: directory, clusterId } = directories;
    this.#machine = new AutoJoin({
      clusterId,
      self: { id: nodeId, directoryId: directory.id, endpoints: ownEndpoints(listeners, listenerPorts, true) },
      // After a recovery, this node ends if its log of the members is ahead. It must not have a vote by then.
      committedVoters: () => {
        const voters = metadata.committedVoters;
        if (voters === null || membershipGroup === null) return voters;
        return mayBeAhead(membershipGroup.member, metadata.leadership.epoch, voters) ? null : voters;
      },
      random: () => ports.entropy.uint32() / 0x1_0000_0000,
    });
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return this.#machine.nextMs;
  }

  /** Call it also when more is committed. */
  tick(): void {
    this.#step({ kind: 'tick' });
  }

  #step(event: AutoJoinEvent): void {
    const { clock, log } = this.#ports;
    for (const effect of this.#machine.step(event, clock.monotonicMs())) {
      if (effect.kind === 'joined') {
        for (const key of [STALL_KEY, REJECTION_KEY]) this.#stalls.clear(key);
        log.info('this controller is a voter of the metadata quorum');
      } else if (effect.kind === 'looked') {
        if (effect.silentIds.length === 0) this.#stalls.clear(STALL_KEY);
        else this.#stalls.report(STALL_KEY, SILENT_VOTERS, { silent: effect.silentIds.join() });
      } else if (effect.kind === 'refused') {
        this.#stalls.report(REJECTION_KEY, REFUSED, { why: effect.why });
      } else this.#ask(effect.request, effect.number);
    }
  }

  #ask({ apiKey, body }: JoinRequest, number: number): void {
    // The compiler cannot know which request and response belong to a variable key.
    const api = JOIN_APIS[apiKey] as unknown as PeerApi<Fields, Fields>;
    const answered = (response: unknown): void =>
      this.#step({
        kind: 'answered',
        number,
        response: response === null ? null : ({ apiKey, body: response } as JoinResponse),
      });
    if (!this.#link.forward(api, body, answered, THIS_NODE)) this.#ports.clock.defer(() => answered(null));
  }
}

/**
 * Whether the log of the members may have records that a recovery has given up. Only a leader among the present voters can
 * refute that, because the former ones can still elect their own.
 *
 * @param epoch that of the metadata quorum, like `voters`
 */
function mayBeAhead(
  { files, consensus, leadership }: QuorumMember,
  epoch: number,
  voters: readonly { readonly id: number }[],
): boolean {
  const isConfirmed = consensus.isCaughtUp && voters.some(({ id }) => id === leadership.leaderId);
  return isAfterRecovery(files, epoch) && !isConfirmed;
}

const STALL_KEY = 'own vote';
/** A key of its own, because each attempt clears the other one first. */
const REJECTION_KEY = 'own vote refused';
const REFUSED = 'this controller cannot become a voter of the quorum; it is tried again';
const SILENT_VOTERS =
  'this controller does not become a voter while others are silent, because its loss would then end the quorum; start ' +
  'them, or remove them with millrace cluster voters remove ID';
