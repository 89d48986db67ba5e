// Compares the in-flight state with a plain list of the appends in flight.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { DecidedAppend } from '../../../../src/domain/append.ts';
import { InFlightState } from '../../../../src/pipeline/append/in-flight-state.ts';
import { eventId, proposed } from '../../../support/events.ts';
import { runs } from '../../../support/runs.ts';

interface Planned {
  readonly streamId: string;
  readonly count: number;
  readonly closes: boolean;
  /** After this append, drops the groups that end within this share of the closed positions. */
  readonly drop: number | null;
}

const plan: fc.Arbitrary<Planned[]> = fc.array(
  fc.record({
    streamId: fc.constantFrom('a', 'b', 'hot', 'hot', 'hot'),
    count: fc.integer({ min: 1, max: 12 }),
    closes: fc.boolean(),
    drop: fc.option(fc.double({ min: 0, max: 1, noNaN: true }), { nil: null, freq: 3 }),
  }),
  { maxLength: 30 },
);

describe('the in-flight state', () => {
  it('knows the heads, ids and positions of exactly the appends that are not dropped', async () => {
    await fc.assert(
      fc.property(plan, (steps) => {
        const state = new InFlightState({ nextPosition: 100, lastCreatedAt: 7 });
        let list: DecidedAppend[] = [];
        const revisions = new Map<string, number>();
        const closedEnds = [100];
        let dropped = 100;
        for (const { streamId, count, closes, drop } of steps) {
          const firstPosition = state.nextPosition;
          const firstRevision = revisions.get(streamId) ?? 0;
          const events = Array.from({ length: count }, (_, n) => proposed(firstPosition + n));
          const decided = { streamId, streamNumber: 1, firstRevision, firstPosition, createdAt: 8, events };
          state.add(decided);
          list.push(decided);
          revisions.set(streamId, firstRevision + count);
          if (closes) {
            state.closeGroup(1000);
            closedEnds.push(state.nextPosition);
          }
          if (drop !== null) {
            // Any position up to the end of the closed groups may be applied. Only whole groups are
            // dropped.
            const applied = Math.floor(dropped + drop * ((closedEnds.at(-1) ?? 0) - dropped));
            state.dropApplied(applied);
            dropped = closedEnds.findLast((end) => end <= applied) ?? dropped;
            list = list.filter((one) => one.firstPosition >= dropped);
          }
          check(state, list);
        }
      }),
      { numRuns: runs(300) },
    );
  });

  it('drops everything once it is applied', () => {
    const state = new InFlightState({ nextPosition: 0, lastCreatedAt: 0 });
    for (let n = 0; n < 50; n++) {
      const place = { streamNumber: 0, firstRevision: n, firstPosition: n, createdAt: 1 };
      state.add({ streamId: 's', ...place, events: [proposed(n)] });
      state.closeGroup(10);
    }
    expect([state.unappliedBytes, state.oldestEnd]).toEqual([500, 1]);
    state.dropApplied(30);
    expect([state.unappliedBytes, state.oldestEnd]).toEqual([200, 31]);
    state.dropApplied(50);
    expect([state.unappliedBytes, state.oldestEnd, state.stream('s')]).toEqual([0, 50, undefined]);
  });
});

function check(state: InFlightState, list: readonly DecidedAppend[]): void {
  for (const streamId of ['a', 'b', 'hot']) {
    const mine = list.filter((one) => one.streamId === streamId);
    const stream = state.stream(streamId);
    const last = mine.at(-1);
    if (last === undefined) {
      expect(stream).toBeUndefined();
      continue;
    }
    expect(stream?.head).toEqual({
      streamNumber: 1,
      lastRevision: last.firstRevision + last.events.length - 1,
      lastPosition: last.firstPosition + last.events.length - 1,
    });
    const places = mine.flatMap(({ firstRevision, firstPosition, events }) =>
      events.map(({ id }, n) => ({ id, revision: firstRevision + n, position: firstPosition + n })),
    );
    expect(places.map(({ id }) => stream?.revisionOf(id))).toEqual(places.map(({ revision }) => revision));
    expect(places.map(({ revision }) => stream?.positionOf(revision))).toEqual(places.map(({ position }) => position));
    expect(stream?.positionOf((mine[0]?.firstRevision ?? 0) - 1)).toBeUndefined();
    expect(stream?.revisionOf(eventId((mine[0]?.firstPosition ?? 0) - 1))).toBeUndefined();
  }
}
