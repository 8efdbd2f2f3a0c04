import { hasImageListeners, MOUNTED_FILE } from '../../config/image.ts';
import { SECURITY_PROTOCOLS, type NodeConfig } from '../../config/node_config.ts';
import type { ClusterImage } from '../../metadata/cluster_image.ts';

/**
 * Returns why the node must not start, or null. The image finds a volume by itself, and by default serves it to everybody. If the
 * broker last registered with TLS or logins, its start file has probably gone missing.
 */
export function findLostProtection(config: NodeConfig, { brokers }: Pick<ClusterImage, 'brokers'>): string | null {
  if (config.hasStartFile || !hasImageListeners(config)) return null;
  if (config.listeners.some(({ securityProtocol }) => securityProtocol !== 'PLAINTEXT')) return null;
  const secured = brokers
    .get(config.nodeId)
    ?.endpoints.find(({ securityProtocol }) => SECURITY_PROTOCOLS[securityProtocol] !== 'PLAINTEXT');
  if (secured === undefined) return null;
  return (
    `This node last ran with ${SECURITY_PROTOCOLS[secured.securityProtocol]} on its listener ${secured.name}. Now it has no start ` +
    `file, and would serve its records to everybody. Mount the file as ${MOUNTED_FILE}, or name it with ` +
    '--config. To open the node on purpose, set KAFKA_LISTENERS.'
  );
}
