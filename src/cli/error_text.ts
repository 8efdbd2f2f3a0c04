import { findNodeKey } from '../config/keys.ts';

/**
 * Rewrites an error message of commander as one sentence. Commander puts suggestions on a line of their own, and
 * reports an unknown command as a superfluous argument. It also repeats values, which may be passwords.
 */
export function asSentence(text: string): string {
  return text
    .replace(/^error: too many arguments\. Expected 0 .* got \d+: (.*)\.\n$/, (_, words: string) =>
      unknownCommand(words),
    )
    .replace(/^error: unknown option '--([\w.]+)(?:=.*)?'\n/, (whole, name: string) =>
      findNodeKey(name) === null
        ? whole
        : `error: '${name}' is a key of the configuration; use --override ${name}=VALUE\n`,
    )
    .replace(/^(error: unknown option '[^=]*)=.*'/s, "$1'")
    .replace(/( argument '[\w.-]*)[^\w.'-].*(' is invalid\. It must be key=value)/s, '$1…$2')
    .replace(/^(error: unknown option '.*')\n$/, '$1; --help lists the options\n')
    .replace(/^error: /, 'millrace: ')
    .replace(/\n\((.*)\)/, ' ($1)');
}

function unknownCommand(words: string): string {
  const [command] = words.split(', ');
  return /[./]/.test(command!)
    ? `error: unknown command '${command}'; to start with a configuration file, use --config\n`
    : `error: unknown command '${command}'; see millrace --help\n`;
}
