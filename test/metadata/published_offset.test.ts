import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PublishedOffset, publishedOffsetBytes } from '../../src/metadata/published_offset.ts';
import { explore } from '../shared-memory/explorer.ts';

test('the published offset holds offsets above 2^32, and its version changes with each update', () => {
  const memory = new SharedArrayBuffer(publishedOffsetBytes(2));
  const [writer, reader] = [new PublishedOffset(memory), new PublishedOffset(memory)];
  assert.equal(reader.published()?.start, null, 'nothing is announced yet');
  let { version, announcement: before } = reader;
  for (const offset of [0, 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 40 + 12345]) {
    const snapshot = offset === 0 ? null : { endOffset: offset - 1, epoch: 7 };
    const start = { snapshot, segmentBaseOffset: offset, segmentPosition: 3 * offset };
    writer.announce(start, offset);
    const { announcement } = reader;
    assert.deepEqual(reader.published(), { committed: offset, announcement, start });
    assert.notEqual(reader.version, version);
    assert.notEqual(announcement, before);
    before = announcement;
    version = reader.version;
    writer.advance(offset + 5);
    assert.deepEqual(reader.published(), { committed: offset + 5, announcement, start });
    assert.notEqual(reader.version, version);
    version = reader.version;
    writer.applied(1, offset + 1);
    writer.applied(2, offset);
    assert.equal(reader.appliedByAll(), offset);
  }
  // The state of the published offset while control is storing it.
  const words = new Int32Array(memory);
  words[0]! += 1;
  assert.equal(reader.published(), null);
  assert.equal(reader.version, version);
});

test('a withdrawn start is not published, and the next announcement has another number', () => {
  const publishedOffset = new PublishedOffset(new SharedArrayBuffer(publishedOffsetBytes(1)));
  const start = { snapshot: null, segmentBaseOffset: 0, segmentPosition: 0 };
  publishedOffset.announce(start, 5);
  const { announcement, version } = publishedOffset;
  publishedOffset.withdrawStart();
  assert.equal(publishedOffset.published()?.start, null);
  assert.notEqual(publishedOffset.version, version);
  publishedOffset.announce(start, 5);
  assert.deepEqual(publishedOffset.published()?.start, start);
  assert.notEqual(publishedOffset.announcement, announcement);
});

test('no interleaving mixes two announcements, or one with the committed end of another', () => {
  const memory = new SharedArrayBuffer(publishedOffsetBytes(1));
  const startAt = (offset: number) => ({
    snapshot: { endOffset: offset, epoch: offset },
    segmentBaseOffset: offset,
    segmentPosition: offset,
  });
  const exploration = explore({
    buffers: [memory],
    programs: [
      () => {
        const publishedOffset = new PublishedOffset(memory);
        publishedOffset.announce(startAt(1), 1);
        publishedOffset.withdrawStart();
        publishedOffset.announce(startAt(2), 2);
        publishedOffset.advance(9);
      },
      () => new PublishedOffset(memory).published(),
    ],
    plainAccesses: 'separate',
    check([, published]) {
      const possible = [
        null,
        { committed: 0, announcement: 0, start: null },
        { committed: 1, announcement: 2, start: startAt(1) },
        { committed: 1, announcement: 0, start: null },
        { committed: 2, announcement: 6, start: startAt(2) },
        { committed: 9, announcement: 6, start: startAt(2) },
      ];
      assert.ok(
        possible.some((one) => JSON.stringify(one) === JSON.stringify(published)),
        JSON.stringify(published),
      );
    },
  });
  assert.equal(exploration.failure, null);
  assert.ok(exploration.endings >= 6);
});
