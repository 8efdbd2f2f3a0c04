import { PartitionTally } from '../base/partition_tally.ts';
import type { Stalls } from '../base/stalls.ts';
import type { Log } from '../port/log.ts';
import type { PartitionOfTopic } from './cluster_view.ts';
import type { ElectionTime } from './longest_log.ts';

/** Why a partition still has no leader, or how it has got one. */
export type ComparisonOutcome = Exclude<ElectionTime, 'now'> | 'all-compared' | 'some-compared';

interface Tally {
  readonly partitions: PartitionTally;
  readonly brokers: Set<number>;
  leftMs: number;
}

/** Tells the operator about one round of comparisons, in one line for each outcome, however many partitions have it. */
export class ComparisonReports {
  /**
   * New leaders that were in sync last, but may have lost records that a missing replica has. `control/unclean_elections.ts`
   * counts the leaders that were not in sync.
   */
  uncertainLeaders = 0;
  readonly #tallies = new Map<ComparisonOutcome, Tally>();

  /** @param brokers those whose logs are missing */
  add(
    outcome: ComparisonOutcome,
    { topic, partition }: PartitionOfTopic,
    brokers: readonly number[],
    leftMs = 0,
  ): void {
    let tally = this.#tallies.get(outcome);
    if (tally === undefined) {
      tally = { partitions: new PartitionTally(), brokers: new Set(), leftMs: 0 };
      this.#tallies.set(outcome, tally);
    }
    tally.partitions.add(topic, partition);
    for (const id of brokers) tally.brokers.add(id);
    tally.leftMs = Math.max(tally.leftMs, leftMs);
  }

  /** Reports the partitions that wait, and ends the stalls for which there are none. */
  tellWaits(stalls: Pick<Stalls, 'report' | 'clear'>): void {
    for (const [time, message] of Object.entries(WAITS)) {
      const tally = this.#tallies.get(time as ComparisonOutcome);
      const key = `election ${time}`;
      if (tally === undefined) stalls.clear(key);
      else {
        const left = time === 'after-wait' ? { secondsLeft: Math.ceil(tally.leftMs / 1000) } : {};
        stalls.report(key, message, { ...tally.partitions.fields, waitsForBrokers: brokersOf(tally), ...left });
      }
    }
  }

  /** The elections are committed. */
  tellElections(log: Pick<Log, 'info' | 'warn'>): void {
    const all = this.#tallies.get('all-compared');
    if (all !== undefined) {
      log.info(
        'no replica was sure to have all records, so all logs were compared, and the longest leads',
        all.partitions.fields,
      );
    }
    const some = this.#tallies.get('some-compared');
    if (some === undefined) return;
    log.warn('leaders were elected without comparing the logs of some brokers; records that only these have are lost', {
      ...some.partitions.fields,
      brokers: brokersOf(some),
    });
  }
}

function brokersOf({ brokers }: Tally): string {
  return [...brokers].sort((one, other) => one - other).join(', ');
}

const GIVE_UP =
  'give up what only they have with millrace cluster elect -b HOST:PORT --unclean, ' +
  'for all partitions without a leader or with --topic NAME --partition N';
const WAITS: Readonly<Record<Exclude<ElectionTime, 'now'>, string>> = {
  'after-answers':
    'elections wait until living brokers have said where their logs end; these still recover the logs, or ' +
    `the active controller cannot reach them; read their logs, repair that link or stop them, or ${GIVE_UP}`,
  'after-wait':
    'elections wait, because the living replicas may have lost records; the longest log leads when the ' +
    `missing brokers are back, or after millrace.election.wait.ms; start them, or ${GIVE_UP}`,
  'after-return':
    'elections wait, because the living replicas were not in sync, are empty or were replaced, or because a missing ' +
    'broker is Apache Kafka or an older Millrace; this does not ' +
    `end by itself; start any missing brokers and repair their offline logs, or ${GIVE_UP}`,
};
