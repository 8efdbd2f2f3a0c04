import { ByteReader, OWN_ARRAY_ELEMENTS_MAX, type DecodeText } from '../base/bytes.ts';

/**
 * Returns a reader for the records of the metadata log and of coordinators. Only their size limits their arrays. A committed
 * record cannot be rejected any more, and Apache Kafka 4.3 commits longer arrays than a request may have here.
 */
export function storedRecordReader(decodeText: DecodeText): ByteReader {
  return new ByteReader(decodeText, OWN_ARRAY_ELEMENTS_MAX);
}
