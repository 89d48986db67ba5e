/**
 * Scans a range with the binding's iterator.
 *
 * A reverse iterator seeks to the end of its range. If that fails, the binding seeks to the last
 * key of the database instead, which clears the error, and the range looks empty. Invariant: a
 * range is reported as empty only if a forward iterator has found it so.
 */
import type { KeyValueEntry, ScanOptions } from '../key-value/key-value.ts';
import type { KeyRange } from '../state/keys.ts';
import type { RocksSession } from './binding.ts';

const NOTHING = new Uint8Array(0);
const FIRST_KEY: ScanOptions = { limit: 1, keysOnly: true };
/**
 * A scan is tried up to this many times, because its two directions also disagree after a transient
 * error, or after a write between them.
 */
const ATTEMPTS_MAX = 4;

type Iterators = Pick<RocksSession, 'iterator'>;

/** See `KeyValueReader.scan`. Rejects with the binding's errors. */
export async function scanRange(database: Iterators, range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const entries = await iterate(database, range, options);
    if (entries.length > 0 || options.reverse !== true) return entries;
    if ((await iterate(database, range, FIRST_KEY)).length === 0) return entries;
    // The same seek is repeated forwards, because a forward iterator reports its error.
    await iterate(database, { gte: range.lt, lt: range.lt }, FIRST_KEY);
  }
  throw new Error('a backwards scan finds nothing in a range that has keys');
}

async function iterate(database: Iterators, range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
  const { limit, reverse = false, keysOnly = false } = options;
  const entries: KeyValueEntry[] = [];
  // With room to spare, the iterator ends by itself. Leaving it early would construct an error.
  const iterator = database.iterator({ ...range, reverse, values: !keysOnly, limit, capacity: limit + 1 });
  for await (const { key, value } of iterator) entries.push({ key, value: value ?? NOTHING });
  return entries;
}
