/**
 * Opens a member for reading when its disk has no space for a start. A start writes files: the new
 * generation, the engine's write-ahead log and tables, and the next segment of the log.
 *
 * Only a sole voter is opened like this. Every entry of its log will be committed by its next
 * start, and no other member can add one. So the entries that its state lacks are applied in
 * memory, and reads show every acknowledged event. Other members cannot know what they have missed.
 *
 * Invariant: acknowledges no change. Takes no disk space, except as `readTail` says.
 *
 * It does not run Raft over files in memory, because it could then acknowledge changes that are on
 * no disk. A second reserve file would take space from compactions, and could be used up too.
 */
import { diskFull, StoreError } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import { CheckedClock } from '../../lib/checked-clock.ts';
import type { MemberInfo } from '../../storage/ports/cluster-admin.ts';
import { EntryType } from '../../raft/messages.ts';
import type { Entry } from '../../raft/messages.ts';
import type { DataDirectory } from '../../storage/files/directory/data-directory.ts';
import { EventState } from '../../storage/state/event-state.ts';
import { decodeGroup } from '../../storage/record/group.ts';
import type { KeyValue } from '../../storage/key-value/key-value.ts';
import { OverlayKeyValue } from '../../storage/key-value/overlay-key-value.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { readTail } from '../../storage/log/raft-log/read-tail.ts';
import { openState } from '../../storage/rocks/open-state.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { ROOM_AGAIN } from '../../domain/disk-room.ts';
import type { OpenDisk } from '../disk/open-disk.ts';
import { decodeConfiguration, NO_CONFIGURATION } from '../membership/configuration.ts';
import type { Configuration } from '../membership/configuration.ts';
import type { ReplicatedNode } from '../../storage/ports/replicated-node.ts';
import type { Transport } from '../transport.ts';
import { readOnlyAdmin } from './read-only-admin.ts';
import { ReadOnlyStore } from './read-only-store.ts';

export interface ReadOnlyParts extends OpenDisk {
  readonly directory: DataDirectory;
  readonly transport: Transport | null;
  readonly self: MemberInfo;
  /** The most bytes of entries to apply in memory. */
  readonly tailBytesMax: number;
  readonly idFilterBytes: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

const NEVER = new Promise<never>(() => undefined);

/**
 * Resolves with the member, which then owns the directory, the disk and the transport. Resolves
 * with null if its data cannot be served like this.
 */
export async function openReadOnly(parts: ReadOnlyParts): Promise<ReplicatedNode | null> {
  const { directory, engine, clock, idFilterBytes, logger } = parts;
  const { path, statePath, identity } = directory;
  if (identity.clusterId === null || identity.damage !== null) return null;
  let keyValue: KeyValue | null = null;
  let reason: string | null;
  try {
    keyValue = new OverlayKeyValue(await openState(statePath, { ...engine, readOnly: true }));
    const state = await EventState.open(keyValue, statePath, undefined, { clock, idFilterBytes });
    const configuration = state.confState === null ? NO_CONFIGURATION : decodeConfiguration(state.confState);
    reason = await applyTail(parts, state, configuration);
    if (reason === null) {
      const fields = { path, events: state.appliedEnd };
      logger.error('not enough disk space to start: this member is read-only until space is freed', fields);
      return assemble(parts, state, configuration, identity.clusterId);
    }
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    reason = error.message;
  }
  await keyValue?.close();
  logger.warn('this member cannot serve reads until its disk has free space', { path, reason });
  return null;
}

/** Applies the rest of the log to the state. Resolves with null, or with why it cannot. */
async function applyTail(
  parts: ReadOnlyParts,
  state: EventState,
  { confState }: Configuration,
): Promise<string | null> {
  const { directory, self, tailBytesMax: bytesMax } = parts;
  const voters = [...confState.voters, ...confState.votersOutgoing];
  if (voters.length === 0 || voters.some((id) => id !== self.id)) return 'other members may have newer events';
  if (!state.isConsistent) return 'a snapshot has not arrived completely';
  const log = { fileSystem: nodeFileSystem, directory: directory.logPath, logId: directory.identity.logId };
  const entries = await readTail({ ...log, applied: { index: state.appliedIndex }, bytesMax });
  if (entries === null) return `a snapshot is not installed, or over ${bytesMax} bytes of the log are unapplied`;
  if (entries.some(({ type }) => type !== EntryType.Normal)) return 'a change of members is in progress';
  const groupOf = ({ data }: Entry) => (data.length === 0 ? null : decodeGroup(data));
  for (const entry of entries) await state.apply([{ index: entry.index, term: entry.term, group: groupOf(entry) }]);
  return null;
}

function assemble(
  parts: ReadOnlyParts,
  state: EventState,
  configuration: Configuration,
  clusterId: string,
): ReplicatedNode {
  const { directory, disk, transport, self, clock } = parts;
  const store = new ReadOnlyStore({
    state,
    identity: { clusterId, lineage: configuration.lineage ?? clusterId },
    refusal: () => {
      const { path, freeBytes, reserveBytes } = disk.report;
      return diskFull({ member: self.name, path, freeBytes, neededBytes: reserveBytes * ROOM_AGAIN });
    },
    shutDown: async () => {
      try {
        await Promise.all([transport?.stop(), disk.stop(), state.close()]);
      } finally {
        await directory.close();
      }
    },
  });
  return {
    store,
    clock: new CheckedClock(clock, parts.logger),
    admin: readOnlyAdmin({ self, configuration, state, disk, clock }),
    writable: disk.untilUsable(),
    discarded: NEVER,
    removed: NEVER,
    transferLeadership: () => Promise.resolve(),
    close: () => store.close(),
  };
}
