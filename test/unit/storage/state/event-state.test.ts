// The event state: applying, the format check, pages, and gaps, which reads must never skip.
import { describe, expect, it } from 'vitest';
import { InvariantViolation } from '../../../../src/lib/assert.ts';
import { eraseEvents } from '../../../../src/storage/record/erase-events.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { STATE_FORMAT } from '../../../../src/storage/state/state-meta.ts';
import { encodeGroup, joinGroup } from '../../../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { kindRange, largeRecordKey, metaKeys, pageKey, streamIndexKey } from '../../../../src/storage/state/keys.ts';
import { INLINE_PAGE_BYTES, PAGE_BYTES, itemsOfPage, pagesOf } from '../../../../src/storage/record/page.ts';
import { StoredRecord } from '../../../../src/storage/record/record.ts';
import { Decider } from '../../../support/store/decided.ts';
import { proposed } from '../../../support/events.ts';
import { Subject } from '../../../support/store/grouped-appends.ts';

async function drain(chunks: AsyncIterable<unknown>): Promise<unknown[]> {
  const all: unknown[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return all;
}

describe('applying', () => {
  it('moves the applied index with and without appends, many entries at once', async () => {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    expect([state.appliedIndex, state.appliedTerm, state.appliedEnd]).toEqual([0, 0, 0]);
    await state.apply([]);
    await state.apply([
      { index: 1, term: 1, group: null },
      { index: 2, term: 1, group: subject.group(['a', 1], ['a', 1]) },
      { index: 3, term: 4, group: subject.group(['a', 1], ['b', 1]), confState: Uint8Array.of(7) },
      { index: 4, term: 5, group: null },
    ]);
    const again = await EventState.open(subject.keyValue);
    for (const one of [state, again]) {
      expect([one.appliedIndex, one.appliedTerm, one.appliedEnd]).toEqual([4, 5, 4]);
      expect(one.tail()).toEqual({ nextPosition: 4, lastCreatedAt: 1 });
      expect(one.confState).toEqual(Uint8Array.of(7));
      expect(await one.reads.stream('a')).toMatchObject({ lastRevision: 2, lastPosition: 2 });
    }
  });

  it('rejects an entry that is not the next one, and writes nothing', async () => {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    await state.apply([{ index: 1, term: 1, group: subject.group(['a', 1]) }]);
    const before = await subject.keyValue.scan({ gte: Uint8Array.of(0), lt: Uint8Array.of(255) }, { limit: 100 });
    subject.group(['lost', 1]);
    for (const entry of [
      { index: 1, term: 1, group: null },
      { index: 3, term: 1, group: null },
      { index: 2, term: 1, group: subject.group(['a', 1]) },
    ]) {
      const other = await EventState.open(subject.keyValue);
      await expect(other.apply([entry])).rejects.toThrow(InvariantViolation);
      await expect(other.apply([{ index: 2, term: 1, group: null }])).rejects.toThrow(/not after a failure/);
    }
    expect(await subject.keyValue.scan({ gte: Uint8Array.of(0), lt: Uint8Array.of(255) }, { limit: 100 })).toEqual(
      before,
    );
  });
});

describe('opening', () => {
  it('rejects a newer format, format 0, and entries without a format', async () => {
    const format = (...bytes: number[]): Promise<EventState> => {
      const keyValue = new MemoryKeyValue();
      const written = keyValue.write((batch) => {
        if (bytes.length > 0) batch.put(metaKeys.format, Uint8Array.from(bytes));
        batch.put(pageKey(0), Uint8Array.of(1));
      });
      return written.then(() => EventState.open(keyValue, '/data/state'));
    };
    await expect(format(0, 0, 0, STATE_FORMAT + 1)).rejects.toMatchObject({
      code: 'STORAGE_FORMAT_TOO_NEW',
      details: { path: '/data/state', found: STATE_FORMAT + 1, supported: STATE_FORMAT },
    });
    for (const bytes of [[], [0, 0, 0, 0], [1], [0, 0, 0, 1]]) {
      await expect(format(...bytes)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    }
  });
});

describe('pages', () => {
  it('hold all records of a group in order, within the size limit', () => {
    const subject = new Subject();
    const sizes = [10, 10, 2000, 2000, 10, 5000, 10, 40_000, 10, 3600, 4000, 10];
    const group = subject.group(...sizes.map((bytes, i) => [`s${i}`, bytes] as const));
    const pages = [...pagesOf(group)];
    expect(pages.flatMap(({ appends }) => appends)).toEqual(group.appends);
    for (const [i, page] of pages.entries()) {
      expect(itemsOfPage(page.bytes).map(({ firstPosition }) => firstPosition)).toEqual(
        page.appends.map(({ firstPosition }) => firstPosition),
      );
      expect(page.position).toBe(page.appends[0]?.firstPosition);
      expect(page.appends.length === 1 || page.bytes.length <= PAGE_BYTES).toBe(true);
      // The first record of the next page would not have fitted.
      const next = pages[i + 1]?.appends[0]?.bytes.length;
      if (next !== undefined) expect(page.bytes.length + 4 + next).toBeGreaterThan(PAGE_BYTES);
    }
  });

  it('leave a record that exceeds the limit by one byte under its own key', async () => {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    const [probe] = subject.group(['a', 30_000]).appends;
    const overhead = (probe?.bytes.length ?? 0) - 30_000;
    for (const [i, extra] of [0, 1].entries()) {
      const fresh = new Subject();
      const one = i === 0 ? state : await EventState.open(fresh.keyValue);
      const { keyValue } = i === 0 ? subject : fresh;
      const decider = new Decider();
      const bytes = INLINE_PAGE_BYTES - 4 - overhead + extra;
      const events = [proposed(0, { data: new Uint8Array(bytes), tags: ['g'] })];
      await one.apply([
        { index: 1, term: 1, group: encodeGroup([decider.decide({ streamId: 'a', createdAt: 1, events })]) },
      ]);
      const [page, large] = await keyValue.getMany([pageKey(0), largeRecordKey(0)]);
      expect([page?.length, large?.length]).toEqual(
        extra === 0 ? [INLINE_PAGE_BYTES, undefined] : [0, INLINE_PAGE_BYTES - 4 + 1],
      );
      expect((await drain(one.reads.readAll(0, 'forwards'))).length).toBe(1);
    }
  });
});

describe('large records', () => {
  it('come alone at first, then together up to 256 KiB, in both directions', async () => {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    const count = 40;
    for (let index = 1; index <= count; index += 1) {
      await state.apply([{ index, term: 1, group: subject.group(['a', 40_000]) }]);
    }
    for (const direction of ['forwards', 'backwards'] as const) {
      const chunks: number[][] = [];
      for await (const chunk of state.reads.readAll(direction === 'forwards' ? 0 : count, direction)) {
        chunks.push(chunk.map(({ firstPosition }) => firstPosition));
      }
      const positions = Array.from({ length: count }, (_, n) => (direction === 'forwards' ? n : count - 1 - n));
      expect(chunks.flat()).toEqual(positions);
      // The first 16 pages are fetched first.
      expect(chunks.map(({ length }) => length)).toEqual([...Array.from({ length: 16 }, () => 1), 7, 7, 7, 3]);
    }
  });
});

describe('a gap', () => {
  const query = { items: [{ types: [], tags: ['g'] }] };

  async function withHole(key: (pages: readonly Uint8Array[]) => Uint8Array): Promise<EventState> {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    for (let i = 1; i <= 9; i += 1)
      await state.apply([{ index: i, term: 1, group: subject.group(['a', 100], ['b', 40_000]) }]);
    const pages = await subject.keyValue.scan(kindRange('page'), { limit: 100, keysOnly: true });
    await subject.keyValue.write((batch) => batch.delete(key(pages.map((entry) => entry.key))));
    return state;
  }

  it('in the pages is STORAGE_CORRUPT, not skipped', async () => {
    for (const at of [0, 5, 6, 17]) {
      const state = await withHole((pages) => pages[at] ?? pageKey(0));
      for (const direction of ['forwards', 'backwards'] as const) {
        const from = direction === 'forwards' ? 0 : Number.MAX_SAFE_INTEGER;
        const streamId = at % 2 === 0 ? 'a' : 'b';
        for (const read of [
          state.reads.readAll(from, direction),
          state.reads.readStream(streamId, from, direction),
          state.reads.readQuery(query, from, direction),
        ]) {
          await expect(drain(read), `page ${at} ${direction}`).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
        }
      }
    }
  });

  it('in the stream index is STORAGE_CORRUPT too', async () => {
    for (const revision of [0, 4, 8]) {
      const state = await withHole(() => streamIndexKey(0, revision));
      for (const direction of ['forwards', 'backwards'] as const) {
        const from = direction === 'forwards' ? 0 : Number.MAX_SAFE_INTEGER;
        const read = drain(state.reads.readStream('a', from, direction));
        await expect(read, `revision ${revision} ${direction}`).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
      }
    }
  });

  it('of a large record is STORAGE_CORRUPT too', async () => {
    const state = await withHole(() => largeRecordKey(7));
    for (const read of [
      state.reads.readAll(0, 'forwards'),
      state.reads.readStream('b', 0, 'forwards'),
      state.reads.readQuery(query, 0, 'forwards'),
    ]) {
      await expect(drain(read)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    }
  });
});

describe('records that arrive before their entries', () => {
  async function ahead(): Promise<{ subject: Subject; state: EventState; groups: EncodedGroup[] }> {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    const groups = [subject.group(['a', 1], ['b', 1]), subject.group(['a', 1], ['b', 1]), subject.group(['a', 1])];
    await state.apply([{ index: 1, term: 1, group: groups[0] ?? null }]);
    return { subject, state, groups };
  }

  it('advance positions but not the applied index, and are skipped when their entries are applied', async () => {
    const { subject, state, groups } = await ahead();
    const second = groups[1] as EncodedGroup;
    const half = joinGroup(second.appends.slice(0, 1));
    expect((await state.applyRecords(half)).map(({ firstPosition }) => firstPosition)).toEqual([2]);
    expect([state.appliedIndex, state.appliedEnd]).toEqual([1, 3]);
    // Existing records arrive again, followed by new ones.
    expect((await state.applyRecords(second)).map(({ firstPosition }) => firstPosition)).toEqual([3]);
    const visible = await state.apply([
      { index: 2, term: 1, group: second },
      { index: 3, term: 1, group: groups[2] ?? null },
    ]);
    expect(visible.map(({ firstPosition }) => firstPosition)).toEqual([4]);
    for (const one of [state, await EventState.open(subject.keyValue)]) {
      expect([one.appliedIndex, one.appliedEnd]).toEqual([3, 5]);
      expect((await drain(one.reads.readAll(0, 'forwards'))).flat()).toHaveLength(5);
      expect((await one.reads.stream('a'))?.lastRevision).toBe(2);
    }
  });

  it('may lack what was erased since, here or where they come from', async () => {
    const { state, groups } = await ahead();
    const second = groups[1] as EncodedGroup;
    const erased = joinGroup(second.appends.map(({ bytes }) => eraseEvents(new StoredRecord(bytes), () => true)));
    const half = second.appends.slice(0, 1);
    await state.applyRecords(joinGroup(half));
    // The sender has carried an erasure out that this member does not know yet.
    expect((await state.applyRecords(erased)).map(({ firstPosition }) => firstPosition)).toEqual([3]);
    await state.apply([{ index: 2, term: 1, group: second }]);
    expect([state.appliedIndex, state.appliedEnd]).toEqual([2, 4]);
  });

  it('end the process if they differ from existing ones or follow a gap', async () => {
    const { state, groups } = await ahead();
    await state.applyRecords(groups[1] as EncodedGroup);
    const other = new Subject();
    other.group(['a', 1], ['b', 1]);
    const different = other.group(['a', 2], ['b', 1]);
    await expect(state.apply([{ index: 2, term: 1, group: different }])).rejects.toThrow(InvariantViolation);
    const hole = await ahead();
    await expect(hole.state.applyRecords(hole.groups[2] as EncodedGroup)).rejects.toThrow(InvariantViolation);
  });

  it('form the state of a snapshot once all are present', async () => {
    const { subject, state, groups } = await ahead();
    const snapshot = { index: 9, term: 3, confState: Uint8Array.of(4), nextPosition: 4 };
    await state.applyRecords(groups[1] as EncodedGroup);
    await state.install(snapshot);
    for (const one of [state, await EventState.open(subject.keyValue)]) {
      expect([one.appliedIndex, one.appliedTerm, one.appliedEnd, one.confState]).toEqual([9, 3, 4, Uint8Array.of(4)]);
    }
    await state.apply([{ index: 10, term: 3, group: groups[2] ?? null }]);
    expect(state.appliedEnd).toBe(5);
    const early = await ahead();
    await expect(early.state.install(snapshot)).rejects.toThrow(InvariantViolation);
  });
});
