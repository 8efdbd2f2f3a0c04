import type { Stalls } from '../../base/stalls.ts';
import type { Route } from '../../client/node_links.ts';
import { isUnsecured } from '../../client/peer_request.ts';
import type { Peers } from '../../client/peers.ts';
import type { Clock } from '../../port/clock.ts';

interface ClockCheckOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly stalls: Pick<Stalls, 'report' | 'clear'>;
  readonly otherVoters: () => readonly { readonly nodeId: number; readonly route: Route }[];
  readonly newClient: () => Pick<Peers, 'close' | 'open' | 'setAddress' | 'tick'>;
}

/**
 * Finds out whether a jump of the clock has shut out a node with `millrace.secure`. Its certificate follows its own clock, and
 * its open connections go on working. So the node looks well, and may lead, although nobody can connect to it.
 *
 * A leader that is shut out does not resign. All clocks may have jumped, and voters without the secret then need a leader to
 * renew their certificates.
 */
export class ClockCheck {
  /** True while more voters refuse a new connection than accept one, after a jump of this node's clock. */
  isShutOut = false;
  readonly #options: ClockCheckOptions;
  #peers: ReturnType<ClockCheckOptions['newClient']> | null = null;
  /** The wall time minus the monotonic time, after the last jump. */
  #offsetMs: number;
  #jumpMs = 0;
  #watchEndMs = -Infinity;
  #nextMs = -Infinity;

  constructor(options: ClockCheckOptions) {
    this.#options = options;
    this.#offsetMs = options.clock.wallMs() - options.clock.monotonicMs();
  }

  tick(nowMs: number): void {
    this.#peers?.tick(nowMs);
    if (nowMs < this.#nextMs || this.#peers !== null) return;
    this.#nextMs = nowMs + ROUND_MS;
    const jumpMs = this.#options.clock.wallMs() - nowMs - this.#offsetMs;
    if (Math.abs(jumpMs) >= HOUR_MS) {
      this.#offsetMs += jumpMs;
      this.#jumpMs = jumpMs;
      // A clock that is behind can accept the present certificates of the others, and refuse those of their next daily renewal.
      // That takes more than a day of difference, but small jumps add up.
      const watchMs = WATCH_MS + (jumpMs < 0 ? DAY_MS : 0);
      this.#watchEndMs = Math.max(this.#watchEndMs, nowMs + watchMs);
    }
    if (this.isShutOut || nowMs < this.#watchEndMs) this.#connect();
  }

  close(): void {
    this.#peers?.close();
  }

  #connect(): void {
    const voters = this.#options.otherVoters();
    if (voters.length === 0) return this.#judge(false);
    const peers = (this.#peers = this.#options.newClient());
    let [awaited, refused, accepted] = [voters.length, 0, 0];
    for (const { nodeId, route } of voters) {
      peers.setAddress(nodeId, route);
      peers.open(nodeId, (outcome) => {
        if (!('failure' in outcome)) accepted++;
        else if (isUnsecured(outcome)) refused++;
        if (--awaited > 0) return;
        peers.close();
        this.#peers = null;
        this.#judge(refused > accepted);
      });
    }
  }

  #judge(isShutOut: boolean): void {
    const { stalls } = this.#options;
    this.isShutOut = isShutOut;
    if (isShutOut) stalls.report(STALL, SHUT_OUT, { jumpHours: Math.round(this.#jumpMs / HOUR_MS) });
    else stalls.clear(STALL);
  }
}

const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
const ROUND_MS = 5000;
/** The trouble may begin only with the next certificate, which the node gets about a minute after the jump. */
const WATCH_MS = 180_000;
const STALL = 'clock';
const SHUT_OUT =
  'the clock of this node has jumped, and since then its connections to the controllers cannot be secured; compare the ' +
  'clocks of the nodes, and if this one is wrong, correct it, or stop this node if the other voters are a majority';
