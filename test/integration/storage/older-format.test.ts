// A data directory of the format before (directory 2, state 1) opens, answers as before, and is
// migrated in the background. The fixture was written by that version: 100 appends to five streams,
// a large record, metadata, a deletion and a tombstone.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { kindRange } from '../../../src/storage/state/keys.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { filesWith } from '../../support/files-with.ts';
import { StoreWriter } from '../../support/store/store-writer.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const FIXTURE = join(import.meta.dirname, '../../support/data-directories/format-2.tar.gz');

let root: TemporaryDirectory;
let path: string;

beforeEach(async () => {
  root = await temporaryDirectory();
  await promisify(execFile)('tar', ['xzf', FIXTURE, '-C', root.path]);
  path = join(root.path, 'd');
});

afterEach(() => root.remove());

async function revisionsIn(chunks: AsyncIterable<readonly StoredAppend[]>, tag?: string): Promise<number[]> {
  const revisions: number[] = [];
  for await (const chunk of chunks) {
    for (const append of chunk) {
      for (let i = 0; i < append.count; i += 1) {
        if (tag === undefined || append.facts(i).tags.includes(tag)) revisions.push(append.firstRevision + i);
      }
    }
  }
  return revisions;
}

async function answersOf(store: Store): Promise<unknown> {
  const read = (streamId: string): Promise<number[]> => revisionsIn(store.readStream(streamId, 0, 'forwards'));
  const tagged = { items: [{ types: [], tags: ['customer:erin'] }] };
  return {
    end: store.appliedEnd,
    streams: (await store.listStreams('', null, 10)).map(({ streamId }) => streamId),
    alice: await read('alice'),
    bob: (await read('bob'))[0],
    carol: await read('carol'),
    dave: await read('dave').catch((error: unknown) => (error as { code: string }).code),
    erin: (await revisionsIn(store.readQuery(tagged, 0, 'forwards'), 'customer:erin')).length,
    large: await read('large'),
  };
}

const ANSWERS = {
  end: 258,
  streams: ['alice', 'bob', 'carol', 'erin', 'frank', 'large'],
  alice: [46, 47, 48, 49, 50],
  bob: 20,
  carol: [50],
  dave: 'STREAM_TOMBSTONED',
  erin: 50,
  large: [0],
};

describe('a data directory of the format before', () => {
  it('is sound to the check', async () => {
    const keyValue = await openState(join(path, 'state'));
    expect((await checkState(keyValue)).problems).toEqual([]);
    await keyValue.close();
  });

  it('opens, answers, and is migrated and reclaimed in the background', async () => {
    const { store } = await openReplicatedStore(path);
    expect(await answersOf(store)).toEqual(ANSWERS);
    // The first pass begins when the migration is complete; the test's timeout ends the wait.
    while ((await store.gauges()).get('reclaim_passes_total') === 0) await delay(systemClock, 20);
    expect(await answersOf(store)).toEqual(ANSWERS);
    await store.close();
    const again = await openReplicatedStore(path);
    expect(await answersOf(again.store)).toEqual(ANSWERS);
    await again.close();
    expect(JSON.parse(await readFile(join(path, 'identity.json'), 'utf8'))).toMatchObject({ format: 3 });
    const keyValue = await openState(join(path, 'state'));
    expect((await checkState(keyValue)).problems).toEqual([]);
    expect(await keyValue.scan(kindRange('textTag'), { limit: 1 })).toEqual([]);
    await keyValue.close();
  });

  it('has no byte of an erased event left, not even in the manifest that knew the text of its tags', async () => {
    const { store } = await openReplicatedStore(path);
    while ((await store.gauges()).get('reclaim_passes_total') === 0) await delay(systemClock, 20);
    expect((await filesWith(path, ['customer:bob'])).length).toBeGreaterThan(0);
    const writer = new StoreWriter(store);
    writer.log.length = store.appliedEnd;
    const data = encodeErasure({ streamId: 'bob', ranges: [[0, 49]], reason: 'asked' });
    await writer.write({ streamId: ERASURES_STREAM, events: [{ type: ERASURE_EVENT_TYPE, data }] });
    while ((await store.gauges()).get('reclaim_erasures_pending') !== 0) await delay(systemClock, 20);
    expect(await filesWith(path, ['customer:bob'])).toEqual([]);
    await store.close();
  });
});
