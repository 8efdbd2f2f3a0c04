import type { NodeKeyName } from './keys.ts';
import { quoted } from './value.ts';
import type { StoredConfig, ConfigValues } from './values.ts';

/** Errors and warnings about a configuration. Each is a complete sentence. */
export interface ConfigFindings {
  /** If there is any error, the node does not start. */
  readonly errors: string[];
  readonly warnings: string[];
}

/** Returns the beginning of a message, such as "listeners = PLAINTEXT://:x (server.properties:3)". */
export function nameSetting(setting: StoredConfig): string {
  const { key, text, origin } = setting;
  if (text === null) return `${key.name} (not set)`;
  // Each element of a long list can have its own message.
  return `${key.name} = ${shownText(quoted(text), setting.isSecret)} (${origin.place})`;
}

/**
 * Returns the value, or asterisks if it is secret. An empty value stays empty, because asterisks would hide that mistake.
 * If lines have run together, the value can also contain a secret.
 */
export function shownText(text: string, isSecret: boolean): string {
  if (text === '') return text;
  return isSecret ? '******' : text.replace(/((?:password|secret|jaas\.config)\s*=).*/is, '$1******');
}

/** Collects errors and warnings, so that the user sees all of them at once. */
export class Findings implements ConfigFindings {
  readonly errors: string[] = [];
  readonly warnings: string[] = [];

  /** @param requirement completes the sentence "listeners = … (server.properties:3) …" */
  error(values: ConfigValues, name: NodeKeyName, requirement: string): void {
    this.errors.push(`${nameSetting(values.setting(name))} ${requirement}`);
  }

  warn(values: ConfigValues, name: NodeKeyName, remark: string): void {
    this.warnings.push(`${nameSetting(values.setting(name))} ${remark}`);
  }
}
