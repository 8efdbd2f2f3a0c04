import { ErrorCode } from '../../../src/protocol/errors.ts';
import { storedBatches } from '../checkers/stored_batches.ts';
import { logDirs } from '../product.ts';
import type { SimNode } from '../sim_node.ts';
import type { SecurityState } from './security_truth.ts';
import { NAMES, type Stage } from './stage.ts';

export const OFFSETS_LOG = '__consumer_offsets-0';

const DENIALS: ReadonlySet<number | null> = new Set([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
]);

export const isDenial = (errorCode: number | null): boolean => DENIALS.has(errorCode);

/** One request of a user. */
export interface Attempt {
  readonly kind: 'produce' | 'fetch' | 'describe' | 'commit' | 'create' | 'ask a controller';
  /** For findings. */
  readonly text: string;
  /** Where the windows for serving it and for denying it begin. */
  readonly floors: { readonly served: number; readonly denied: number };
  /** The text that it leaves in a log if it takes effect, or the name of its topic. Null if it only reads. */
  readonly trace: string | null;
  isAllowed(state: SecurityState): boolean;
}

/** Judges the responses that users get, and at the end what their requests have left behind. */
export class Ledger {
  readonly #stage: Stage;
  readonly #writes: { readonly attempt: Attempt; readonly errorCode: number | null }[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** @param errorCode null if there was no response */
  note(attempt: Attempt, errorCode: number | null): void {
    const { world, security, count } = this.#stage;
    const { kind, text, floors, isAllowed } = attempt;
    if (attempt.trace !== null) this.#writes.push({ attempt, errorCode });
    if (errorCode === ErrorCode.NONE) {
      count(`${kind} served`);
      if (!security.since(floors.served).some(isAllowed)) {
        world.violate('I16 a forbidden request is served', `${text}, from offset ${floors.served} on`);
      } else if (!isAllowed(security.latest)) count('served by an older state');
    } else if (isDenial(errorCode)) {
      count(`${kind} denied`);
      if (security.since(floors.denied).every(isAllowed)) {
        world.violate('I17 an allowed request is denied', `${text}, from offset ${floors.denied} on`);
      }
    }
  }

  /** Looks at the disks of all nodes, whose replicas must be in sync. */
  checkEffects(): void {
    const { world, nodes, truth, security } = this.#stage;
    const stored = nodes.all.map(sharedLogsOf);
    for (const { attempt, errorCode } of this.#writes) {
      const { kind, text, floors, trace, isAllowed } = attempt;
      const hasEffect = kind === 'create' ? truth.topics.has(trace!) : stored.some((logs) => logs.includes(trace!));
      if (!hasEffect) {
        if (errorCode === ErrorCode.NONE) world.violate('I1 an acknowledged request has left nothing', text);
      } else if (isDenial(errorCode)) world.violate('I21 a denied request has taken effect', text);
      else if (!security.since(floors.served).some(isAllowed)) {
        world.violate('I16 a forbidden request has taken effect', text);
      }
    }
  }
}

function sharedLogsOf({ disk }: SimNode): Buffer {
  const names = [OFFSETS_LOG, ...NAMES.map((name) => `${name}-0`)];
  const batches = names.flatMap((name) => [...storedBatches(disk, `${logDirs[0]}/${name}`)]);
  return Buffer.concat(batches.map(({ bytes }) => bytes));
}
