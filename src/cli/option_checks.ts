import type { Command, Option } from 'commander';
import type { Output } from '../tools/common/output.ts';
import { DEFAULT_COMMAND } from './command_table.ts';

type Report = (command: Command, text: string, onlyWarns: boolean) => void;

/** Makes the program notice slips that commander accepts, and by which an option would have no effect. */
export function checkOptions(program: Command, output: Output, args: readonly string[]): void {
  // A node that loses this option lets everybody in. No script for the release has it, so each slip can be refused.
  const isSecure = args.some((word) => /^--secure(?:=|$)|millrace\.secure\s*=\s*true\s*$/i.test(word));
  const report: Report = (command, text, onlyWarns) =>
    onlyWarns && !isSecure ? output.complain(`warning: ${text}\n`) : command.error(`error: ${text}`);
  checkStartFiles(program, report);
  program
    .hook('preAction', (_, command) => checkPlaceOfOptions(program, command, report))
    .hook('preAction', (_, command) => checkValuesOfOptions(program, command, report, args));
}

/** Makes a command and its subcommands warn of a second start file. The one that is not read may have the security configs. */
function checkStartFiles(command: Command, report: Report): void {
  const files = new Set<string>();
  command
    .on('option:config', (file: string) => files.add(file))
    .hook('preSubcommand', (_, subcommand) => checkStartFiles(subcommand, report))
    .hook('preAction', (_, acting) => {
      if (acting !== command || !command.options.some(({ flags }) => flags.endsWith('--config <file>'))) return;
      const hasCredential = command.args.some((word) => /^\W*SCRAM-SHA-\d+\s*=/.test(word));
      if (hasCredential) report(command, 'give each user its own --add-scram', false);
      for (const file of command.args) files.add(file);
      if (files.size < 2) return;
      // A word that has lost its option can contain a password.
      const names = [...files].map((file) => file.replace(/=.*/s, '=...'));
      report(command, `only one of the files ${names.join(', ')} is read; put all configs into one file`, true);
    });
}

/**
 * Warns of options in front of a command's name, which the command does not get. Refuses them if it would miss them:
 * `millrace -d DIR format` would format ./data. A start only warns, so that a node still finds the data that it has run with.
 */
function checkPlaceOfOptions(program: Command, command: Command, report: Report): void {
  const early = program.options.filter((option) => program.getOptionValueSource(option.attributeName()) === 'cli');
  if (command === program || early.length === 0) return;
  const names = early.map((option) => option.long).join(', ');
  const text = `options before the command have no effect; write ${names} after '${command.name()}'`;
  const isMissed = command.options.some(
    (own) => early.some(({ long }) => long === own.long) && command.getOptionValueSource(own.attributeName()) !== 'cli',
  );
  report(command, text, !isMissed || command.name() === DEFAULT_COMMAND.name);
}

/** Commands that were released without the check of values. They only warn, so that scripts keep working. */
const TAKES_ANY_VALUE = /^(?:start|dev|config|format|tune|log|leave|token|(?:quorum|cluster) status)\b/;

/**
 * Refuses an option that has taken the next option for its value, as after an unset variable: `--group $UNSET --deny` would
 * create an ACL that allows. Other values may begin with a dash, as ids in Base64 do.
 */
function checkValuesOfOptions(program: Command, command: Command, report: Report, args: readonly string[]): void {
  const name = command.parent === program ? command.name() : `${command.parent?.name()} ${command.name()}`;
  const onlyWarns = command === program || TAKES_ANY_VALUE.test(name);
  // The first list lacks `--help`, and the second the hidden options.
  const options = [...command.options, ...command.createHelp().visibleOptions(command)];
  for (let at = 0; at < args.length && args[at] !== '--'; at++) {
    const last = optionsIn(args[at]!, options).at(-1);
    if (!last?.option.required) continue;
    const { flag, option, rest } = last;
    if (flag === option.short && rest.startsWith('=') && !EQUALS_AS_SEPARATOR.has(flag + rest)) {
      report(
        command,
        `the = after ${flag} counts as part of its value; write ${flag} VALUE or ${option.long}=VALUE`,
        onlyWarns,
      );
    }
    const next = rest === '' ? flagOf(args[++at] ?? '', options) : undefined;
    if (next === undefined) continue;
    report(
      command,
      `${flag} has no value, because ${next} follows it; if that is the value, write ${option.long}=VALUE`,
      onlyWarns,
    );
  }
}

/** Any other lone `=` is probably what an unset variable has left of `-g=$GROUP`. */
const EQUALS_AS_SEPARATOR = new Set(['-K=', '-D=']);

/** Returns the option with which a word begins. A long one need not be known, because it may belong to another tool. */
function flagOf(word: string, known: readonly Option[]): string | undefined {
  if (BASE64_ID.test(word)) return undefined;
  return optionsIn(word, known)[0]?.flag ?? /^--(?:[a-z][a-z.-]*)?(?==|$)/.exec(word)?.[0];
}

/** An id of a cluster, a directory or a token can begin like a short option. */
const BASE64_ID = /^-\w[\w-]{19}[AQgw]$/;

/** Reads a word such as `--count=5` or `-en5` as commander does. Returns nothing unless all its options are known. */
function optionsIn(word: string, known: readonly Option[]): { flag: string; option: Option; rest: string }[] {
  const isLong = word.startsWith('--');
  const flag = isLong ? word.split('=')[0]! : word.slice(0, 2);
  const option = known.find(({ short, long }) => flag === short || flag === long);
  if (option === undefined) return [];
  if (isLong || option.required || word === flag) return [{ flag, option, rest: word.slice(flag.length) }];
  const joined = optionsIn(`-${word.slice(2)}`, known);
  return joined.length === 0 ? [] : [{ flag, option, rest: '' }, ...joined];
}
