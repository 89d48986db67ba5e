// The event id index without the events whose ids are forgotten: those that arrive as removed
// ranges of a snapshot, and those that are forgotten later.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { yieldToEventLoop } from '../../../../../src/lib/clock.ts';
import { checkState } from '../../../../../src/storage/check/check-state.ts';
import { EventState } from '../../../../../src/storage/state/event-state.ts';
import {
  FORMAT_WITHOUT_EMPTY_RUNS,
  FORMAT_WITHOUT_STREAM_RUNS,
  readMeta,
} from '../../../../../src/storage/state/state-meta.ts';
import { encodeGroup, joinGroup } from '../../../../../src/storage/record/group.ts';
import type { WriteBatch } from '../../../../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../../../../src/storage/key-value/memory-key-value.ts';
import { kindRange } from '../../../../../src/storage/state/keys.ts';
import { forgetIds } from '../../../../../src/storage/reclaim/forget-ids.ts';
import { ForgottenPositions } from '../../../../../src/storage/reclaim/forgotten-positions.ts';
import { Pace } from '../../../../../src/lib/flow/pace.ts';
import { RemovedRange } from '../../../../../src/storage/record/removed-records.ts';
import type { PageItem } from '../../../../../src/storage/record/removed-records.ts';
import { proposed } from '../../../../support/events.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { runs } from '../../../../support/runs.ts';
import { Decider } from '../../../../support/store/decided.ts';

const SIGNAL = new AbortController().signal;
const shapes = [
  { runBits: 1, bucketBits: 1, mergeBits: 1 },
  { runBits: 3, bucketBits: 2, mergeBits: 2 },
];

/** Appends to streams; the events of a stream whose name begins with `gone` are forgotten. */
class Snapshot {
  readonly #decider = new Decider();

  items(appends: readonly (readonly [streamId: string, count: number])[]): readonly PageItem[] {
    return appends.flatMap(([streamId, count]): readonly PageItem[] => {
      const events = Array.from({ length: count }, () => proposed(0));
      const decided = this.#decider.decide({ streamId, createdAt: 1, events });
      if (streamId.startsWith('gone')) return [RemovedRange.of(decided.firstPosition, count, 1)];
      return encodeGroup([decided]).appends;
    });
  }

  async expectFoundIn(state: EventState): Promise<void> {
    const kept = this.#decider.log.filter(({ streamId }) => !streamId.startsWith('gone'));
    const streams = Map.groupBy(kept, ({ streamId }) => streamId);
    const { revisions } = await state.loadForDecision({ streams });
    const found = [...revisions.values()].reduce((sum, ofStream) => sum + ofStream.size, 0);
    expect(found).toBe(kept.length);
  }
}

/** Pauses before and after each call, so that calls that run at the same time mix. */
class SlowKeyValue extends MemoryKeyValue {
  readonly #pauses: Iterator<number>;

  constructor(pauses: Iterator<number>) {
    super();
    this.#pauses = pauses;
  }

  override async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    await this.#pause();
    const values = await super.getMany(keys);
    await this.#pause();
    return values;
  }

  override async write(fill: (batch: WriteBatch) => void): Promise<void> {
    const changes: ((batch: WriteBatch) => void)[] = [];
    fill({
      put: (key, value) => changes.push((batch) => batch.put(key, value)),
      delete: (key) => changes.push((batch) => batch.delete(key)),
    });
    await this.#pause();
    await super.write((batch) => {
      for (const change of changes) change(batch);
    });
    await this.#pause();
  }

  async #pause(): Promise<void> {
    for (let left = Number(this.#pauses.next().value); left > 0; left -= 1) await Promise.resolve();
  }
}

/** Can hold a write, while later ones go on. */
class HeldKeyValue extends MemoryKeyValue {
  #hold: Promise<void> | null = null;

  /** Returns a function that lets the write continue. */
  holdNextWrite(): () => void {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    this.#hold = promise;
    return () => {
      resolve(undefined);
    };
  }

  override async write(fill: (batch: WriteBatch) => void): Promise<void> {
    const hold = this.#hold;
    this.#hold = null;
    await hold;
    await super.write(fill);
  }
}

describe('forgotten event ids', () => {
  it('take neither time nor space when their events arrive as a removed range of any length', async () => {
    const keyValue = new MemoryKeyValue();
    const state = await EventState.open(keyValue);
    const length = 10 ** 12;
    const decided = {
      ...{ streamId: 'a', streamNumber: length, firstRevision: 0, firstPosition: length, createdAt: 2 },
      events: [proposed(1), proposed(2)],
    };
    const record = encodeGroup([decided]).appends;
    expect((await readMeta(keyValue, 'here'))?.format).toBe(FORMAT_WITHOUT_EMPTY_RUNS);
    await state.applyRecords(joinGroup([RemovedRange.of(0, length, 1), ...record]));
    expect((await readMeta(keyValue, 'here'))?.format).toBe(FORMAT_WITHOUT_STREAM_RUNS);
    for (const one of [state, await EventState.open(keyValue)]) {
      const { revisions } = await one.loadForDecision({
        streams: new Map([['a', decided.events]]),
      });
      expect(revisions.get('a')?.size).toBe(2);
    }
    expect(await keyValue.scan(kindRange('eventId'), { limit: 1 })).toEqual([]);
    expect((await checkState(keyValue)).problems).toEqual([]);
  });

  it('leave all others in place, however removed ranges and runs overlap', async () => {
    const anyAppend = fc.tuple(fc.constantFrom('a', 'b', 'gone', 'gone too'), fc.integer({ min: 1, max: 40 }));
    await fc.assert(
      fc.property(
        fc.constantFrom(...shapes),
        fc.array(fc.tuple(fc.array(anyAppend, { minLength: 1, maxLength: 4 }), fc.boolean()), { maxLength: 25 }),
        async (shape, steps) => {
          const keyValue = new MemoryKeyValue();
          const snapshot = new Snapshot();
          let state = await EventState.open(keyValue, 'here', shape);
          for (const [appends, reopens] of steps) {
            await state.applyRecords(joinGroup(snapshot.items(appends)));
            if (reopens) state = await EventState.open(keyValue);
            await snapshot.expectFoundIn(state);
          }
          expect((await checkState(keyValue)).problems).toEqual([]);
        },
      ),
      { numRuns: runs(100) },
    );
  });

  it('leave a bucket before it is merged, or not at all', async () => {
    const keyValue = new HeldKeyValue();
    const state = await EventState.open(keyValue, 'here', { runBits: 1, bucketBits: 1, mergeBits: 1 });
    const decider = new Decider();
    const append = async (): Promise<void> => {
      const group = encodeGroup([decider.decide({ streamId: 'a', createdAt: 1, events: [proposed(0), proposed(0)] })]);
      await state.apply([{ index: state.appliedIndex + 1, term: 1, group }]);
    };
    const { eventIds } = state.reclaimable;
    const levels = (): readonly number[] => eventIds.runs.map(({ level }) => level);
    await append();
    await append();
    const [first] = eventIds.runs;
    if (first === undefined) throw new Error('there is no run');
    const release = keyValue.holdNextWrite();
    const shrinking = eventIds.shrink(first, 0, 2, () => true);
    await append();
    expect(levels()).toEqual([0, 0, 0]);
    release();
    expect((await shrinking).freed).toBe(24);
    await append();
    expect(levels()).toContain(1);
    expect(await eventIds.shrink(first, 0, 2, () => true)).toEqual({ read: 0, freed: 0 });
    const buckets = await keyValue.scan(kindRange('eventId'), { limit: 100, keysOnly: true });
    expect(buckets.length).toBe(eventIds.runs.reduce((sum, run) => sum + run.toBucket - run.fromBucket, 0));
  });

  it('leave the buckets while lookups, appends and merges go on', async () => {
    let freed = 0;
    await fc.assert(
      fc.property(
        fc.constantFrom(...shapes),
        fc.iterator(fc.constantFrom(0, 1, 2, 5, 10, 100), { minLength: Infinity }),
        fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 5, maxLength: 40 }),
        async (shape, pauses, counts) => {
          const keyValue = new SlowKeyValue(pauses);
          const state = await EventState.open(keyValue, 'here', shape);
          const decider = new Decider();
          const append = async (streamId: string, count: number): Promise<void> => {
            const events = Array.from({ length: count }, () => proposed(0));
            const group = encodeGroup([decider.decide({ streamId, createdAt: 1, events })]);
            await state.apply([{ index: state.appliedIndex + 1, term: 1, group }]);
          };
          const expectFound = async (): Promise<void> => {
            const kept = decider.log.filter(
              ({ streamId, position }) => streamId === 'kept' && position < state.appliedEnd,
            );
            const { revisions } = await state.loadForDecision({
              streams: new Map([['kept', kept]]),
            });
            expect(revisions.get('kept')?.size ?? 0).toBe(kept.length);
          };
          for (const [i, count] of counts.entries()) await append(i % 4 === 0 ? 'kept' : 'forgotten', count);
          const forgotten = new ForgottenPositions();
          for (const { streamId, position } of decider.log) if (streamId === 'forgotten') forgotten.add(position, 1);
          const pace = new Pace(new ManualClock(), Number.MAX_SAFE_INTEGER);
          const forgetting = forgetIds(state.reclaimable, forgotten, pace, SIGNAL);
          for (let i = 0; i < 20; i += 1) {
            await Promise.all([append('kept', 5), expectFound()]);
            await yieldToEventLoop();
          }
          freed += await forgetting;
          await append('kept', 40);
          await expectFound();
          const buckets = await keyValue.scan(kindRange('eventId'), { limit: 10_000, keysOnly: true });
          const expected = state.reclaimable.eventIds.runs.map(({ fromBucket, toBucket }) => toBucket - fromBucket);
          expect(buckets.length).toBe(expected.reduce((sum, count) => sum + count, 0));
        },
      ),
      { numRuns: runs(100) },
    );
    expect(freed).toBeGreaterThan(0);
  });
});
