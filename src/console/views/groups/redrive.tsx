import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import type { RedrivePlan, RedriveRequest, RedriveStep } from '../../../admin/shapes/redrive.ts';
import {
  lettersOf,
  noLettersText,
  NOTHING_SENT,
  offsetsIn,
  outcomeText,
  type RedriveTotals,
  skipWarning,
  totalsWith,
} from '../../../admin/shares/redrive_words.ts';
import { Change } from '../../parts/change.tsx';
import { Field, useForm } from '../../parts/fields.tsx';
import { Meter, Notice, Warnings } from '../../parts/layout.tsx';
import { type Column, Excerpt, figure } from '../../parts/table.tsx';
import { count, Name, Sentence } from '../../parts/text.tsx';
import { send } from '../../state/api.ts';

interface Outcome {
  readonly totals: RedriveTotals;
  /** One warning for each of the first letters that were skipped. */
  readonly skips: readonly string[];
  /** The part of the plan that is done, from 0 to 1. */
  readonly share: number;
}

interface DialogState {
  isOpen: boolean;
  done: string;
  /** What a run has reached before it failed. The next run for that topic adds to it. */
  unfinished: { readonly topicId: string; readonly outcome: Outcome } | null;
}

/** Counts the dead letters of a share group, and sends them back in as many calls as it takes. Closing the dialog stops that. */
export function Redrive({ id }: { id: string }): VNode {
  const [form, bind] = useForm({ from: '' });
  const [outcome, setOutcome] = useState<Outcome>();
  const [isRunning, setRunning] = useState(false);
  // A closed dialog has no state, and its toast needs the outcome.
  const dialog = useRef<DialogState>({ isOpen: true, done: '', unfinished: null }).current;
  useEffect(() => () => void (dialog.isOpen = false), [dialog]);
  const from = form.from.trim() || undefined;
  function planned(): Promise<RedrivePlan> {
    setOutcome(undefined);
    return send('POST', '/group/redrive-plan', { id, from });
  }
  async function run(plan: RedrivePlan): Promise<void> {
    setRunning(true);
    try {
      const before = dialog.unfinished?.topicId === plan.topicId ? dialog.unfinished.outcome : NOT_BEGUN;
      for await (const reached of outcomesOf(plan, before)) {
        setOutcome(reached);
        dialog.unfinished = reached.share < 1 ? { topicId: plan.topicId, outcome: reached } : null;
        dialog.done = outcomeText(reached.totals) + (reached.share < 1 ? ' The rest waits for the next run.' : '');
        if (!dialog.isOpen) break;
      }
    } finally {
      setRunning(false);
    }
  }
  return (
    <Change
      title={`Send back the dead letters of ${id}`}
      verb="Send back"
      isDestructive
      command={{ verb: 'share redrive', operands: [id], options: { from: from ?? false } }}
      preview={{ run: planned, show: (plan) => !isRunning && !outcome && <Effect {...plan} />, isUnusable: isEmpty }}
      run={run}
      done={() => dialog.done}
      showsOutcome
    >
      {!isRunning && (
        <Field label="Topic with the letters" placeholder="The group's dead-letter topic" {...bind('from')} />
      )}
      {isRunning && (
        <div class="field">
          <Meter share={outcome?.share ?? 0} label="Progress" />
          <small>Closing this dialog stops the work. The next run goes on from there.</small>
        </div>
      )}
      {outcome && <Sent {...outcome} />}
    </Change>
  );
}

/** Yields the outcome so far after each call. */
async function* outcomesOf({ id, topic, topicId, ranges }: RedrivePlan, before: Outcome): AsyncGenerator<Outcome> {
  const request: RedriveRequest = { id, topic, topicId, ranges };
  for (let outcome = before; outcome.share < 1;) {
    const step = await send<RedriveStep>('POST', '/group/redrive', request);
    outcome = {
      totals: totalsWith(outcome.totals, step),
      skips: [...outcome.skips, ...step.skipped.map((letter) => skipWarning(topic, letter))].slice(0, SKIPS_MAX),
      share: step.offsetsLeft === 0 ? 1 : Math.max(0, 1 - step.offsetsLeft / offsetsIn(ranges)),
    };
    yield outcome;
    if (step.error !== null) throw new Error(step.error);
  }
}

/** A cut plan without letters still passes those of other groups. */
function isEmpty(plan: RedrivePlan): boolean {
  return lettersOf(plan) === 0 && !plan.isCut;
}

function Effect(plan: RedrivePlan): VNode {
  if (isEmpty(plan)) {
    return (
      <Notice tone="good">
        <Name of={noLettersText(plan)} />
      </Notice>
    );
  }
  return (
    <>
      <Warnings of={plan.warnings} />
      {plan.targets.length > 0 && <Excerpt label="topics" rows={plan.targets} columns={COLUMNS} />}
    </>
  );
}

function Sent({ totals, skips, share }: Outcome): VNode {
  return (
    <>
      <Notice tone={totals.skipped > 0 ? 'warn' : share < 1 ? 'plain' : 'good'}>{outcomeText(totals)}</Notice>
      {skips.length > 0 && (
        <div class="field">
          {totals.skipped > skips.length && <small>The first {count(skips.length)}:</small>}
          <ul class="skips" tabIndex={0} aria-label="Skipped letters">
            {skips.map((skip) => (
              <li>
                <Sentence of={skip} />
              </li>
            ))}
          </ul>
        </div>
      )}
    </>
  );
}

const COLUMNS: Column<RedrivePlan['targets'][number]>[] = [
  { title: 'Back to topic', wraps: true, cell: ({ topic }) => <Name of={topic} /> },
  { ...figure('Letters', 'letters'), sort: undefined },
];
const NOT_BEGUN: Outcome = { totals: NOTHING_SENT, skips: [], share: 0 };
const SKIPS_MAX = 1000;
