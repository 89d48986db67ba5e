// The checksum by which members notice that their states differ.
import { describe, expect, it } from 'vitest';
import type { StateEntry } from '../../../../src/storage/state-entry.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { HistoryChecksum } from '../../../../src/storage/state/history-checksum.ts';
import { encodeGroup, joinGroup } from '../../../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { metaKeys } from '../../../../src/storage/state/keys.ts';
import { proposed } from '../../../support/events.ts';
import { Subject } from '../../../support/store/grouped-appends.ts';

describe('the checksum of the history', () => {
  const entries = (groups: readonly EncodedGroup[], from = 1): StateEntry[] =>
    groups.map((group, i) => ({ index: from + i, term: 1, group }));

  it('is the same on all members, whatever their batches, and after a restart', async () => {
    const subject = new Subject();
    const groups = [['a'], ['a', 'b'], ['c'], ['a']].map((ids) => subject.group(...ids.map((id) => [id, 5] as const)));
    const one = await EventState.open(subject.keyValue);
    await one.apply(entries(groups));
    const other = new MemoryKeyValue();
    await (await EventState.open(other)).apply(entries(groups.slice(0, 1)));
    const restarted = await EventState.open(other);
    await restarted.apply(entries(groups.slice(1, 3), 2));
    expect(restarted.history.current).toMatchObject({ from: 0, end: 4 });
    expect(one.history.at(4)).toEqual(restarted.history.current);
    expect(one.history.at(2)).toBeNull();
    expect(one.history.at(99)).toBeNull();
    await restarted.apply(entries(groups.slice(3), 4));
    expect(restarted.history.current).toEqual(one.history.current);
  });

  it('differs if one byte of one record differs', async () => {
    const [one, other] = await Promise.all(
      [1, 2].map(async (fill) => {
        const { decider, keyValue } = new Subject();
        const events = [proposed(0, { data: new Uint8Array(9).fill(fill) })];
        const state = await EventState.open(keyValue);
        await state.apply(entries([encodeGroup([decider.decide({ streamId: 's', createdAt: 1, events })])]));
        return state.history.current;
      }),
    );
    expect(one).toEqual({ ...other, sum: one?.sum });
    expect(one?.sum).not.toBe(other?.sum);
  });

  it('restarts after the records of a snapshot, whose groups differ', async () => {
    const subject = new Subject();
    const groups = [subject.group(['a', 1], ['a', 1]), subject.group(['a', 1])];
    const state = await EventState.open(subject.keyValue);
    await state.applyRecords(joinGroup(groups[0]?.appends.slice(0, 1) ?? []));
    expect(state.history.current).toEqual({ from: 1, end: 1, sum: 0 });
    await state.apply(entries(groups.slice(0, 1)));
    expect(state.history.current).toEqual({ from: 2, end: 2, sum: 0 });
    await state.apply(entries(groups.slice(1), 2));
    expect(state.history.current).toMatchObject({ from: 2, end: 3 });
    expect(state.history.current.sum).not.toBe(0);
  });

  it('is kept for the newest 4,096 group ends', () => {
    const subject = new Subject();
    const history = new HistoryChecksum({ from: 0, end: 0, sum: 0 });
    const group = subject.group(['a', 1]);
    for (let end = 1; end <= 5_000; end++) history.add(group.bytes, end);
    expect(history.at(904)).toBeNull();
    expect(history.at(905)).toMatchObject({ from: 0, end: 905 });
    expect(history.at(5_000)).toEqual(history.current);
  });

  it('starts at the end of a state that has no checksums yet', async () => {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    await state.apply(entries([subject.group(['a', 1]), subject.group(['a', 1])]));
    const [applied] = await subject.keyValue.getMany([metaKeys.applied]);
    await subject.keyValue.write((batch) => {
      batch.put(metaKeys.applied, (applied ?? new Uint8Array(0)).subarray(0, 32));
    });
    const again = await EventState.open(subject.keyValue);
    expect(again.history.current).toEqual({ from: 2, end: 2, sum: 0 });
  });
});
