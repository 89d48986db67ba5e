// Connections take turns: none has to wait for all calls of another.
import { describe, expect, it } from 'vitest';
import { CallTurns, SLICE_MILLIS } from '../../../../../src/grpc/calls/limits/call-turns.ts';
import { eventually } from '../../../../support/eventually.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

/** Work that takes a millisecond each, and the order in which it ran. */
class Load {
  readonly order: string[] = [];
  readonly clock = new ManualClock();
  readonly turns: CallTurns;

  constructor(waitingMax?: number) {
    this.turns = new CallTurns(this.clock, waitingMax);
  }

  add(connection: { readonly name: string }, count: number): void {
    for (let n = 0; n < count; n++) {
      this.turns.run(connection, () => {
        this.order.push(`${connection.name}${n}`);
        this.clock.advance(1);
      });
    }
  }
}

const a = { name: 'a' };
const b = { name: 'b' };
const c = { name: 'c' };

describe('turns of calls', () => {
  it('cost a connection nothing while it is alone', () => {
    const load = new Load();
    load.add(a, 100);
    expect(load.order).toHaveLength(100);
  });

  it('take one slice of a turn of the event loop, and alternate between connections', async () => {
    const load = new Load();
    load.add(a, 1);
    load.add(b, 100);
    // The slice began with the first piece that competed.
    expect(load.order).toHaveLength(1 + SLICE_MILLIS);
    expect(load.turns.waiting).toBe(100 - SLICE_MILLIS);
    load.add(c, 3);
    await eventually('all work', () => load.turns.waiting === 0);
    const ofC = load.order.flatMap((name, at) => (name.startsWith('c') ? [at] : []));
    expect(ofC).toHaveLength(3);
    expect(ofC.at(-1)).toBeLessThanOrEqual(1 + SLICE_MILLIS + 2 * 3);
  });

  it('refuse a connection that has most of the waiting work, and no other', () => {
    const load = new Load(90);
    load.add(a, 1);
    load.add(b, SLICE_MILLIS + 80);
    expect(load.turns.waiting).toBe(80);
    expect([b, c].map((caller) => load.turns.isFullFor(caller))).toEqual([true, false]);
    load.add(b, 20);
    expect([b, c].map((caller) => load.turns.isFullFor(caller))).toEqual([true, false]);
  });

  it('keep the order of each connection', async () => {
    const load = new Load();
    load.add(a, 30);
    load.add(b, 30);
    load.add(a, 30);
    await eventually('all work', () => load.turns.waiting === 0);
    expect(load.order.filter((name) => name.startsWith('b'))).toEqual(Array.from({ length: 30 }, (_, n) => `b${n}`));
    const ofA = Array.from({ length: 30 }, (_, n) => `a${n}`);
    expect(load.order.filter((name) => name.startsWith('a'))).toEqual([...ofA, ...ofA]);
  });
});
