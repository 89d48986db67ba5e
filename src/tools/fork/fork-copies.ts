/**
 * Creates a new cluster from copies of several members' data directories, without changing the
 * copies.
 *
 * Invariant: it can be repeated after any interruption, and changes nothing once it is complete.
 */
import { StoreError } from '../../domain/errors.ts';
import { DataDirectory } from '../../storage/files/directory/data-directory.ts';
import { copyDirectory } from '../../storage/files/directory/copy-directory.ts';
import { fillDirectory } from '../../storage/files/directory/fill-directory.ts';
import { IDENTITY_FILE, readIdentity } from '../../storage/files/directory/identity-file.ts';
import type { Identity } from '../../storage/files/directory/identity.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { assertForkable, forkDirectory, neverJoined, refuseOldData, summariseDirectory } from './fork-directory.ts';
import type { DirectorySummary, Fork, ForkOptions } from './fork-directory.ts';

/**
 * Copies the most up-to-date of `copies` to `into` and forks it there. Copies of a majority of the
 * members have every event that was acknowledged before the first of them was made. Null: `into`
 * has a cluster already, and is left as it is.
 *
 * Rejects with IDENTITY_CONFLICT when the copies belong to different clusters, and as
 * {@link forkDirectory} does. A copy that cannot be read is an error, because it may be the most
 * up-to-date one.
 */
export async function forkCopies(copies: readonly string[], into: string, options: ForkOptions): Promise<Fork | null> {
  if (await hasCluster(into)) return null;
  if ((await identityAt(into))?.forking === true) return forkDirectory(into, options);
  await fillDirectory(into, async () => {
    const newest = await newestOf(copies);
    const source = await DataDirectory.open({ path: newest });
    try {
      await copyDirectory(newest, into, { ...source.identity, forking: true });
    } finally {
      await source.close();
    }
  });
  return forkDirectory(into, options);
}

/** Whether the directory has a complete cluster, which {@link forkCopies} leaves unchanged. */
export async function hasCluster(path: string): Promise<boolean> {
  const identity = await identityAt(path);
  return identity !== null && !identity.forking && identity.clusterId !== null;
}

async function identityAt(path: string): Promise<Identity | null> {
  return (await nodeFileSystem.exists(`${path}/${IDENTITY_FILE}`)) ? readIdentity(nodeFileSystem, path) : null;
}

async function newestOf(copies: readonly string[]): Promise<string> {
  let newest: (DirectorySummary & { readonly path: string }) | null = null;
  for (const path of copies) {
    if ((await identityAt(path)) === null) {
      const advice = 'name copies of data directories only';
      throw new StoreError('IDENTITY_CONFLICT', `${path} has no ${IDENTITY_FILE}: ${advice}`, { path, advice });
    }
    const summary = { ...(await summariseDirectory(path)), path };
    // Skipping the copy would let the user count it towards a majority.
    if (summary.clusterId === null) {
      await refuseOldData(path);
      throw neverJoined(path);
    }
    if (newest !== null && summary.clusterId !== newest.clusterId) {
      const advice = 'name copies of one cluster only';
      const clusters = `${newest.path} belongs to cluster ${newest.clusterId}, but ${path} to ${summary.clusterId}`;
      throw new StoreError('IDENTITY_CONFLICT', `${clusters}: ${advice}`, { path, advice });
    }
    if (newest === null || isNewer(summary, newest)) newest = summary;
  }
  if (newest === null) throw new TypeError('copies must not be empty');
  // Before anything is copied: the next attempt, with other copies, would only continue this one.
  assertForkable(newest.path, newest);
  return newest.path;
}

/** Raft's order of logs (section 5.4.1 of the paper). */
function isNewer(one: DirectorySummary, other: DirectorySummary): boolean {
  return one.term > other.term || (one.term === other.term && one.lastIndex > other.lastIndex);
}
