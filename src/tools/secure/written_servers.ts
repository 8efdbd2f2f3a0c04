import { addressText, isEveryAddress } from '../../config/address.ts';
import { parseEndpoint } from '../../config/listeners.ts';
import type { ConfigValues } from '../../config/values.ts';

/**
 * Returns the node's listeners for clients, or null if its configuration names none. A default does not count, because
 * the node may have got `--host` or `--port`. Its directory has only the address for other nodes.
 */
export function writtenServersOf(values: ConfigValues): string | null {
  if (!values.isWritten('listeners') || values.setting('listeners').origin.place.startsWith('derived')) return null;
  const written = values.list('controller.listener.names').map((name) => name.toUpperCase());
  const ofControllers = written.length > 0 ? written : ['CONTROLLER'];
  const servers = values
    .list('listeners')
    .flatMap((listener) => parseEndpoint(listener) ?? [])
    .filter(({ name, port }) => port > 0 && !ofControllers.includes(name))
    .map(({ host, port }) => addressText({ host: isEveryAddress(host) ? '127.0.0.1' : host, port }));
  return servers.length > 0 ? servers.join(',') : null;
}
