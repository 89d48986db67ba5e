/**
 * Finds out whether the disk is slow, from the time that the log's syncs take. It is slow once the
 * slow syncs have taken {@link SURPLUS_MILLIS} longer than the others, so a short stall is no news.
 *
 * Invariants: a sync counts as slow only if the event loop ran meanwhile, so a busy or paused
 * process does not blame its disk. The result makes no member stuck, and moves no leader.
 */
import { SLOW_DISK_ADVICE } from '../../domain/slow-disk.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';

/** A sync is slow if it takes this long, beyond the time for its bytes. */
export const SLOW_SYNC_MILLIS = 200;
/** This is 10 MB/s, a small part of what any volume promises. */
export const BYTES_PER_MILLI = 10_000;
export const SURPLUS_MILLIS = 5_000;
/** The disk has recovered when a sync is fast, and none was slow for this long. */
export const RECOVERY_MILLIS = 10_000;
/** Without any sync, a measurement is shown for this long. */
export const SHOWN_MILLIS = 60_000;
/** Longer ticks get samples between them, or a slow sync could pass unseen. */
const SAMPLE_MILLIS = SLOW_SYNC_MILLIS / 2;

interface Sync {
  readonly since: number;
  readonly bytes: number;
  samples: number;
}

export class SlowDisk {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #tickMillis: number;
  #sync: Sync | null = null;
  #sampledAt = -Infinity;
  #surplusMillis = 0;
  #lastSlow = { at: -Infinity, millis: 0 };
  #millis: number | undefined;

  constructor(clock: Clock, logger: Logger, tickMillis: number) {
    this.#clock = clock;
    this.#logger = logger;
    this.#tickMillis = tickMillis;
  }

  /** While the disk is slow, the time of the last slow sync, or of a longer one that goes on. */
  get millis(): number | undefined {
    return this.#millis;
  }

  /** Records that the log begins to write and sync this many bytes. */
  began(bytes: number): void {
    this.#sync = { since: this.#clock.monotonicMillis(), bytes, samples: 0 };
  }

  /** Records that these bytes are durable. */
  ended(): void {
    const now = this.#clock.monotonicMillis();
    const millis = this.#slowMillis(now);
    if (millis > 0) this.#lastSlow = { at: now, millis };
    const change = millis > 0 ? millis : (this.#sync?.since ?? now) - now;
    const hasRecovered = now - this.#lastSlow.at >= RECOVERY_MILLIS;
    this.#surplusMillis = hasRecovered ? 0 : Math.max(0, Math.min(this.#surplusMillis + change, 2 * SURPLUS_MILLIS));
    this.#sync = null;
  }

  /** To be called with each tick. */
  tick(): void {
    this.#sample();
    for (let after = SAMPLE_MILLIS; after < this.#tickMillis; after += SAMPLE_MILLIS) {
      this.#clock.setTimer(after, () => this.#sample());
    }
  }

  #sample(): void {
    const now = this.#clock.monotonicMillis();
    // After a busy event loop, the missed ticks arrive in a burst.
    if (now - this.#sampledAt < SAMPLE_MILLIS / 10) return;
    this.#sampledAt = now;
    if (this.#sync !== null) this.#sync.samples += 1;
    const waited = this.#slowMillis(now);
    const wasSlow = this.#millis !== undefined;
    const isRecent = waited > 0 || now - this.#lastSlow.at < SHOWN_MILLIS;
    const isSlow = isRecent && this.#surplusMillis + waited > (wasSlow ? 0 : SURPLUS_MILLIS);
    const last = this.#surplusMillis > 0 ? this.#lastSlow.millis : 0;
    // With two digits, a status does not change with each sync.
    this.#millis = isSlow ? Number(Math.max(waited, last).toPrecision(2)) : undefined;
    if (isSlow === wasSlow) return;
    if (isSlow) this.#logger.warn('the disk is slow', { syncMillis: this.#millis, advice: SLOW_DISK_ADVICE });
    else this.#logger.info(isRecent ? 'the disk is fast again' : 'the disk has had no slow sync for a minute');
  }

  /** Returns how long the current sync has taken if that is slow, and otherwise 0. */
  #slowMillis(now: number): number {
    // Between two samples, the event loop has had a chance to learn of the end.
    if (this.#sync === null || this.#sync.samples < 2) return 0;
    const { since, bytes, samples } = this.#sync;
    const millis = Math.min(now - since, (samples + 1) * SAMPLE_MILLIS);
    return millis >= SLOW_SYNC_MILLIS + bytes / BYTES_PER_MILLI ? millis : 0;
  }
}
