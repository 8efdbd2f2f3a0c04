import type { ConfigKey } from './config_key.ts';
import type { BooleanKey, ListKey, NodeKeyName, NumberKey, TextKey } from './keys.ts';
import { DEFAULT_ORIGIN, type ConfigOrigin } from './origin.ts';
import type { ConfigValue } from './value.ts';
import { assert } from '../base/assert.ts';

/** One key with its value and origin. */
export interface StoredConfig {
  readonly key: ConfigKey;
  /** The value as written, with references to secrets resolved. Null if unset. */
  readonly text: string | null;
  readonly value: ConfigValue;
  /** True if the value is a password or contains a secret. It is then never shown. */
  readonly isSecret: boolean;
  readonly origin: ConfigOrigin;
}

/** The value of every key of a node. Each accessor accepts only the keys of its type. */
export class ConfigValues {
  private readonly settings: ReadonlyMap<string, StoredConfig>;
  /** Keys of the form `listener.name.<listener>.<key>`, by their full name. */
  private readonly listenerSettings: ReadonlyMap<string, StoredConfig>;

  constructor(settings: ReadonlyMap<string, StoredConfig>, listenerSettings: ReadonlyMap<string, StoredConfig>) {
    this.settings = settings;
    this.listenerSettings = listenerSettings;
  }

  /** Returns every key of the node, and the keys that are set for single listeners. */
  all(): Iterable<StoredConfig> {
    return [...this.settings.values(), ...this.listenerSettings.values()];
  }

  setting(name: NodeKeyName): StoredConfig {
    const setting = this.settings.get(name);
    assert(setting !== undefined, 'every key has an entry');
    return setting;
  }

  /** Whether the key was set explicitly, even if to its default. */
  isWritten(name: NodeKeyName): boolean {
    return this.setting(name).origin !== DEFAULT_ORIGIN;
  }

  number(name: NumberKey): number {
    const value = this.numberOrNull(name);
    assert(value !== null, 'the key has a default');
    return value;
  }

  numberOrNull(name: NumberKey): number | null {
    const { value } = this.setting(name);
    assert(value === null || typeof value === 'number', 'the key is a number');
    return value;
  }

  /** Returns null instead of the default. */
  numberIfWritten(name: NumberKey): number | null {
    return this.isWritten(name) ? this.number(name) : null;
  }

  boolean(name: BooleanKey): boolean {
    const { value } = this.setting(name);
    assert(typeof value === 'boolean', 'the key is a boolean with a default');
    return value;
  }

  text(name: TextKey): string {
    const value = this.textOrNull(name);
    assert(value !== null, 'the key has a default');
    return value;
  }

  textOrNull(name: TextKey): string | null {
    const { value } = this.setting(name);
    assert(value === null || typeof value === 'string', 'the key is text');
    return value;
  }

  list(name: ListKey): readonly string[] {
    return this.listOrNull(name) ?? [];
  }

  listOrNull(name: ListKey): readonly string[] | null {
    const { value } = this.setting(name);
    assert(value === null || Array.isArray(value), 'the key is a list');
    return value;
  }

  /**
   * Returns `listener.name.<listener>.<key>`, or null if it is not set. The listener's case is ignored.
   */
  listenerNumber(listener: string, key: NumberKey): number | null {
    const value = this.listenerSettings.get(`listener.name.${listener.toLowerCase()}.${key}`)?.value ?? null;
    assert(value === null || typeof value === 'number', 'the key is a number');
    return value;
  }
}
