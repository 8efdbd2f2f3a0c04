import type { ComponentChildren as Children, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import { ApiError, apiEvents } from '../state/api.ts';
import { Command, type CommandLine } from './command.tsx';
import { closeDialog, Dialog, toast } from './dialog.tsx';
import { Refusal, Warnings } from './layout.tsx';

interface ChangeProps<Plan> {
  readonly title: string;
  /** The text of the button that makes the change. */
  readonly verb: string;
  readonly command: CommandLine;
  readonly isDestructive?: boolean;
  /** A dry run, which the user must see first. An edit that changes the command discards it. */
  readonly preview?: {
    readonly run: () => Promise<Plan>;
    readonly show: (plan: Plan) => Children;
    /** Whether the plan cannot be confirmed, so the user must ask for another. */
    readonly isUnusable?: (plan: Plan) => boolean;
  };
  /** A dry run that returns warnings. If there are any, the user must confirm once more. */
  readonly check?: () => Promise<string[]>;
  /** Makes the change. The user sees the message of a rejection. Warnings keep the dialog open after a success. */
  readonly run: (plan: Plan, warn: (warning: string) => void) => Promise<unknown>;
  /** Says what has happened. */
  readonly done: string | (() => string);
  /** Whether the children show the outcome. The dialog then stays open, and `done` appears only if the user has closed it. */
  readonly showsOutcome?: boolean;
  /** Where to go afterwards. */
  readonly next?: string;
  readonly children: Children;
}

/** The dialog of every change to the cluster: its fields, its effect, and the command that does the same. */
export function Change<Plan = undefined>(props: ChangeProps<Plan>): VNode {
  const { command, preview } = props;
  const { plan, cautions, warnings, failure, isDry, isBusy, buttons, submit } = useSubmission(props);
  const verb = cautions.length > 0 ? `${props.verb} anyway` : props.verb;
  return (
    <Dialog title={props.title}>
      <form
        class="stack"
        onKeyDown={(event) => event.repeat && event.key === 'Enter' && event.preventDefault()}
        onSubmit={(event) => void submit(event)}
      >
        {props.children}
        {plan !== undefined && preview?.show(plan)}
        <div class="field">
          <small>The same on the command line</small>
          <Command line={command} />
        </div>
        <Warnings of={[...cautions, ...warnings]} />
        <Refusal message={failure} />
        <div class="row end" ref={buttons}>
          <button type="button" onClick={closeDialog}>
            Close
          </button>
          {/* Like a held key, a double click must not confirm the effect that it has just asked for. */}
          <button
            onClick={(event) => event.detail > 1 && event.preventDefault()}
            class={props.isDestructive && !isDry ? 'primary danger' : 'primary'}
            aria-disabled={isBusy}
          >
            {isDry ? 'Show the effect' : verb}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** Leads a change through its dry run, its check and its execution, and keeps their results. */
function useSubmission<Plan>(props: ChangeProps<Plan>) {
  const { command, preview } = props;
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const [warnings, setWarnings] = useState<string[]>([]);
  const [tried, setTried] = useState<{ input: string; plan: Plan }>();
  const [checked, setChecked] = useState<{ input: string; cautions: string[] }>();
  const input = JSON.stringify(command);
  const plan = tried?.input === input ? tried.plan : undefined;
  const cautions = checked?.input === input ? checked.cautions : [];
  const isDry = preview !== undefined && (plan === undefined || preview.isUnusable?.(plan));
  const buttons = useRef<HTMLDivElement>(null);
  // A long effect would push the refusal and the buttons out of sight.
  useEffect(() => {
    if (tried || checked || failure) buttons.current!.scrollIntoView({ block: 'nearest' });
  }, [tried, checked, failure]);

  async function submit(event: Event & { currentTarget: HTMLFormElement }): Promise<void> {
    const form = event.currentTarget;
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setFailure('');
    setWarnings([]);
    const told: string[] = [];
    try {
      if (isDry) return setTried({ input, plan: await preview.run() });
      if (props.check && cautions.length === 0) {
        const found = await props.check();
        if (found.length > 0 && !form.isConnected) throw new Error(found[0]);
        if (found.length > 0) return setChecked({ input, cautions: found });
      }
      await props.run(plan as Plan, (warning) => cautions.includes(warning) || told.push(warning));
      setChecked(undefined);
      const done = typeof props.done === 'string' ? props.done : props.done();
      setWarnings(told.map((warning) => `${done}, but ${warning}`));
      if (props.showsOutcome && form.isConnected) setTried(undefined);
      else toast(told.length > 0 ? `${done}, but ${told[0]}` : done);
      // The user may have closed the dialog meanwhile, and be somewhere else.
      if (form.isConnected && told.length === 0 && !props.showsOutcome) {
        closeDialog();
        if (props.next) location.assign(props.next);
      }
      setTimeout(() => apiEvents.dispatchEvent(new Event('changed')));
      // Brokers learn of a change a moment after the controller has confirmed it.
      setTimeout(() => apiEvents.dispatchEvent(new Event('applied')), 500);
    } catch (error) {
      // A conflict, a deleted topic or a failed partition calls for a new plan. After a timeout, a new plan could shift offsets twice.
      if (!(error instanceof ApiError) || ['conflict', 'not-found'].includes(error.kind)) setTried(undefined);
      setWarnings(told);
      const { message } = error as Error;
      if (form.isConnected) setFailure(message);
      else toast(`${props.title} has failed: ${message}`);
    } finally {
      setBusy(false);
    }
  }

  return { plan, cautions, warnings, failure, isDry, isBusy, buttons, submit };
}

/** Throws if a change has failed for some of its partitions. */
export function requireAll({ partitions }: { partitions: { error: string | null }[] }): void {
  const failed = partitions.filter(({ error }) => error !== null);
  if (failed.length === 0) return;
  throw new Error(`${failed.length} of ${partitions.length} partitions have failed. First error: ${failed[0].error}`);
}
