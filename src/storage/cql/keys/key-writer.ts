/**
 * Writes and deletes keys of the event state in the table of the state, as `layout.ts` lays them
 * out. It does not handle pages, large records and `meta` entries.
 *
 * All calls reject like `ask`. Any of their rows may have been written then. After a failed
 * {@link KeyWriter.put}, only a new writer may continue, with the same keys.
 */
import { checksum } from '../../record/checksum.ts';
import type { KeyValueEntry } from '../../key-value/key-value.ts';
import { keyKinds, keyText, positionOfKey } from '../../state/keys.ts';
import type { KeyRange } from '../../state/keys.ts';
import { decodeHead } from '../../state/values.ts';
import type { RowChange } from '../state-table.ts';
import { IdTreeWriter } from './id-tree-writer.ts';
import { idTreeOf, isIdKey, isIndexTermKey, partsOf, placeOf, rowsOf, indexTermTreeOf } from './layout.ts';
import { childFor, childrenIn, linkTo, placesInTree } from './spill-tree.ts';
import type { AskedTable, TreeRow } from './spill-tree.ts';
import { writeRows } from './write-rows.ts';

/** A child in the tree of a type or tag covers this many positions. */
const PERIOD = 2 ** 16;
const COUNTERS = 2 ** 16;
const ANY_ROW = { limit: 1, reverse: false, keysOnly: true };

export class KeyWriter {
  readonly #asked: AskedTable;
  readonly #ids: IdTreeWriter;
  /**
   * Counts the pages of the current period, by a hash of their type or tag. Types and tags that
   * share a counter only spill sooner. A new leader starts at 0, and so adds `pagesMax` rows to a
   * root at most.
   */
  readonly #pages = new Uint32Array(COUNTERS);
  #period = 0;

  constructor(asked: AskedTable) {
    this.#asked = asked;
    this.#ids = new IdTreeWriter(asked);
  }

  /**
   * Writes entries. One call at a time may have heads or retentions.
   *
   * @param from The heads of all streams that began below this position were written before. Null
   * means that that is unknown, because the first records of streams may be missing.
   */
  async put(entries: readonly KeyValueEntry[], stamp: number, from: number | null): Promise<void> {
    const { layout } = this.#asked.table;
    const rows: RowChange[] = [];
    const links = new Map<string, RowChange>();
    const fresh: Uint8Array[] = [];
    const doubtful: Uint8Array[] = [];
    for (const { key, value } of entries) {
      const { part, row } = placeOf(key, layout);
      const child =
        isIndexTermKey(key) && this.#spills(key, part) ? childFor({ node: indexTermTreeOf(part, layout), row }) : null;
      rows.push({ part: child?.part ?? part, row, value });
      if (child !== null) links.set(keyText(child.part), linkTo(child));
      if (layout.schema === 2 || !isIdKey(key)) continue;
      if (from === null || key[0] === keyKinds.retention) doubtful.push(key);
      else if (decodeHead(value).streamNumber >= from) fresh.push(key);
    }
    // These ids are written first, because a key counts as listed as soon as its value exists.
    if (doubtful.length > 0)
      await writeRows(this.#asked, await this.#ids.rowsFor(await this.#missing(doubtful)), stamp);
    await writeRows(this.#asked, [...rows, ...links.values(), ...(await this.#ids.rowsFor(fresh))], stamp);
  }

  /** Deletes keys, with a tombstone for each row. */
  async delete(keys: readonly Uint8Array[], stamp: number): Promise<void> {
    const { layout } = this.#asked.table;
    const inTrees = keys.flatMap((key): TreeRow[] => {
      if (layout.schema === 2) return [];
      if (isIdKey(key)) return [{ node: idTreeOf(key), row: key.subarray(1) }];
      const { part, row } = placeOf(key, layout);
      return isIndexTermKey(key) ? [{ node: indexTermTreeOf(part, layout), row }] : [];
    });
    const plain = keys.filter((key) => layout.schema === 2 || !isIndexTermKey(key)).map((key) => placeOf(key, layout));
    const places = [...plain, ...(await placesInTree(this.#asked, inTrees))];
    await writeRows(
      this.#asked,
      places.map((place) => ({ ...place, value: null })),
      stamp,
    );
  }

  /** Deletes a range of one stream's index, one type or one tag, with a tombstone per partition. */
  async deleteRange(range: KeyRange, stamp: number): Promise<void> {
    const { table, ask } = this.#asked;
    const rows = rowsOf(range);
    for (const root of partsOf(range, table.layout)) {
      const children = isIndexTermKey(range.gte)
        ? await childrenIn(this.#asked, indexTermTreeOf(root, table.layout), rows)
        : [];
      // A root would otherwise collect the tombstones of all its children.
      const isSpared =
        children.length > 0 && (await ask(() => table.scan({ part: root, ...rows }, ANY_ROW))).length === 0;
      for (const { part } of isSpared ? children : [{ part: root }, ...children]) {
        await ask(() => table.drop({ part, ...rows }, stamp));
      }
    }
  }

  /** Counts the page of a type or tag, and tells whether the root has its share of the period. */
  #spills(key: Uint8Array, part: Uint8Array): boolean {
    const period = Math.floor(positionOfKey(key) / PERIOD);
    if (period !== this.#period) this.#pages.fill(0);
    this.#period = period;
    const counter = checksum(part) % COUNTERS;
    const pages = (this.#pages[counter] ?? 0) + 1;
    this.#pages[counter] = pages;
    return pages > this.#asked.table.layout.pagesMax;
  }

  async #missing(keys: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    const { table, ask } = this.#asked;
    const values = await ask(() => table.get(keys.map((key) => placeOf(key, table.layout))));
    return keys.filter((_, i) => values[i] === null);
  }
}
