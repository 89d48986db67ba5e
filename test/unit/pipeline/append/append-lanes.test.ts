// Large appends do not hold up others, and callers keep their order.
import { describe, expect, it } from 'vitest';
import type { Append } from '../../../../src/domain/append.ts';
import { BUSY_CALLER_BYTES, LARGE_APPEND_BYTES } from '../../../../src/pipeline/append/append-lanes.ts';
import { AppendBench } from '../../../support/pipeline/stepped-pipeline.ts';
import { append } from '../../../support/events.ts';
import { settle } from '../../../support/store/controlled-store.ts';

const DATA = new Uint8Array(LARGE_APPEND_BYTES);
/** Gives every large append its own group. */
const group = { appendsMax: 100, eventsMax: 100, bytesMax: LARGE_APPEND_BYTES };

function large(streamId: string, id: number, data = DATA): Append {
  const { streams, condition } = append(streamId, [id]);
  return {
    streams: streams.map((part) => ({ ...part, events: part.events.map((event) => ({ ...event, data })) })),
    condition,
  };
}

/** Commits everything. Returns the streams of each group, in the order of commits. */
async function commitAll(bench: AppendBench): Promise<string[][]> {
  const groups: string[][] = [];
  for (;;) {
    await bench.load();
    const next = bench.store.commits[0];
    if (next === undefined) return groups;
    groups.push(next.group.appends.map(({ streamId }) => streamId));
    await bench.commit();
  }
}

describe('large appends', () => {
  it('take turns with those of others', async () => {
    const bench = new AppendBench({ group });
    for (let n = 0; n < 3; n++) bench.ask(large(`large-${n}`, n));
    for (let n = 0; n < 3; n++) bench.ask(append(`small-${n}`, [n + 3]));
    expect(await commitAll(bench)).toEqual([['small-0', 'small-1', 'small-2'], ['large-0'], ['large-1'], ['large-2']]);
  });

  it('are in flight one at a time, and let others pass meanwhile', async () => {
    const bench = new AppendBench({ group });
    bench.ask(large('large-0', 0));
    bench.ask(large('large-1', 1));
    await bench.load();
    await bench.load();
    expect(bench.store.commits).toHaveLength(1);
    bench.ask(append('small', [2]));
    await bench.load();
    const flying = bench.store.commits.map(({ group }) => group.appends[0]?.streamId);
    expect(flying).toEqual(['large-0', 'small']);
    expect(await commitAll(bench)).toEqual([['large-0'], ['small'], ['large-1']]);
  });

  it('wait while the store has no room for another one, and let others pass', async () => {
    const room = Promise.withResolvers<undefined>();
    const bench = new AppendBench({ group, afterLarge: () => room.promise });
    for (const n of [0, 1]) bench.ask(large(`large-${n}`, n));
    expect(await commitAll(bench)).toEqual([['large-0']]);
    bench.ask(append('small', [2]));
    expect(await commitAll(bench)).toEqual([['small']]);
    room.resolve(undefined);
    expect(await commitAll(bench)).toEqual([['large-1']]);
  });

  it('are not overtaken by their own caller', async () => {
    const bench = new AppendBench();
    const session = new AbortController().signal;
    bench.ask(append('first', [0]), session);
    bench.ask(large('second', 1), session);
    bench.ask(append('third', [2]), session);
    bench.ask(append('other', [3]));
    expect((await commitAll(bench)).flat()).toEqual(['first', 'other', 'second', 'third']);
  });

  it('do not overtake earlier appends of their own caller', async () => {
    const bench = new AppendBench({ group });
    bench.ask(append('earlier', [0]));
    await bench.load();
    // The lane of large appends has the next turn.
    const session = new AbortController().signal;
    bench.ask(append('first', [1]), session);
    bench.ask(large('second', 2), session);
    bench.ask(append('third', [3]), session);
    expect((await commitAll(bench)).flat()).toEqual(['earlier', 'first', 'second', 'third']);
  });

  it('have their turn beside large groups of small appends', async () => {
    const bench = new AppendBench({ group: { ...group, bytesMax: 8 * LARGE_APPEND_BYTES } });
    const small = new Uint8Array(LARGE_APPEND_BYTES / 32);
    const askForGroup = (first: number): void => {
      for (let n = first; n < first + 48; n++) bench.ask(large(`small-${n}`, n, small));
    };
    askForGroup(0);
    await bench.load();
    bench.ask(large('large', 100));
    askForGroup(48);
    await bench.load();
    expect(bench.store.commits.map(({ group }) => group.appends.length)).toEqual([48, 1]);
  });

  it('and all others exceed the limit of the queue by one append at most', async () => {
    const admission = { appendsMax: 100, bytesMax: 4 * LARGE_APPEND_BYTES, waitMillisMax: 1000 };
    const half = new Uint8Array(LARGE_APPEND_BYTES / 2);
    const halves = Array.from({ length: 20 }, (_, n) => large(`half-${n}`, n + 10, half));
    const wholes = Array.from({ length: 20 }, (_, n) => large(`whole-${n}`, n + 40));
    const session = new AbortController().signal;
    for (const [asked, signal] of [
      [[...halves, ...wholes], undefined],
      [[...wholes.slice(0, 1), ...halves], session],
    ] as const) {
      const bench = new AppendBench({ admission });
      bench.ask(append('busy', [0]));
      await settle();
      for (const one of asked) bench.ask(one, signal);
      expect(bench.pipeline.queuedBytes).toBeGreaterThan(admission.bytesMax / 2);
      expect(bench.pipeline.queuedBytes).toBeLessThan(admission.bytesMax + 1.1 * LARGE_APPEND_BYTES);
    }
  });

  it('leave room for others in the queue', async () => {
    const admission = { appendsMax: 100, bytesMax: 4 * LARGE_APPEND_BYTES, waitMillisMax: 1000 };
    const bench = new AppendBench({ admission });
    bench.ask(append('busy', [0]));
    await settle();
    const asked = [1, 2, 3, 4].map((n) => bench.ask(large(`large-${n}`, n)));
    const small = bench.ask(append('small', [5]));
    await settle();
    expect(asked.map(({ answer }) => answer)).toContain('OVERLOADED');
    expect(small.answer).toBeUndefined();
  });
});

describe('a backlog of appends that are not large', () => {
  const data = new Uint8Array(BUSY_CALLER_BYTES / 4);
  const [SESSIONS, EACH] = [5, 100];
  const names = (session: number): string[] => Array.from({ length: EACH }, (_, n) => `s${session}-${n}`);

  async function committed(): Promise<string[]> {
    const bench = new AppendBench({ group });
    for (let session = 0; session < SESSIONS; session++) {
      const { signal } = new AbortController();
      for (const [n, name] of names(session).entries()) bench.ask(large(name, session * EACH + n, data), signal);
    }
    const { signal } = new AbortController();
    for (const n of [0, 1]) bench.ask(append(`light-${n}`, [SESSIONS * EACH + n]), signal);
    return (await commitAll(bench)).flat();
  }

  it('delays a caller with few bytes in flight by only a few groups', async () => {
    const before = (await committed()).indexOf('light-1');
    expect(before).toBeGreaterThan(0);
    expect(before * data.length).toBeLessThan(3 * LARGE_APPEND_BYTES);
  });

  it('keeps the order of each caller', async () => {
    const order = await committed();
    for (let session = 0; session < SESSIONS; session++) {
      expect(order.filter((name) => name.startsWith(`s${session}-`))).toEqual(names(session));
    }
  });
});
