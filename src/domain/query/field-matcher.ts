/**
 * Tests the data or the metadata of events for the fields of a query's items. Pure.
 *
 * Invariants: a field matches exactly where the same condition of a search does. A document is
 * examined at most twice, however many fields there are, so that no test takes long.
 */
import { assert } from '../../lib/assert.ts';
import { limits } from '../limits.ts';
import { FieldValues } from './field-value.ts';
import type { ScalarTests } from './field-value.ts';
import { JsonPaths } from './json-paths.ts';
import type { ScalarVisitor } from './json-paths.ts';
import type { QueryField } from './query.ts';

/** A set of items: bit n stands for item n. */
export type ItemBits = number;

interface WantedField extends QueryField {
  readonly item: ItemBits;
  readonly bytes: Uint8Array;
  /** Whether the tested document seems to have the value. */
  isLikely: boolean;
}

const FIELDS_MAX: number = limits.queryFields;
assert(FIELDS_MAX <= 32, 'a query has at most 32 fields, the bits of a number');

const encoder = new TextEncoder();

export class FieldMatcher {
  readonly #fields: readonly WantedField[];
  readonly #paths: JsonPaths;
  readonly #values: FieldValues;
  /** The items that have fields here. */
  readonly #items: ItemBits;

  /** `byItem` has the fields of each item. */
  constructor(byItem: readonly (readonly QueryField[])[]) {
    this.#fields = byItem.flatMap((fields, item) =>
      fields.map(({ key, value }) => ({ key, value, item: 1 << item, bytes: encoder.encode(value), isLikely: false })),
    );
    const keys = this.#fields.flatMap(({ key }) => key);
    this.#paths = new JsonPaths(keys);
    this.#values = new FieldValues(keys);
    this.#items = this.#fields.reduce((items, { item }) => items | item, 0);
  }

  /** Returns those of the items whose fields the document has. An absent document has none. */
  matching(items: ItemBits, document: Uint8Array | undefined): ItemBits {
    if (document === undefined || (items & this.#items) === 0) return items & ~this.#items;
    let left = items;
    for (const field of this.#fields) field.isLikely = false;
    this.#paths.some(document, 0, document.length, this.#visit);
    for (const { item, isLikely } of this.#fields) if (!isLikely) left &= ~item;
    if ((left & this.#items) === 0) return left;
    const found = this.#values.passed(document, this.#tests);
    for (const [bit, { item }] of this.#fields.entries()) if ((found & (1 << bit)) === 0) left &= ~item;
    return left;
  }

  readonly #tests: ScalarTests = (text, path) => {
    let bits = 0;
    let bit = 1;
    for (const { key, value } of this.#fields) {
      if (value === text && key.includes(path)) bits |= bit;
      bit <<= 1;
    }
    return bits;
  };

  readonly #visit: ScalarVisitor = (bytes, start, end, path) => {
    for (const field of this.#fields) {
      if (field.isLikely || field.bytes.length !== end - start) continue;
      let at = start;
      while (at < end && bytes[at] === field.bytes[at - start]) at += 1;
      field.isLikely = at === end && field.key.includes(path);
    }
    return false;
  };
}
