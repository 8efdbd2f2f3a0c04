import type { Command } from 'commander';
import { isSameHost } from '../../admin/acl_hosts.ts';
import { aclsAfterDeletion, createAcls, deleteAcls, listAcls } from '../../admin/acls.ts';
import { AdminError, beforeChange, orFailure } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import type { Acl } from '../../admin/shapes/acls.ts';
import { countText } from '../../base/figures.ts';
import { quotedIfPadded } from '../../base/visible_text.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster, type Report, type Session } from '../common/cluster_command.ts';
import { FAILED } from '../common/command_result.ts';
import type { CommandContext } from '../common/entry.ts';
import { listing, type Column } from '../common/listing.ts';
import { aclsOf, addAclChoice, addRoles, bearingOn, namedBy, resourcesOf, type AclChoice } from './acl_choice.ts';

type Options = ParsedClientOptions & AclChoice & { readonly dryRun?: boolean; readonly yes?: boolean };

export function addAclVerbs(noun: Command, context: CommandContext): void {
  const list = noun.command('list').description('list all ACLs, or those that bear on a principal or a resource');
  addClientOptions(addAclChoice(list)).action((options: Options) =>
    withCluster(options, context, async (cluster) => {
      const all = await listAcls(cluster);
      const items = bearingOn(all.items, options);
      const text = listing(
        items,
        COLUMNS,
        all.total === 0 ? 'No ACLs. "millrace acl create" adds some.' : 'No ACL matches.',
      );
      return { text, facts: { ...all, items, total: items.length } };
    }),
  );

  const create = noun.command('create').description('allow or deny operations').addHelpText('after', CREATE_HELP);
  addClientOptions(addRoles(addAclChoice(create))).action((options: Options) =>
    withCluster(options, context, async (cluster) => {
      const { acls, warnings } = await createAcls(cluster, aclsOf(options));
      return {
        text: `${listing(acls, COLUMNS, '')}Created ${countText(acls.length, 'ACL')}.\n`,
        facts: { acls, warnings },
        warnings,
      };
    }),
  );

  const remove = noun
    .command('delete')
    .description('show the ACLs that match, and delete them')
    .addHelpText('after', DELETE_HELP);
  addRoles(addAclChoice(remove)).option('--dry-run', 'only show the ACLs that match');
  addClientOptions(addYesOption(remove)).action((options: Options) =>
    withCluster(options, context, (cluster, session) => deleteMatches(cluster, options, session)),
  );
}

/** Executes `millrace acl delete`. It looks twice, because the first list may come from a broker with old metadata. */
export async function deleteMatches(
  cluster: ClusterClient,
  options: Omit<Options, keyof ParsedClientOptions>,
  session: Pick<Session, 'confirm'>,
): Promise<Report> {
  const { items } = await beforeChange(listAcls(cluster), 'Alter on the cluster');
  const matches = namedBy(items, options);
  if (matches.length === 0) {
    const [spelling] = spellingWarnings(items, options);
    const advice = spelling === undefined ? lackingOptions(options) : [spelling];
    throw new AdminError('not-found', ['no ACL matches', ...advice].join('; '));
  }
  const text = listing(matches, COLUMNS, '');
  if (options.dryRun) {
    const warnings = spellingWarnings(items, options);
    return { text, facts: { acls: matches }, warnings, note: 'Nothing was changed.\n' };
  }
  await session.confirm(`Delete ${countText(matches.length, 'ACL')}?`, text);
  const { acls } = await deleteAcls(cluster, matches);
  const report = {
    text: `${options.yes ? listing(acls, COLUMNS, '') : ''}Deleted ${countText(acls.length, 'ACL')}.\n`,
    facts: { acls },
  };
  const others = await orFailure(aclsAfterDeletion(cluster, acls));
  if (others instanceof AdminError) {
    // Users may delete their own right to list ACLs.
    const exitCode = others.kind === 'denied' ? 0 : FAILED;
    return { ...report, warnings: [`cannot check whether more ACLs match: ${others.message}`], exitCode };
  }
  const missed = namedBy(others, options).length;
  const warnings = spellingWarnings(others, options);
  if (missed === 0) return { ...report, warnings };
  const warning = `missed ${countText(missed, 'ACL')} that the broker did not know at first; run the command again`;
  return { ...report, warnings: [warning, ...warnings], exitCode: FAILED };
}

/** Names the options with which a deletion could match other ACLs. */
function lackingOptions(choice: AclChoice): string[] {
  const { prefixed, deny, producer, consumer, host } = choice;
  // Without the name of a resource, prefixes match anyway.
  const hasName = resourcesOf(choice).some(({ resourceType }) => resourceType !== 'cluster');
  const advice = hasName && !prefixed ? ['prefixes need --prefixed'] : [];
  if (!deny) advice.push('denials need --deny');
  else if ((producer || consumer) && host === undefined) advice.push('denials for a single host need --host');
  return advice;
}

/** Names the ACLs that spell a chosen host differently. They stay, because a broker of Apache Kafka may need that spelling. */
function spellingWarnings(acls: readonly Acl[], choice: AclChoice): string[] {
  const { host: chosen = [] } = choice;
  return [...new Set(acls.map(({ host }) => host))]
    .filter((host) => !chosen.includes(host) && chosen.some((one) => isSameHost(one, host)))
    .filter((host) => namedBy(acls, { ...choice, host: [host] }).length > 0)
    .map((host) => `ACLs that write the same host as ${host} still apply; to delete them, use --host ${host}`);
}

const COLUMNS: readonly Column<Acl>[] = [
  ['principal', ({ principal }) => quotedIfPadded(principal)],
  ['permission', ({ permission }) => permission],
  ['operation', ({ operation }) => operation],
  ['resource', ({ resourceType }) => resourceType],
  ['name', ({ resourceName }) => quotedIfPadded(resourceName)],
  ['pattern', ({ pattern }) => pattern],
  ['host', ({ host }) => quotedIfPadded(host)],
];

const CREATE_HELP = `
Principals, operations, resources and hosts can be repeated. Each combination
becomes one ACL.

Examples:
  millrace acl create --principal shop --producer --topic orders
  millrace acl create --principal billing --consumer --topic orders --group billing
  millrace acl create --principal 'User:*' --deny --operation delete --topic audit. --prefixed`;

const DELETE_HELP = `
Names match exactly, so --topic orders leaves the ACLs for '*' and for prefixes.
Without --deny, only ACLs that allow are deleted.

Examples:
  millrace acl delete --principal shop --producer --topic orders
  millrace acl delete --principal billing --dry-run`;
