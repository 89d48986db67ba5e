/**
 * The data directory of a stopped member as the source of a copy. It is locked, and only read.
 */
import { StoreError } from '../../domain/errors.ts';
import { DataDirectory } from '../../storage/files/directory/data-directory.ts';
import { IDENTITY_FILE } from '../../storage/files/directory/identity-file.ts';
import { readConsistentEnd, readMeta } from '../../storage/state/state-meta.ts';
import type { KeyValue } from '../../storage/key-value/key-value.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { inspectRaftLog } from '../../storage/log/raft-log/inspect.ts';
import { openState } from '../../storage/rocks/open-state.ts';
import { decodeConfiguration, NO_CONFIGURATION } from '../../cluster/membership/configuration.ts';
import { CopyRefused } from './ports.ts';
import type { CopySource } from './ports.ts';

const RESTART = 'start its server, wait until it is ready, and stop it with SIGTERM';

/**
 * With `dropsSnapshot`, the source ends before a snapshot that has not arrived completely. Rejects
 * with CopyRefused, and as `DataDirectory.open` does.
 */
export async function openDirectorySource(path: string, dropsSnapshot = false): Promise<CopySource> {
  // Opening a missing directory would create it.
  if (!(await nodeFileSystem.exists(`${path}/${IDENTITY_FILE}`))) {
    throw new CopyRefused(`${path} is not a data directory: it has no ${IDENTITY_FILE}`);
  }
  const directory = await DataDirectory.open({ path });
  let keyValue: KeyValue | null = null;
  const close = async (): Promise<void> => {
    await keyValue?.close();
    await directory.close();
  };
  try {
    const { damage, forking } = directory.identity;
    if (damage !== null) throw new CopyRefused(`${path} is quarantined (${damage}): copy another member`);
    if (forking) throw new CopyRefused(`${path} is an incomplete copy or fork: complete it first`);
    keyValue = await openState(directory.statePath, { readOnly: true });
    return { ...(await inspect(directory, keyValue, dropsSnapshot)), close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function inspect(
  directory: DataDirectory,
  reader: KeyValue,
  dropsSnapshot: boolean,
): Promise<Omit<CopySource, 'close'>> {
  const { path, statePath, logPath, identity } = directory;
  const meta = await readMeta(reader, statePath);
  const { clusterId, lineage, members } = meta?.confState ? decodeConfiguration(meta.confState) : NO_CONFIGURATION;
  let end = meta?.applied.nextPosition ?? null;
  if (meta !== null && meta.applied.index < meta.consistentFrom) {
    end = dropsSnapshot ? await readConsistentEnd(reader, meta.consistentFrom) : null;
  }
  if (meta === null || clusterId === null || lineage === null || end === null) {
    throw new CopyRefused(`${path} has not caught up with a cluster: ${RESTART}`);
  }
  const { index } = meta.applied;
  const { problems, lastIndex } = await inspectRaftLog(nodeFileSystem, logPath, identity.logId, { index });
  const advice = 'copy the data directory of another member, or run "graveyar backup restore"';
  if (problems[0] !== undefined) throw new StoreError('STORAGE_CORRUPT', problems[0], { path: logPath, advice });
  const mayLag = members.some(({ id }) => id !== identity.memberId);
  return {
    identity: { clusterId, lineage },
    replica: `member ${identity.memberId} of lineage ${lineage}`,
    reader,
    end,
    mayLag,
    // In a larger cluster, the last entries may never be committed. The number of events decides.
    assertStopped: () =>
      mayLag || lastIndex === index
        ? Promise.resolve()
        : Promise.reject(new CopyRefused(`the log of ${path} has entries that are not applied: ${RESTART}`)),
  };
}
