import type { Command } from 'commander';
import { AdminError } from '../../admin/admin_error.ts';
import { ClusterClient, type ClusterOptions } from '../../admin/cluster_client.ts';
import { Witnesses } from '../../admin/witnesses.ts';
import { visibleText } from '../../base/visible_text.ts';
import { clientOptionsOf, type ClientOptions, type ParsedClientOptions } from './client_arguments.ts';
import type { ClientSettings } from './client_settings.ts';
import { commandPorts } from './command_ports.ts';
import { FAILED, print, usableSettings, warningText, type Result } from './command_result.ts';
import { askForYes } from './confirmation.ts';
import type { CommandContext } from './entry.ts';
import { explain, makeContact } from './first_contact.ts';
import { withConnectionInAdvice } from './suggested_commands.ts';

export type Report = Pick<Result, 'text' | 'facts'> & Partial<Result>;

/** What a command can do while it runs. */
export interface Session extends Pick<CommandContext, 'output' | 'interruption'> {
  readonly isJson: boolean;
  /** Prints a report at once, as text or as one line of JSON. */
  readonly print: (report: Report) => void;
  /**
   * Returns if the command has `--yes` or the user agrees, and otherwise makes the command fail.
   *
   * @param effect escaped lines, such as a `listing`, which the user sees before the question
   */
  readonly confirm: (question: string, effect?: string) => Promise<void>;
}

type SessionOptions = Pick<ParsedClientOptions, 'output'> & { readonly yes?: boolean };

/**
 * Runs a command with a client that has reached a broker, prints its report or its `AdminError`, and sets the exit code.
 *
 * @param execute returns only the exit code if it has printed everything itself
 */
export function withCluster(
  options: ParsedClientOptions & SessionOptions,
  context: CommandContext,
  execute: (cluster: ClusterClient, session: Session, settings: ClientSettings) => Promise<Report | number>,
): Promise<void> {
  return withSettings(options, context, async (settings, session) => {
    const told = new Set<string>();
    const onDelay = (why: string): void => {
      if (told.has(why)) return;
      session.output.complain(warningText(`${why}; still trying. 'millrace doctor' looks for the cause.`));
      told.add(why);
    };
    let witnesses: Witnesses | null = null;
    const currentBrokers = () => witnesses?.currentBrokers();
    using cluster = new ClusterClient({
      ...clusterOptionsOf(settings),
      checksClusterId: true,
      onDelay,
      currentBrokers,
    });
    const { brokers } = await makeContact(cluster);
    using forWitnesses = cluster.fork();
    witnesses = new Witnesses(forWitnesses, await cluster.anyBroker(), brokers);
    return await execute(cluster, session, settings);
  });
}

/** Runs a command like `withCluster`, but leaves it to the command to connect. */
export function withSettings(
  options: ParsedClientOptions & SessionOptions,
  context: CommandContext,
  execute: (settings: ClientSettings, session: Session) => Promise<Report | number>,
  advisesOn: 'both' | 'stderr' = 'stderr',
): Promise<void> {
  let client: ClientOptions = { ...clientOptionsOf(options), usesCurrentProfile: true };
  const output = withConnectionInAdvice(context.output, () => client, advisesOn);
  return withSession(options, { ...context, output }, (session) => {
    const settings = usableSettings(client, output);
    if (settings === null) return FAILED;
    // A suggested command may be one that ignores the current profile.
    if (settings.profile !== undefined) client = { ...client, profile: settings.profile };
    // The current profile is not on the command line, and easily forgotten.
    const where = settings.profile === undefined ? '' : `Profile ${settings.profile}: `;
    return execute(settings, { ...session, confirm: (question, effect) => session.confirm(where + question, effect) });
  });
}

/** Runs a command like `withCluster`, but without a cluster. */
export async function withSession(
  options: SessionOptions,
  { output, end, interruption }: CommandContext,
  execute: (session: Session) => Promise<Report | number> | Report | number,
): Promise<void> {
  const session: Session = {
    output,
    interruption,
    isJson: options.output === 'json',
    print: (report) => print(report, options.output, output),
    async confirm(question, effect = '') {
      if (options.yes === true) return;
      output.complain(effect);
      if (!(await askForYes(visibleText(question), output))) throw new AdminError('invalid', 'nothing was changed');
    },
  };
  try {
    const report = await execute(session);
    if (typeof report === 'number') return end(report);
    session.print(report);
    end(report.exitCode ?? 0);
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    output.complain(`millrace: ${visibleText(error.message)}\n`);
    end(FAILED);
  }
}

/** Adds the option of a command that calls `confirm`. */
export function addYesOption(command: Command): Command {
  return command.option('-y, --yes', 'do not ask; needed without a terminal');
}

export function clusterOptionsOf(settings: ClientSettings): ClusterOptions {
  return { ...commandPorts(), ...settings, explain };
}
