import { ErrorCode } from '../../protocol/errors.ts';
import { notFound } from './assigned/descriptions.ts';
import type { describeGroupsResponse } from '../../protocol/schema/15_describe_groups.ts';
import type { Encodable } from '../../protocol/schema_language.ts';
import { errorAfterOtherWrites, storageErrorForClient } from '../client_errors.ts';
import type { RecordSink } from '../coordinator_state.ts';
import type { ClassicGroup } from './classic/classic_group.ts';
import { NO_BYTES } from './classic/classic_member.ts';
import type { GroupListing } from './group_listing.ts';
import type { GroupRecord } from './group_records.ts';
import type { GroupRegistry } from './group_registry.ts';
import type { OffsetCleanup } from './offset_cleanup.ts';
import type { ShareOffsets } from './share/share_offsets.ts';

type DescribedGroup = Encodable<typeof describeGroupsResponse>['groups'][number];

/** Executes the requests of administrators: ListGroups, DescribeGroups and DeleteGroups. */
export class GroupAdministration {
  readonly #groups: GroupRegistry;
  readonly #cleanup: OffsetCleanup;
  readonly #shareOffsets: ShareOffsets;
  readonly #records: RecordSink<GroupRecord>;

  constructor(
    groups: GroupRegistry,
    cleanup: OffsetCleanup,
    shareOffsets: ShareOffsets,
    records: RecordSink<GroupRecord>,
  ) {
    this.#shareOffsets = shareOffsets;
    this.#groups = groups;
    this.#cleanup = cleanup;
    this.#records = records;
  }

  list(listing: GroupListing): void {
    listing.add(this.#groups.allShown());
  }

  describe(groupId: string, apiVersion: number): DescribedGroup {
    const group = this.#groups.shown(groupId);
    if (group?.type === 'classic') return described(group);
    const isError = apiVersion >= NOT_FOUND_FROM;
    return {
      groupId,
      errorCode: isError ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.NONE,
      errorMessage: isError ? notFound(groupId, group).errorMessage : null,
      groupState: 'Dead',
      protocolType: '',
      protocolData: '',
      members: [],
    };
  }

  /** Removes a group without members, with all its offsets. */
  delete(groupId: string, answer: (errorCode: ErrorCode) => void): void {
    const group = this.#groups.get(groupId);
    if (group === undefined) {
      if (this.#groups.shown(groupId) === undefined) return answer(ErrorCode.GROUP_ID_NOT_FOUND);
      // The group is gone only if its removal is committed.
      return this.#records.afterWrites((errorCode) =>
        answer(errorCode === ErrorCode.NONE ? ErrorCode.GROUP_ID_NOT_FOUND : errorAfterOtherWrites(errorCode)),
      );
    }
    if (group.isBeingDeleted) return answer(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    if (!group.isEmpty) return answer(ErrorCode.NON_EMPTY_GROUP);
    const remove = (): void =>
      this.#cleanup.deleteGroup(group, (errorCode) => answer(storageErrorForClient(errorCode)));
    if (group.type !== 'share') return remove();
    this.#shareOffsets.deleteAll(group, (errorCode) => (errorCode === ErrorCode.NONE ? remove() : answer(errorCode)));
  }
}

function described(group: ClassicGroup): DescribedGroup {
  const isStable = group.phase === 'Stable';
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    groupId: group.id,
    groupState: group.phase,
    protocolType: group.protocolType ?? '',
    // Like Kafka, return the protocol and the metadata for it only while the group is stable.
    protocolData: isStable ? (group.protocol ?? '') : '',
    members: [...group.members.values()].map((member) => ({
      memberId: member.id,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: isStable ? member.metadataFor(group.protocol) : NO_BYTES,
      memberAssignment: member.assignment,
    })),
  };
}

/** First version in which a missing group is an error. Earlier versions only get a group in the state `Dead`. */
const NOT_FOUND_FROM = 6;
