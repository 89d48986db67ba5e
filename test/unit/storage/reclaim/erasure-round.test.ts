// An erasure compacts every page that ever had its content on this member, and no other.
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { joinGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import type { KeyValue } from '../../../../src/storage/key-value/key-value.ts';
import { purgeTextTags } from '../../../../src/storage/migrations/text-tags.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { GARBAGE_NOTE, keyKinds, positionOfKey } from '../../../../src/storage/state/keys.ts';
import { covering, difference, intersection } from '../../../../src/storage/state/position-ranges.ts';
import type { PositionRanges } from '../../../../src/storage/state/position-ranges.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { reclaimerOf, Twins } from '../../../support/store/state-twins.ts';

const { signal } = new AbortController();
const ERASURE = { kind: 'erase', name: 'ann', from: 0, to: 0 } as const;

async function filled() {
  const twins = await Twins.open();
  for (const name of ['a', 'ann', 'ann', 'b']) await twins.play({ kind: 'append', parts: [[name, 1, 3000]] });
  return twins;
}

/** Opens the state, carries its erasures out, and returns the ranges of pages that it compacted. */
async function compactedBy(keyValue: KeyValue) {
  const compact = vi.spyOn(keyValue, 'compact');
  const state = await EventState.open(keyValue);
  await reclaimerOf(state, new ManualClock()).erase(signal);
  const pages = compact.mock.calls.flat().filter(({ gte }) => gte[0] === keyKinds.page);
  return pages.map(({ gte, lt }) => [positionOfKey(gte), positionOfKey(lt)]);
}

it('writes and deletes no key with the text of a tag', async () => {
  const twins = await filled();
  await twins.play(ERASURE);
  await twins.play({ kind: 'tombstone', name: 'ann' });
  await twins.play({ kind: 'reclaim' });
  expect(twins.decider.log[1]?.tags).toContain('ann1');
  expect(twins.reclaimedKeys.writes.flat().filter(([key]) => Buffer.from(key).includes('ann1'))).toEqual([]);
});

it.each([
  ['plain', [[1, 2]]],
  ['reclaimed', []],
] as const)('compacts a copy of the %s state only where it had content', async (source, expected) => {
  const twins = await filled();
  await twins.play(ERASURE);
  await twins.reclaimer.erase(signal);
  const keyValue = new MemoryKeyValue();
  const copy = await EventState.open(keyValue);
  for await (const items of twins[source].records(0, 'forwards')) {
    for (const item of items) await copy.applyRecords(joinGroup([item]));
  }
  expect(await compactedBy(keyValue)).toEqual(expected);
});

it('compacts a page that it had rewritten before a crash', async () => {
  const twins = await filled();
  await twins.play(ERASURE);
  vi.spyOn(twins.reclaimedKeys, 'flush').mockRejectedValueOnce(new Error('crash'));
  await expect(twins.reclaimer.erase(signal)).rejects.toThrow('crash');
  expect(await compactedBy(twins.reclaimedKeys)).toEqual([[1, 2]]);
});

it.each([
  ['this release', [[1, 3]]],
  ['an older release', [[0, 6]]],
])('compacts what %s may have reclaimed before a restart', async (release, expected) => {
  const twins = await filled();
  await twins.play({ kind: 'tombstone', name: 'ann' });
  await twins.reclaimer.pass('changes', signal);
  await twins.play(ERASURE);
  if (release === 'an older release') await twins.reclaimedKeys.write((batch) => batch.delete(GARBAGE_NOTE));
  expect(await compactedBy(twins.reclaimedKeys)).toEqual(expected);
});

it('counts no erasure as done until the keys of an older release are purged', async () => {
  const twins = await filled();
  const keys = twins.reclaimedKeys;
  await twins.play(ERASURE);
  await twins.reclaimer.erase(signal);
  await keys.write((batch) => batch.delete(GARBAGE_NOTE));
  const pace = { spend: () => Promise.resolve() };
  const purge = async () => purgeTextTags((await EventState.open(keys)).reclaimable, pace, signal);
  vi.spyOn(keys, 'renew').mockRejectedValueOnce(new Error('crash'));
  await expect(purge()).rejects.toThrow('crash');
  expect((await EventState.open(keys)).erasedThrough).toBe(0);
  await purge();
  expect((await EventState.open(keys)).erasedThrough).toBe(5);
});

it('shows a progress that reaches its total with the last compaction', async () => {
  const twins = await filled();
  await twins.play(ERASURE);
  const shares: number[] = [];
  twins.reclaimedKeys.compact = () => {
    const { doneBytes = 0, totalBytes = 0 } = twins.reclaimer.erasureProgress ?? {};
    shares.push(doneBytes / totalBytes);
    return Promise.resolve();
  };
  await twins.reclaimer.erase(signal);
  expect(shares).toEqual([expect.closeTo(0.25, 1), 1]);
  expect(twins.reclaimer.erasureProgress).toBeNull();
});

it('computes with ranges as with sets, and loses no position when it joins them', async () => {
  const range = fc.tuple(fc.nat(60), fc.nat(5)).map(([from, more]) => [from, from + 1 + more] as const);
  const setOf = (ranges: PositionRanges) =>
    ranges.flatMap(([from, to]) => Array.from({ length: to - from }, (_, i) => from + i));
  await fc.assert(
    fc.property(fc.array(range), fc.array(range), (some, others) => {
      const [a, b] = [covering(some, Infinity), covering(others, 3)];
      expect(new Set(setOf(a))).toEqual(new Set(setOf(some)));
      expect(b).toHaveLength(Math.min(3, covering(others, Infinity).length));
      expect(setOf(b)).toEqual(expect.arrayContaining(setOf(others)));
      expect(setOf(intersection(a, b))).toEqual(setOf(a).filter((one) => setOf(b).includes(one)));
      expect(setOf(difference(a, b))).toEqual(setOf(a).filter((one) => !setOf(b).includes(one)));
    }),
  );
});
