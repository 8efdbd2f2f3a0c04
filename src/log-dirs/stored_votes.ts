/** What a tool that starts several nodes reads and changes about their votes, while none of them runs. */
import { replaceFile } from '../log/atomic_file.ts';
import { METADATA_TOPIC_DIRECTORY } from '../metadata/metadata_topic.ts';
import { readQuorumState } from '../metadata/quorum_state.ts';
import type { DiskError } from '../port/disk.ts';
import type { StoragePorts } from './storage_ports.ts';
import { REJOINING_MARK_NAME } from './unknown_broker.ts';

/** Returns the ids in `controller.quorum.voters` at the node's last election, or none. Its start reports a damaged file. */
export function storedVoters({ disk, kernels }: StoragePorts, dataDirectory: string): readonly number[] {
  const state = readQuorumState(disk, kernels, `${dataDirectory}/${METADATA_TOPIC_DIRECTORY}`);
  return typeof state === 'string' ? [] : (state?.voterIds ?? []);
}

/** Keeps a controller that was formatted again from voting until it has the metadata. It could elect a node that lacks records. */
export function withholdVote({ disk }: StoragePorts, dataDirectory: string): DiskError | null {
  return replaceFile(disk, `${dataDirectory}/${METADATA_TOPIC_DIRECTORY}/${REJOINING_MARK_NAME}`, new Uint8Array(0));
}
