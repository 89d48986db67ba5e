/**
 * Finds the keys that have two values in one level. RocksDB moves tables down without merging them
 * if a newer table ends with the key with which an older one begins. Pure.
 */
import { assert } from '../../lib/assert.ts';
import type { KeyRange } from '../state/keys.ts';

/** Matches the line of a table, which begins with its number and size. */
const TABLE = /^ \d+:\d+/;
const FIRST_AND_LAST_KEY = /\['(\w*)' seq:[^']*'(\w*)' seq:/;

/**
 * Returns the keys in the range with which one table ends and the next begins. `tables` is the
 * property `rocksdb.sstables`.
 */
export function sharedKeys(tables: string, { gte, lt }: KeyRange): Uint8Array[] {
  const shared: Buffer[] = [];
  let previous: string | undefined;
  for (const line of tables.split('\n')) {
    const [, first, last] = FIRST_AND_LAST_KEY.exec(line) ?? [];
    assert(first !== undefined || !TABLE.test(line), 'RocksDB lists the keys of each table');
    if (first !== undefined && first === previous) shared.push(Buffer.from(first, 'hex'));
    previous = last;
  }
  return shared.filter((key) => key.compare(gte) >= 0 && key.compare(lt) < 0);
}
