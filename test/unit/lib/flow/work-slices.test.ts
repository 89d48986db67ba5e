// Long work in slices: the length of a slice, and the order of the work.
import { describe, expect, it } from 'vitest';
import { WorkSlices } from '../../../../src/lib/flow/work-slices.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('work in slices', () => {
  it('may use exactly its time in each turn of the event loop, all work together', async () => {
    const clock = new ManualClock();
    const slices = new WorkSlices(clock, 5);
    expect(slices.over).toBe(false);
    clock.advance(4);
    expect(slices.over).toBe(false);
    clock.advance(1);
    expect(slices.over).toBe(true);
    await turn();
    expect(slices.over).toBe(false);
  });

  it('continues in the order of arrival; work that uses up its slice gets a turn for itself', async () => {
    const clock = new ManualClock();
    const slices = new WorkSlices(clock, 5);
    const went: number[] = [];
    const waiting = [1, 2, 3].map((n) =>
      slices.next().then(() => {
        went.push(n);
        clock.advance(5);
      }),
    );
    const seen: number[] = [];
    while (went.length < 3) {
      await turn();
      seen.push(went.length);
    }
    await Promise.all(waiting);
    expect(went).toEqual([1, 2, 3]);
    expect(new Set(seen)).toEqual(new Set([1, 2, 3]));
  });

  it('resumes as many short pieces of work in one turn as fit into a slice', async () => {
    const clock = new ManualClock();
    const slices = new WorkSlices(clock, 5);
    let went = 0;
    const waiting = Array.from({ length: 12 }, async () => {
      await slices.next();
      // A piece of work may await several settled promises before it does anything.
      await Promise.resolve();
      await Promise.resolve();
      went += 1;
      clock.advance(1);
    });
    const seen = new Set<number>();
    while (went < 12) {
      await turn();
      seen.add(went);
    }
    await Promise.all(waiting);
    expect([...seen]).toEqual([5, 10, 12]);
  });
});
