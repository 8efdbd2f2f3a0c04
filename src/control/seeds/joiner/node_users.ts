import type { LinksConfig } from '../../../config/node_config.ts';
import { usesDelegationToken } from '../../../config/sasl_config.ts';
import type { StoragePorts } from '../../../log-dirs/storage_ports.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import type { Digests } from '../../../port/digests.ts';
import { newSalt, saltPassword, SCRAM_MECHANISMS, scramCredentialRecord } from '../../../security/scram_credential.ts';

export type FormattingPorts = StoragePorts & { readonly digests: Digests };

/**
 * Returns the SCRAM users with which the founder of a cluster logs in to other nodes, for the first records of the metadata.
 * A cluster that forms by seeds has no `millrace format --add-scram`, and without these users no second node could join.
 */
export function nodeUserRecords({ digests, entropy, kernels }: FormattingPorts, links: LinksConfig): MetadataRecord[] {
  // If both links have the same user, the later record counts. Joining needs the link to the controllers.
  return [links.toBrokers, links.toControllers].flatMap(({ login }) => {
    const mechanism = SCRAM_MECHANISMS.find(({ name }) => name === login?.name);
    if (login === null || mechanism === undefined || usesDelegationToken(login)) return [];
    const password = kernels.encodeText(login.options.get('password')!);
    const salted = saltPassword(digests, mechanism, password, newSalt(entropy), mechanism.iterationsMin);
    return scramCredentialRecord(digests, login.options.get('username')!, salted);
  });
}
