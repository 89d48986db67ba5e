/**
 * The time that events get. It follows the system clock, but it never goes back, and it does not
 * follow a jump far ahead at once. Otherwise a clock that is wrong for a moment would determine the
 * time of all later events.
 *
 * A clock that is ahead by more than `clockStepMillisMax` is followed only after it has been steady
 * for a while. Until then, event time advances with the monotonic clock. The idea comes from the
 * stepout threshold of NTP (RFC 5905, section 11).
 *
 * The limit is large, because a store that was stopped for weeks sees the same jump. A start does
 * not trust the clock, because clocks are most often wrong then. Times from the future cannot be
 * corrected in place: members have reclaimed different events by them, and retentions record them.
 *
 * A time that was trusted earlier, even before a restart, vouches for a clock that is near it. Such
 * a time never becomes the time of an event, so a wrong one does no lasting harm.
 *
 * While the voters' clocks leave the time in doubt, events get the earliest of their times, because
 * the next event corrects a time that is too early.
 */
import type { Append, DecisionFacts } from '../../domain/append.ts';
import { AHEAD_MICROS, CLOCKS_DISAGREE, earliestMicros, STEADY_MILLIS } from '../../lib/checked-clock.ts';
import { beginsDoubt, DOUBT_STREAM, doubtMark } from '../system/doubt-marks.ts';
import type { AppendOptions } from './append-options.ts';
import type { InFlightState } from './in-flight-state.ts';

/**
 * 2200-01-01. No working clock shows a later time, and microseconds soon exceed the safe integers.
 */
const LATEST_MICROS = 7_258_118_400_000_000;

const JUMPED_AHEAD =
  'the clock is far ahead of the newest event; retry when the clock has not jumped for 15 minutes or, if the clock is right, restart the server with a larger --max-clock-step';

type EventClockOptions = Pick<AppendOptions, 'clock' | 'clockStepMillisMax' | 'observer' | 'logger'>;

/** The time that the events of a group get. */
export interface GroupTime {
  /** The time for events whose append gives none. */
  readonly now: number;
  readonly clock: Pick<EventClock, 'kept' | 'doubt'>;
  /** The mark that must precede the first event with the time `now`, if any. */
  readonly mark: Append | null;
}

interface Reading {
  readonly micros: number;
  readonly monotonicMillis: number;
}

export class EventClock {
  readonly #options: EventClockOptions;
  /** The first reading after the last observed jump of the clock. */
  #steadySince: Reading;
  /** The event time at the last call of {@link next}; null before the first call. */
  #given: Reading | null = null;
  /** The last time that {@link trusted} has returned, or that was recalled. */
  #trusted: Reading | null = null;
  /** Why the last result of {@link next} may be too early, or null. */
  doubt: string | null = null;
  /** Whether the store's last mark begins a span of doubt. Null: that is not known. */
  #isMarked: boolean | null = null;
  #held = false;
  #ahead = false;
  #isOutvoted = false;

  constructor(options: EventClockOptions) {
    this.#options = options;
    this.#steadySince = this.#read();
  }

  /** Whether the next group needs the head of the marks. Other groups are spared that read. */
  get needsMarks(): boolean {
    return this.#isMarked !== (this.doubt !== null);
  }

  /** Call this when the last mark may have changed, as under another leader. */
  forgetMarks(): void {
    this.#isMarked = null;
  }

  /**
   * Returns the time for the next group, or null if the group must be loaded again, with the head
   * of the marks. `hasMarks` says whether `facts` were loaded with it. `last` is for {@link next}.
   */
  forGroup(inFlight: InFlightState, facts: DecisionFacts, hasMarks: boolean, last: number): GroupTime | null {
    const now = this.next(last);
    const time = { now, clock: this, mark: null };
    if (!hasMarks) return this.needsMarks ? null : time;
    const revision = (inFlight.stream(DOUBT_STREAM)?.head ?? facts.heads.get(DOUBT_STREAM))?.lastRevision ?? -1;
    this.#isMarked = beginsDoubt(revision);
    if (!this.needsMarks) return time;
    this.forgetMarks();
    // Spans are looked up by time, so a mark must be later than the events before it.
    return { ...time, now: Math.max(now, inFlight.lastCreatedAt + 1), mark: doubtMark(revision + 1) };
  }

  /**
   * The time of the next events, in microseconds. Never before `last`, the time of the previous
   * event (0: there is none).
   */
  next(last: number): number {
    const now = this.#read();
    const { doubt } = this.#options.clock;
    this.#reportLead(last - (doubt?.latest ?? now.micros));
    this.#reportOutvoted();
    if (!this.#isNear(this.#steadySince, now)) this.#steadySince = now;
    const expected = this.#expected(last, now);
    const follows = this.#trusts(now, expected === 0 ? now.micros : expected);
    this.#reportHold(follows ? null : (now.micros - expected) / 1000);
    const micros = follows ? Math.max(now.micros, last) : Math.min(expected, Math.max(last, LATEST_MICROS));
    this.#given = { micros: follows ? now.micros : micros, monotonicMillis: now.monotonicMillis };
    this.doubt = follows ? null : JUMPED_AHEAD;
    if (!doubt) return micros;
    this.doubt = CLOCKS_DISAGREE;
    return Math.min(micros, Math.max(last, doubt.earliest));
  }

  /**
   * Returns the time of the clock if an event after `last` would follow it now, and otherwise null.
   * This does not begin the wait after a jump, because nobody has been warned yet.
   */
  trusted(last: number): number | null {
    const now = this.#read();
    if (this.#options.clock.doubt || !this.#trusts(now, this.#expected(last, now))) return null;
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
    if (now.micros <= expected + this.#options.clockStepMillisMax * 1000 || this.#isNear(this.#trusted, now))
      return true;
    const since = this.#steadySince;
    return this.#isNear(since, now) && now.monotonicMillis - since.monotonicMillis >= STEADY_MILLIS;
  }

  #isNear(earlier: Reading | null, now: Reading): boolean {
    return earlier !== null && Math.abs(now.micros - after(earlier, now)) <= this.#options.clockStepMillisMax * 1000;
  }

  /**
   * The time of imported events that were created at `micros`: that time, unless it is before
   * `last` or in the future.
   */
  kept(micros: number, last: number): number {
    return Math.max(last, Math.min(micros, earliestMicros(this.#options.clock), LATEST_MICROS));
  }

  /** Reports when the clock is no longer followed, and with null when it is followed again. */
  #reportHold(aheadMillis: number | null): void {
    if (this.#held === (aheadMillis !== null)) return;
    this.#held = aheadMillis !== null;
    const { observer, logger } = this.#options;
    observer.clockHeld(aheadMillis);
    if (aheadMillis === null) {
      logger.info('event times follow the system clock again');
      return;
    }
    logger.warn('the system clock jumped ahead: event times ignore it until it has been steady for 15 minutes', {
      aheadSeconds: Math.round(aheadMillis / 1000),
      advice: 'if the clock is wrong, correct it before then',
    });
  }

  /** The metric also shows a system clock that is ahead of the majority of its cluster. */
  #reportOutvoted(): void {
    const { aheadMicros = 0 } = this.#options.clock;
    if (this.#isOutvoted === aheadMicros > 0) return;
    this.#isOutvoted = aheadMicros > 0;
    this.#options.observer.clockHeld(this.#isOutvoted ? aheadMicros / 1000 : null);
  }

  /** Reports when the newest event is ahead of the clock, and when the clock has caught up. */
  #reportLead(micros: number): void {
    const isAhead = micros > AHEAD_MICROS;
    if (this.#ahead === isAhead) return;
    this.#ahead = isAhead;
    const { logger } = this.#options;
    if (!isAhead) {
      logger.info('the system clock has caught up with the newest event');
      return;
    }
    const effect =
      'new events get the time of that event until the clock catches up, so their delays end that much later';
    logger.warn(`the newest event is ahead of the system clock: ${effect}`, {
      aheadSeconds: Math.round(micros / 1_000_000),
      advice:
        'if this clock is right, earlier events got their time from a wrong clock: export the events, and import them into a new store with --keep-times',
    });
  }

  #read(): Reading {
    const { clock } = this.#options;
    return { micros: clock.nowMicros(), monotonicMillis: clock.monotonicMillis() };
  }
}

/** What a clock that showed `reading` shows `now` if it has been steady. */
function after(reading: Reading, now: Reading): number {
  return reading.micros + Math.round((now.monotonicMillis - reading.monotonicMillis) * 1000);
}
