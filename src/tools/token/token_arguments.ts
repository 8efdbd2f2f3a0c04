import type { Command } from 'commander';
import { isUuid, ZERO_UUID, type Uuid } from '../../base/uuid.ts';
import {
  addExplicitClientOptions,
  clientOptionsOf,
  type ClientOptions,
  type ParsedClientOptions,
} from '../common/client_arguments.ts';
import { exitWithTwo, throwing } from '../common/commander_errors.ts';
import { WrongArgument } from '../common/wrong_argument.ts';

/** What shall be done with the join tokens of a cluster. */
export type TokenCommand =
  | {
      readonly kind: 'create token';
      readonly role: TokenRole;
      readonly lifetimeMs: number;
      readonly isReusable: boolean;
      readonly description: string;
      /** The metadata directory of a controller that may become a voter without joining. */
      readonly voterDirectory?: Uuid;
    }
  | { readonly kind: 'list tokens' }
  | { readonly kind: 'revoke token'; readonly tokenId: string };

const TOKEN_ROLES = ['any', 'broker', 'controller'] as const;
export type TokenRole = (typeof TOKEN_ROLES)[number];

export interface TokenRequest {
  readonly command: TokenCommand;
  readonly client: ClientOptions;
}

const TOKEN_HELP = `
A node with a token can join without knowing millrace.cluster.secret. The command prints the token once, and nobody can read
it again.

On a node that has the secret, the command needs nothing more. Elsewhere it needs the secret: in MILLRACE_CLUSTER_SECRET, or
as millrace.cluster.secret in the file of --command-config. With --secure or ACLs, it must also log in as a super user.

Examples:
  millrace token create                       for one node that joins within a day
  MILLRACE_JOIN_TOKEN=... millrace --seeds kafka1:9093
                                              join with it
`;

/** Adds `create`, `list` and `revoke` to `millrace token`. */
export function addTokenVerbs(token: Command, run: (request: TokenRequest) => Promise<void>): void {
  const act = (command: TokenCommand, options: ParsedClientOptions): Promise<void> =>
    run({ command, client: clientOptionsOf(options) });
  token.exitOverride(exitWithTwo);
  const create = token.command('create');
  addExplicitClientOptions(create)
    .description('create a token and print it')
    .option(
      '--ttl <duration>',
      'how long the token is valid, such as 30m, 12h or 7d, and at most 365d (default: 24h)',
      throwing(parseTime),
    )
    .option('--reusable', 'let several nodes join with it')
    .addOption(create.createOption('--role <role>', 'what the node may be').choices(TOKEN_ROLES).default('any'))
    .option('--description <text>', 'a note for the list of tokens', '')
    .option(
      '--voter-directory <id>',
      'let the controller with this directory.id become a voter without joining',
      throwing(parseDirectoryId),
    )
    .addHelpText('after', TOKEN_HELP)
    .action((options: ParsedClientOptions & ParsedTokenOptions) => {
      const { role, ttl, reusable, description, voterDirectory } = options;
      if (role === 'broker' && voterDirectory !== undefined) {
        create.error('error: --voter-directory cannot be used with --role broker, because only controllers vote');
      }
      const wish = { role, lifetimeMs: ttl ?? DAY_MS, isReusable: reusable === true, description };
      return act({ kind: 'create token', ...wish, ...(voterDirectory !== undefined && { voterDirectory }) }, options);
    });
  addExplicitClientOptions(token.command('list'))
    .description('list the tokens that have not expired, without their secrets')
    .action((options: ParsedClientOptions) => act({ kind: 'list tokens' }, options));
  addExplicitClientOptions(token.command('revoke <id>'))
    .description('make a token invalid; nodes that have joined with it stay')
    // A whole token is its id, a dot and its secret. The secret must not be sent.
    .action((id: string, options: ParsedClientOptions) =>
      act({ kind: 'revoke token', tokenId: id.split('.')[0]! }, options),
    );
}

/** The options of `millrace token create` as commander returns them. */
interface ParsedTokenOptions {
  readonly role: TokenRole;
  readonly ttl?: number;
  readonly reusable?: boolean;
  readonly description: string;
  readonly voterDirectory?: Uuid;
}

function parseDirectoryId(text: string): Uuid | WrongArgument {
  if (isUuid(text) && text !== ZERO_UUID) return text;
  return new WrongArgument("It must be the directory.id in meta.properties of the controller's metadata directory.");
}

const DAY_MS = 86_400_000;
const UNITS_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS };

/** Returns a duration in milliseconds. */
function parseTime(text: string): number | WrongArgument {
  const [, count, unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  const wrong = new WrongArgument('It must be a number with a unit, such as 30m, 12h or 7d, and at most 365d.');
  const durationMs = Number(count) * UNITS_MS[unit]!;
  return durationMs > 0 && durationMs <= 365 * DAY_MS ? durationMs : wrong;
}
