/**
 * Forks a member that was still receiving a snapshot when its cluster was lost. Its state may lack
 * the deletions that explain its newest records, so only the events before those are copied.
 *
 * Invariant: it can be repeated after any interruption, and does not change the source.
 */
import { randomUUID } from 'node:crypto';
import { readIdentity } from '../../storage/files/directory/identity-file.ts';
import { fillDirectory } from '../../storage/files/directory/fill-directory.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { addMissing } from '../copy/add-missing.ts';
import type { AddOptions } from '../copy/add-missing.ts';
import { openDirectorySource } from '../copy/directory-source.ts';
import { openDirectoryTarget } from '../copy/directory-target.ts';
import type { CopySource } from '../copy/ports.ts';
import { recordsOf } from '../copy/stored-items.ts';
import { appendFork, forkedAt } from '../own-events.ts';
import type { Fork, ForkOptions } from './fork-directory.ts';

/** Rejects with CopyRefused, with errors of the engine, and with the signal's reason. */
export function forkBeforeSnapshot(path: string, into: string, options: ForkOptions & AddOptions): Promise<Fork> {
  return fillDirectory(into, async () => {
    const source = await openDirectorySource(path, true);
    return copy(source, into, options).finally(() => source.close());
  });
}

async function copy(source: CopySource, into: string, options: ForkOptions & AddOptions): Promise<Fork> {
  const kept = { clusterId: options.clusterId ?? randomUUID(), lineage: randomUUID() };
  const target = await openDirectoryTarget(into, { replica: source.replica, kept, member: options });
  try {
    const forked = await forkedAt(target.state, source.identity);
    if (forked === null) {
      await addMissing(recordsOf(source), target, options);
      await appendFork(target, source.identity, source.end);
    }
    await target.flush();
    await target.complete();
    const { memberId } = await readIdentity(nodeFileSystem, into);
    return { ...target.identity, memberId, events: forked ?? source.end };
  } finally {
    await target.close();
  }
}
