import type { DynamicConfigs } from './dynamic_configs.ts';
import { findNodeKey } from './keys.ts';
import type { WrittenConfig } from './node_config.ts';
import { parseStoredValue } from './stored_value.ts';
import { InvalidValue, type ConfigValue } from './value.ts';

/**
 * Returns the value of a broker config that is in force, or null if there is no such config. For a secret from the
 * start file it returns the default, because secrets are not kept after the start.
 *
 * @param written the static configuration of the broker
 * @param dynamic the configs in the metadata that apply to the broker
 */
export function presentValue(
  name: string,
  written: readonly WrittenConfig[],
  { node, cluster }: DynamicConfigs,
): ConfigValue {
  const key = findNodeKey(name);
  if (key === null) return null;
  const atStart = written.find((setting) => setting.name === name)?.text;
  for (const text of [node.get(name), cluster.get(name), atStart, key.default]) {
    const value = typeof text === 'string' ? parseStoredValue(key, text) : null;
    if (value !== null && !(value instanceof InvalidValue)) return value;
  }
  return null;
}
