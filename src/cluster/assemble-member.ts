/**
 * Constructs the parts of one member, each from earlier ones. Must not start anything.
 */
import { reclaimableBelow } from '../domain/removal/archive-checkpoint.ts';
import { BUILD_VERSION } from '../lib/build-info.ts';
import type { MemberInfo } from '../storage/ports/cluster-admin.ts';
import type { QuarantineReason } from '../storage/ports/member-health.ts';
import { IndexBuilder } from '../storage/indexes/index-builder.ts';
import { localIndexStore } from '../storage/indexes/local-index-store.ts';
import { ReclaimForecast } from '../storage/reclaim/reclaim-forecast.ts';
import { CHECK_MILLIS, Reclaimer } from '../storage/reclaim/reclaimer.ts';
import { RollbackDetector, endOf } from './rollback-detection/rollback-detector.ts';
import type { MemberStart } from './rollback-detection/attestation.ts';
import { Handover } from './leadership/handover.ts';
import { addressesOf } from './member-options.ts';
import type { Beginning, MemberAddresses } from './member-options.ts';
import { MemberContacts } from './rollback-detection/member-contacts.ts';
import type { CheckedClock } from '../lib/checked-clock.ts';
import { MemberReports } from './membership/member-report.ts';
import { ToldVoters } from './rollback-detection/told-voters.ts';
import { VotePermission } from './rollback-detection/vote-permission.ts';
import { AppendRoom, isFull } from './disk/append-room.ts';
import { CopySize } from './disk/copy-size.ts';
import { SlowDisk } from './disk/slow-disk.ts';
import { Failure } from './driver/failure.ts';
import type { DriverParts } from './driver/ports.ts';
import { RaftDriver } from './driver/raft-driver.ts';
import { FastElection } from './leadership/fast-election.ts';
import { Leadership } from './leadership/leadership.ts';
import { Adoption } from './membership/joining/adoption.ts';
import { Bootstrap } from './membership/joining/bootstrap.ts';
import { Healing } from './membership/healing.ts';
import { KeyRotation } from './membership/key-rotation.ts';
import type { ConfigurationCopy } from './membership/configuration-copy.ts';
import { decodeConfiguration } from './membership/configuration.ts';
import { Discovery } from './membership/joining/discovery.ts';
import { JoinRequests } from './membership/joining/join-requests.ts';
import type { ReportedFields } from './membership/member-report.ts';
import { RaftAdmin } from './membership/raft-admin.ts';
import { RemovalWatch } from './membership/removal-watch.ts';
import { SelfDescription } from './membership/self-description.ts';
import { StuckDetector } from './stuck-detector.ts';
import { Quarantine } from './quarantine.ts';
import { SelfRepair } from './self-repair.ts';
import type { Rejoining } from './self-repair.ts';
import type { EventState } from '../storage/state/event-state.ts';
import { readArchiveCheckpoint } from '../storage/reclaim/read-archive-checkpoint.ts';
import { IncomingSnapshots } from './snapshot/incoming-snapshots.ts';
import { LogCompactor } from './snapshot/log-compactor.ts';

export interface MemberParts extends Omit<DriverParts, 'failure' | 'votes' | 'quarantine' | 'reports'> {
  readonly clock: CheckedClock;
  readonly start: MemberStart;
  /** Why the member begins in quarantine. Null: it does not. */
  readonly quarantineFrom: QuarantineReason | null;
  readonly copy: ConfigurationCopy;
  readonly noteDamage: (finding: string) => Promise<void>;
  /**
   * Makes {@link MemberParts.release} discard the data. The next member then joins as `rejoining`
   * says, or waits to be added. If `mayKeep` is true, the data may stay until that member has
   * caught up.
   */
  readonly discard: (rejoining: Rejoining | null, mayKeep: boolean) => void;
  /**
   * Whether the data of this member's predecessor is still on the disk. No erasure reaches that
   * data.
   */
  readonly hasOldData: () => boolean;
  /** See `OpenReplicatedStoreOptions`. */
  readonly healsItself: boolean;
  readonly self: MemberInfo;
  /** See `OpenReplicatedStoreOptions`. */
  readonly fallback: MemberAddresses | null;
  /** What this member can apply; see src/domain/feature-level.ts. */
  readonly featureLevel: number;
  readonly beginning: Beginning;
  /**
   * Id of the single-member cluster to create now. Null: there is none to create, or other members
   * take part.
   */
  readonly ownClusterId: string | null;
  /** See `OpenReplicatedStoreOptions`. */
  readonly checkNewStore?: (() => Promise<void>) | undefined;
  /** Returns a new, unique id. */
  readonly newClusterId: () => string;
  /** Returns a new, random key of a cluster. */
  readonly newClusterKey: () => string;
  /** Releases the underlying resources, such as the lock of the data directory. */
  readonly release: () => Promise<void>;
}

const OVERRUN =
  'the disk is full, so removed events were reclaimed before they were archived: the points in time at which those events existed can no longer be restored, unless another member archives the events';

/** The parts of a running member. */
export type RunningParts = ReturnType<typeof assembleMember>;

/** Constructs the parts in the order of their dependencies. `signal` ends their background work. */
export function assembleMember(memberParts: MemberParts, signal: AbortSignal) {
  const parts = assembleDriver(memberParts);
  const { driver, reports, state, quarantine, disk, copy, beginning, clock } = parts;
  const { self, start, featureLevel, records, transport, observer, logger, newClusterKey, healsItself } = parts;
  const adoption = new Adoption({ beginning, copy, driver, transport, clock, signal });
  const snapshots = new IncomingSnapshots({ driver, state, disk, quarantine, observer, clock, logger, adoption });
  const leadership = new Leadership(driver, clock);
  const room = new AppendRoom(parts);
  const fastElection = new FastElection(driver, clock);
  const discovery = new Discovery({ self, start, featureLevel, beginning, transport, driver, clock, adoption });
  const addresses = addressesOf(beginning);
  const removal = new RemovalWatch({ driver, clock, logger, discovery, addresses, signal });
  const bootstrap = new Bootstrap({
    self,
    beginning,
    driver,
    state,
    checkNewStore: parts.checkNewStore,
    newClusterId: parts.newClusterId,
    newClusterKey,
    clock,
    logger,
    leadership,
    signal,
  });
  const discarded = Promise.withResolvers<undefined>();
  const discard = (rejoining: Rejoining | null): void => {
    // A learner is removed before its successor joins, so no erasure would wait for its data.
    parts.discard(rejoining, !driver.configuration.confState.learners.includes(driver.id));
    discarded.resolve(undefined);
  };
  const copySize = new CopySize(parts);
  const selfRepair = new SelfRepair({ healsItself, quarantine, driver, logger, discard, addresses, copySize });
  const rollbackDetector = new RollbackDetector({ ...parts, selfRepair, signal });
  const reportNow = (): void => rollbackDetector.reportNow();
  const progress = new StuckDetector({ ...parts, snapshots, reportNow, changed: () => leadership.changed(), signal });
  const handover = new Handover({ ...parts, leadership, progress, rollbackDetector, signal }, parts.settings.priority);
  const reclaiming = new ReclaimForecast(clock);
  reports.reportAs(() => ({
    ...reportOnData(parts),
    ...reclaiming.ofPass(parts.reclaimer),
    erasureWork: reclaiming.ofErasures(parts.reclaimer),
    roomForCopy: selfRepair.roomForCopy,
    stuck: progress.stuck,
    clockProblem: clock.problem,
    storageLagMillis: progress.storageLagMillis,
    reached: parts.contacts.reached,
    priority: handover.priority,
    snapshot: snapshots.progress,
  }));
  const admin = new RaftAdmin({
    reclaim: () => parts.reclaimer.request(),
    contacts: parts.contacts,
    driver,
    records,
    featureLevel,
    clock,
    reports,
    quarantine,
    rollbackDetector,
    leadership,
    progress,
    handover,
    discovery,
    bootstrap,
    removal,
    discard: () => {
      discard(null);
    },
    heal: (id, own): Promise<void> => healing.order(id, own),
  });
  const healing: Healing = new Healing({ ...parts, admin, leadership, copySize, signal });
  const keyRotation = new KeyRotation({ driver, reports, clock, logger, admin, signal });
  const joins = new JoinRequests({ driver, transport, clock, discovery, admin, signal });
  const selfDescription = new SelfDescription({ discovery, driver, clock, logger, joins, signal });
  return {
    ...parts,
    adoption,
    snapshots,
    leadership,
    room,
    copySize,
    fastElection,
    discovery,
    removal,
    bootstrap,
    admin,
    joins,
    selfDescription,
    healing,
    keyRotation,
    rollbackDetector,
    progress,
    handover,
    discarded,
  };
}

function reportOnData(parts: ReturnType<typeof assembleDriver>): ReportedFields {
  const { quarantine, featureLevel, state, copy, disk } = parts;
  return {
    quarantine: quarantine.reason?.kind ?? null,
    version: BUILD_VERSION,
    featureLevel,
    erasedThrough: parts.hasOldData() ? 0 : state.erasedThrough,
    erasures: { bytes: state.erasureBytes, limit: parts.settings.erasureBytesMax },
    keyStep: copy.keyStep,
    disk: disk.report && { ...disk.report, slowSyncMillis: parts.slowDisk.millis },
  };
}

/** Constructs the driver, what it needs, and the background work on its log and state. */
function assembleDriver(memberParts: MemberParts) {
  const { id, state, log, clock, logger, settings, quarantineFrom, noteDamage, observer } = memberParts;
  const told = new ToldVoters();
  const quarantine = new Quarantine({
    noteDamage,
    observer,
    logger,
    hasOthers: () => hasOtherVoters(state, id) || hasOther(told.newerThan(state.appliedIndex)?.voters ?? [], id),
  });
  const votes = new VotePermission(() => endOf(log));
  quarantine.onEntered(() => {
    votes.withdraw();
  });
  if (quarantineFrom !== null) quarantine.resume(quarantineFrom);
  const { absentVoterTimeouts } = settings;
  const failure = new Failure();
  const own = { failure, reports: new MemberReports(id), absentVoterTimeouts };
  const parts = { ...memberParts, ...own, told, quarantine, votes };
  const driver = new RaftDriver(parts);
  const slowDisk = new SlowDisk(clock, logger, settings.tickMillis);
  log.onFlush(slowDisk);
  const compactor = new LogCompactor({ ...parts, driver });
  const indexBuilder = assembleIndexBuilder(parts);
  const reclaimer = new Reclaimer({
    indexes: indexBuilder,
    state: state.reclaimable,
    clock,
    report: (message, fields) => {
      logger.info(message, fields);
    },
    ...settings.reclaim,
    isDiskFull: () => parts.disk.level === 'full',
    isOtherDiskFull: () => parts.disk.level === 'ample' && parts.reports.some(isFull),
    archivedEnd: async () => {
      const { checkpoint } = await readArchiveCheckpoint(state.reads, driver.configuration.lineage);
      return reclaimableBelow(checkpoint, settings.archiveTarget);
    },
    overran: (overrun) => {
      const [from, to] = [overrun.from, overrun.to].map((micros) => new Date(micros / 1000).toISOString());
      logger.warn(OVERRUN, { from, to, position: overrun.position });
    },
    forgetLog: (stop) => compactor.forget(stop),
    trimLog: () => compactor.trim(),
  });
  return {
    ...parts,
    driver,
    slowDisk,
    compactor,
    reclaimer,
    indexBuilder,
    contacts: new MemberContacts(clock, driver.electionMillis),
  };
}

function assembleIndexBuilder({ state, disk, settings, clock, logger }: MemberParts): IndexBuilder {
  const { reclaimable } = state;
  return new IndexBuilder({
    indexes: state.reads.indexes,
    store: localIndexStore(reclaimable.keyValue, reclaimable.view().keyValue),
    view: () => reclaimable.view(),
    erasedBelow: () => Promise.resolve(reclaimable.erasures.through),
    pauseReason: (bytes) => {
      const { freeBytes = Infinity, reserveBytes = 0 } = disk.report ?? {};
      return freeBytes - bytes < 2 * reserveBytes
        ? 'the free disk space is less than twice the disk reserve (--disk-reserve)'
        : null;
    },
    isOnByDefault: true,
    shape: settings.runShape,
    checkMillis: settings.reclaim.checkMillis ?? CHECK_MILLIS,
    clock,
    logger,
  });
}

/**
 * Whether the applied configuration has other voters. Also true without a configuration: a disk
 * that was rolled back may lack the one that the cluster has.
 */
function hasOtherVoters({ confState }: EventState, id: number): boolean {
  return confState === null || hasOther(decodeConfiguration(confState).confState.voters, id);
}

function hasOther(voters: readonly number[], id: number): boolean {
  return voters.some((voter) => voter !== id);
}
