/**
 * Reads by prefixes of event types: lists the types that the type index has, with one seek for
 * each, and then fetches their pages. It needs an engine that can scan across types.
 *
 * Invariant: an index read yields only the records with a wanted type. Their neighbours in a page
 * would tell a reader where a hidden event has such a type.
 */
import type { TypeLookup } from '../../../domain/query/lookup.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { dropOldest } from '../../../lib/collections/drop-oldest.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import { MiB } from '../../../lib/sizes.ts';
import type { ReadDirection } from '../../ports/store-reads.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { readTextKey, typeKey, typePrefixRange } from '../keys.ts';
import type { StateView } from '../state-view.ts';
import { IndexSource, rankOf, UnionSource } from './page-source.ts';
import type { IndexView, PageSource } from './page-source.ts';
import { readPages } from './read-query.ts';

type Chunk = readonly StoredAppend[];

/** A read of more types scans, because each type holds up to 2 KiB of page positions. */
export const TYPES_MAX = 2000;
/** For fewer positions than this, a scan costs less than listing the types. */
const POSITIONS_MIN = 1024;
/** Such a scan changes to the index after this many bytes, because its events may be large. */
const SCAN_BYTES_MAX = MiB;
/** The reader can stop the listing after this many types. */
const TYPES_AT_ONCE = 64;
/** Appends need the engine's threads too. */
const SEEKS_AT_ONCE = 4;

export interface TypeRead {
  readonly view: StateView;
  readonly lookup: TypeLookup;
  readonly direction: ReadDirection;
  readonly needsSystem: boolean;
  /** Reads without the index. */
  readonly scan: (from: number) => AsyncIterable<Chunk, void>;
}

export class TypeReads {
  /**
   * For some types, the position below which only system events have the type. An application may
   * use any type, so only a read of all its events can tell.
   */
  readonly #systemBelow = new Map<string, number>();

  /** Yields at least the appends that the lookup asks for, like `scan`. Chunks may be empty. */
  async *read(read: TypeRead, start: number): AsyncGenerator<Chunk, void> {
    const { view, lookup, direction } = read;
    const from = yield* scanIfShort(read, start);
    if (from === null) return;
    const end = Math.min(from + 1, view.end);
    const types = yield* listTypes(view, lookup.prefixes);
    if (types === null) return yield* read.scan(from);
    if (types.size === 0) return;
    const onlySystem = new Set([...types].filter((type) => type.startsWith(SYSTEM_PREFIX)));
    const remember = (): void => {
      if (!skipsSystem(read)) return;
      for (const type of onlySystem) {
        if (lookup.found?.has(type) === true) continue;
        dropOldest(this.#systemBelow.set(type, Math.max(end, this.#systemBelow.get(type) ?? 0)), TYPES_MAX);
      }
    };
    for await (const chunk of readPages(view, this.#pagesOf(read, types), from, direction)) {
      const wanted = chunk.filter((append) => {
        const own = Array.from({ length: append.count }, (_, ordinal) => append.facts(ordinal).type);
        if (!append.isSystem) for (const type of own) onlySystem.delete(type);
        return own.some((type) => types.has(type));
      });
      // A reader that has reached the first event asks for no more.
      if (chunk.at(-1)?.firstPosition === 0) remember();
      yield wanted;
    }
    remember();
  }

  #pagesOf(read: TypeRead, types: ReadonlySet<string>): PageSource {
    const { view, lookup, direction } = read;
    // The first page of a type usually has the event that a listing wants.
    const firstBatch = lookup.found === undefined ? undefined : 1;
    const uncached: IndexView = { ...view, firstBatch, cachedList: (_term, _key, scan) => scan() };
    const seeks = new ConcurrencyLimit(SEEKS_AT_ONCE);
    const sourceOf = (type: string): PageSource => {
      const pages = new IndexSource(uncached, direction, type, typeKey);
      const lowest = skipsSystem(read) ? (this.#systemBelow.get(type) ?? 0) : 0;
      return {
        async read(rank) {
          const isDone = lookup.found?.has(type) === true || rankOf(direction, rank) < lowest;
          return isDone ? { ranks: [], next: null } : seeks.run(() => pages.read(rank));
        },
      };
    };
    return new UnionSource(Array.from(types, sourceOf));
  }
}

/** Returns the position at which the index must go on, or null if the read is complete. */
async function* scanIfShort({ view, direction, scan }: TypeRead, from: number): AsyncGenerator<Chunk, number | null> {
  const isForwards = direction === 'forwards';
  if ((isForwards ? view.end - from : Math.min(from + 1, view.end)) >= POSITIONS_MIN) return from;
  let bytes = 0;
  for await (const chunk of scan(from)) {
    for (const append of chunk) bytes += append.wireLength(0, append.count);
    const last = chunk.at(-1);
    const next = last && (isForwards ? last.firstPosition + last.count : last.firstPosition - 1);
    yield chunk;
    if (bytes > SCAN_BYTES_MAX && next !== undefined && next >= 0 && next < view.end) return next;
  }
  return null;
}

function skipsSystem({ direction, needsSystem }: TypeRead): boolean {
  return direction === 'backwards' && !needsSystem;
}

/** Returns the types with one of the prefixes, or null if there are too many. */
async function* listTypes(view: StateView, prefixes: readonly string[]): AsyncGenerator<Chunk, Set<string> | null> {
  const types = new Set<string>();
  let listed = 0;
  for (const prefix of prefixes) {
    for (let range = typePrefixRange(prefix); ;) {
      const [entry] = await view.keyValue.scan(range, { limit: 1, keysOnly: true });
      if (entry === undefined) break;
      if (++listed > TYPES_MAX) return null;
      const type = readTextKey(entry.key);
      types.add(type);
      range = { ...range, gte: typeKey(type, Number.MAX_SAFE_INTEGER) };
      if (listed % TYPES_AT_ONCE === 0) yield [];
    }
  }
  return types;
}
