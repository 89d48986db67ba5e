/**
 * Turns a copied data directory into an independent cluster, offline. The events stay; everything
 * that ties the copy to the original cluster is removed. The fork never contacts the original
 * members, because its configuration does not contain them.
 *
 * Invariant: the directory is marked while a fork is in progress, and no member starts on a marked
 * directory. To finish an interrupted fork, run it again.
 */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { StoreError } from '../../domain/errors.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { assert, defined } from '../../lib/assert.ts';
import type { MemberInfo } from '../../storage/ports/cluster-admin.ts';
import { EntryType } from '../../raft/messages.ts';
import { decodeChecked, encodeChecked } from '../../lib/text/checked-json.ts';
import { corruption } from '../../storage/record/corruption.ts';
import { newId } from '../../storage/files/directory/create-directory.ts';
import { DataDirectory } from '../../storage/files/directory/data-directory.ts';
import { discardedPath } from '../../storage/files/directory/discarded-data.ts';
import { IDENTITY_FILE } from '../../storage/files/directory/identity-file.ts';
import type { Identity } from '../../storage/files/directory/identity.ts';
import { newMember } from '../../storage/files/directory/identity.ts';
import { textFile } from '../../storage/files/directory/text-file.ts';
import type { StateEntry } from '../../storage/state-entry.ts';
import { EventState } from '../../storage/state/event-state.ts';
import { decodeGroup } from '../../storage/record/group.ts';
import type { ItemGroup } from '../../storage/record/group.ts';
import { OverlayKeyValue } from '../../storage/key-value/overlay-key-value.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { inspectRaftLog } from '../../storage/log/raft-log/inspect.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import { recoverState } from '../../cluster/recover-state.ts';
import { openState } from '../../storage/rocks/open-state.ts';
import { decodeConfiguration, encodeConfiguration } from '../../cluster/membership/configuration.ts';
import { newClusterKey } from '../../cluster/membership/cluster-secrets.ts';
import { decodeReason } from '../../cluster/quarantine.ts';
import { recoverLog, singleVoter } from '../../cluster/recover-log.ts';
import { appendFork, forkedAt } from '../own-events.ts';

export interface ForkOptions {
  /** Name of the only member of the fork. */
  readonly name: string;
  /** See `Identity.owner`. */
  readonly owner: string | null;
  /** Default: a new one. The lineage is new in any case. */
  readonly clusterId?: string | undefined;
}

/** The result of a fork. */
export interface Fork {
  readonly clusterId: string;
  readonly lineage: string;
  readonly memberId: number;
  /** The number of the original's events that the fork has. */
  readonly events: number;
}

/** Summary of a data directory, for choosing between several copies. */
export interface DirectorySummary extends Pick<Identity, 'memberId' | 'clusterId' | 'owner' | 'generation' | 'damage'> {
  readonly lineage: string | null;
  /**
   * Term and index of the last entry of the log: the copy with the highest pair has every
   * acknowledged event.
   */
  readonly term: number;
  readonly lastIndex: number;
  /** The ids of the voters; empty while they may be changing. */
  readonly voters: readonly number[];
  /** Count of events that are applied. */
  readonly events: number;
  /** False: the member was receiving a snapshot, and the rest of it is missing. */
  readonly complete: boolean;
}

const ORIGIN_FILE = 'fork.json';
/** `memberId` is that of the original member, so the file means nothing after the fork. */
const ORIGIN = z.object({
  memberId: z.number(),
  parent: z.object({ clusterId: z.string(), lineage: z.string() }),
  position: z.int().nonnegative(),
});

/** Approximate size of one batch of applied entries, in bytes. */
const APPLY_BYTES = 4 * 1024 * 1024;

/**
 * Turns the directory at `path` into that of a cluster with a single voter, and with a new member
 * id, cluster id, lineage and owner. All entries of its log become part of the history, even those
 * not known to be committed, because they may have been acknowledged.
 *
 * Rejects with STORAGE_LOCKED when another process has the directory open, IDENTITY_CONFLICT when
 * it belongs to no cluster or is being healed, STORAGE_CORRUPT when it is damaged,
 * STORAGE_FORMAT_TOO_NEW or STORAGE_IO.
 */
export async function forkDirectory(path: string, options: ForkOptions): Promise<Fork> {
  const directory = await DataDirectory.open({ path });
  try {
    const { identity } = directory;
    assertForkable(path, { damage: identity.damage, complete: true });
    await refuseOldData(path);
    if (identity.clusterId === null) throw neverJoined(path);
    const { name, owner, clusterId = randomUUID() } = options;
    const self = { id: newId(), name, peerAddress: '', clientAddress: '' };
    const lineage = randomUUID();
    const events = await rewrite(directory, self, clusterId, lineage);
    const forked = newMember({ memberId: self.id, clusterId, logId: identity.logId });
    await directory.replaceIdentity({ ...forked, owner });
    await nodeFileSystem.unlink(`${path}/${ORIGIN_FILE}`);
    return { clusterId, lineage, memberId: self.id, events };
  } finally {
    await directory.close();
  }
}

/** The error for a directory that belongs to no cluster. */
export function neverJoined(path: string): StoreError {
  const advice = 'name only the data directories of other members';
  const message = `${path} belongs to no cluster, because its member has not finished joining: ${advice}`;
  return new StoreError('IDENTITY_CONFLICT', message, { path, advice });
}

/** Throws if the directory has discarded data, which may have more events than the rest. */
export async function refuseOldData(path: string): Promise<void> {
  const old = discardedPath(path);
  if (!(await nodeFileSystem.exists(`${old}/${IDENTITY_FILE}`))) return;
  const advice = `move ${old} elsewhere, and compare both directories with --inspect`;
  const message = `${path} has not caught up since its member set its old data aside to rejoin the cluster, so the old data may have more events: ${advice}`;
  throw new StoreError('IDENTITY_CONFLICT', message, { path, advice });
}

/** Throws STORAGE_CORRUPT when a directory with this summary lacks events. */
export function assertForkable(
  path: string,
  { damage, complete }: Pick<DirectorySummary, 'damage' | 'complete'>,
): void {
  // A directory that was rolled back may be the newest one that is left, and its data is intact.
  const kind = damage === null ? null : decodeReason(damage).kind;
  if (kind === 'damaged' || kind === 'diverged-state') throw damaged(path, `damaged: ${damage ?? ''}`);
  if (!complete)
    throw damaged(
      path,
      'incomplete: the copy was made while the member was receiving a snapshot (--drop-snapshot with --into keeps the events before it)',
    );
}

function damaged(path: string, problem: string): StoreError {
  const advice = "fork a copy of another member's data directory";
  return new StoreError('STORAGE_CORRUPT', `${path} is ${problem}; ${advice}`, { path, advice });
}

/**
 * Summarises the directory at `path` without changing it. Rejects as {@link forkDirectory} does.
 */
export async function summariseDirectory(path: string): Promise<DirectorySummary> {
  const directory = await DataDirectory.open({ path });
  try {
    const { statePath, logPath, identity } = directory;
    const { memberId, clusterId, owner, generation, damage } = identity;
    // Opening writes to a state that was never flushed, and to one of the first format.
    const keyValue = new OverlayKeyValue(await openState(statePath, { readOnly: true }));
    try {
      const state = await EventState.open(keyValue, statePath);
      const applied = { index: state.appliedIndex };
      const found = await inspectRaftLog(nodeFileSystem, logPath, identity.logId, applied);
      const { problems, lastTerm, lastIndex, lastChangeIndex } = found;
      const [problem] = problems;
      if (problem !== undefined) throw corruption(logPath, problem);
      const known = state.confState === null ? null : decodeConfiguration(state.confState);
      const lineage = known?.lineage ?? clusterId;
      const isStable = known?.confState.votersOutgoing.length === 0 && lastChangeIndex <= applied.index;
      const log = { term: lastTerm, lastIndex, voters: isStable ? known.confState.voters : [] };
      const content = { events: state.appliedEnd, complete: state.consistentFrom <= lastIndex };
      return { memberId, clusterId, lineage, owner, generation, damage, ...log, ...content };
    } finally {
      await keyValue.close();
    }
  } finally {
    await directory.close();
  }
}

/**
 * Applies the whole log and writes a configuration with `self` as the only member. Returns the
 * number of events.
 */
async function rewrite(
  directory: DataDirectory,
  self: MemberInfo,
  clusterId: string,
  lineage: string,
): Promise<number> {
  const { statePath, logPath, identity } = directory;
  const keyValue = await recoverState(directory);
  try {
    const state = await EventState.open(keyValue, statePath);
    const places = {
      fileSystem: nodeFileSystem,
      logPath,
      logId: identity.logId,
      createLog: false,
      statePath,
      clusterId: identity.clusterId,
      joinCluster: () => Promise.resolve(),
    };
    const log = await recoverLog(places, state, self);
    try {
      assertForkable(statePath, { damage: null, complete: state.consistentFrom <= log.lastIndex() });
      // From here on the state differs from that of the original member.
      await directory.replaceIdentity({ ...identity, forking: true });
      await applyUntil(log.initialState().hardState.commit, log, state);
      const { parent, position } = await originOf(directory, state);
      const configuration = singleVoter(clusterId, self, lineage, { key: newClusterKey(), invitations: [] });
      await state.configure(encodeConfiguration(configuration));
      await applyUntil(log.lastIndex(), log, state);
      const isNoted = (await forkedAt(state, parent)) !== null;
      const events = state.appliedEnd - Number(isNoted);
      const add = (group: ItemGroup): Promise<void> => state.applyRecords(group).then(() => undefined);
      if (!isNoted) await appendFork({ state, add }, parent, position);
      await state.flush();
      // Without a log, new members get a snapshot. The log would bring them the configuration
      // changes, and so the members, of the original cluster.
      await log.compact(state.appliedIndex, configuration.confState);
      return events;
    } finally {
      await log.close();
    }
  } finally {
    await keyValue.close();
  }
}

/**
 * Returns where the fork leaves its parent: after the committed entries, because the original may
 * have replaced the others. The first attempt saves this, because its next steps overwrite both
 * facts.
 */
async function originOf({ path, identity }: DataDirectory, state: EventState): Promise<z.output<typeof ORIGIN>> {
  const file = textFile(nodeFileSystem, path, ORIGIN_FILE);
  const text = await file.read();
  const saved = text === null ? undefined : decodeChecked(text, ORIGIN);
  if (saved === null) throw damaged(path, `an interrupted fork, whose ${ORIGIN_FILE} is damaged`);
  if (saved?.memberId === identity.memberId) return saved;
  const parent = identityOf(state, defined(identity.clusterId, 'the cluster of a fork'));
  const origin = { memberId: identity.memberId, parent, position: state.appliedEnd };
  await file.write(encodeChecked(origin));
  return origin;
}

function identityOf({ confState }: EventState, clusterId: string): StoreIdentity {
  const known = confState === null ? null : decodeConfiguration(confState);
  return { clusterId: known?.clusterId ?? clusterId, lineage: known?.lineage ?? clusterId };
}

/** Configuration changes only advance the applied index: the fork gets its own configuration. */
async function applyUntil(last: number, log: RaftLogStore, state: EventState): Promise<void> {
  while (state.appliedIndex < last) {
    const entries = await log.read(state.appliedIndex + 1, last + 1, APPLY_BYTES);
    assert(entries.length > 0, () => `the log lacks entry ${state.appliedIndex + 1}`);
    await state.apply(
      entries.map(({ index, term, type, data }): StateEntry => {
        const hasGroup = type === EntryType.Normal && data.length > 0;
        return { index, term, group: hasGroup ? decodeGroup(data) : null };
      }),
    );
  }
}
