// The facts about streams that decisions need, from memory and from the engine.
import { describe, expect, it } from 'vitest';
import type { DecisionNeed } from '../../../../src/domain/append.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { RecentHeads } from '../../../../src/storage/state/recent-heads.ts';
import { encodeGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { keyKinds } from '../../../../src/storage/state/keys.ts';
import { proposed } from '../../../support/events.ts';
import { Decider } from '../../../support/store/decided.ts';
import { Subject } from '../../../support/store/grouped-appends.ts';

/** Counts read keys. */
class CountingKeyValue extends MemoryKeyValue {
  reads = 0;
  largeReads = 0;

  override getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    this.reads += keys.length;
    this.largeReads += keys.filter(([kind]) => kind === keyKinds.largeRecord).length;
    return super.getMany(keys);
  }
}

describe('facts for decisions', () => {
  const need = (streamId: string): DecisionNeed => ({ streams: new Map([[streamId, []]]) });

  it('come from memory for recently written streams, and equal those from the engine', async () => {
    const keyValue = new CountingKeyValue();
    const subject = new Subject();
    const state = await EventState.open(keyValue);
    await state.apply([{ index: 1, term: 1, group: subject.group(['a', 1], ['b', 1], ['a', 1]) }]);
    const before = keyValue.reads;
    const facts = await state.loadForDecision(need('a'));
    expect(keyValue.reads).toBe(before);
    expect(facts.heads.get('a')).toEqual({ streamNumber: 0, lastRevision: 1, lastPosition: 2 });
    const again = await EventState.open(keyValue);
    expect((await again.loadForDecision(need('a'))).heads).toEqual(facts.heads);
    expect(keyValue.reads).toBeGreaterThan(before);
    expect((await state.loadForDecision(need('never'))).heads.size).toBe(0);
  });

  it('read a large record once, however many of its events are repeated', async () => {
    const keyValue = new CountingKeyValue();
    const state = await EventState.open(keyValue);
    const events = Array.from({ length: 200 }, (_, i) => proposed(i, { data: new Uint8Array(200) }));
    const group = encodeGroup([new Decider().decide({ streamId: 'a', createdAt: 1, events })]);
    await state.apply([{ index: 1, term: 1, group }]);
    const ids = events.map((_, i) => group.appends[0]?.eventId(i) ?? '');
    const { revisions } = await state.loadForDecision({ streams: new Map([['a', ids.map((id) => ({ id }))]]) });
    expect(revisions.get('a')?.size).toBe(200);
    expect(keyValue.largeReads).toBe(1);
  });

  it('include a write only once it is applied', async () => {
    const subject = new Subject();
    const state = await EventState.open(subject.keyValue);
    await state.apply([{ index: 1, term: 1, group: subject.group(['a', 1]) }]);
    const applying = state.apply([{ index: 2, term: 1, group: subject.group(['a', 1]) }]);
    expect((await state.loadForDecision(need('a'))).heads.get('a')?.lastRevision).toBe(0);
    await applying;
    expect((await state.loadForDecision(need('a'))).heads.get('a')?.lastRevision).toBe(1);
  });

  it('are evicted in the order of writes, by count and by length of ids', () => {
    const head = { streamNumber: 0, lastRevision: 0, lastPosition: 0 };
    const recent = new RecentHeads({ heads: 2, characters: 100 });
    for (const id of ['a', 'b', 'c', 'd', 'a', 'e']) recent.take(new Map([[id, head]]));
    expect(['a', 'b', 'c', 'd', 'e'].filter((id) => recent.get(id) !== undefined)).toEqual(['a', 'e']);
    const long = new RecentHeads({ heads: 100, characters: 100 });
    for (let i = 0; i < 50; i += 1) long.take(new Map([[`${i}`.padStart(60, 'x'), head]]));
    expect(long.size).toBe(2);
  });
});
