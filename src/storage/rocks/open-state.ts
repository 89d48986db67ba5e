/**
 * Opens the key-value store of the event state in a data directory.
 *
 * The runs of the stream index lie below the key-value port, so that reads, reclaiming and checks
 * need not know them. They have a journal, because rebuilding them from the records would burden
 * every offline tool, and reclaiming would have to spare those records.
 */
import type { KeyValue } from '../key-value/key-value.ts';
import { addMissingGuards } from '../migrations/missing-guards.ts';
import { StreamRuns } from '../state/stream-runs/stream-runs.ts';
import type { RunLimits } from '../state/stream-runs/stream-runs.ts';
import { withGuards } from './guard-keys.ts';
import { RocksKeyValue } from './rocks-key-value.ts';
import type { EngineOptions } from './rocks-key-value.ts';

/**
 * Opens RocksDB, with the stream index in runs. Without them, the newest heads and index entries
 * would be missing. Rejects as `RocksKeyValue.open` and `StreamRuns.open` do.
 */
export async function openState(path: string, options: EngineOptions = {}, runs?: RunLimits): Promise<KeyValue> {
  const engine = await RocksKeyValue.open(path, options, withGuards);
  try {
    if (options.readOnly !== true) await addMissingGuards(engine, path);
  } catch (error) {
    await engine.close().catch(() => undefined);
    throw error;
  }
  return StreamRuns.open(engine, path, runs);
}
