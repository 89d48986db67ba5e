// A restore repeats the erasures of several streams in one append.
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { encodeErasure } from '../../../../src/domain/removal/erasure.ts';
import { chunksWithNotices } from '../../../../src/pipeline/read/removal-notices.ts';
import { planRecord, StoredRecord, writeRecord } from '../../../../src/storage/record/record.ts';

it.each([
  [false, ['a 7', 'b 8']],
  [true, ['b 8', 'a 7']],
])('gives each erasure its own stream and position (backwards: %s)', async (isBackwards, expected) => {
  const events = ['a', 'b'].map((streamId) => ({
    id: crypto.randomUUID(),
    type: '$erasure',
    data: encodeErasure({ streamId, ranges: [[0, 1]], reason: 'asked' }),
    contentType: 'application/json',
    metadata: new Uint8Array(0),
    tags: [],
  }));
  const plan = planRecord({
    streamId: '$erasures',
    streamNumber: 1,
    firstRevision: 0,
    firstPosition: 7,
    createdAt: 1,
    events,
  });
  const bytes = Buffer.alloc(plan.length);
  writeRecord(bytes, 0, plan);
  const chunks = await Array.fromAsync(chunksWithNotices(Readable.from([[new StoredRecord(bytes)]]), isBackwards));
  expect(chunks.flat().map((notice) => `${notice.streamId} ${notice.event(0).position}`)).toEqual(expected);
});
