/**
 * The time that events get. It follows the system clock, but it never goes back, and it does not
 * follow a jump far ahead at once. Otherwise a clock that is wrong for a moment would determine the
 * time of all later events.
 *
 * A clock that is ahead by more than `stepMillisMax` is followed only after it has been steady for
 * a while. Until then, event time advances with the monotonic clock. The idea comes from the
 * stepout threshold of NTP (RFC 5905, section 11).
 *
 * The limit is large, because a store that was stopped for weeks sees the same jump. A start does
 * not trust the clock, because clocks are most often wrong then. Times from the future cannot be
 * corrected in place: members have reclaimed different events by them, and retentions record them.
 *
 * A time that was trusted earlier, even before a restart, vouches for a clock that is near it. Such
 * a time never becomes the time of an event, so a wrong one does no lasting harm.
 */
import type { Clock } from '../../lib/clock.ts';

/** How long a clock must run without a jump before it is followed, however far ahead it is. */
const STEADY_MILLIS = 15 * 60 * 1000;
/**
 * 2200-01-01. No working clock shows a later time, and microseconds soon exceed the safe integers.
 */
const LATEST_MICROS = 7_258_118_400_000_000;
/** Differences between the clocks of two members are normal up to this. */
export const AHEAD_MICROS = 60_000_000;

export interface EventClockOptions {
  /**
   * How far the clock may be ahead of the event time and still be followed at once, in
   * milliseconds.
   */
  readonly stepMillisMax: number;
  /**
   * Called when the clock is no longer followed, with how far it is ahead; called with null when it
   * is followed again.
   */
  readonly held: (aheadMillis: number | null) => void;
  /**
   * Called when the newest event is ahead of the clock by more than a minute, with how far: new
   * events get its time until the clock has caught up. Called with null when it has.
   */
  readonly ahead: (millis: number | null) => void;
}

interface Reading {
  readonly micros: number;
  readonly monotonicMillis: number;
}

export class EventClock {
  readonly #clock: Clock;
  readonly #options: EventClockOptions;
  /** The first reading after the last observed jump of the clock. */
  #steadySince: Reading;
  /** The event time at the last call of {@link next}; null before the first call. */
  #given: Reading | null = null;
  /** The last time that {@link trusted} has returned, or that was recalled. */
  #trusted: Reading | null = null;
  #held = false;
  #ahead = false;

  constructor(clock: Clock, options: EventClockOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#steadySince = this.#read();
  }

  /**
   * The time of the next events, in microseconds. Never before `last`, the time of the previous
   * event (0: there is none).
   */
  next(last: number): number {
    const now = this.#read();
    this.#reportLead(last - now.micros);
    if (!this.#isNear(this.#steadySince, now)) this.#steadySince = now;
    const expected = this.#expected(last, now);
    const follows = this.#trusts(now, expected === 0 ? now.micros : expected);
    this.#report(follows ? null : (now.micros - expected) / 1000);
    const micros = follows ? Math.max(now.micros, last) : Math.min(expected, Math.max(last, LATEST_MICROS));
    this.#given = { micros: follows ? now.micros : micros, monotonicMillis: now.monotonicMillis };
    return micros;
  }

  /**
   * Returns the time of the clock if an event after `last` would follow it now, and otherwise null.
   * This does not begin the wait after a jump, because nobody has been warned yet.
   */
  trusted(last: number): number | null {
    const now = this.#read();
    if (!this.#trusts(now, this.#expected(last, now))) return null;
    this.#trusted = now;
    return now.micros;
  }

  /** Restores a result of {@link trusted} that an earlier process has saved. */
  recall(micros: number): void {
    this.#trusted = { ...this.#read(), micros };
  }

  #expected(last: number, now: Reading): number {
    return Math.max(last, this.#given === null ? 0 : after(this.#given, now));
  }

  #trusts(now: Reading, expected: number): boolean {
    if (now.micros > LATEST_MICROS) return false;
    if (now.micros <= expected + this.#options.stepMillisMax * 1000 || this.#isNear(this.#trusted, now)) return true;
    const since = this.#steadySince;
    return this.#isNear(since, now) && now.monotonicMillis - since.monotonicMillis >= STEADY_MILLIS;
  }

  #isNear(earlier: Reading | null, now: Reading): boolean {
    return earlier !== null && Math.abs(now.micros - after(earlier, now)) <= this.#options.stepMillisMax * 1000;
  }

  /** Whether the last result of {@link next} was behind the clock, which had jumped ahead. */
  get isHeld(): boolean {
    return this.#held;
  }

  /**
   * The time of imported events that were created at `micros`: that time, unless it is before
   * `last` or in the future.
   */
  kept(micros: number, last: number): number {
    return Math.max(last, Math.min(micros, this.#clock.nowMicros(), LATEST_MICROS));
  }

  #report(aheadMillis: number | null): void {
    if (this.#held === (aheadMillis !== null)) return;
    this.#held = aheadMillis !== null;
    this.#options.held(aheadMillis);
  }

  #reportLead(micros: number): void {
    const isAhead = micros > AHEAD_MICROS;
    if (this.#ahead === isAhead) return;
    this.#ahead = isAhead;
    this.#options.ahead(isAhead ? micros / 1000 : null);
  }

  #read(): Reading {
    return { micros: this.#clock.nowMicros(), monotonicMillis: this.#clock.monotonicMillis() };
  }
}

/** What a clock that showed `reading` shows `now` if it has been steady. */
function after(reading: Reading, now: Reading): number {
  return reading.micros + Math.round((now.monotonicMillis - reading.monotonicMillis) * 1000);
}
