// How searches share the server with appends and with each other.
import { expect, it } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { WorkSlices } from '../../../src/lib/flow/work-slices.ts';
import { BatchFilter } from '../../../src/pipeline/search/batch-filter.ts';
import { BYTES_AT_ONCE } from '../../../src/pipeline/search/event-tests.ts';
import { Searches } from '../../../src/pipeline/search/searches.ts';
import { ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { proposed } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const SEARCH = { kind: 'search', conditions: [{ kind: 'text', text: 'needle' }] } as const;

it.each([
  [0, Infinity, 0],
  [1, Infinity, 30],
  [20, Infinity, 60],
  [21, Infinity, 63],
  [10_000, Infinity, 240],
  [10_000, 15, 20],
])('after 10 ms with %i new events, and memory for %d ms, a search rests %i ms', async (appended, spare, expected) => {
  const clock = new ManualClock();
  const shortAt = clock.monotonicMillis() + 10 + spare;
  const store = { appliedEnd: 500, isShortOfMemory: () => clock.monotonicMillis() >= shortAt };
  const search = new Searches(store, clock, new WorkSlices(clock)).begin(SEARCH, new AbortController().signal);
  store.appliedEnd += appended;
  await search.paced(() => {
    clock.advance(10);
    return Promise.resolve();
  });
  const ended = clock.monotonicMillis();
  const rested = search.paced(() => Promise.resolve(clock.monotonicMillis() - ended));
  for (let millis = 0; millis < 300; millis += 1) {
    await yieldToEventLoop();
    clock.advance(1);
  }
  expect(await rested).toBe(expected);
});

it('the first steps of a lookup do not wait while a scan rests', async () => {
  const [clock, store, { signal }] = [new ManualClock(), { appliedEnd: 0 }, new AbortController()];
  const searches = new Searches(store, clock, new WorkSlices(clock));
  await searches.begin(SEARCH, signal).paced(() => {
    clock.advance(10);
    return Promise.resolve((store.appliedEnd += 10_000));
  });
  const lookup = searches.begin({ kind: 'search', conditions: [{ kind: 'event-id', id: proposed(1).id }] }, signal);
  let steps = 0;
  for (let n = 0; n < 6; n += 1) void lookup.paced(() => Promise.resolve((steps += 1)));
  await yieldToEventLoop();
  expect(steps).toBe(5);
});

it('refuses a search beyond the limit, until one is cancelled', () => {
  const clock = new ManualClock();
  const searches = new Searches({ appliedEnd: 0 }, clock, new WorkSlices(clock));
  const begin = (): AbortController => {
    const controller = new AbortController();
    searches.begin(SEARCH, controller.signal);
    return controller;
  };
  const [first] = Array.from({ length: limits.searches }, begin);
  expect(begin).toThrow('the server allows 128 searches at once');
  first?.abort();
  expect(begin).not.toThrow();
});

it('pauses within a large event, and goes on with its other fields', async () => {
  const content = { ...proposed(1), data: Buffer.alloc(20 * BYTES_AT_ONCE, 'n'), metadata: Buffer.from('needle') };
  const event = { ...content, tags: [], streamId: 's', revision: 1, position: 2, createdAt: 3, erased: false };
  const batch = {
    wire: ReadResponse.encode({ events: [{ ...event, erasedFields: undefined }] }).finish(),
    count: 1,
    lastRevision: 1,
    lastPosition: 2,
  };
  let pauses = 0;
  const filter = new BatchFilter(SEARCH, () => Promise.resolve(void (pauses += 1)));
  expect(await filter.matching(batch)).toMatchObject({ count: 1, lastRevision: 1, lastPosition: 2 });
  expect([pauses, batch.wire.length]).toEqual([20, 0]);
});
