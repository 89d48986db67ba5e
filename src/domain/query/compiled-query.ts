/**
 * Queries, compiled once and tested for many events. Pure.
 *
 * The cost of a test grows with the size of the event, and hardly with the size of the query: a
 * query of 32 items with 32 types and 32 tags each must not block the event loop.
 */
import { assert } from '../../lib/assert.ts';
import type { EventFacts } from '../event.ts';
import { limits } from '../limits.ts';
import { FieldMatcher } from './field-matcher.ts';
import type { ItemBits } from './field-matcher.ts';
import { namesFields } from './query.ts';
import type { FieldSource, Query } from './query.ts';

const ITEMS_MAX: number = limits.queryItems;
assert(ITEMS_MAX <= 32, 'a query has at most 32 items, the bits of a number');

/** What a query tests. An event without its data and metadata has no fields. */
export type TestedEvent = Pick<EventFacts, 'type' | 'tags'> & Readonly<Partial<Record<FieldSource, Uint8Array>>>;

export class CompiledQuery {
  readonly query: Query;
  readonly hasFields: boolean;
  /** Built at the first use, because most conditions never test the content of an event. */
  #matchers: Readonly<Record<FieldSource, FieldMatcher>> | null = null;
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
    this.hasFields = query.items.some(namesFields);
    this.#wanted = new Uint8Array(query.items.length);
    this.#found = new Uint8Array(query.items.length);
    for (const [item, { types, tags }] of query.items.entries()) {
      const bit = 1 << item;
      if (types.length === 0) this.#anyType |= bit;
      for (const type of types) this.#byType.set(type, (this.#byType.get(type) ?? 0) | bit);
      const distinct = new Set(tags);
      if (distinct.size === 0) this.#tagless |= bit;
      this.#wanted[item] = distinct.size;
      for (const tag of distinct) this.#byTag.getOrInsert(tag, []).push(item);
    }
  }

  /** Whether the event matches an item. Its tags must not have duplicates. */
  test(event: TestedEvent): boolean {
    const items = this.itemsByTerms(event);
    if (items === 0 || !this.hasFields) return items !== 0;
    const { data, metadata } = (this.#matchers ??= {
      data: this.#matcher('data'),
      metadata: this.#matcher('metadata'),
    });
    return data.matching(metadata.matching(items, event.metadata), event.data) !== 0;
  }

  /** Returns the items whose types and tags the event has, whatever their fields are. */
  itemsByTerms({ type, tags }: TestedEvent): ItemBits {
    const possible = this.#anyType | (this.#byType.get(type) ?? 0);
    if ((possible & ~this.#tagless) === 0) return possible;
    let tagged = this.#tagless;
    this.#found.fill(0);
    for (const tag of tags) {
      for (const item of this.#byTag.get(tag) ?? NONE) {
        const found = (this.#found[item] ?? 0) + 1;
        this.#found[item] = found;
        if (found === this.#wanted[item]) tagged |= 1 << item;
      }
    }
    return possible & tagged;
  }

  #matcher(source: FieldSource): FieldMatcher {
    return new FieldMatcher(this.query.items.map((item) => item[source] ?? []));
  }
}

const NONE: readonly number[] = [];
