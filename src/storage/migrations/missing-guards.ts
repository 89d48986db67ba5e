/**
 * Adds the guard keys of `../rocks/guard-keys.ts` to a state that was written without them.
 */
import type { KeyValue } from '../key-value/key-value.ts';
import { AFTER, BEFORE, GUARDED_BYTES_MIN, putGuards } from '../rocks/guard-keys.ts';
import { keyAfter, keyKinds } from '../state/keys.ts';
import { readMeta } from '../state/state-meta.ts';

/** Sizes are counted in blocks, and the index may end the last record's block in the next kind. */
const BLOCKS = { gte: BEFORE, lt: Uint8Array.of(keyKinds.largeRecord + 1, 0) };

/** Does nothing unless the state has large records and no guards. */
export async function addMissingGuards(engine: KeyValue, place: string): Promise<void> {
  const [guard = null] = await engine.getMany([AFTER]);
  if (guard !== null) return;
  const isInTables = (await engine.approximateSize(BLOCKS)) >= GUARDED_BYTES_MIN;
  if (!isInTables && (await engine.gauges()).get('rocksdb_live_blob_bytes') === 0) return;
  // This read refuses a state of a newer format.
  await readMeta(engine, place);
  await engine.write(putGuards);
  // A record in a table is read with its block, whatever other tables have.
  if (isInTables) for (const key of [BEFORE, AFTER]) await engine.compact({ gte: key, lt: keyAfter(key) });
}
