/**
 * Finds out whether this member is stuck: it cannot keep up with a cluster that goes on without it.
 * It keeps probing as a linearizable read does: it asks for the commit index, and waits until that
 * is applied. So any fault between the leader and this member's state shows, whatever its kind.
 *
 * Invariants: a member is measured against its leader's storage, so slowness that all members share
 * makes none stuck. Time counts in ticks, so a pause of this process does not. No vote and no
 * commit depends on the result.
 */
import { isStoreError } from '../domain/errors.ts';
import type { StuckCause } from '../domain/stuck-member.ts';
import { SEEDING } from '../domain/stuck-member.ts';
import type { DriverParts } from './driver/ports.ts';
import type { RaftDriver } from './driver/raft-driver.ts';
import type { IncomingSnapshots } from './snapshot/incoming-snapshots.ts';

/**
 * A member is stuck after it has waited for this many election timeouts, and at least for
 * {@link STUCK_MILLIS}.
 */
const STUCK_TIMEOUTS = 4;
export const STUCK_MILLIS = 4_000;
/** Storage is at fault only if it takes this many times as long as that of another member. */
export const SLOWER_FACTOR = 4;
/** A storage operation that takes this long counts as hung, however slow the other members are. */
export const HUNG_MILLIS = 60_000;
/** A finished wait adds at most this time to the storage lag that the member reports. */
const REMEMBERED_MILLIS = HUNG_MILLIS / SLOWER_FACTOR;
const PROBE_MILLIS = 500;
/**
 * Each time a member gets stuck again soon after it has recovered (a relapse), it must keep up for
 * this much longer before it serves again.
 */
export const RELAPSE_MILLIS = 5_000;
const RELAPSES_MAX = 6;
/** The count of relapses is reset when the member has served for this long. */
const RELAPSE_RESET_MILLIS = 60_000;

/**
 * Returns the storage lag of another member, against which this one is measured. Slow disks stall
 * for seconds now and then, and each at another time. If both are slow, that is no difference.
 */
export function lagToCompare(reports: DriverParts['reports'], id: number): number {
  const { storageLagMillis = 0, disk } = reports.of(id) ?? {};
  const areBothSlow = disk?.slowSyncMillis !== undefined && reports.own.disk?.slowSyncMillis !== undefined;
  return Math.max(storageLagMillis, areBothSlow ? STUCK_MILLIS : 0);
}

export interface StuckDetectorParts extends Pick<
  DriverParts,
  'settings' | 'clock' | 'reports' | 'quarantine' | 'disk' | 'failure'
> {
  readonly driver: RaftDriver;
  readonly snapshots: Pick<IncomingSnapshots, 'isAdvancing' | 'progress'>;
  /** Has the members exchange their reports now. */
  readonly reportNow: () => void;
  /** Called when {@link StuckDetector.stuck} has changed. */
  readonly changed: () => void;
  readonly signal: AbortSignal;
}

interface Probe {
  readonly startedAt: number;
  /** This member led and answered the probe itself, which proves no contact with the others. */
  isOwn?: boolean;
  /** The index to apply. Null: the leader has not answered yet. */
  index: number | null;
  millis: number;
  /** The part of `millis` in which all entries were here, and waited only for the storage. */
  storageMillis: number;
}

export class StuckDetector {
  readonly #parts: StuckDetectorParts;
  readonly #limitMillis: number;
  #stuck: StuckCause | null = null;
  #probe: Probe | null = null;
  /** The newest finished probe. Before the first, it has no index. */
  #finished: Probe;
  #ledTerm = 0;
  #tickedAt = -Infinity;
  #stalledMillis = 0;
  #storageLagMillis = 0;
  /** The highest storage lag that the leader has reported since this member began to wait. */
  #leaderLagMillis = 0;
  #reportedAt = -Infinity;
  #healthyMillis = 0;
  #relapses = 0;
  #recoveredAt = -Infinity;

  constructor(parts: StuckDetectorParts) {
    this.#parts = parts;
    this.#limitMillis = Math.max(STUCK_MILLIS, STUCK_TIMEOUTS * parts.driver.electionMillis);
    this.#finished = { startedAt: this.#now, index: null, millis: 0, storageMillis: 0 };
  }

  /** Why this member is stuck, or null if it is not. */
  get stuck(): StuckCause | null {
    return this.#stuck;
  }

  /** How long the oldest operation of the log or the state has been waiting. */
  get stalledMillis(): number {
    return this.#stalledMillis;
  }

  /** How long the storage has lately kept this member waiting. It fades after each wait. */
  get storageLagMillis(): number {
    return Math.round(this.#storageLagMillis);
  }

  /** The replication lag: the state has everything that was committed this long ago. */
  get lagMillis(): number {
    const { driver, clock } = this.#parts;
    const { startedAt, index } = this.#finished;
    // Until a probe has finished, only the newest event tells how long this member has been away.
    const newest = index === null && !driver.leading ? driver.applier.newestEventAt : null;
    return Math.max(this.#now - startedAt, newest === null ? 0 : (clock.nowMicros() - newest) / 1000);
  }

  /** To be called with each tick. */
  tick(): void {
    const { driver, settings, quarantine, reports } = this.#parts;
    // A member that is quarantined or has no cluster yet already reports why it does not serve.
    if (quarantine.reason !== null || (driver.configuration.clusterId === null && driver.leaderId === 0)) {
      this.#become(null);
      return;
    }
    const { tickMillis } = settings;
    // After a busy event loop, the missed ticks arrive in a burst. They must not count as storage
    // lag.
    if (this.#now - this.#tickedAt < tickMillis / 10) return;
    this.#tickedAt = this.#now;
    this.#advanceProbe();
    this.#stalledMillis = Math.min(driver.storageStalledMillis, this.#stalledMillis + tickMillis);
    const storageMillis = Math.max(this.#stalledMillis, this.#probe?.storageMillis ?? 0);
    const remembered = Math.min(this.#storageLagMillis - tickMillis / SLOWER_FACTOR, REMEMBERED_MILLIS);
    this.#storageLagMillis = Math.max(storageMillis, remembered);
    const waitMillis = Math.max(storageMillis, this.#probe?.millis ?? 0);
    const isSuspect = storageMillis > driver.electionMillis / 2 || waitMillis > this.#limitMillis / 3;
    const leaderLag = driver.leading ? 0 : lagToCompare(reports, driver.leaderId);
    this.#leaderLagMillis = Math.max(leaderLag, isSuspect ? this.#leaderLagMillis : 0);
    if (isSuspect && this.#stuck === null && this.#now - this.#reportedAt >= PROBE_MILLIS) {
      this.#reportedAt = this.#now;
      this.#parts.reportNow();
    }
    // Noticing that the leader is gone takes up to two election timeouts. A deposed leader has
    // spent them before it began to probe, while its clients were already waiting.
    const excusedMillis = driver.leaderId === 0 && !this.#isDeposed ? 2 * driver.electionMillis : 0;
    this.#judge(Math.max(storageMillis, waitMillis - excusedMillis));
  }

  #advanceProbe(): void {
    const { driver, settings } = this.#parts;
    if (this.#probe === null && !this.#isDeposed && this.#now - this.#finished.startedAt < PROBE_MILLIS) return;
    const probe = (this.#probe ??= this.#beginProbe());
    if (driver.leading) {
      probe.index ??= driver.commitIndex;
      probe.isOwn = true;
    }
    // An election is no fault of this member, which gets half of its time to reach the new leader.
    if (driver.leaderId !== 0 && driver.term !== this.#ledTerm) {
      this.#ledTerm = driver.term;
      this.#recoveredAt = -Infinity;
      this.#relapses = 0;
      this.#leaderLagMillis = 0;
      if (probe.index === null) probe.millis = Math.min(probe.millis, this.#limitMillis / 2);
    }
    if (probe.index !== null && driver.applier.appliedIndex >= probe.index) {
      this.#finished = probe;
      this.#probe = null;
      return;
    }
    probe.millis += settings.tickMillis;
    if (probe.index !== null && driver.commitIndex >= probe.index) probe.storageMillis += settings.tickMillis;
  }

  #beginProbe(): Probe {
    const { driver, signal, failure } = this.#parts;
    const probe: Probe = { startedAt: this.#now, index: null, millis: 0, storageMillis: 0 };
    if (driver.leading) return probe;
    driver.readIndex(signal).then(
      (index) => (probe.index ??= index),
      (error: unknown) => {
        if (!isStoreError(error)) failure.raise(error);
        // The member is stopping, or too many reads wait. The next tick asks again.
        if (this.#probe === probe) this.#probe = null;
      },
    );
    return probe;
  }

  #judge(waitMillis: number): void {
    const { settings } = this.#parts;
    const limit = this.#allowedMillis;
    if (waitMillis > limit || this.#stalledMillis > HUNG_MILLIS) {
      if (this.#stuck === null) {
        const isRelapse = this.#now - this.#recoveredAt < RELAPSE_RESET_MILLIS;
        this.#relapses = isRelapse ? Math.min(this.#relapses + 1, RELAPSES_MAX) : 0;
      }
      this.#healthyMillis = 0;
      this.#become(this.#isSeeding ? SEEDING : this.#cause);
      return;
    }
    if (this.#stuck === null) return;
    const isHealthy = Math.max(waitMillis, this.#finished.millis) <= limit / 2;
    this.#healthyMillis = isHealthy ? this.#healthyMillis + settings.tickMillis : 0;
    if (this.#probe !== null || this.#healthyMillis <= this.#relapses * RELAPSE_MILLIS) return;
    this.#recoveredAt = this.#now;
    // If this member leads soon, its past stall must not raise the limit of its followers.
    this.#storageLagMillis = this.#stalledMillis;
    this.#become(null);
  }

  /** How long this member may wait for a probe or for its storage. */
  get #allowedMillis(): number {
    const { driver } = this.#parts;
    // A leader stays ready, and hands over if another voter does better.
    if (driver.leading) return Infinity;
    return Math.max(this.#limitMillis, SLOWER_FACTOR * this.#leaderLagMillis);
  }

  /** This member no longer leads, and has not yet caught up with another leader. */
  get #isDeposed(): boolean {
    return this.#finished.isOwn === true && !this.#parts.driver.leading;
  }

  get #isSeeding(): boolean {
    const { driver, snapshots } = this.#parts;
    const limit = this.#limitMillis;
    return driver.leaderId !== 0 && this.#stalledMillis <= limit && snapshots.isAdvancing(limit);
  }

  /** During its snapshot, a new member knows no peers, and so drops the answers to its probes. */
  get #isUnanswered(): boolean {
    return this.#probe?.index === null && this.#parts.snapshots.progress === null;
  }

  get #cause(): StuckCause {
    const { driver, disk } = this.#parts;
    const cause = this.#slowPart;
    // Without space, entries are dropped, and the engine stalls because it cannot compact.
    const isOfDisk = cause === 'leader' ? disk.level === 'exhausted' && driver.leaderId !== 0 : disk.level !== 'ample';
    return isOfDisk ? 'disk' : cause;
  }

  get #slowPart(): StuckCause {
    const { driver } = this.#parts;
    if (driver.leaderId === 0 && this.#storageLagMillis <= this.#limitMillis) return 'leader';
    if (driver.diskStalled) return 'log';
    if (this.#stalledMillis > driver.electionMillis) return 'state';
    if (driver.leaderId === 0 || this.#isUnanswered) return 'leader';
    // The cause stays as it is, because a slow disk cannot be recognized between two operations.
    if (this.#stuck !== null && !['leader', 'disk', SEEDING].includes(this.#stuck)) return this.#stuck;
    return (this.#probe?.storageMillis ?? 0) > driver.electionMillis ? 'state' : 'behind';
  }

  #become(stuck: StuckCause | null): void {
    if (stuck === this.#stuck) return;
    this.#stuck = stuck;
    this.#parts.reportNow();
    this.#parts.changed();
  }

  get #now(): number {
    return this.#parts.clock.monotonicMillis();
  }
}
