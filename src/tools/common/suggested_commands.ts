import { shellWords } from '../../base/shell_words.ts';
import { visibleText } from '../../base/visible_text.ts';
import type { KeyValue } from './argument_parsers.ts';
import type { ClientOptions } from './client_arguments.ts';
import type { Output } from './output.ts';

/**
 * Returns an output that adds the user's connection options to each command that a message suggests. Pasted without them, the
 * command would go to another cluster. It works on the finished text, because `src/admin` and the brokers give advice too,
 * and know no options. JSON stays as it is.
 *
 * @param advisesOn 'stderr' if standard output lists names or values of users, which could read like a command
 */
export function withConnectionInAdvice(
  output: Output,
  client: () => ClientOptions,
  advisesOn: 'both' | 'stderr',
): Output {
  const completed = (text: string): string =>
    text.replace(SUGGESTED, (whole, command: string, flag = '', servers?: string) => {
      const options = client();
      const keepsServers = servers !== undefined && servers !== 'HOST:PORT';
      const words = connectionWords(keepsServers ? { ...options, servers: null } : options);
      if (words.length === 0) return whole;
      const rest = keepsServers ? whole.slice(command.length) : flag;
      return `${command} ${visibleText(shellWords(words))}${rest}`;
    });
  return {
    say: (text) => output.say(advisesOn === 'stderr' || client().output === 'json' ? text : completed(text)),
    complain: (text) => output.complain(completed(text)),
    get failure() {
      return output.failure ?? null;
    },
    terminal: (stream) => output.terminal?.(stream) ?? null,
  };
}

function connectionWords({ servers, profile, commandConfig, properties = [] }: ClientOptions): string[] {
  return [
    ...(servers === null ? [] : ['-b', servers]),
    ...(profile === undefined ? [] : ['--profile', profile]),
    ...(commandConfig === null ? [] : ['--command-config', commandConfig]),
    ...properties.flatMap(propertyWords),
  ];
}

/** Messages end up in logs, so a value that could be a secret is left for the user to fill in. */
function propertyWords([key, value]: KeyValue): string[] {
  if (HARMLESS_KEY.test(key)) return ['-X', `${key}=${value}`];
  return /^(?:ssl|sasl|millrace|config)\./.test(key) ? ['-X', `${key}=...`] : [];
}

const HARMLESS_KEY =
  /^(?:bootstrap\.\w+|metadata\.broker\.list|security\.protocol|sasl\.(?:mechanisms?|username|kerberos\.service\.name|[\w.]+\.client\.id)|ssl\.[\w.]+\.(?:location|type|algorithm))$/;

/** Patterns of the commands that ask a cluster. */
const COMMANDS = [
  '(?:topic|group|share|transaction|broker|user|acl|quota) [a-z]+(?:-[a-z]+)*',
  'cluster (?:status|info|health|quorum|voters (?:add|remove)|features|rebalance|reassign|elect|shrink)',
  'produce|consume|top|events|doctor|debug bundle|quorum status|admin set-passwords',
  // `token create` is advised by a node that cannot join, and must go to the cluster instead.
  'token (?:list|revoke)',
  // Without `--node`, the node at `-b` would leave.
  'leave(?= --node )',
];
/** Captures the command. If it has a `-b`, also the option in front of that, and its value. A line can be wrapped at any space. */
const SUGGESTED = new RegExp(
  `((?<![\\w./-])millrace (?:${COMMANDS.join('|')})(?![\\w-]| --help))(?:( --all| \\d+)? -b ([\\w.:[\\]-]+))?`.replaceAll(
    ' ',
    '\\s+',
  ),
  'g',
);
