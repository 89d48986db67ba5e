/**
 * Reads the event state from a CQL database by its keys: pages and large records from the log,
 * everything else from the table of the state. The entries of kind `meta` are not here; readers do
 * not need them.
 */
import { assert } from '../../lib/assert.ts';
import type { KeyValueEntry, KeyValueReader, ScanOptions } from '../key-value/key-value.ts';
import { keyKinds, pageKey, positionOfKey } from '../state/keys.ts';
import type { KeyRange } from '../state/keys.ts';
import { RECORD_LENGTH_SIZE } from '../record/group.ts';
import { INLINE_PAGE_BYTES } from '../record/page.ts';
import { getKeys, scanKeys } from './keys/read-keys.ts';
import type { ScannedTable } from './keys/read-keys.ts';
import type { LogPages } from './log/log-pages.ts';
import type { LogRow } from './log/log-table.ts';

const EMPTY = new Uint8Array(0);

export interface CqlReaderParts extends ScannedTable {
  readonly pages: LogPages;
}

export class CqlReader implements KeyValueReader {
  readonly #parts: CqlReaderParts;

  constructor(parts: CqlReaderParts) {
    this.#parts = parts;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const values = Array<Uint8Array | null>(keys.length).fill(null);
    const ofLog: number[] = [];
    const ofState: number[] = [];
    for (const [i, key] of keys.entries()) (isInLog(key) ? ofLog : ofState).push(i);
    const keyOf = (i: number): Uint8Array => keys[i] ?? EMPTY;
    await Promise.all([
      this.#getPages(ofLog.map(keyOf)).then((found) => {
        found.forEach((value, i) => (values[ofLog[i] ?? 0] = value));
      }),
      getKeys(this.#parts, ofState.map(keyOf)).then((found) => {
        found.forEach((value, i) => (values[ofState[i] ?? 0] = value));
      }),
    ]);
    return values;
  }

  async scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    const kind = range.gte[0];
    const { limit, reverse = false, keysOnly = false } = options;
    // No state on this engine has tags of format 1.
    if (kind === keyKinds.textTag) return [];
    if (kind === keyKinds.page) return this.#scanPages(range, { limit, reverse, keysOnly });
    return scanKeys(this.#parts, range, { limit, reverse, keysOnly });
  }

  async #getPages(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    if (keys.length === 0) return [];
    const rows = await this.#parts.pages.rowsAt([...new Set(keys.map(positionOfKey))]);
    return Promise.all(
      keys.map(async (key) => {
        const row = rows.get(positionOfKey(key));
        if (row === undefined) return null;
        if (key[0] === keyKinds.page) return this.#pageValue(row);
        if (row.size <= INLINE_PAGE_BYTES) return null;
        const bytes = await this.#parts.pages.bytes(row);
        return bytes.length === 0 ? null : bytes.subarray(RECORD_LENGTH_SIZE);
      }),
    );
  }

  /** The value of a page's key. The only record of a large page has a key of its own. */
  async #pageValue(row: LogRow): Promise<Uint8Array> {
    return row.size > INLINE_PAGE_BYTES ? EMPTY : this.#parts.pages.bytes(row);
  }

  async #scanPages({ gte, lt }: KeyRange, options: Required<Omit<ScanOptions, 'packed'>>): Promise<KeyValueEntry[]> {
    const { pages } = this.#parts;
    assert(lt[0] === keyKinds.page, 'a scan of pages ends at a position');
    const range = {
      from: positionAfter(gte),
      to: positionAfter(lt),
      limit: options.limit,
      reverse: options.reverse,
    };
    if (options.keysOnly) {
      return (await pages.positions(range)).map((position) => ({ key: pageKey(position), value: EMPTY }));
    }
    const rows = await pages.scan(range);
    return Promise.all(rows.map(async (row) => ({ key: pageKey(row.position), value: await this.#pageValue(row) })));
  }
}

/** Whether the log has the value of this key. */
export function isInLog(key: Uint8Array): boolean {
  return key[0] === keyKinds.page || key[0] === keyKinds.largeRecord;
}

/** The first position whose page key is not less than this key: a longer key sorts behind it. */
function positionAfter(key: Uint8Array): number {
  const length = 1 + 8;
  if (key.length < length) return 0;
  return positionOfKey(key.subarray(0, length)) + (key.length > length ? 1 : 0);
}
