/**
 * Tests the data or the metadata of events for the fields of a query's items. Pure.
 *
 * Invariants: a field matches exactly where the same condition of a search does. A document is
 * examined at most twice, however many fields there are, so that no test takes long.
 */
import { hasFieldValue, PARSED_BYTES_MAX, parseFields } from './field-value.ts';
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

const encoder = new TextEncoder();

export class FieldMatcher {
  readonly #fields: readonly WantedField[];
  readonly #paths: JsonPaths;
  /** The items that have fields here. */
  readonly #items: ItemBits;

  /** `byItem` has the fields of each item. */
  constructor(byItem: readonly (readonly QueryField[])[]) {
    this.#fields = byItem.flatMap((fields, item) =>
      fields.map(({ key, value }) => ({ key, value, item: 1 << item, bytes: encoder.encode(value), isLikely: false })),
    );
    this.#paths = new JsonPaths(this.#fields.flatMap(({ key }) => key));
    this.#items = this.#fields.reduce((items, { item }) => items | item, 0);
  }

  /** Returns those of the items whose fields the document has. An absent document has none. */
  matching(items: ItemBits, document: Uint8Array | undefined): ItemBits {
    if (document === undefined || (items & this.#items) === 0) return items & ~this.#items;
    let left = items;
    for (const field of this.#fields) field.isLikely = false;
    this.#paths.some(document, 0, document.length, this.#visit);
    for (const { item, isLikely } of this.#fields) if (!isLikely) left &= ~item;
    if ((left & this.#items) === 0 || document.length > PARSED_BYTES_MAX) return left;
    const parsed = parseFields(document);
    for (const { item, key, value } of this.#fields) {
      if ((left & item) !== 0 && !hasFieldValue(parsed, key, value)) left &= ~item;
    }
    return left;
  }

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
