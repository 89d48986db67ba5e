/**
 * Opens a member of a cluster: the data directory with its lock and identity, the state, then the
 * log. If a step fails, everything opened before it is closed. A single node is a cluster of one.
 */
import { randomUUID } from 'node:crypto';
import { systemClock } from '../lib/clock.ts';
import type { DataDirectoryPaths } from '../storage/files/directory/create-directory.ts';
import { DataDirectory } from '../storage/files/directory/data-directory.ts';
import { textFile } from '../storage/files/directory/text-file.ts';
import { nodeFileSystem } from '../storage/files/node-file-system.ts';
import { isOutOfSpace } from '../storage/files/out-of-space.ts';
import { RaftLogStore } from '../storage/log/raft-log/raft-log-store.ts';
import { recoverState } from './recover-state.ts';
import { silentLogger } from '../runtime/telemetry/logger.ts';
import { openDisk, waitForSpace } from './disk/open-disk.ts';
import type { OpenDisk } from './disk/open-disk.ts';
import { DEFAULT_DRIVER_SETTINGS } from './driver/settings.ts';
import type { OpenReplicatedStoreOptions } from './member-options.ts';
import { newClusterKey } from './membership/cluster-secrets.ts';
import { CONFIGURATION_FILE } from './membership/configuration-copy.ts';
import type { Configuration } from './membership/configuration.ts';
import { OldData } from './old-data.ts';
import { openMemberAt, selfOf } from './open-member-at.ts';
import type { MemberLocations } from './open-member-at.ts';
import { PEERS_FILE, sharedConfiguration } from './open-member-data.ts';
import { openReadOnly } from './read-only/open-read-only.ts';
import type { DiskLevel } from '../storage/ports/member-health.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { decodeRejoining, encodeRejoining, REJOIN_FILE } from './self-repair.ts';
import type { Rejoining } from './self-repair.ts';

/**
 * Opens the member in the data directory at `path`, or creates it. Resolves when the member has
 * recovered and takes part in Raft. A cluster of one then leads, and reads show every acknowledged
 * append. Rejects with STORAGE_LOCKED when another process has the directory open, with
 * STORAGE_CORRUPT when durable data is missing or the log does not match the state, with
 * STORAGE_FORMAT_TOO_NEW, or with STORAGE_IO.
 *
 * On an exhausted disk a sole voter is read-only, and any other member is quarantined, so that it
 * can report its disk and be healed. See `ReplicatedNode.writable` for both.
 */
export async function openReplicatedStore(
  path: string,
  options: OpenReplicatedStoreOptions = {},
): Promise<ReplicatedNode> {
  const { owner = null, beginning = { kind: 'alone' }, clock = systemClock, logger = silentLogger } = options;
  const directory = await DataDirectory.open({
    path,
    initialise: (paths) => createLog(paths, options),
    ...(beginning.kind === 'alone' ? {} : { newIdentity: { clusterId: null } }),
  });
  let opened: OpenDisk | null = null;
  let oldData: OldData | null = null;
  let withoutSpace: Configuration | null = null;
  try {
    await directory.checkOwner(owner);
    opened = await openDisk(path, options);
    oldData = await OldData.open({ directory, disk: opened.disk, clock, logger });
    const isExhausted = opened.disk.level === 'exhausted' && !options.fatalError;
    const readOnly = isExhausted ? await openForReads(directory, opened, options) : null;
    if (readOnly !== null) return readOnly;
    withoutSpace = await lacksSpace(directory, isExhausted, options);
    // A member without its log promises nothing, so no other member records its start.
    if (withoutSpace === null) await waitForSpace(opened.disk, options).then(() => directory.beginStart(owner));
  } catch (error) {
    await opened?.disk.stop();
    await oldData?.stop();
    await directory.close();
    throw error;
  }
  const node = await openStarted(directory, { ...opened, withoutSpace }, oldData, options);
  void oldData.removeWhenCaughtUp(node.store);
  return node;
}

/** Returns the configuration of a member that must wait for space in quarantine, or null. */
async function lacksSpace(
  { path, identity: { memberId, damage } }: DataDirectory,
  isExhausted: boolean,
  { transport, fatalError }: OpenReplicatedStoreOptions,
): Promise<Configuration | null> {
  const hasRunOut = isOutOfSpace(fatalError);
  // Data that was found unsound may have events that no other member has.
  const mayHeal = (isExhausted || hasRunOut) && transport && damage === null;
  const configuration = mayHeal ? await sharedConfiguration({ fileSystem: nodeFileSystem, path, memberId }) : null;
  if (fatalError && hasRunOut && configuration === null) throw fatalError;
  return configuration;
}

function openForReads(
  directory: DataDirectory,
  opened: OpenDisk,
  options: OpenReplicatedStoreOptions,
): Promise<ReplicatedNode | null> {
  const { clock = systemClock, logger = silentLogger, transport = null, idFilterBytes } = options;
  const { unappliedBytesMax: tailBytesMax } = { ...DEFAULT_DRIVER_SETTINGS, ...options.settings };
  const self = selfOf(directory.identity, options);
  return openReadOnly({ ...opened, directory, transport, self, tailBytesMax, idFilterBytes, clock, logger });
}

/** Opens the member in a directory whose start has begun. */
async function openStarted(
  directory: DataDirectory,
  { disk, engine, withoutSpace }: OpenDisk & Pick<MemberLocations, 'withoutSpace'>,
  oldData: OldData,
  options: OpenReplicatedStoreOptions,
): Promise<ReplicatedNode> {
  const { logger = silentLogger } = options;
  const { path } = directory;
  const { memberId, logId, clusterId, generation, damage } = directory.identity;
  const fields = { path, memberId, clusterId, generation };
  logger.info(directory.fresh ? 'data directory created' : 'data directory opened', fields);
  let discarded: { readonly rejoining: Rejoining | null; readonly mayKeep: boolean } | null = null;
  let givingUp: Promise<unknown> = Promise.resolve();
  const places: MemberLocations = {
    fileSystem: nodeFileSystem,
    path,
    disk,
    start: { generation, startId: randomUUID() },
    damage,
    withoutSpace: withoutSpace ?? null,
    noteDamage: (finding) => directory.noteDamage(finding),
    logPath: directory.logPath,
    logId,
    createLog: false,
    statePath: directory.statePath,
    memberId,
    clusterId,
    joinCluster: (joined) => directory.joinCluster(joined),
    openState: () => recoverState(directory, engine, logger),
    release: async () => {
      try {
        await oldData.stop();
        if (discarded !== null) {
          if (discarded.mayKeep) await oldData.keep();
          await givingUp;
          await giveUp(directory, discarded.rejoining, disk.level);
        }
      } finally {
        await directory.close();
      }
    },
    discard: (rejoining, mayKeep) => {
      discarded = { rejoining, mayKeep: mayKeep && disk.level === 'ample' };
      // An engine without space may never close. If this attempt fails, `release` makes another.
      if (disk.level !== 'ample') givingUp = giveUp(directory, rejoining, disk.level).catch(() => undefined);
    },
    hasOldData: () => oldData.exists,
    newClusterId: randomUUID,
    newClusterKey,
  };
  const rejoining =
    clusterId === null ? decodeRejoining(await textFile(nodeFileSystem, path, REJOIN_FILE).read()) : null;
  return openMemberAt(places, rejoining === null ? options : { ...options, beginning: { kind: 'join', ...rejoining } });
}

/**
 * Durably marks the data as discarded. The next start deletes it, and joins as `rejoining` says.
 */
async function giveUp(directory: DataDirectory, rejoining: Rejoining | null, level: DiskLevel): Promise<void> {
  // These two files are of no use any more, and make room for the two that follow.
  for (const name of level === 'exhausted' ? [PEERS_FILE, CONFIGURATION_FILE] : [])
    await nodeFileSystem.unlink(`${directory.path}/${name}`);
  await textFile(nodeFileSystem, directory.path, REJOIN_FILE).write(encodeRejoining(rejoining));
  await directory.discard();
}

async function createLog(
  { logPath, identity }: DataDirectoryPaths,
  options: OpenReplicatedStoreOptions,
): Promise<void> {
  const log = await RaftLogStore.open({
    fileSystem: nodeFileSystem,
    directory: logPath,
    logId: identity.logId,
    applied: { index: 0 },
    ...(options.segmentBytes === undefined ? {} : { segmentBytes: options.segmentBytes }),
  });
  await log.close();
}
