/**
 * Opens a member on any file system and key-value store. Must not import RocksDB or other native
 * code: the test store of the client package runs it in memory.
 */
import { FEATURE_LEVEL } from '../domain/feature-level.ts';
import { systemClock, yieldToEventLoop } from '../lib/clock.ts';
import { randomFraction } from '../lib/random.ts';
import type { MemberInfo } from '../storage/ports/cluster-admin.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { SILENT_CLUSTER } from '../runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../runtime/telemetry/logger.ts';
import type { MemberStart } from './rollback-detection/attestation.ts';
import { ENDLESS_DISK } from './disk/member-disk.ts';
import type { MemberDisk } from './disk/member-disk.ts';
import { DEFAULT_DRIVER_SETTINGS } from './driver/settings.ts';
import type { OpenReplicatedStoreOptions } from './member-options.ts';
import { decodeConfiguration, NO_CONFIGURATION } from './membership/configuration.ts';
import { CheckedClock } from '../lib/checked-clock.ts';
import { openMemberData } from './open-member-data.ts';
import type { DataLocations } from './open-member-data.ts';
import { ReplicatedMember } from './replicated-member.ts';
import type { Rejoining } from './self-repair.ts';

/** Where a member's data is stored, and the member's identity. */
export interface MemberLocations extends Omit<DataLocations, 'segmentBytes'> {
  readonly start: MemberStart;
  readonly noteDamage: (finding: string) => Promise<void>;
  /** By default, the member assumes that its disk never fills. */
  readonly disk?: MemberDisk;
  readonly release: () => Promise<void>;
  /**
   * Makes `release` discard all data; see DataDirectory.discard. The next member that is created
   * there joins as `rejoining` says, or waits to be added. `OldData` explains `mayKeep`.
   */
  readonly discard: (rejoining: Rejoining | null, mayKeep: boolean) => void;
  /**
   * Whether the directory still has the data of this member's predecessor. The default is false.
   */
  readonly hasOldData?: () => boolean;
  /** Returns a new, unique id. */
  readonly newClusterId: () => string;
  /** Returns a new key, as `newClusterKey` does. */
  readonly newClusterKey: () => string;
}

/**
 * Opens the member at `places` and takes ownership of them. Rejects as `openReplicatedStore` does.
 */
export async function openMemberAt(
  places: MemberLocations,
  options: OpenReplicatedStoreOptions = {},
): Promise<ReplicatedNode> {
  const { logger = silentLogger, transport = null } = options;
  const clock = new CheckedClock(options.clock ?? systemClock, logger);
  const settings = { ...DEFAULT_DRIVER_SETTINGS, ...options.settings };
  const { disk = ENDLESS_DISK } = places;
  const opened: (() => Promise<void>)[] = [places.release, () => disk.stop()];
  try {
    const self = selfOf(places, options);
    const data = await openMemberData(
      { ...places, segmentBytes: options.segmentBytes, cacheBytesMax: settings.inflightBytesMax },
      {
        self,
        clock,
        logger,
        idFilterBytes: options.idFilterBytes,
        bundleMemoryBytes: options.bundleMemoryBytes ?? 0,
        hasTransport: transport !== null,
        fatalError: options.fatalError ?? null,
      },
    );
    const { state, log, quarantine, ...files } = data;
    opened.push(
      () => state.close(),
      () => log.close(),
    );
    const configuration = state.confState === null ? NO_CONFIGURATION : decodeConfiguration(state.confState);
    const born = places.clusterId !== null && configuration === NO_CONFIGURATION;
    const member = new ReplicatedMember({
      id: places.memberId,
      start: places.start,
      quarantineFrom: quarantine,
      ...files,
      noteDamage: places.noteDamage,
      disk,
      discard: places.discard,
      hasOldData: places.hasOldData ?? (() => false),
      log,
      state,
      configuration,
      settings,
      clock,
      self,
      ...behaviourOf(options),
      ownClusterId: born ? places.clusterId : null,
      transport,
      logger,
      joinCluster: places.joinCluster,
      checkNewStore: options.checkNewStore,
      newClusterId: places.newClusterId,
      newClusterKey: places.newClusterKey,
      release: places.release,
    });
    opened.splice(0, opened.length, () => member.close());
    if (quarantine?.kind !== 'unreadable' && quarantine?.kind !== 'disk-full') {
      logger.info('store recovered', {
        events: state.appliedEnd,
        appliedIndex: state.appliedIndex,
        lastIndex: log.lastIndex(),
      });
    }
    await member.start();
    return member;
  } catch (error) {
    for (const close of opened.reverse()) await close().catch(() => undefined);
    throw error;
  }
}

/** How the member describes itself to the others. */
export function selfOf(
  { memberId }: Pick<MemberLocations, 'memberId'>,
  options: OpenReplicatedStoreOptions,
): MemberInfo {
  const { name = 'node-1', peerAddress = '', clientAddress = '' } = options;
  return { id: memberId, name, peerAddress, clientAddress };
}

type Behaviour = 'healsItself' | 'random' | 'nextTurn' | 'observer' | 'fallback' | 'beginning' | 'featureLevel';

/** Returns the options that go to the member as they are, with their defaults. */
function behaviourOf(
  options: OpenReplicatedStoreOptions,
): Pick<ConstructorParameters<typeof ReplicatedMember>[0], Behaviour> {
  return {
    healsItself: options.healsItself ?? false,
    random: options.random ?? randomFraction,
    nextTurn: options.nextTurn ?? yieldToEventLoop,
    observer: options.observer ?? SILENT_CLUSTER,
    fallback: options.fallback ?? null,
    beginning: options.beginning ?? { kind: 'alone' },
    featureLevel: options.featureLevel ?? FEATURE_LEVEL,
  };
}
