// A member that is behind gets the rest of the store from one that has reclaimed space. It keeps
// its own old records, so the later ones may leave gaps in streams.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkState } from '../../../../src/storage/check/check-state.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { joinGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { runs } from '../../../support/runs.ts';
import { answersOf, anyTwinStep, reclaimerOf, Twins } from '../../../support/store/state-twins.ts';
import type { TwinStep } from '../../../support/store/state-twins.ts';

const SIGNAL = new AbortController().signal;
const SHAPE = { runBits: 3, bucketBits: 1, mergeBits: 1 };
const DELETION = '{"$tb":9223372036854775807}';

interface Behind {
  readonly twins: Twins;
  readonly keyValue: MemoryKeyValue;
  /** Has only the first steps. */
  readonly state: EventState;
}

async function fallBehind(steps: readonly TwinStep[], count: number): Promise<Behind> {
  const twins = await Twins.open();
  const keyValue = new MemoryKeyValue();
  const state = await EventState.open(keyValue, undefined, SHAPE, { clock: twins.clock });
  twins.others.push(state);
  for (const [i, one] of steps.entries()) {
    if (i === count) twins.others.pop();
    await twins.play(one);
  }
  return { twins, keyValue, state };
}

/** Brings the missing records to the state that is behind, as a snapshot does. */
async function receive({ twins, state }: Behind): Promise<void> {
  for await (const items of twins.reclaimed.records(state.appliedEnd, 'forwards')) {
    await state.applyRecords(joinGroup(items), twins.index);
  }
}

async function install({ twins, state }: Behind): Promise<void> {
  const { index } = twins;
  if (index === state.appliedIndex) return;
  const { appliedEnd: nextPosition } = twins.plain;
  await state.install({ index, term: 1, confState: new Uint8Array(1), nextPosition });
}

describe('a member that was behind', () => {
  it('answers like the others after a snapshot of a member that has reclaimed', async () => {
    const property = fc.property(
      fc.array(anyTwinStep, { minLength: 3, maxLength: 30 }),
      fc.nat({ max: 30 }),
      async (steps, count) => {
        const behind = await fallBehind([...steps, { kind: 'reclaim' }], count);
        const { twins, keyValue, state } = behind;
        await receive(behind);
        expect((await checkState(keyValue)).problems).toEqual([]);
        await install(behind);
        const wanted = await answersOf(twins.plain, twins.decider.log);
        expect(await answersOf(state, twins.decider.log)).toEqual(wanted);
        expect((await checkState(keyValue)).problems).toEqual([]);
        const reclaimer = reclaimerOf(state, twins.clock);
        if (state.reclaimable.erasures.any) await reclaimer.erase(SIGNAL);
        await reclaimer.pass('full', SIGNAL);
        expect(await answersOf(state, twins.decider.log)).toEqual(wanted);
        expect((await checkState(keyValue)).problems).toEqual([]);
      },
    );
    await fc.assert(property, { numRuns: runs(300) });
  }, 120_000);

  it('keeps a gap behind its old records that only a deletion explains', async () => {
    const append = { kind: 'append', parts: [['a', 2, 10]] } as const;
    const behind = await fallBehind(
      [append, append, append, { kind: 'change', name: 'a', document: DELETION }, append, { kind: 'reclaim' }],
      1,
    );
    await receive(behind);
    await install(behind);
    const revisions: number[] = [];
    for await (const chunk of behind.state.reads.readStream('a', 0, 'forwards')) {
      for (const { firstRevision } of chunk) revisions.push(firstRevision);
    }
    expect(revisions).toEqual([6]);
    expect(await behind.state.reads.positionOf('a', 0)).toBeNull();
    expect(await behind.state.reads.positionOf('a', 6)).toBe(7);
  });

  it('gets the ids of a large append whose events are removed', async () => {
    const behind = await fallBehind(
      [
        { kind: 'append', parts: [['a', 3000, 10]] },
        { kind: 'append', parts: [['a', 1, 10]] },
        { kind: 'change', name: 'a', document: '{"$tb":3000}' },
        { kind: 'reclaim' },
      ],
      0,
    );
    await receive(behind);
    await install(behind);
    const { twins, keyValue, state } = behind;
    expect((await checkState(twins.reclaimedKeys)).problems).toEqual([]);
    expect((await checkState(keyValue)).problems).toEqual([]);
    expect(await answersOf(state, twins.decider.log)).toEqual(await answersOf(twins.plain, twins.decider.log));
  });

  it('refuses reads, and ends those in progress, until it has applied what the sender had', async () => {
    const append = { kind: 'append', parts: [['a', 2, 10]] } as const;
    const behind = await fallBehind(
      [append, { kind: 'change', name: 'a', document: DELETION }, { kind: 'reclaim' }],
      1,
    );
    const store = MemoryStore.over(behind.state);
    const begun = store.readAll(0, 'forwards')[Symbol.asyncIterator]();
    expect((await begun.next()).value).toHaveLength(1);
    await receive(behind);
    await expect(begun.next()).rejects.toMatchObject({ code: 'NOT_SERVING' });
    await expect(store.stream('a')).rejects.toMatchObject({ code: 'NOT_SERVING' });
    await install(behind);
    expect(await store.stream('a')).toBeNull();
  });
});
