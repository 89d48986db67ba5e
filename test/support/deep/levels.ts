/**
 * Gives the state of a stopped member the levels of a large store. RocksDB cuts tables only at
 * 64 MiB, so the entries are copied into small tables, beside the [ballast](ballast.ts).
 *
 * The levels last. The small tables last until a compaction covers them: RocksDB merges all tables
 * between two changed keys, unless it can skip more than 8 MiB of whole tables there.
 */
import { ok } from 'node:assert';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { KeyValueEntry } from '../../../src/storage/key-value/key-value.ts';
import { openRocksDatabase } from '../../../src/storage/rocks/binding.ts';
import { GUARDED_BYTES_MIN, withGuards } from '../../../src/storage/rocks/guard-keys.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { keyAfter } from '../../../src/storage/state/keys.ts';
import type { KeyRange } from '../../../src/storage/state/keys.ts';
import { BULK_LIMITS } from '../../../src/storage/state/stream-runs/stream-runs.ts';
import { nth } from '../nth.ts';
import { BALLAST, createWithBallast, untilSettled } from './ballast.ts';

const RECORDS: KeyRange = { gte: Uint8Array.of(0), lt: BALLAST.gte };
const INDEXES: KeyRange = { gte: BALLAST.lt, lt: Uint8Array.of(0xff) };
const LEVELS = 7;
/** One in this many entries of the indexes lies above the last level. */
const UPPER_EVERY = 8;

/**
 * Spreads the state of a data directory over several levels. `tables` is about the
 * number of tables for its records, and its indexes get as many again. Throws unless that succeeds.
 *
 * Only live entries are copied. So do not call it between a removal and the search for its remains.
 */
export async function deepen(dataDirectory: string, tables = 16): Promise<void> {
  const [path, staging] = [join(dataDirectory, 'state'), join(dataDirectory, 'deep-state')];
  // A flush with these limits moves the stream index from its journal to its own keys.
  const state = await openState(path, {}, BULK_LIMITS);
  await state.flush().finally(() => state.close());
  const source = await RocksKeyValue.open(path, {}, withGuards);
  const [records, indexes] = await readWithGuards(source).finally(() => source.close());
  const lower = indexes.filter((_, i) => i % UPPER_EVERY !== 0);
  const upper = indexes.filter((_, i) => i % UPPER_EVERY === 0);
  await createWithBallast(staging);
  const target = await RocksKeyValue.open(staging);
  try {
    for (const entries of [...divide(records, tables), ...divide(lower, tables / 2)]) {
      await writeTable(target, entries);
      await target.compact({ gte: nth(entries, 0).key, lt: nth(entries, entries.length - 1).key });
    }
    for (const entries of divide(upper, tables / 2)) await writeTable(target, entries);
    // Level 0 gets a table too.
    await writeTable(target, upper.slice(-1));
  } finally {
    await target.close();
  }
  await rm(path, { recursive: true });
  await rename(staging, path);
  await assertLevels(dataDirectory, tables);
}

/** Throws unless a stopped member has `tablesMin` tables or more, in at least two sorted levels. */
export async function assertLevels(dataDirectory: string, tablesMin: number): Promise<void> {
  const database = openRocksDatabase(join(dataDirectory, 'state'), { readOnly: true });
  const names = Array.from({ length: LEVELS }, (_, level) => `rocksdb.num-files-at-level${level}`);
  const values = await Promise.all(names.map((name) => database.getProperty(name))).finally(() => database.close());
  const sorted = values.slice(1).map(Number);
  // The ballast has one table in the upper level, which does not count.
  const isDeep = sorted.filter((count) => count > 1).length >= 2 && sorted.reduce((a, b) => a + b) >= tablesMin;
  ok(isDeep, `${dataDirectory} is not deep: its levels have ${values.join(', ')} tables`);
}

/** A start would take the ballast for large records without guard keys, and compact around it. */
async function readWithGuards(source: RocksKeyValue): Promise<[KeyValueEntry[], KeyValueEntry[]]> {
  await source.write((batch) => batch.put(BALLAST.gte, new Uint8Array(GUARDED_BYTES_MIN)));
  return [await readRange(source, RECORDS), await readRange(source, INDEXES)];
}

async function readRange(source: RocksKeyValue, { gte, lt }: KeyRange): Promise<KeyValueEntry[]> {
  const entries: KeyValueEntry[] = [];
  for (;;) {
    const last = entries.at(-1);
    const more = await source.scan({ gte: last === undefined ? gte : keyAfter(last.key), lt }, { limit: 4096 });
    if (more.length === 0) return entries;
    entries.push(...more);
  }
}

/** Divides entries into at most `count` parts of similar bytes. */
function divide(entries: readonly KeyValueEntry[], count: number): KeyValueEntry[][] {
  const sizeOf = ({ key, value }: KeyValueEntry): number => key.length + value.length;
  const total = entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
  let bytes = 0;
  const parts = Map.groupBy(entries, (entry) => {
    bytes += sizeOf(entry);
    return Math.ceil((count * bytes) / total);
  });
  return [...parts.values()];
}

async function writeTable(target: RocksKeyValue, entries: readonly KeyValueEntry[]): Promise<void> {
  await target.write((batch) => entries.forEach(({ key, value }) => batch.put(key, value)));
  await target.flush();
  await untilSettled(target);
}
