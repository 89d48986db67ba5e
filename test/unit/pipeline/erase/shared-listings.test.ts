// Calls that share a listing get the answers that their own listings would have had.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { sharedListings } from '../../../../src/pipeline/erase/shared-listings.ts';

type List = ReturnType<typeof sharedListings>;

const { signal } = new AbortController();
const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const first = (prefix: string, after: string | null = null) =>
  ({ prefix, after, limit: 1, consistency: { kind: 'linearizable' } }) as const;

/** A listing sees the streams that exist when it begins, and answers a turn later. */
function storeOf(ids: string[]): { readonly listStreams: List; readonly prefixes: string[] } {
  const prefixes: string[] = [];
  const listStreams: List = async ({ prefix, after, limit }) => {
    expect(prefix.isWellFormed()).toBe(true);
    prefixes.push(prefix);
    const found = ids.filter((id) => id.startsWith(prefix) && byBytes(id, after ?? '') > 0).sort(byBytes);
    await yieldToEventLoop();
    const streams = found
      .slice(0, limit)
      .map((streamId) => ({ streamId, lastRevision: 0, firstPosition: 0, lastPosition: 0 }));
    return { streams, next: found.length > limit ? (found[limit - 1] ?? null) : null };
  };
  return { listStreams, prefixes };
}

it('answers like the store', async () => {
  const name = fc
    .string({ unit: fc.constantFrom('a', 'b', '\uffff', '😀', '😁'), maxLength: 3 })
    .map((id) => `$$${id}`);
  const queries = fc.array(fc.tuple(name, fc.option(name)).map(([prefix, after]) => first(prefix, after)));
  await fc.assert(
    fc.property(fc.uniqueArray(name), queries, async (ids, asked) => {
      const store = storeOf(ids);
      const answersOf = (list: List) => Promise.all(asked.map((query) => list(query, signal)));
      expect(await answersOf(sharedListings(store))).toEqual(await answersOf(store.listStreams));
    }),
  );
});

it.each([
  [256, ['$$a-']],
  [257, ['$$a-', '$$a-1', '$$a-2']],
])('lists among %d streams with the prefixes %j', async (count, prefixes) => {
  const store = storeOf(Array.from({ length: count }, (_, at) => `$$a-${at}`));
  const list = sharedListings(store);
  const pages = await Promise.all(['$$a-1', '$$a-2', '$$a-1'].map((prefix) => list(first(prefix), signal)));
  expect(pages.map(({ streams }) => streams[0]?.streamId)).toEqual(['$$a-1', '$$a-2', '$$a-1']);
  expect(store.prefixes).toEqual(prefixes);
});

it('does not answer a call with a listing that had begun before it', async () => {
  const ids: string[] = [];
  const store = storeOf(ids);
  const list = sharedListings(store);
  const early = Promise.all([list(first('$$a'), signal), list(first('$$b'), signal)]);
  await yieldToEventLoop();
  expect(store.prefixes).toEqual(['$$']);
  ids.push('$$a');
  expect((await list(first('$$a'), signal)).streams).toHaveLength(1);
  expect((await early)[0].streams).toEqual([]);
});
