// Erased content is in no file of the data directory: state, journals, manifest and log.
import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import { encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import type { RevisionRange } from '../../../src/domain/removal/erasure.ts';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import { BLOB_BYTES_MIN } from '../../../src/storage/rocks/rocks-key-value.ts';
import { filesWith } from '../../support/files-with.ts';
import { StoreWriter } from '../../support/store/store-writer.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

let directory: TemporaryDirectory;
let node: ReplicatedNode | null = null;

beforeEach(async () => {
  directory = await temporaryDirectory();
});

afterEach(async () => {
  await node?.close();
  node = null;
  await directory.remove();
});

const marker = (): string => randomBytes(12).toString('hex');

/** Waits until the member has carried out all erasures; the test's timeout ends the wait. */
async function untilErased({ store }: ReplicatedNode): Promise<void> {
  while ((await store.gauges()).get('reclaim_erasures_pending') !== 0) await delay(systemClock, 20);
}

describe('erased content', () => {
  it.each([96_000, BLOB_BYTES_MIN])('is gone from every file, and other content is not: %i bytes', async (size) => {
    node = await openReplicatedStore(directory.path, { segmentBytes: 1 << 20 });
    let writer = new StoreWriter(node.store);
    const [erased, kept] = [[marker(), marker(), marker(), marker()], marker()];
    const [data = '', metadata = '', tag = '', large = ''] = erased;
    const secret = { data: Buffer.from(data), metadata: Buffer.from(metadata), tags: [tag], contentType: tag };
    const erase = (streamId: string, ...ranges: RevisionRange[]): Promise<void> => {
      const event = { type: ERASURE_EVENT_TYPE, data: encodeErasure({ streamId, ranges, reason: 'asked' }) };
      return writer.write({ streamId: ERASURES_STREAM, events: [event] });
    };
    await writer.write(
      { streamId: 'person', events: [secret, { data: Buffer.from(kept), tags: ['kept'] }, secret] },
      { streamId: 'other', events: [{ data: Buffer.from(kept) }] },
    );
    await writer.write({ streamId: 'person', events: [{ data: Buffer.alloc(size, large), tags: [tag] }] });
    await writer.write({ streamId: 'other', events: [{ data: Buffer.alloc(size, kept) }] });
    // Some of it reaches the engine's files, and some only its journal.
    await node.close();
    node = await openReplicatedStore(directory.path, { segmentBytes: 1 << 20 });
    const { log } = writer;
    writer = new StoreWriter(node.store);
    writer.log.push(...log);
    expect((await filesWith(directory.path, erased)).length).toBeGreaterThan(0);
    await erase('person', [0, 0], [2, 3]);
    await untilErased(node);
    expect(await filesWith(directory.path, erased)).toEqual([]);
    expect((await filesWith(directory.path, [kept])).length).toBeGreaterThan(0);
  });
});
