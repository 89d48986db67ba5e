/**
 * Keeps the log short. When the log has grown enough, this flushes the state and cuts the log up to
 * what the state contains, except for a tail that slow followers may still need. So a restart reads
 * a bounded log, however many events are stored. One cut at a time, concurrently with appends.
 */
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { ProgressState } from '../../raft/status.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import type { Failure } from '../driver/failure.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { DriverSettings } from '../driver/settings.ts';
import { memberIds } from '../membership/configuration.ts';
import type { MemberReports } from '../membership/member-report.ts';

/** The last index of the log at the time when `bytes` bytes had been appended. */
interface Sample {
  readonly index: number;
  readonly bytes: number;
}

const SAMPLE_BYTES = 1024 * 1024;
/** A snapshot that takes longer is followed by a smaller one, which has only the newer records. */
export const FOLLOWER_MILLIS = 30_000;

export interface LogCompactorParts {
  readonly log: RaftLogStore;
  readonly state: EventState;
  readonly settings: DriverSettings;
  readonly driver: RaftDriver;
  readonly failure: Failure;
  readonly reports: MemberReports;
  readonly clock: Clock;
}

export class LogCompactor {
  readonly #parts: LogCompactorParts;
  readonly #samples: Sample[] = [];
  #grown: number;
  #running: Promise<void> | null = null;
  #stopped = false;

  /** The log as it was found at the start counts as growth. */
  constructor(parts: LogCompactorParts) {
    this.#parts = parts;
    const { log } = parts;
    this.#grown = log.lastIndex() < log.firstIndex() ? 0 : -log.status().bytes;
  }

  /** Number of places in the log that it remembers. Does not grow with the store. */
  get samples(): number {
    return this.#samples.length;
  }

  /**
   * Cuts the log if it has grown enough. To be called when entries were applied; cheap while there
   * is nothing to do.
   */
  applied(): void {
    const { driver, settings, log } = this.#parts;
    const bytes = driver.appendedBytes;
    if (bytes - (this.#samples.at(-1)?.bytes ?? 0) >= SAMPLE_BYTES)
      this.#samples.push({ index: log.lastIndex(), bytes });
    if (this.#stopped || this.#running !== null || bytes - this.#grown < settings.trimBytes) return;
    void this.trim();
  }

  /**
   * Cuts the log now, however little it has grown, or joins the cut that is under way. Resolves
   * when the cut has ended; a failure ends the member.
   */
  async trim(): Promise<void> {
    if (!this.#stopped) {
      this.#grown = this.#parts.driver.appendedBytes;
      this.#running ??= this.compact().then(
        () => {
          this.#running = null;
        },
        (error: unknown) => {
          this.#stopped = true;
          this.#parts.failure.raise(error);
        },
      );
    }
    await this.#running;
  }

  /** Makes the applied state durable, then cuts the log up to it. */
  async compact(): Promise<void> {
    const { log, state } = this.#parts;
    // Read the index first: the flush covers only what was applied before it began.
    const index = Math.min(state.appliedIndex, this.#keepFrom() - 1);
    await state.flush();
    if (index >= log.firstIndex()) await log.compact(index);
  }

  /**
   * Removes the entries that the log has now from its files, once they are applied. A follower that
   * still needs them gets some time. Otherwise each of its snapshots would be outdated by the next
   * erasure, and it would never catch up.
   */
  async forget(signal: AbortSignal): Promise<void> {
    const { log, state, driver, clock, settings } = this.#parts;
    const last = log.lastIndex();
    log.roll();
    // A new leader may replace uncommitted entries with fewer ones, so the end may move back.
    while (state.appliedIndex < Math.min(last, log.lastIndex())) {
      await driver.applier.waitForIndex(state.appliedIndex + 1, signal);
    }
    const index = Math.min(last, state.appliedIndex);
    const late = clock.monotonicMillis() + FOLLOWER_MILLIS;
    while (driver.leading && this.#isNeeded(index) && clock.monotonicMillis() < late)
      await delay(clock, settings.tickMillis, signal);
    if (index > state.durableIndex) await state.flush();
    await log.compact(index);
  }

  /** Begins no new cut. Resolves when none is under way. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  /**
   * Whether a working follower lacks this entry, and can still get all that it lacks from the log.
   */
  #isNeeded(index: number): boolean {
    const { driver, log, reports } = this.#parts;
    const { progress } = driver.status();
    return progress.some(({ id, match, next, pendingSnapshot, state }) => {
      const { quarantine = null, disk } = reports.of(id) ?? {};
      const isWorking = driver.isActive(id, progress) && quarantine === null && disk?.level !== 'exhausted';
      const has = Math.max(match, pendingSnapshot, state === ProgressState.Probe ? next - 1 : 0);
      return isWorking && id !== driver.id && match < index && has + 1 >= log.firstIndex();
    });
  }

  /** The first entry that followers may still need. */
  #keepFrom(): number {
    const { driver, settings, state } = this.#parts;
    const least = driver.appendedBytes - settings.keepBytes;
    // This is needed without followers too. Otherwise the samples of a single node would grow with
    // its store.
    while (this.#samples.length > 1 && (this.#samples[1]?.bytes ?? 0) <= least) this.#samples.shift();
    if (memberIds(driver.configuration.confState).size <= 1) return Infinity;
    const [oldest] = this.#samples;
    const byBytes = oldest === undefined || oldest.bytes > least ? 0 : oldest.index;
    return Math.max(byBytes, state.appliedIndex - settings.keepEntries) + 1;
  }
}
