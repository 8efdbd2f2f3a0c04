import type { Uuid } from '../../../base/uuid.ts';
import { shortened } from '../../../base/visible_text.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { TopicNames } from '../topic_names.ts';
import type { Partitions } from './assignment.ts';
import { rejection, type Rejection } from './rejections.ts';
import type { GroupWrites } from './group_writes.ts';

/** Shares one description among the requests that wait for the log. While it is slow, a copy for each could fill the heap. */
export class Descriptions<Description> {
  readonly #writes: GroupWrites;
  readonly #waiting = new Map<string, ((result: Description | Rejection) => void)[]>();

  constructor(writes: GroupWrites) {
    this.#writes = writes;
  }

  /** Calls `describe` unless a request with the same key waits already. */
  respond(
    key: string,
    describe: () => Description | Rejection,
    answer: (result: Description | Rejection) => void,
  ): void {
    const answers = this.#waiting.get(key) ?? [];
    answers.push(answer);
    if (answers.length > 1) return;
    this.#waiting.set(key, answers);
    this.#writes.respond(describe(), (result) => {
      this.#waiting.delete(key);
      for (const one of answers) one(result);
    });
  }
}

/** Says why an id has no group of the type that was asked for. */
export function notFound(groupId: string, other: { readonly type: string } | undefined): Rejection {
  const why = other === undefined ? 'not found' : `is a ${other.type} group`;
  return rejection(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${shortened(groupId)} ${why}.`);
}

/** Leaves out deleted topics. */
export function withTopicNames(
  assignment: Partitions,
  topics: TopicNames,
): { topicPartitions: { topicId: Uuid; topicName: string; partitions: readonly number[] }[] } {
  const topicPartitions = [];
  for (const [topicId, partitions] of assignment) {
    const topicName = topics.byId(topicId)?.name;
    if (topicName !== undefined) topicPartitions.push({ topicId, topicName, partitions });
  }
  return { topicPartitions };
}
