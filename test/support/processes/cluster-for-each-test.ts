/**
 * A cluster of three real processes for each test of a file.
 */
import { afterEach, beforeEach } from 'vitest';
import { temporaryDirectory } from '../temporary-directory.ts';
import type { TemporaryDirectory } from '../temporary-directory.ts';
import { startCluster } from './cluster-processes.ts';
import type { ClusterProcesses } from './cluster-processes.ts';

/**
 * Starts a cluster before each test, and passes it to `started` with the path of its data. Stops
 * the cluster and removes its data after the test.
 */
export function clusterForEachTest(
  started: (cluster: ClusterProcesses, path: string) => void,
  flagsIn: (path: string) => readonly string[] = () => [],
): void {
  let cluster: ClusterProcesses | null = null;
  let directory: TemporaryDirectory;

  beforeEach(async () => {
    directory = await temporaryDirectory();
    cluster = await startCluster(directory.path, 3, { flags: flagsIn(directory.path) });
    started(cluster, directory.path);
  }, 240_000);

  afterEach(async () => {
    await cluster?.stop();
    cluster = null;
    await directory.remove();
  }, 120_000);
}
