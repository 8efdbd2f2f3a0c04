import type { Command } from 'commander';
import { beforeChange } from '../../admin/admin_error.ts';
import type { ScramUser } from '../../admin/shapes/users.ts';
import {
  deleteUser,
  existingUser,
  findUser,
  listUsers,
  setPassword,
  TO_CHANGE_USERS,
  userExists,
} from '../../admin/users.ts';
import { quotedIfPadded, visibleText } from '../../base/visible_text.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster } from '../common/cluster_command.ts';
import { warningText } from '../common/command_result.ts';
import type { CommandContext } from '../common/entry.ts';
import { listing, type Column } from '../common/listing.ts';
import { passwordStdinOption, readPassword } from '../common/password_input.ts';

type Options = ParsedClientOptions & { readonly passwordFile?: string };

export function addUserVerbs(noun: Command, context: CommandContext): void {
  addClientOptions(noun.command('list').description('list the users')).action((options: Options) =>
    withCluster(options, context, async (cluster) => {
      const facts = await listUsers(cluster);
      return { text: listing(facts.items, COLUMNS, 'No SCRAM users. "millrace user create NAME" adds one.'), facts };
    }),
  );

  const create = noun.command('create <name>').description('create a user for SCRAM-SHA-256 and SCRAM-SHA-512');
  addPasswordOptions(create).action((name: string, options: Options) =>
    withCluster(options, context, async (cluster, { output }) => {
      if ((await beforeChange(findUser(cluster, name), TO_CHANGE_USERS)) !== null) throw userExists(name);
      const password = await readPassword(options.passwordFile, output);
      const facts = await setPassword(cluster, name, password, { mustBeNew: true });
      return { text: `Created user ${visibleText(name)}.\n`, facts, warnings: facts.warnings };
    }),
  );

  const replace = noun.command('set-password <name>').description('replace the password of a user');
  replace.addHelpText('after', REPLACE_HELP);
  addPasswordOptions(replace).action((name: string, options: Options) =>
    withCluster(options, context, async (cluster, { output }) => {
      await beforeChange(existingUser(cluster, name), TO_CHANGE_USERS);
      const password = await readPassword(options.passwordFile, output);
      const facts = await setPassword(cluster, name, password, { mustExist: true });
      return { text: `The password of ${visibleText(name)} is set.\n`, facts, warnings: facts.warnings };
    }),
  );

  const remove = noun.command('delete <name>').description('delete a user, but not its ACLs and quotas');
  addClientOptions(addYesOption(remove)).action((name: string, options: Options) =>
    withCluster(options, context, async (cluster, session) => {
      await beforeChange(existingUser(cluster, name), TO_CHANGE_USERS);
      if (cluster.options.link.login?.user === name) session.output.complain(warningText(OWN_USER));
      await session.confirm(`Delete user ${name}, who then cannot log in with a password?`);
      return {
        facts: await deleteUser(cluster, name),
        text: `Deleted user ${visibleText(name)}. Its ACLs, quotas, delegation tokens and open connections stay.\n`,
      };
    }),
  );
}

function addPasswordOptions(verb: Command): Command {
  return addClientOptions(
    verb
      .option('--password-file <file>', 'a file with the password (default: ask, or read standard input)')
      .addOption(passwordStdinOption(verb))
      // Commander's own error would repeat the second word, which is often the password.
      .allowExcessArguments()
      .hook('preAction', () => {
        if (verb.args.length > 1) verb.error(`error: give only the name; ${PASSWORD_ADVICE}`);
      }),
  );
}

const OWN_USER = 'you are logged in as this user; without another login, you cannot undo its deletion';
const PASSWORD_ADVICE = 'the command asks for the password, or reads it from standard input or --password-file';

const COLUMNS: readonly Column<ScramUser>[] = [
  ['user', ({ name }) => quotedIfPadded(name)],
  ['mechanisms', ({ credentials }) => credentials.map(({ mechanism }) => mechanism)],
  ['iterations', ({ credentials }) => credentials.map(({ iterations }) => iterations)],
];

const REPLACE_HELP = `
If nodes log in as this user, writes can stall until you have restarted them with the new password.
docs/links.md has a way without that.
`;
