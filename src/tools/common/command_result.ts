import { existsSync } from 'node:fs';
import { ZERO_UUID } from '../../base/uuid.ts';
import { visibleJson, visibleText } from '../../base/visible_text.ts';
import { MemberState } from '../../protocol/schema/millrace/20003_topology_update.ts';
import { Liveness } from '../../protocol/schema/millrace/20004_describe_members.ts';
import { TokenScope } from '../../protocol/schema/millrace/20005_create_join_token.ts';
import type { ClientOptions } from './client_arguments.ts';
import { namesCluster } from './client_properties.ts';
import { clientSettingsOf, DEFAULT_SERVER, type ClientSettings } from './client_settings.ts';
import type { Output } from './output.ts';
import { currentPath } from './profiles.ts';
import { withConnectionInAdvice } from './suggested_commands.ts';

/** What a command prints: a text for people, and for programs the response itself. */
export interface Result {
  readonly text: string;
  /** What people should know besides. It goes to standard error, so that a script can use the text as it is. */
  readonly note: string;
  /** Sentences for standard error, also with `-o json`. */
  readonly warnings?: readonly string[];
  readonly facts: unknown;
  readonly exitCode: number;
}

/** The exit code if no server answers, a server rejects the request, or an argument is wrong. */
export const FAILED = 2;

/**
 * Runs a command that asks a cluster, and prints its result as text or as JSON. Returns the exit code.
 *
 * @param execute returns the result, or why the command has failed
 */
export async function printResult(
  client: ClientOptions,
  plainOutput: Output,
  execute: (settings: ClientSettings, output: Output) => Promise<Result | string>,
): Promise<number> {
  const output = explicitOutput(client, plainOutput);
  const settings = usableSettings(client, output);
  if (settings === null) return FAILED;
  const result = await execute(settings, output);
  if (typeof result === 'string') {
    output.complain(`millrace: ${visibleText(result)}\n`);
    explainFailure(client, output);
    return FAILED;
  }
  print(result, client.output, output);
  return result.exitCode;
}

/** Returns the output for a command that ignores the current profile. A command that it suggests may follow that profile. */
export function explicitOutput(client: ClientOptions, output: Output): Output {
  const named = ignoresProfile(client) ? { ...client, servers: DEFAULT_SERVER } : client;
  return withConnectionInAdvice(output, () => named, 'both');
}

/** Reads how to connect, and prints the warnings and errors. Returns null after an error. */
export function usableSettings(client: ClientOptions, output: Output): ClientSettings | null {
  if (output.terminal?.('stderr')) warnOfIgnoredProfile(client, output);
  const settings = clientSettingsOf(client, (warning) => output.complain(warningText(warning)));
  if ('servers' in settings) return settings;
  for (const error of settings) output.complain(`error: ${visibleText(error)}\n`);
  return null;
}

/** Tells a script, after a failure, that the current profile was ignored. A terminal was told at the start. */
export function explainFailure(client: ClientOptions, output: Output): void {
  if (!output.terminal?.('stderr')) warnOfIgnoredProfile(client, output);
}

function ignoresProfile(client: ClientOptions): boolean {
  return !client.usesCurrentProfile && !namesCluster(client) && existsSync(currentPath());
}

function warnOfIgnoredProfile(client: ClientOptions, output: Output): void {
  if (!ignoresProfile(client)) return;
  output.complain(warningText('this command ignores the current profile and asks this machine; --profile names one'));
}

export function print(result: Partial<Result>, format: ClientOptions['output'], output: Output): void {
  const { text = '', facts = null, note = '', warnings = [] } = result;
  output.say(format === 'json' ? `${visibleJson(JSON.stringify(facts))}\n` : text);
  if (format === 'text' && note !== '') output.complain(note);
  for (const warning of warnings) output.complain(warningText(warning));
}

export function warningText(warning: string): string {
  return `warning: ${visibleText(warning)}\n`;
}

interface Views<Answer> {
  readonly textOf: (response: Answer) => string;
  readonly noteOf?: (response: Answer) => string;
}

export function resultOf<Answer extends object>(
  response: Answer | string,
  { textOf, noteOf }: Views<Answer>,
): Result | string {
  if (typeof response === 'string') return response;
  return { text: textOf(response), facts: factsOf(response), exitCode: 0, note: noteOf?.(response) ?? '' };
}

/** Returns a response without its error fields, and with the names of states and scopes instead of their numbers. */
export function factsOf(response: object): object {
  const { errorCode: _code, errorMessage: _message, ...facts } = response as Record<string, unknown>;
  return JSON.parse(
    JSON.stringify(facts, (key, value: unknown) => {
      if (key === 'state') return nameOf(MemberState, value as number);
      if (key === 'voterDirectoryId' && value === ZERO_UUID) return null;
      if (key === 'liveness') return nameOf(Liveness, value as number);
      return key === 'scope' ? nameOf(TokenScope, value as number) : value;
    }),
  );
}

/** Returns the name of a state or scope, which is a number in the protocol. A newer broker can send unknown numbers. */
export function nameOf(names: Readonly<Record<string, number>>, value: number): string | number {
  const known = Object.entries(names).find(([, number]) => number === value);
  return known?.[0].toLowerCase() ?? value;
}
