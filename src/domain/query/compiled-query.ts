/**
 * Queries, compiled once and tested for many events. Pure.
 *
 * The cost of a test grows with the number of tags of the event, and hardly with the size of the
 * query: a query of 32 items with 32 types and 32 tags each must not block the event loop.
 */
import { assert } from '../../lib/assert.ts';
import type { EventFacts } from '../event.ts';
import { limits } from '../limits.ts';
import type { Query } from './query.ts';

const ITEMS_MAX: number = limits.queryItems;
assert(ITEMS_MAX <= 32, 'a query has at most 32 items, the bits of a number');

/** A set of items: bit n stands for item n. */
type ItemBits = number;

export class CompiledQuery {
  readonly query: Query;
  /** Items that match any type, and by type the items that name it. */
  #anyType: ItemBits = 0;
  readonly #byType = new Map<string, ItemBits>();
  /** Items without tags, and by tag the items that require it. */
  #tagless: ItemBits = 0;
  readonly #byTag = new Map<string, number[]>();
  /** By item: how many tags it requires, and how many of them the tested event has. */
  readonly #wanted: Uint8Array;
  readonly #found: Uint8Array;

  /** `query` must keep to the limits in `limits.ts`. */
  constructor(query: Query) {
    this.query = query;
    this.#wanted = new Uint8Array(query.items.length);
    this.#found = new Uint8Array(query.items.length);
    for (const [item, { types, tags }] of query.items.entries()) {
      const bit = 1 << item;
      if (types.length === 0) this.#anyType |= bit;
      for (const type of types) this.#byType.set(type, (this.#byType.get(type) ?? 0) | bit);
      const distinct = new Set(tags);
      if (distinct.size === 0) this.#tagless |= bit;
      this.#wanted[item] = distinct.size;
      for (const tag of distinct) {
        const items = this.#byTag.get(tag);
        if (items === undefined) this.#byTag.set(tag, [item]);
        else items.push(item);
      }
    }
  }

  /**
   * Whether the event matches an item: it has one of the item's types and all of its tags. `tags`
   * must not have duplicates.
   */
  test({ type, tags }: Pick<EventFacts, 'type' | 'tags'>): boolean {
    const possible = this.#anyType | (this.#byType.get(type) ?? 0);
    if (possible === 0) return false;
    if ((possible & this.#tagless) !== 0) return true;
    this.#found.fill(0);
    for (const tag of tags) {
      for (const item of this.#byTag.get(tag) ?? NONE) {
        const found = (this.#found[item] ?? 0) + 1;
        this.#found[item] = found;
        if (found === this.#wanted[item] && (possible & (1 << item)) !== 0) return true;
      }
    }
    return false;
  }
}

const NONE: readonly number[] = [];
