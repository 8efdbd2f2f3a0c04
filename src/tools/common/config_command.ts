import type { Command } from 'commander';
import { AdminError } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { alterConfigs } from '../../admin/config_changes.ts';
import { ownerText, type ConfigOwner } from '../../admin/configs.ts';
import type { ChangedConfigs, ConfigEntry } from '../../admin/shapes/configs.ts';
import { visibleText } from '../../base/visible_text.ts';
import { keyValues, repeated, type KeyValue } from './argument_parsers.ts';
import type { Report, Session } from './cluster_command.ts';
import { warningText } from './command_result.ts';
import { listing } from './listing.ts';
import { listOf } from './text_table.ts';

export interface ConfigOptions {
  readonly set?: KeyValue[];
  readonly unset?: string[];
  readonly dryRun?: boolean;
}

export function addConfigOptions(command: Command): Command {
  return command
    .option('--set <key=value>', 'set a config; may be repeated', keyValues)
    .option('--unset <key>', 'return a config to its default; may be repeated', repeated);
}

export async function changeConfigs(
  cluster: ClusterClient,
  owner: ConfigOwner,
  { set = [], unset, dryRun }: ConfigOptions,
  session?: Session,
): Promise<Report & { readonly facts: ChangedConfigs }> {
  const facts = await alterConfigs(cluster, owner, { set: configsOf(set), unset, dryRun }, async (dangers) => {
    await session?.confirm('Change the configs anyway?', dangers.map(warningText).join(''));
  });
  const changed = [...facts.set, ...facts.unset.filter((name) => !facts.kept.includes(name))];
  const names = changed.length === 0 ? 'no config' : visibleText(listOf(changed));
  return {
    text: `${dryRun ? 'Would change' : 'Changed'} ${names} of ${visibleText(ownerText(owner))}.\n`,
    facts,
    warnings: facts.warnings,
  };
}

/** Throws if a config has two values. With only the last one, retention could delete what the first was to keep. */
export function configsOf(given: readonly KeyValue[]): Record<string, string> {
  const configs = Object.fromEntries(given);
  const overridden = given.find(([name, value]) => configs[name] !== value);
  if (overridden === undefined) return configs;
  throw new AdminError('invalid', `${overridden[0]} has two values; give it once, and write a list with commas`);
}

export function configsText(configs: readonly ConfigEntry[] | null, showsDefaults = false): string {
  if (configs === null) return 'You lack the permission DescribeConfigs, so no configs are shown.\n';
  return listing(
    configs.filter(({ source }) => showsDefaults || source !== 'default'),
    [
      ['config', ({ name }) => name],
      ['source', ({ source }) => source],
      ['value', ({ value, isSensitive }) => (isSensitive ? '(hidden)' : value)],
    ],
    'All configs have their defaults; --all-configs shows them.',
  );
}
