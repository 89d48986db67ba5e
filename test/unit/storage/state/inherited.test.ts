// Events that an application wrote to a stream before the store used its name.
import { describe, expect, it } from 'vitest';
import { encodeRetention, KEEP_ALL } from '../../../../src/domain/removal/retention.ts';
import { isSystemStream } from '../../../../src/domain/removal/stream-metadata.ts';
import { remainsOf } from '../../../../src/storage/reclaim/remains.ts';
import { StoredRecord } from '../../../../src/storage/record/record.ts';
import type { Store } from '../../../../src/storage/ports/store.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { StoreWriter } from '../../../support/store/store-writer.ts';

const NEWEST_ONLY = { ...KEEP_ALL, maxCount: 1 };
const own = (streamId: string) => ({ streamId, events: [{ type: '$metadata', metadata: encodeRetention(KEEP_ALL) }] });
const old = (streamId: string) => ({ streamId, events: [{ type: '$metadata' }] });
const listed = async (store: Store): Promise<string[]> =>
  (await store.listStreams('', null, 3)).map(({ streamId }) => streamId);

it('only the names that the store uses are reserved', () => {
  const reserved = ['$$', '$$a', '$users', '$roles', '$tokens', '$audit', '$erasures', '$groups', '$group-a', '$time'];
  const free = ['$', '$cash', '$users-1', '$user', '$group', '$timer', 'users', 'a$$'];
  expect([...reserved, ...free, '$graveyar-a'].filter(isSystemStream)).toEqual([...reserved, '$graveyar-a']);
});

describe('inherited events', () => {
  it('are neither metadata nor reclaimed, also when documents follow them', async () => {
    const store = await MemoryStore.open();
    const writer = new StoreWriter(store);
    await writer.write(old('$$a'));
    expect(await store.metadata('a')).toBeNull();
    await writer.write(own('$$a'), own('$$a'));
    expect(await store.metadata('a')).toMatchObject({ revision: 2 });
    const records = (await Array.fromAsync(store.readStream('$$a', 0, 'forwards'))).flat();
    expect(records.map(({ firstRevision }) => firstRevision)).toEqual([0, 2]);
    const head = { streamNumber: 0, lastRevision: 3, lastPosition: 3 };
    const stream = { head, retention: NEWEST_ONLY, forgottenBelow: 0 };
    expect(records.map(({ bytes }) => remainsOf(new StoredRecord(bytes), stream, 0))).toEqual(['everything', 'ids']);
  });

  it('make their stream appear in listings, which skip all other system streams', async () => {
    const [inheriting, fresh] = [await MemoryStore.open(), await MemoryStore.open()];
    const later = [...Array.from({ length: 10 }, (_, n) => own(`$$${n}`)), old('$cash'), old('z')];
    const writer = new StoreWriter(inheriting);
    await writer.write(old('$$5'));
    expect(await listed(inheriting)).toEqual(['$$5']);
    await writer.write(old('$groups'), ...later);
    expect(await listed(inheriting)).toEqual(['$$5', '$cash', '$groups']);
    await new StoreWriter(fresh).write(...later);
    expect(await listed(fresh)).toEqual(['$cash', 'z']);
  });
});

it('a listing passes system streams whose ids sort after all others', async () => {
  const store = await MemoryStore.open();
  const late = Array.from({ length: 2100 }, (_, n) => own(`$$\u{10ffff}\u{10ffff}${n}`));
  await new StoreWriter(store).write(...late, old('z'));
  expect(await listed(store)).toEqual(['z']);
});
