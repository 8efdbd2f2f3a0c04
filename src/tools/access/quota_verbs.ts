import type { Command } from 'commander';
import { quotaWarnings } from '../../admin/access_warnings.ts';
import { AdminError, beforeChange } from '../../admin/admin_error.ts';
import { changeQuota, entityText, LIMITS, listQuotas, storedLimits, UNLIMITED } from '../../admin/quotas.ts';
import type { Quota, QuotaEntity } from '../../admin/shapes/quotas.ts';
import { countText, rateText } from '../../base/figures.ts';
import { visibleText } from '../../base/visible_text.ts';
import { byteSize, keyValues, single } from '../common/argument_parsers.ts';
import { mustBe } from '../common/commander_errors.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster } from '../common/cluster_command.ts';
import type { CommandContext } from '../common/entry.ts';
import { listing, type Column } from '../common/listing.ts';

type Options = ParsedClientOptions &
  QuotaEntity &
  Partial<Record<'defaultUser' | 'defaultClientId' | 'defaultIp', boolean>>;

export function addQuotaVerbs(noun: Command, context: CommandContext): void {
  addEntityOptions(noun.command('list').description('list the quotas')).action((options: Options) =>
    withCluster(options, context, async (cluster) => {
      const facts = await listQuotas(cluster, entityOf(options));
      const isFiltered = Object.values(entityOf(options)).some((name) => name !== undefined);
      return { text: isFiltered && facts.items.length === 0 ? NO_MATCH : quotasText(facts.items), facts };
    }),
  );

  const set = noun.command('set').description('set limits for a user, a client id, both, or an IP address');
  set.argument('<limit=value...>', LIMITS.join(', '), limitValues).addHelpText('after', SET_HELP);
  addEntityOptions(set).action((limits: Quota['limits'], options: Options) =>
    withCluster(options, context, async (cluster) => {
      const quota = { entity: requiredEntity(options), limits };
      refuseEmptyNames(quota.entity);
      return {
        facts: await changeQuota(cluster, quota),
        warnings: quotaWarnings(quota.entity),
        text: `${quotasText([quota])}Set ${countText(Object.keys(limits).length, 'limit')}.\n`,
      };
    }),
  );

  const remove = noun.command('delete').description('delete limits');
  remove.addArgument(remove.createArgument('[limits...]', 'all if left out').choices(LIMITS));
  addYesOption(addEntityOptions(remove)).action((named: string[], options: Options) =>
    withCluster(options, context, async (cluster, session) => {
      const entity = requiredEntity(options);
      const whose = entityText(entity);
      const present = await beforeChange(storedLimits(cluster, entity), 'AlterConfigs on the cluster');
      const absent = named.find((key) => present?.[key] === undefined);
      if (present === undefined || absent !== undefined) {
        throw new AdminError('not-found', `${whose} has no ${absent ?? 'quota'}`);
      }
      const chosen = Object.entries(present).filter(([key]) => named.length === 0 || named.includes(key));
      const what = `${countText(chosen.length, 'limit')} of ${whose}`;
      await session.confirm(`Delete ${what}?`, quotasText([{ entity, limits: Object.fromEntries(chosen) }]));
      const limits = Object.fromEntries(chosen.map(([key]) => [key, null]));
      return { facts: await changeQuota(cluster, { entity, limits }), text: `Deleted ${visibleText(what)}.\n` };
    }),
  );
}

function addEntityOptions(verb: Command): Command {
  verb
    .option('--user <name>', 'a user', single(String))
    .addOption(verb.createOption('--default-user', 'each user without a quota of its own').conflicts('user'))
    .option('--client-id <id>', 'a client id', single(String))
    .addOption(
      verb.createOption('--default-client-id', 'each client id without a quota of its own').conflicts('clientId'),
    )
    .option('--ip <address>', 'an IP address', single(String))
    .addOption(verb.createOption('--default-ip', 'each address without a quota of its own').conflicts('ip'));
  return addClientOptions(verb);
}

function entityOf({ user, clientId, ip, defaultUser, defaultClientId, defaultIp }: Options): QuotaEntity {
  return { user: defaultUser ? null : user, clientId: defaultClientId ? null : clientId, ip: defaultIp ? null : ip };
}

function requiredEntity(options: Options): QuotaEntity {
  const entity = entityOf(options);
  if (entityText(entity) !== '') return entity;
  throw new AdminError(
    'invalid',
    'say whose quota it is, with --user, --client-id, --ip or an option such as --default-user',
  );
}

/** A broker advises to leave an empty name out, but here the default entity has an option of its own. */
function refuseEmptyNames({ user, clientId, ip }: QuotaEntity): void {
  for (const [option, name] of Object.entries({ user, 'client-id': clientId, ip })) {
    if (name !== '') continue;
    throw new AdminError('invalid', `--${option} is empty; give a name, or use --default-${option} for the default`);
  }
}

function limitValues(text: string, before: Quota['limits'] = {}): Quota['limits'] {
  const [key, written] = keyValues(text)[0]!;
  if (!LIMITS.includes(key)) mustBe(`a value for one of ${LIMITS.join(', ')}`);
  const number = key === 'request_percentage' ? written.replace(/%$/, '') : written;
  const value = isOfBytes(key) ? byteSize(written.replace(/\/s$/, '')) : Number(number);
  return { ...before, [key]: value > 0 && value < Infinity ? value : mustBe('a number above 0') };
}

function quotasText(quotas: readonly Quota[]): string {
  const rows = quotas.flatMap(({ entity, limits }) =>
    Object.entries(limits).map(([key, value]) => ({ entity, key, value })),
  );
  return listing(rows, COLUMNS, 'No quotas. "millrace quota set" adds one.');
}

function valueText(key: string, value: number): string {
  if (value === UNLIMITED) return 'unlimited';
  return isOfBytes(key) ? `${value} (${rateText(value, 'bytes')})` : String(value);
}

const isOfBytes = (key: string): boolean => key.endsWith('_byte_rate');

const COLUMNS: readonly Column<{ entity: QuotaEntity; key: string; value: number }>[] = [
  ['for', ({ entity }) => entityText(entity)],
  ['limit', ({ key }) => key],
  ['value', ({ key, value }) => valueText(key, value)],
];

const SET_HELP = `
Rates are per second and broker. That of mutations is for the whole cluster.

Examples:
  millrace quota set --user shop producer_byte_rate=10MiB consumer_byte_rate=20MiB
  millrace quota set --default-ip connection_creation_rate=50`;

const NO_MATCH = 'No quota matches, but a default can still apply. "millrace quota list" shows all.\n';
