/**
 * The keys for which a consumer group has postponed events. Such a key is slow or makes no
 * progress, and its later events would fill the memory. So they are dropped, and read again when
 * the earlier ones are settled. Pure.
 *
 * Invariant: once a key is postponed at a place, none of its events from there on is settled, and
 * none is in memory.
 */
import type { DispatchEntry, FeedEvent } from './entry.ts';

/** A key and the first of its events that is postponed: none before it is. */
export interface PostponedKey {
  readonly key: string;
  readonly place: number;
  readonly revision: number;
  /** Microseconds since the epoch. */
  readonly createdAt: number;
}

/** What to read again for a key. */
export interface Postponed extends PostponedKey {
  /** The place of the last event of the key that was examined. */
  readonly last: number;
}

/** Text of all keys: they are in each checkpoint. */
const TEXT_MAX = 64 * 1024;

export class PostponedKeys {
  readonly #keys = new Map<string, { -readonly [Field in keyof Postponed]: Postponed[Field] }>();
  /** Keys without events in memory. */
  readonly #drained = new Set<string>();
  #text = 0;
  /** Postponed events, at most: some may no longer exist. */
  events = 0;
  /** Whether a key could not be postponed for lack of room, and no key was removed since. */
  isFull = false;

  /** Continues from a checkpoint, which covers the places up to `after`. */
  constructor(keys: readonly PostponedKey[], events: number, after: number) {
    for (const one of keys) this.#keys.set(one.key, { ...one, last: after });
    for (const { key } of keys) this.#drained.add(key);
    this.#text = keys.reduce((sum, { key }) => sum + key.length, 0);
    this.events = events;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** A copy. */
  get all(): readonly PostponedKey[] {
    return Array.from(this.#keys.values(), ({ key, place, revision, createdAt }) => {
      return { key, place, revision, createdAt };
    });
  }

  /** Keys whose next events can be read again. */
  get drained(): ReadonlySet<string> {
    return this.#drained;
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#text + this.#keys.size * 200;
  }

  /** Postpones the next event of the source, if its key is postponed. */
  postpones({ key, place }: FeedEvent): boolean {
    const postponed = this.#keys.get(key);
    if (postponed === undefined) return false;
    postponed.last = place;
    this.events += 1;
    return true;
  }

  /** Postpones the last events of one key. Returns false when there are too many keys. */
  add(entries: readonly DispatchEntry[]): boolean {
    const first = entries[0];
    const last = entries.at(-1);
    if (first === undefined || last === undefined) return false;
    const { key, place, revision, createdAt } = first;
    const known = this.#keys.get(key);
    if (known === undefined) {
      if (this.#text + key.length > TEXT_MAX) {
        this.isFull = true;
        return false;
      }
      this.#text += key.length;
    }
    this.#keys.set(key, { key, place, revision, createdAt, last: known?.last ?? last.place });
    this.events += entries.length;
    return true;
  }

  /** The key has no more events in memory. */
  drain(key: string): void {
    if (this.#keys.has(key)) this.#drained.add(key);
  }

  /** What to read again for a key now. Null: nothing is postponed. */
  get(key: string): Postponed | null {
    const postponed = this.#keys.get(key);
    return postponed === undefined ? null : { ...postponed };
  }

  /**
   * The next events of a key come back: they were read again after {@link get} had returned
   * `asked`. `isEnd`: there are no more up to `asked.last`. Returns false if they must not be used,
   * because more was postponed meanwhile.
   */
  take(asked: Postponed, events: readonly FeedEvent[], isEnd: boolean): boolean {
    const { key } = asked;
    const now = this.#keys.get(key);
    if (now?.place !== asked.place) return false;
    const newest = events.at(-1);
    this.events = Math.max(0, this.events - events.length);
    // The last event may no longer exist.
    const isOver = newest?.place === now.last || (isEnd && now.last === asked.last);
    if (isOver) {
      this.#keys.delete(key);
      this.isFull = false;
      this.#text -= key.length;
      if (this.#keys.size === 0) this.events = 0;
    } else if (newest !== undefined) {
      now.place = newest.place + 1;
      now.revision = newest.revision + 1;
      now.createdAt = newest.createdAt;
    }
    if (isOver || newest !== undefined) this.#drained.delete(key);
    return true;
  }
}
