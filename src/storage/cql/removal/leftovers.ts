/**
 * Removes what a write of several steps leaves behind: chunks to which no row refers, and entries
 * of the stream index whose records are gone.
 */
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import { RemovedRange } from '../../record/removed-records.ts';
import { streamIndexKey } from '../../state/keys.ts';
import { itemWith } from '../../state/state-view.ts';
import type { StateView } from '../../state/state-view.ts';
import { decodeLocation } from '../../state/values.ts';
import { CHUNKS_AT_ONCE } from '../log/fenced-log.ts';
import type { ChunkLocation } from '../log/log-table.ts';
import type { Intent } from './intent-log.ts';
import type { RemovalDatabase } from './removing-term.ts';

/** Empties the chunks to which no row refers. No write under way may make a row refer to them. */
export async function emptyUnused(
  { term, tables, pages }: RemovalDatabase,
  chunks: readonly ChunkLocation[],
): Promise<void> {
  const rows = await pages.rowsAt([...new Set(chunks.map(({ position }) => position))]);
  const unused = chunks.filter(({ position, group }) => rows.get(position)?.group !== group);
  const limit = new ConcurrencyLimit(CHUNKS_AT_ONCE);
  await Promise.all(unused.map((place) => limit.run(() => term.ask(() => tables.log.emptyChunk(place)))));
}

/** Returns the keys of the stream index that these records still have, although they are gone. */
export async function danglingKeys(view: StateView, records: Intent['records']): Promise<Uint8Array[]> {
  const keys = records.map(([streamNumber, firstRevision]) => streamIndexKey(streamNumber, firstRevision));
  const values = await view.keyValue.getMany(keys);
  const dangling: Uint8Array[] = [];
  for (const [i, key] of keys.entries()) {
    const value = values[i] ?? null;
    if (value === null) continue;
    if ((await itemWith(view, decodeLocation(value).firstPosition)) instanceof RemovedRange) dangling.push(key);
  }
  return dangling;
}
