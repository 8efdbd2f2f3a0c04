import { ByteWriter } from '../../base/bytes.ts';
import type { Kernels } from '../../port/kernels.ts';
import { LEGACY_TIMESTAMP_AT } from '../../protocol/legacy_message.ts';
import { CODEC_MASK, CODEC_NONE, LOG_APPEND_TIME_BIT, setInt64At } from '../../protocol/record_batch.ts';
import { legacyAttributes, legacyCrcAt, legacyCrcStart } from '../batch_header.ts';
import type { Decompressor } from '../decompressor.ts';
import { crc32 } from '../legacy_crc.ts';
import { visitLegacyMessages, type LegacyMessage } from '../legacy_messages.ts';
import type { BatchFate } from './batch_filter.ts';

/**
 * Removes messages of magic 0 and 1. If some messages of a compressed one must go, the others are written without
 * compression, because then nothing else about them changes. Tombstones stay for ever: these formats have no place for
 * a delete horizon.
 */
export class LegacyFilter {
  /** The messages that take the place of the old one after 'changed'. Valid until the next call. */
  readonly output: ByteWriter;
  readonly #decompressor: Decompressor;

  constructor(kernels: Kernels, decompressor: Decompressor) {
    this.#decompressor = decompressor;
    this.output = new ByteWriter((text) => kernels.encodeText(text));
  }

  /** Decides about the message at `at`. `stays` is asked for each message, the compressed ones included. */
  filter(bytes: Uint8Array, view: DataView, at: number, stays: (message: LegacyMessage) => boolean): BatchFate {
    this.output.clear();
    const attributes = legacyAttributes(view, at);
    const isPacked = (attributes & CODEC_MASK) !== CODEC_NONE;
    const isAppendTime = (attributes & LOG_APPEND_TIME_BIT) !== 0;
    let all = 0;
    let left = 0;
    const isSound = visitLegacyMessages(view, bytes, at, this.#decompressor, (message) => {
      all++;
      if (!stays(message)) return true;
      left++;
      if (isPacked) this.#put(message, isAppendTime);
      return true;
    });
    if (!isSound || all === 0) return 'damaged';
    return left === all ? 'same' : left === 0 ? 'removed' : 'changed';
  }

  /** Writes an inner message as one of its own. With log-append time, it takes over the outer timestamp. */
  #put({ bytes, start, valueEnd, offset, timestamp }: LegacyMessage, isAppendTime: boolean): void {
    const { output } = this;
    const at = output.position;
    output.raw(bytes.subarray(start, valueEnd));
    setInt64At(output.view, at, offset);
    if (!isAppendTime) return;
    setInt64At(output.view, at + LEGACY_TIMESTAMP_AT, timestamp);
    const attributesAt = at + legacyCrcStart + 1;
    output.view.setUint8(attributesAt, output.view.getUint8(attributesAt) | LOG_APPEND_TIME_BIT);
    output.view.setUint32(at + legacyCrcAt, crc32(output.bytes, at + legacyCrcStart, output.position, 0));
  }
}
