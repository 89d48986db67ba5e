/**
 * The fields that conditions have named lately. Only these are looked for in new events, and their
 * values become *terms*, by which `RecentEvents` finds the events that may match.
 *
 * Invariants: without such conditions, no event is examined. An event has the term of each value
 * that a query could match, unless it is reported as not examined. The keys, and the work for each
 * group of appends, are bounded.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { JsonPaths } from '../../../domain/query/json-paths.ts';
import { FIELD_SOURCES, fieldsOf } from '../../../domain/query/query.ts';
import type { FieldSource, Query } from '../../../domain/query/query.ts';
import { KiB, MiB } from '../../../lib/sizes.ts';
import { readUtf8 } from '../../../storage/record/utf8.ts';

/** The keys of one source may have this many characters. Beyond that, they are all dropped. */
const KEY_CHARACTERS_MAX = 32 * KiB;
/** One group may examine this many bytes, which is more than a group of small appends has. */
const WORK_PER_GROUP = 10 * MiB;
/** Keeping a term costs as much as examining this many bytes. */
const TERM_WORK = 128;

interface Watch {
  /** The events from this position on have the terms of the key. */
  readonly since: number;
  isAsked: boolean;
}

/** The watched keys of the data, or of the metadata. */
class WatchedKeys {
  readonly watches = new Map<string, Watch>();
  readonly paths = new JsonPaths([]);
  characters = 0;

  add(key: string, since: number): Watch {
    const watch = { since, isAsked: false };
    this.watches.set(key, watch);
    this.paths.add(key);
    this.characters += key.length;
    return watch;
  }
}

/** Returns the term of a value. */
export function termOf(source: FieldSource, key: string, value: string): string {
  return `${source} ${key.length} ${key}${value}`;
}

export class WatchedFields {
  readonly #keys = { data: new WatchedKeys(), metadata: new WatchedKeys() };
  #work = WORK_PER_GROUP;

  get isEmpty(): boolean {
    return this.#keys.data.watches.size + this.#keys.metadata.watches.size === 0;
  }

  /**
   * Watches the fields of the query from `nextPosition` on, if not from earlier. Returns the
   * position from which on all of them are watched.
   */
  watch({ items }: Query, nextPosition: number): number {
    for (const source of FIELD_SOURCES) {
      if (this.#keys[source].characters > KEY_CHARACTERS_MAX) this.#keys[source] = new WatchedKeys();
    }
    let since = 0;
    for (const { source, key: alternatives } of items.flatMap(fieldsOf)) {
      for (const key of alternatives) {
        const watch = this.#keys[source].watches.get(key) ?? this.#keys[source].add(key, nextPosition);
        watch.isAsked = true;
        since = Math.max(since, watch.since);
      }
    }
    return since;
  }

  /** Drops the keys that no condition has named since the last call. */
  dropUnused(): void {
    for (const source of FIELD_SOURCES) {
      const kept = new WatchedKeys();
      for (const [key, { since, isAsked }] of this.#keys[source].watches) if (isAsked) kept.add(key, since);
      this.#keys[source] = kept;
    }
  }

  /** Allows the work of another group. */
  nextGroup(): void {
    this.#work = WORK_PER_GROUP;
  }

  /** Returns the terms of the event, or null if the group may not do that much work. */
  termsOf(event: ProposedEvent): string[] | null {
    const terms: string[] = [];
    for (const source of FIELD_SOURCES) {
      const { watches, paths } = this.#keys[source];
      if (watches.size === 0) continue;
      const document = event[source];
      if (document.length > this.#work) return null;
      this.#work -= document.length;
      const isCut = paths.some(document, 0, document.length, (bytes, start, end, key) => {
        if (end - start <= limits.searchTextBytes) terms.push(termOf(source, key, readUtf8(bytes, start, end)));
        this.#work -= TERM_WORK + key.length;
        return this.#work < 0;
      });
      if (isCut) return null;
    }
    return terms;
  }
}
