import type { RecordErrors } from '../../partition/record_errors.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { insertDetails, patchProducePartition, type PartitionDetails } from '../../protocol/produce_response.ts';
import { endpointsOf } from '../current_leaders.ts';
import type { ApiHost } from '../host.ts';
import type { Request } from '../request.ts';

/** Writes the outcome of one partition into the template of a Produce response. `at` is the partition's place there. */
export function noteOutcome(
  request: Request,
  at: number,
  errorCode: number,
  baseOffset: number,
  logAppendTimeMs: number,
  logStartOffset: number,
): void {
  if (errorCode !== ErrorCode.NONE && request.silent) {
    if (request.origin.isCut !== true) request.closes = true;
    request.origin.rejectedWithoutAcks?.(errorCode);
  }
  // Like Kafka, states the log start offset only if the error is about the records.
  const hasLogStart = errorCode === ErrorCode.NONE || !WITHOUT_LOG_START.has(errorCode);
  patchProducePartition(
    request.response.view,
    at,
    request.apiVersion,
    errorCode,
    baseOffset,
    logAppendTimeMs,
    hasLogStart ? logStartOffset : -1,
  );
}

export function noteDetails(request: Request, details: PartitionDetails): void {
  (request.details ??= []).push(details);
}

/** Says why a batch was rejected, unless the response has enough such texts. */
export function noteMessage(request: Request, host: ApiHost, at: number, message: string): void {
  if (host.holdErrorTexts(request, 1) === 0) return;
  noteDetails(request, { place: at, message, records: [], leader: null });
}

/** Names the records because of which a batch was rejected, as far as the response has space for their texts. */
export function noteRecordErrors(
  request: Request,
  host: ApiHost,
  at: number,
  errorCode: number,
  errors: RecordErrors,
): void {
  const length = host.holdErrorTexts(request, errors.count);
  if (length === 0) return;
  const records = Array.from({ length }, (_, index) => ({
    batchIndex: errors.indexAt(index),
    message: RECORD_ERROR_MESSAGES[errors.errorAt(index)],
  }));
  const what = errorCode === ErrorCode.INVALID_TIMESTAMP ? 'the timestamps of ' : '';
  const message = `the batch was refused because of ${what}${errors.count} of its records`;
  noteDetails(request, { place: at, message, records, leader: null });
}

/** Inserts the details into the response, and sends it. */
export function completeProduce(request: Request, host: ApiHost): void {
  const { details } = request;
  if (details !== null) {
    const leaderIds = new Set(details.flatMap(({ leader }) => leader?.id ?? []));
    insertDetails(request.response, request.apiVersion, details, endpointsOf(leaderIds, request, host));
    request.details = null;
  }
  host.complete(request);
}

const RECORD_ERROR_MESSAGES = {
  'no key': 'a record of a compacted topic must have a key',
  time: "the record's timestamp is further from the broker's clock than message.timestamp.before.max.ms or message.timestamp.after.max.ms allow",
} as const;

const WITHOUT_LOG_START: ReadonlySet<number> = new Set([
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);
