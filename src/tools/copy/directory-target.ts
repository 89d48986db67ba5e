/**
 * A new data directory as the target of a copy. It becomes the only member of a cluster.
 *
 * Invariant: until the copy is complete, the identity says `forking` and names no cluster. So no
 * member starts on the directory, and it cannot be forked. The caller covers the time before there
 * is an identity, with `fillDirectory`.
 */
import { randomUUID } from 'node:crypto';
import { defined } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import { Pace } from '../../lib/flow/pace.ts';
import { EntryType } from '../../raft/messages.ts';
import { awaitsSuccessor } from '../../storage/files/directory/create-directory.ts';
import type { DataDirectoryPaths } from '../../storage/files/directory/create-directory.ts';
import { COPY_FILE, DataDirectory } from '../../storage/files/directory/data-directory.ts';
import { IDENTITY_FILE, readIdentity } from '../../storage/files/directory/identity-file.ts';
import { textFile } from '../../storage/files/directory/text-file.ts';
import { EventState } from '../../storage/state/event-state.ts';
import { BULK_LIMITS } from '../../storage/state/stream-runs/stream-runs.ts';
import type { KeyValue } from '../../storage/key-value/key-value.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import { runErasureRound } from '../../storage/reclaim/erasure-round.ts';
import { openState } from '../../storage/rocks/open-state.ts';
import { newClusterKey } from '../../cluster/membership/cluster-secrets.ts';
import { decodeConfiguration, encodeConfiguration } from '../../cluster/membership/configuration.ts';
import { singleVoter } from '../../cluster/recover-log.ts';
import { encodeNote, verifiedIn } from './ports.ts';
import type { CopyPurpose, CopyTarget, PlaceContent } from './ports.ts';

/** The objects of a larger group would outlive the young generation. */
const GROUPS_END_AT = { bytes: 512 * 1024, positions: Infinity };

/** Creates the directory if need be. Rejects with CopyRefused, and as `DataDirectory.open` does. */
export async function openDirectoryTarget(path: string, purpose: CopyPurpose): Promise<CopyTarget> {
  const note = textFile(nodeFileSystem, path, COPY_FILE);
  const directory = await DataDirectory.open({
    path,
    newIdentity: { clusterId: null, forking: true },
    initialise: async (paths) => {
      await createCluster(paths, purpose);
      await note.write(encodeNote(purpose, 0));
    },
  });
  let keyValue: KeyValue | null = null;
  const close = async (): Promise<void> => {
    try {
      await keyValue?.close();
    } finally {
      await directory.close();
    }
  };
  try {
    const { identity, statePath } = directory;
    const verified = verifiedIn(identity.forking && identity.clusterId === null ? await note.read() : null, purpose);
    keyValue = await openState(statePath, {}, BULK_LIMITS);
    // A copy decides no appends, so it needs no filters of event ids.
    const state = await EventState.open(keyValue, statePath, undefined, { idFilterBytes: 0 });
    const { clusterId, lineage } = decodeConfiguration(defined(state.confState, 'the configuration of a copy'));
    const isResumed = state.appliedEnd > 0;
    return {
      identity: { clusterId: defined(clusterId, 'its cluster'), lineage: defined(lineage, 'its lineage') },
      groupsEndAt: GROUPS_END_AT,
      state,
      verified: Math.min(verified, state.appliedEnd),
      tail: () => state.tail(),
      add: async (group) => {
        await state.applyRecords(group);
      },
      flush: () => state.flush(),
      noteVerified: () => note.write(encodeNote(purpose, state.appliedEnd)),
      complete: async () => {
        if (isResumed) await carryOutErasures(state);
        await directory.replaceIdentity({
          ...identity,
          clusterId,
          owner: purpose.member?.owner ?? null,
          forking: false,
        });
        await nodeFileSystem.unlink(`${path}/${COPY_FILE}`);
      },
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** An earlier attempt may have written content that was erased since. The log has no events. */
async function carryOutErasures({ reclaimable: state }: EventState): Promise<void> {
  if (!state.erasures.any) return;
  const parts = { state, clock: systemClock, forgetLog: () => Promise.resolve() };
  const progress = { doneBytes: 0, totalBytes: 0 };
  await runErasureRound(parts, new Pace(systemClock, Infinity), progress, new AbortController().signal);
}

/**
 * Returns what the directory holds. The directory of a rejoining member counts as a store. Takes no
 * lock.
 */
export async function contentAt(path: string): Promise<PlaceContent> {
  if (!(await nodeFileSystem.exists(`${path}/${IDENTITY_FILE}`))) {
    return (await awaitsSuccessor(nodeFileSystem, path)) ? 'store' : 'nothing';
  }
  const { forking, clusterId } = await readIdentity(nodeFileSystem, path);
  return forking && clusterId === null ? 'incomplete' : 'store';
}

/** The log begins after its first entry, so that new members get a snapshot with the events. */
async function createCluster(
  { logPath, statePath, identity }: DataDirectoryPaths,
  { kept, member }: CopyPurpose,
): Promise<void> {
  const { clusterId, lineage } = kept ?? { clusterId: randomUUID(), lineage: randomUUID() };
  // The member corrects its name and addresses when it starts.
  const self = { id: identity.memberId, name: member?.name ?? 'node-1', peerAddress: '', clientAddress: '' };
  const configuration = singleVoter(clusterId, self, lineage, { key: newClusterKey(), invitations: [] });
  const first = { index: 1, term: 1 };
  const keyValue = await openState(statePath);
  try {
    const state = await EventState.open(keyValue, statePath);
    await state.apply([{ ...first, group: null, confState: encodeConfiguration(configuration) }]);
  } finally {
    await keyValue.close();
  }
  const { logId } = identity;
  const log = await RaftLogStore.open({ fileSystem: nodeFileSystem, directory: logPath, logId, applied: { index: 0 } });
  try {
    await log.persist({
      entries: [{ ...first, type: EntryType.Normal, data: new Uint8Array(0) }],
      hardState: { term: first.term, vote: 0, commit: first.index },
    });
    await log.compact(first.index, configuration.confState);
  } finally {
    await log.close();
  }
}
