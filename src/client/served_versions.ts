import { apiOf, isOwnApi, type ApiKey } from '../protocol/api_keys.ts';
import type { ApiVersionsResponse } from '../protocol/schema/18_api_versions.ts';

/**
 * How a client greets a server.
 *
 * - `node`: names its software in version 3 of ApiVersions, which every Kafka since 2.4 knows. Millrace then lists its
 *   own APIs on every listener.
 * - `tool`: uses version 0, which every server knows. A listener for clients then lists none of Millrace's own APIs,
 *   but serves those of the commands. So a tool tries them.
 */
export type ClientRole = 'node' | 'tool';

/** The versions of each API that a server has listed in its response to ApiVersions. */
export class ServedVersions {
  readonly #listed: ReadonlyMap<number, ApiVersionsResponse['apiKeys'][number]>;
  readonly #role: ClientRole;

  constructor(listed: ApiVersionsResponse['apiKeys'], role: ClientRole) {
    this.#listed = new Map(listed.map((api) => [api.apiKey, api]));
    this.#role = role;
  }

  /** Whether the server lists one of Millrace's own APIs. Only a `node` can rely on that. */
  get isMillrace(): boolean {
    return [...this.#listed.keys()].some(isOwnApi);
  }

  /** Whether the server says that it knows this API. */
  lists(apiKey: ApiKey): boolean {
    return this.#listed.has(apiKey);
  }

  /** Returns the highest stable version that both sides know and that is within the limits, or null. */
  highest(apiKey: ApiKey, minVersion?: number, maxVersion = Infinity): number | null {
    const ours = apiOf(apiKey)!;
    const lowest = minVersion ?? ours.minVersion;
    const theirs = this.#listed.get(apiKey);
    if (theirs === undefined) return this.#role === 'tool' && isOwnApi(apiKey) ? lowest : null;
    const version = Math.min(ours.maxStableVersion, theirs.maxVersion, maxVersion);
    return version < Math.max(lowest, theirs.minVersion) ? null : version;
  }
}
