/**
 * Finds the appends that may match a query with fields. Items for which there is an index of a
 * field use it. The other items use the indexes of types and tags, or else need a scan.
 *
 * Invariant: the choice changes only the speed. The caller tests the events.
 */
import { lookupsOfItem } from '../../domain/query/lookup.ts';
import { namesTerms } from '../../domain/query/query.ts';
import type { Query, QueryItem } from '../../domain/query/query.ts';
import { fitsIntoLoad } from '../ports/store-reads.ts';
import type { ReadDirection } from '../ports/store-reads.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { loadIndexed, readIndexed } from './read-indexed.ts';
import type { IndexedRead } from './read-indexed.ts';

type Chunk = readonly StoredAppend[];
type FieldRead = Omit<IndexedRead, 'alternatives'>;

/** `scan` reads by the types and tags of a query, or everything if it gets null. */
export async function* readFieldQuery(
  read: FieldRead,
  query: Query,
  scan: (query: Query | null, from: number) => AsyncIterable<Chunk>,
): AsyncGenerator<Chunk> {
  await read.indexes.follow();
  const { indexed, others } = splitItems(read, query);
  const scanFor = (items: readonly QueryItem[], from: number): AsyncIterable<Chunk> =>
    scan(items.every(namesTerms) ? { items } : null, from);
  if (indexed.length === 0 || !others.every(namesTerms)) {
    yield* scanFor(others, read.from);
    return;
  }
  const byFields = readIndexed({ ...read, alternatives: indexed.map(lookupsOfItem) }, (from) => scanFor(indexed, from));
  yield* others.length === 0 ? byFields : merged(byFields, scanFor(others, read.from), read);
}

/** Answers {@link readFieldQuery} in one piece. `load` goes by types and tags alone. */
export async function loadFieldQuery(
  read: FieldRead,
  query: Query,
  load: (query: Query) => Promise<Chunk | null>,
): Promise<Chunk | null> {
  await read.indexes.follow();
  const { indexed, others } = splitItems(read, query);
  const loadFor = async (items: readonly QueryItem[]): Promise<Chunk | null> =>
    items.every(namesTerms) ? load({ items: items.map(({ types, tags }) => ({ types, tags })) }) : null;
  const byTerms = others.length === 0 ? [] : await loadFor(others);
  if (byTerms === null || indexed.length === 0) return byTerms;
  const byFields =
    (await loadIndexed({ ...read, alternatives: indexed.map(lookupsOfItem) })) ?? (await loadFor(indexed));
  const found = byFields && inOrder([...byFields, ...byTerms], read.direction);
  return found !== null && fitsIntoLoad(found) ? found : null;
}

function splitItems({ indexes }: FieldRead, { items }: Query): Record<'indexed' | 'others', QueryItem[]> {
  const indexed = items.filter((item) => indexes.endFor(lookupsOfItem(item)) > 0);
  return { indexed, others: items.filter((item) => !indexed.includes(item)) };
}

/** The end identifies an append, also after its first events were removed. */
function rankOfEnd({ firstPosition, count }: StoredAppend, direction: ReadDirection): number {
  return (direction === 'forwards' ? 1 : -1) * (firstPosition + count);
}

/** Returns each append once, in the direction. */
function inOrder(appends: Chunk, direction: ReadDirection): Chunk {
  const byRank = new Map(appends.map((append) => [rankOfEnd(append, direction), append]));
  return [...byRank].sort(([one], [other]) => one - other).map(([, append]) => append);
}

/** Yields the appends of both reads, and a chunk for each chunk that it has fetched. */
async function* merged(
  one: AsyncIterable<Chunk>,
  other: AsyncIterable<Chunk>,
  { view, direction }: FieldRead,
): AsyncGenerator<Chunk> {
  const sideOf = (chunks: AsyncIterable<Chunk>) => ({ chunks: chunks[Symbol.asyncIterator](), reached: -Infinity });
  const [first, second] = [sideOf(one), sideOf(other)];
  let held: Chunk = [];
  try {
    while (Math.min(first.reached, second.reached) < Infinity) {
      const behind = first.reached <= second.reached ? first : second;
      const next = await behind.chunks.next();
      const last = next.done === true ? undefined : next.value.at(-1);
      if (next.done === true) behind.reached = Infinity;
      else if (last !== undefined) behind.reached = rankOfEnd(last, direction);
      // Events may have been removed or erased since they were fetched.
      if (held.length > 0) held = await view.visible(held);
      const all = inOrder([...held, ...(next.done === true ? [] : next.value)], direction);
      const isDue = (append: StoredAppend): boolean =>
        rankOfEnd(append, direction) <= Math.min(first.reached, second.reached);
      held = all.filter((append) => !isDue(append));
      yield all.filter(isDue);
    }
  } finally {
    await Promise.all([first.chunks.return?.(), second.chunks.return?.()]);
  }
}
