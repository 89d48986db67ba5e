/**
 * Opens the state of a data directory for writing, after any crash.
 *
 * Invariant: the engine drops broken write-ahead logs only if the Raft log has all entries after
 * the last flush. Other writes, such as those of reclaiming or of an unfinished snapshot, are done
 * again. If the Raft log lacks such entries, the write-ahead logs stay as they are.
 */
import { StoreError } from '../domain/errors.ts';
import { silentLogger } from '../runtime/telemetry/logger.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import type { DataDirectoryPaths } from '../storage/files/directory/create-directory.ts';
import { nodeFileSystem } from '../storage/files/node-file-system.ts';
import type { KeyValue } from '../storage/key-value/key-value.ts';
import { inspectRaftLog } from '../storage/log/raft-log/inspect.ts';
import { DAMAGE_ADVICE as advice } from '../storage/log/segment-log/damage.ts';
import { openState } from '../storage/rocks/open-state.ts';
import type { EngineLimits } from '../storage/rocks/rocks-key-value.ts';
import { readMeta } from '../storage/state/state-meta.ts';

/** The caller must have locked the directory. Rejects as `openState` does. */
export function recoverState(
  { statePath, logPath, identity }: DataDirectoryPaths,
  engine: EngineLimits = {},
  logger: Logger = silentLogger,
): Promise<KeyValue> {
  const beforeDroppingLogs = async (): Promise<void> => {
    const flushed = await openState(statePath, { ...engine, readOnly: true });
    const index = (await readMeta(flushed, statePath).finally(() => flushed.close()))?.applied.index ?? 0;
    const { problems, lastIndex } = await inspectRaftLog(nodeFileSystem, logPath, identity.logId, { index });
    if (problems[0] !== undefined) throw new StoreError('STORAGE_CORRUPT', problems[0], { path: logPath, advice });
    logger.warn(
      'the RocksDB database has lost writes that were not synced, for example in a power loss: they are replayed from the Raft log',
      {
        path: statePath,
        entries: lastIndex - index,
      },
    );
  };
  return openState(statePath, { ...engine, beforeDroppingLogs });
}
