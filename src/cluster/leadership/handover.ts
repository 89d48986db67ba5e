/**
 * Lets a leader hand over to a better voter: at once if its own storage stalls and the other's does
 * not, or if only the other reaches a majority that can write; and after a probation if the other
 * has a higher priority. Elections know none of these rules, so any voter leads when it must.
 * With the lowest priority, a member hands over to any healthy voter, and campaigns last.
 *
 * Invariant: leadership never goes back and forth. Each rule holds in one direction only, and each
 * handover to a voter doubles its next probation.
 */
import { errorMessage } from '../../lib/error-message.ts';
import { MiB } from '../../lib/sizes.ts';
import { isBug } from '../../runtime/telemetry/keep-trying.ts';
import type { RollbackDetector } from '../rollback-detection/rollback-detector.ts';
import type { DriverParts } from '../driver/ports.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { clusterStatus } from '../membership/cluster-status.ts';
import { lagToCompare, SLOWER_FACTOR } from '../stuck-detector.ts';
import type { StuckDetector } from '../stuck-detector.ts';
import type { Leadership } from './leadership.ts';
import { betterConnected, bySuitability, isFitToLead, LOWEST_PRIORITY } from './successor.ts';
import { transferLeadershipTo } from './transfer.ts';

/** A leader hands over when its storage has stalled for this many election timeouts. */
const STALL_TIMEOUTS = 2;
/**
 * The stall limit grows by one election timeout for each 16 MiB of the pending write, because the
 * followers may not have begun a large write yet.
 */
const BYTES_PER_TIMEOUT = 16 * MiB;
/**
 * Before a stalled leader hands over, it waits this many election timeouts for the successor's
 * report.
 */
const REPORT_TIMEOUTS = 3;
/** How long a voter of higher priority must have been healthy, in election timeouts. */
const PROBATION_TIMEOUTS = 10;
/** How many election timeouts a member of the lowest priority leaves an election to the others. */
const DEFERRAL_TIMEOUTS = 3;
const DOUBLINGS_MAX = 6;
/**
 * The probation returns to its first length after this many election timeouts without a handover.
 */
const PROBATION_RESET_TIMEOUTS = 1_800;

export interface HandoverParts extends Pick<DriverParts, 'reports' | 'quarantine' | 'clock' | 'logger' | 'failure'> {
  readonly driver: RaftDriver;
  readonly votes: DriverParts['votes'];
  readonly leadership: Leadership;
  readonly progress: StuckDetector;
  readonly rollbackDetector: Pick<RollbackDetector, 'refresh' | 'reportNow'>;
  readonly signal: AbortSignal;
}

export class Handover {
  readonly #parts: HandoverParts;
  #priority: number;
  #deferUntil = 0;
  #nextLookAt = 0;
  /**
   * The healthy voter with the highest priority above this leader's, and when its probation began.
   */
  #preferred: { readonly id: number; readonly since: number } | null = null;
  /** The last handover by priority: to whom, when, and how often the probation has doubled. */
  #last = { id: 0, at: -Infinity, doublings: 0 };

  constructor(parts: HandoverParts, priority: number) {
    this.#parts = parts;
    this.#priority = priority;
  }

  /** This member's priority. The other members learn of a change at once. */
  get priority(): number {
    return this.#priority;
  }

  set priority(priority: number) {
    this.#priority = priority;
    this.#parts.rollbackDetector.reportNow();
  }

  /** To be called with each tick. */
  tick(): void {
    const { driver, leadership, votes, clock, logger, failure, signal } = this.#parts;
    if (driver.leaderId !== 0) this.#deferUntil = clock.monotonicMillis() + DEFERRAL_TIMEOUTS * driver.electionMillis;
    votes.defersElection = this.#priority === LOWEST_PRIORITY && clock.monotonicMillis() < this.#deferUntil;
    if (!driver.leading) this.#preferred = null;
    if (!driver.leading || driver.isOnlyVoter || leadership.transferring) return;
    if (clock.monotonicMillis() < this.#nextLookAt) return;
    this.#nextLookAt = Infinity;
    void this.#look()
      .catch((error: unknown) => {
        if (isBug(error)) failure.raise(error);
        else if (!signal.aborted) logger.warn('leadership not transferred', { reason: errorMessage(error) });
      })
      .finally(() => (this.#nextLookAt = clock.monotonicMillis() + driver.electionMillis / 4));
  }

  async #look(): Promise<void> {
    const { driver, progress } = this.#parts;
    if (progress.stalledMillis > driver.electionMillis) return this.#leaveStall();
    const id = this.#betterConnected();
    return id === null
      ? this.#followPriority()
      : this.#handOver(id, 'the new leader can reach a majority of voters that can write, and this member cannot');
  }

  #betterConnected(): number | null {
    const { driver, reports } = this.#parts;
    if (!reports.some(({ stuck }) => stuck !== null)) return null;
    const { members } = clusterStatus(this.#parts, false);
    const activeIds = members.flatMap(({ id, active }) => (active === true || id === driver.id ? id : []));
    return betterConnected(reports, driver.configuration.confState, driver.id, activeIds);
  }

  async #leaveStall(): Promise<void> {
    const { driver, rollbackDetector, progress, reports } = this.#parts;
    const asked = driver.successor();
    if (asked === null) return;
    // The decision needs a fresh report, because the successor's disk may have just become slow
    // too.
    await rollbackDetector.refresh([asked], REPORT_TIMEOUTS);
    const id = driver.successor();
    if (id === null) return;
    const theirs = lagToCompare(reports, id);
    const timeouts = STALL_TIMEOUTS + driver.storageStalledBytes / BYTES_PER_TIMEOUT;
    if (progress.stalledMillis <= Math.max(timeouts * driver.electionMillis, SLOWER_FACTOR * theirs)) return;
    await this.#handOver(id, 'the storage of this member stalls');
  }

  async #followPriority(): Promise<void> {
    const { driver, clock } = this.#parts;
    const now = clock.monotonicMillis();
    const id = this.#bestVoter();
    if (id !== this.#preferred?.id) this.#preferred = id === null ? null : { id, since: now };
    if (id === null || this.#preferred === null) return;
    const isRepeated = this.#last.id === id && now - this.#last.at < PROBATION_RESET_TIMEOUTS * driver.electionMillis;
    const doublings = isRepeated ? Math.min(this.#last.doublings + 1, DOUBLINGS_MAX) : 0;
    const timeouts = this.#priority === LOWEST_PRIORITY ? 1 : PROBATION_TIMEOUTS;
    if (now - this.#preferred.since < 2 ** doublings * timeouts * driver.electionMillis) return;
    this.#last = { id, at: now, doublings };
    this.#preferred = null;
    await this.#handOver(id, 'the new leader has a higher priority');
  }

  #bestVoter(): number | null {
    const { driver, reports } = this.#parts;
    if (!reports.some(({ priority }) => priority > this.#priority)) return null;
    const { members, changing } = clusterStatus(this.#parts, false);
    const better = members.filter(
      ({ id, role, healthy, priority = -Infinity }) =>
        role === 'voter' &&
        healthy === true &&
        priority > this.#priority &&
        (this.#priority === LOWEST_PRIORITY || isFitToLead(reports, id, driver.electionMillis)),
    );
    const [best = null] = better.map(({ id }) => id).sort(bySuitability(reports, driver.electionMillis));
    return changing ? null : best;
  }

  async #handOver(to: number, reason: string): Promise<void> {
    this.#parts.logger.info('transferring leadership', { to, reason });
    await transferLeadershipTo(this.#parts, to, this.#parts.signal);
  }
}
