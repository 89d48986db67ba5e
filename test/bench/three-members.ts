/**
 * A store of several members on loopback for benchmarks: real processes with default settings, data
 * on the machine's disk.
 */
import { startCluster } from '../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Stopped, and its data removed, by {@link remove}. */
export interface RunningStore {
  readonly cluster: ClusterProcesses;
  readonly remove: () => Promise<void>;
}

/** Starts members with their default settings, or `flags`. Resolves when they have a leader. */
export async function startMembers(count: number, flags: readonly string[] = []): Promise<RunningStore> {
  const directory = await temporaryDirectory();
  try {
    const cluster = await startCluster(directory.path, count, { flags });
    const remove = async (): Promise<void> => {
      await cluster.stop();
      await directory.remove();
    };
    return { cluster, remove };
  } catch (error) {
    await directory.remove();
    throw error;
  }
}
