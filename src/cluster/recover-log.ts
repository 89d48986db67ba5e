/**
 * Recovers a member's log and state after the last process ended. Both are durable, but they are
 * not written in one step, so the log may have a snapshot that the state does not have yet.
 */
import { StoreError } from '../domain/errors.ts';
import type { MemberInfo } from '../storage/ports/cluster-admin.ts';
import { SNAPSHOT_TEMPORARILY_UNAVAILABLE } from '../raft/log/storage.ts';
import type { Snapshot } from '../raft/messages.ts';
import type { EventState } from '../storage/state/event-state.ts';
import type { FileSystem } from '../storage/files/file-system.ts';
import { DEFAULT_CACHE_BYTES, RaftLogStore } from '../storage/log/raft-log/raft-log-store.ts';
import type { Configuration } from './membership/configuration.ts';
import {
  decodeConfiguration,
  decodeSnapshotFacts,
  encodeConfiguration,
  encodeSnapshotFacts,
  NO_CONFIGURATION,
} from './membership/configuration.ts';
import { NO_SECRETS } from './membership/cluster-secrets.ts';

/** Where the log and the state are stored, and which member they belong to. */
export interface LogLocations {
  readonly fileSystem: FileSystem;
  readonly logPath: string;
  readonly logId: number;
  /** Whether to create a missing log. Otherwise it counts as lost. */
  readonly createLog: boolean;
  readonly statePath: string;
  /** Null: the member belongs to no cluster yet. */
  readonly clusterId: string | null;
  readonly joinCluster: (clusterId: string) => Promise<void>;
  /** Size of the log's segment files in bytes. */
  readonly segmentBytes?: number | undefined;
  /** The memory that the log's cache may take at most, in bytes. */
  readonly cacheBytesMax?: number;
}

/** The log's write queue must have room for all uncommitted entries, whatever their size. */
const QUEUED_BYTES_MAX = 512 * 1024 * 1024;

/**
 * Opens the log. Installs a snapshot that the last process persisted but did not install: its
 * records are durable already. A single node's directory from before configurations existed gets
 * one with `self` as the only voter. Rejects with STORAGE_CORRUPT when durable data is missing or
 * the log does not match the state.
 */
export async function recoverLog(places: LogLocations, state: EventState, self: MemberInfo): Promise<RaftLogStore> {
  const log = await openLog(places, state);
  const { pendingSnapshot } = log;
  const isUndescribed = state.confState === null && places.clusterId !== null && log.lastIndex() > 0;
  if (pendingSnapshot === null && !isUndescribed) return log;
  await log.close();
  if (pendingSnapshot === null) await state.configure(encodeConfiguration(singleVoter(places.clusterId, self)));
  else await installPending(places, state, pendingSnapshot);
  await state.flush();
  return openLog(places, state);
}

/** The configuration of a cluster with this member alone. */
export function singleVoter(
  clusterId: string | null,
  self: MemberInfo,
  lineage = clusterId,
  secrets = NO_SECRETS,
): Configuration {
  const confState = { voters: [self.id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  return { clusterId, lineage, secrets, confState, members: [self] };
}

async function installPending(places: LogLocations, state: EventState, snapshot: Snapshot): Promise<void> {
  const { index, term, confState, data } = snapshot;
  const { clusterId, lineage, secrets, members, nextPosition } = decodeSnapshotFacts(data);
  if (state.appliedEnd < nextPosition) {
    const advice = 'Replace this member with a new one that has an empty data directory.';
    const problem = `the log begins after ${nextPosition} events, but only ${state.appliedEnd} are stored`;
    const message = `${places.statePath} is damaged: ${problem}. ${advice}`;
    throw new StoreError('STORAGE_CORRUPT', message, { path: places.statePath, advice });
  }
  await places.joinCluster(clusterId);
  const configuration = encodeConfiguration({ clusterId, lineage, secrets, confState, members });
  await state.install({ index, term, confState: configuration, nextPosition });
}

function openLog(places: LogLocations, state: EventState): Promise<RaftLogStore> {
  const configuration = state.confState === null ? null : decodeConfiguration(state.confState);
  return RaftLogStore.open({
    fileSystem: places.fileSystem,
    directory: places.logPath,
    logId: places.logId,
    create: places.createLog,
    applied: { index: state.appliedIndex, confState: (configuration ?? NO_CONFIGURATION).confState },
    queuedBytesMax: QUEUED_BYTES_MAX,
    cacheBytes: Math.min(DEFAULT_CACHE_BYTES, places.cacheBytesMax ?? Infinity),
    latestSnapshot: () => latestSnapshot(state),
    ...(places.segmentBytes === undefined ? {} : { segmentBytes: places.segmentBytes }),
  });
}

/**
 * A snapshot of the current state, for a follower that needs entries that the log no longer has.
 */
function latestSnapshot(state: EventState): Snapshot | typeof SNAPSHOT_TEMPORARILY_UNAVAILABLE {
  const configuration = state.confState === null ? NO_CONFIGURATION : decodeConfiguration(state.confState);
  const { clusterId, lineage, secrets, confState, members } = configuration;
  if (clusterId === null || lineage === null || state.appliedIndex === 0) return SNAPSHOT_TEMPORARILY_UNAVAILABLE;
  const data = encodeSnapshotFacts({ clusterId, lineage, secrets, members, nextPosition: state.appliedEnd });
  return { index: state.appliedIndex, term: state.appliedTerm, confState, data };
}
