// Conditions while streams are deleted, erased and changed: they make progress, and stay exact.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Append, AppendCondition, ExpectedVersion } from '../../../../../src/domain/append.ts';
import { streamExists } from '../../../../../src/domain/removal/retention.ts';
import { HOLD_MILLIS, SEARCHES_MAX } from '../../../../../src/pipeline/append/conditions/condition-progress.ts';
import type { StoredAppend } from '../../../../../src/storage/record/stored-append.ts';
import { ANY, append, NO_STREAM, proposed, transaction } from '../../../../support/events.ts';
import { changeOf, intactIn, RemovingBench, retentionIn } from '../../../../support/pipeline/removing-bench.ts';
import type { Change } from '../../../../support/pipeline/removing-bench.ts';
import type { Asked } from '../../../../support/pipeline/stepped-pipeline.ts';
import { runs } from '../../../../support/runs.ts';
import { settle } from '../../../../support/store/controlled-store.ts';

const FAILED = 'APPEND_CONDITION_FAILED';
const BY_TAG: AppendCondition = { query: { items: [{ types: [], tags: ['ann'] }] }, afterPosition: null };
const BY_FIELD: AppendCondition = {
  query: { items: [{ types: [], tags: [], data: [{ key: ['name'], value: 'ann' }] }] },
  afterPosition: null,
};
const isHidden = (streamId: string): boolean => streamId.startsWith('hidden');
const WITH_ACL: AppendCondition = { ...BY_TAG, ignores: (streamId) => Promise.resolve(isHidden(streamId)) };
const CHANGES: readonly Change[] = ['delete', 'erase', { custom: 1 }, { $maxCount: 1 }];

let ids = 0;

function named(name: string, streamId: string, condition: AppendCondition | null = null, expectedVersion = ANY) {
  const events = [proposed(ids++, { tags: [name], data: Buffer.from(JSON.stringify({ name })) })];
  return transaction([{ streamId, events, expectedVersion }], condition);
}

/** Adds the appends of `disturb` to each group, until an append with the condition is answered. */
async function disturbed(
  bench: RemovingBench,
  condition: AppendCondition,
  disturb: (round: number) => readonly Append[],
): Promise<unknown> {
  const asked = bench.ask(named('ann', 'mine', condition));
  for (let round = 0; round < 30 && asked.answer === undefined; round++) {
    await bench.write(...disturb(round));
    for (const one of disturb(round + 100)) bench.ask(one);
    await bench.load();
    await bench.search();
    await bench.drain();
  }
  return typeof asked.answer === 'object' ? 'accepted' : asked.answer;
}

describe.each([
  ['a tag', BY_TAG],
  ['a field', BY_FIELD],
])('a condition on %s', (_, condition) => {
  describe.each(CHANGES)('during the change %j', (change) => {
    const elsewhere = (round: number) => [named('bob', `other-${round}`), changeOf(`other-${round}`, change)];

    it('of other streams holds after one search', async () => {
      const bench = new RemovingBench();
      await bench.write(named('bob', 'old'));
      expect([await disturbed(bench, condition, elsewhere), bench.searches]).toEqual(['accepted', [0]]);
    });

    it('of other streams fails, and does not search before its match again', async () => {
      const bench = new RemovingBench();
      await bench.write(named('bob', 'old'), named('ann', 'taken'));
      expect(await disturbed(bench, condition, elsewhere)).toBe(FAILED);
      expect(bench.searches.filter((from) => from < 1)).toEqual([0]);
    });
  });

  it('fails although the metadata of its match changes all the time', async () => {
    const bench = new RemovingBench();
    await bench.write(named('ann', 'taken'));
    expect(await disturbed(bench, condition, (round) => [changeOf('taken', { round })])).toBe(FAILED);
  });

  it.each(['delete', 'erase'] as const)('holds although each group has a match, and its %s', async (change) => {
    const bench = new RemovingBench();
    await bench.write(named('bob', 'old'));
    const flicker = (round: number) => [named('ann', `brief-${round}`), changeOf(`brief-${round}`, change)];
    expect(await disturbed(bench, condition, flicker)).toBe('accepted');
  });

  it('ignores a match that an acknowledged append has pushed out of its stream', async () => {
    const bench = new RemovingBench();
    await bench.write(changeOf('short', { $maxCount: 1 }), named('ann', 'short'));
    await bench.write(named('bob', 'other', { ...condition, afterPosition: 1 }));
    bench.ask(named('bob', 'short'));
    await bench.load();
    await bench.commit();
    const asked = bench.ask(named('ann', 'mine', condition));
    await bench.load();
    await bench.search();
    await bench.load();
    await finish(bench, [asked]);
    expect(asked.answer).toMatchObject([{ duplicate: false }]);
  });

  it('ignores a recent match whose deletion is in flight', async () => {
    const bench = new RemovingBench();
    await bench.write(named('ann', 'taken', condition));
    bench.ask(changeOf('taken', 'delete'));
    const asked = bench.ask(named('ann', 'mine', condition));
    await finish(bench, [asked]);
    expect(asked.answer).toMatchObject([{ firstPosition: 2 }]);
  });

  it('ignores a match that came and went while the expected version did not hold', async () => {
    const bench = new RemovingBench();
    await bench.write(named('bob', 'old'), changeOf('old', { $maxAge: 1 }));
    bench.ask(changeOf('old', { $maxAge: 2 }));
    const asked = bench.ask(named('ann', 'mine', condition, NO_STREAM));
    await bench.write(named('ann', 'mine'));
    await bench.write(changeOf('mine', 'delete'));
    await finish(bench, [asked]);
    expect(asked.answer).toMatchObject([{ recreated: true }]);
  });

  it('counts a match that a longer maximum age in flight keeps from expiring', async () => {
    const bench = new RemovingBench();
    await bench.write(changeOf('aging', { $maxAge: 1 }), named('ann', 'aging'));
    await bench.write(named('bob', 'other', { ...condition, afterPosition: 1 }));
    bench.ask(changeOf('aging', { $maxAge: 60 }));
    await bench.load();
    bench.clock.advance(2000);
    const asked = bench.ask(named('ann', 'mine', condition));
    await bench.load();
    await finish(bench, [asked]);
    expect(asked.answer).toBe(FAILED);
  });

  it('ignores a match that it found while another leader had deleted it', async () => {
    const [bench, leader] = [new RemovingBench(), new RemovingBench()];
    for (const one of [bench, leader]) await one.write(named('ann', 'taken'));
    await leader.write(changeOf('taken', 'delete'));
    bench.store.log.push(...leader.store.log.slice(1));
    bench.store.epoch += 1;
    const asked = bench.ask(named('ann', 'mine', condition));
    await bench.load();
    await finish(bench, [asked]);
    expect(asked.answer).toMatchObject([{ firstPosition: 2 }]);
  });
});

describe('a condition that meets a hidden match in each group', () => {
  const hidden = (round: number) => [named('ann', `hidden-${round}`)];

  it('holds', async () => {
    const bench = new RemovingBench();
    await bench.write(...hidden(-1));
    expect(await disturbed(bench, WITH_ACL, hidden)).toBe('accepted');
  });

  it('delays other appends only briefly if its searches are slow, and gives up after the last', async () => {
    const bench = new RemovingBench();
    await bench.write(...hidden(-1));
    const asked = bench.ask(named('ann', 'mine', WITH_ACL));
    const delayed: number[] = [];
    for (let search = 1; search <= SEARCHES_MAX; search++) {
      await bench.write();
      bench.ask(append('plain', [ids++]));
      bench.clock.advance(HOLD_MILLIS - 1);
      await settle();
      if (bench.store.loads.length === 0) delayed.push(search);
      bench.clock.advance(1);
      await bench.write(...hidden(search));
      await bench.write();
      expect([asked.answer, bench.searches.length]).toEqual([undefined, search]);
      await bench.search();
    }
    await bench.write();
    expect([asked.answer, delayed[0], delayed.at(-1)]).toEqual(['OVERLOADED', 4, SEARCHES_MAX]);
  });
});

interface Conditional {
  readonly streamId: string;
  readonly condition: AppendCondition;
  readonly expectedVersion: ExpectedVersion;
}

it('gives every condition an answer that was right at one moment of its call', async () => {
  const streamId = fc.constantFrom('a', 'b', 'hidden');
  const conditional = fc.record<Conditional>({
    streamId,
    condition: fc.constantFrom(BY_TAG, BY_FIELD, WITH_ACL),
    expectedVersion: fc.constantFrom(ANY, ANY, NO_STREAM),
  });
  const step = fc.oneof(
    { weight: 2, arbitrary: conditional },
    { weight: 2, arbitrary: fc.record({ streamId, name: fc.constantFrom('ann', 'bob') }) },
    { weight: 3, arbitrary: fc.record({ streamId, change: fc.constantFrom(...CHANGES) }) },
    { weight: 9, arbitrary: fc.constantFrom('load', 'load', 'commit', 'apply', 'search', 'drain' as const) },
  );
  const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), async (steps) => {
    const bench = new RemovingBench();
    const asked = new Map<Asked, Conditional>();
    for (const one of steps) {
      if (one === 'apply') bench.store.apply(bench.store.appliedAppends + 1);
      else if (typeof one === 'string') await bench[one]();
      else if ('change' in one) bench.ask(changeOf(one.streamId, one.change));
      else if ('name' in one) bench.ask(named(one.name, one.streamId));
      else asked.set(bench.ask(named('ann', one.streamId, one.condition, one.expectedVersion)), one);
    }
    await finish(bench, [...asked.keys()]);
    const { log } = bench.store;
    for (const [{ answer, durableBefore, durableAfter }, one] of asked) {
      const outcomeAt = (end: number): string => outcomeIn(log.slice(0, end), one);
      const during = Array.from({ length: durableAfter - durableBefore + 1 }, (_, n) => outcomeAt(durableBefore + n));
      if (typeof answer === 'object') expect(outcomeAt(answer[0]?.firstPosition ?? 0)).toBe('accepted');
      else expect(during).toContain(answer);
    }
  });
  await fc.assert(property, { numRuns: runs(2000) });
});

function outcomeIn(log: readonly StoredAppend[], { streamId, condition, expectedVersion }: Conditional): string {
  const last = log.findLast((one) => one.streamId === streamId);
  const exists = last !== undefined && streamExists(retentionIn(log, streamId), last.firstRevision);
  if (exists && expectedVersion === NO_STREAM) return 'WRONG_EXPECTED_VERSION';
  const seen = intactIn(log, 0).filter((one) => condition !== WITH_ACL || !isHidden(one.streamId));
  return seen.some((one) => one.event(0).tags.includes('ann')) ? FAILED : 'accepted';
}

async function finish(bench: RemovingBench, asked: readonly Asked[]): Promise<void> {
  for (let round = 0; round < 500 && asked.some(({ answer }) => answer === undefined); round++) {
    await bench.search();
    await bench.write();
  }
}
