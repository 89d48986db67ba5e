/**
 * The clock by which delayed events become due: the time that a new event would get now. So it runs
 * without appends, is never behind the newest event, and does not follow a jump far ahead at once.
 *
 * It stands still while that time is in doubt. The delay of an event that was appended in doubt
 * counts from the end of the doubt, because the event may be younger than its time.
 */
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withAnySignal } from '../../../lib/flow/deadline.ts';
import type { ComposedPipeline } from '../../../pipeline/create-pipeline.ts';
import { newestTime } from '../../../pipeline/store-time.ts';
import { beginsDoubt, DOUBT_STREAM } from '../../../pipeline/system/doubt-marks.ts';
import { appendTimeEvent } from '../../../pipeline/system/time-events.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import type { SourceParts } from '../feed/event-source.ts';

/** What is needed to decide which events are due. */
export interface DelayParts extends SourceParts {
  readonly clock: Clock;
  readonly store: StoreReads;
  readonly storeClock: StoreClock;
}

/** Timers do not notice when the system clock is corrected, so a long wait is cut into parts. */
const WAIT_MILLIS_MAX = 60_000;
const DOUBT_MILLIS = 1000;
/** The store's clock counts as held if it is this far behind the system clock. */
const HELD_MICROS = 60_000_000;
/** Beyond this number, the two oldest spans of doubt count as one, which makes no event early. */
const MARKS_MAX = 4096;

type ClockPipeline = Pick<ComposedPipeline, 'append' | 'appends'>;

export class StoreClock {
  readonly #store: StoreReads;
  readonly #pipeline: ClockPipeline;
  readonly #clock: Clock;
  #newest = { end: 0, createdAt: 0 };
  /** The times of the marks of doubt, and the revision of the last one. */
  readonly #marks: number[] = [];
  #revision = -1;
  #woken = new AbortController();

  constructor(store: StoreReads, pipeline: ClockPipeline, clock: Clock) {
    this.#store = store;
    this.#pipeline = pipeline;
    this.#clock = clock;
  }

  /** Returns the time in microseconds since the epoch. It reads the store only after an append. */
  async now(): Promise<number> {
    const end = this.#store.appliedEnd;
    if (end > this.#newest.end) {
      const createdAt = await newestTime(this.#store);
      await this.#readMarks();
      this.#newest = { end, createdAt: Math.max(createdAt, this.#newest.createdAt) };
    }
    const { createdAt } = this.#newest;
    const now = await this.#pipeline.appends.settle(createdAt);
    if (beginsDoubt(this.#revision)) return (this.#marks.at(-1) ?? 0) - 1;
    return this.#isInDoubt ? createdAt : now;
  }

  /** When the newest event was created, as far as the last call of {@link now} has shown. */
  get newestAt(): number {
    return this.#newest.createdAt;
  }

  /** Lets all waits read the clock again. The test store calls it when it has set the clock. */
  wake(): void {
    this.#woken.abort();
    this.#woken = new AbortController();
  }

  /** Returns the time up to which the events that were created are due now. */
  async dueUntil(delayMillis: number): Promise<number> {
    const until = (await this.now()) - delayMillis * 1000;
    const [begin] = this.#spanAt(until);
    return begin === undefined ? until : begin - 1;
  }

  /** Returns when an event is due, as far as the last call of {@link now} has shown. */
  dueAt(createdAt: number, delayMillis: number): number {
    const [, end = createdAt] = this.#spanAt(createdAt);
    return end + delayMillis * 1000;
  }

  /** Resolves when the clock has reached this time. Rejects with the signal's reason. */
  async until(micros: number, signal: AbortSignal): Promise<void> {
    for (;;) {
      const woken = this.#woken.signal;
      const now = await this.now();
      if (now >= micros) return;
      // Only an append records that the doubt has ended.
      if (beginsDoubt(this.#revision) && !this.#isInDoubt) {
        await appendTimeEvent(this.#pipeline, signal);
        await this.#store.waitForApplied(this.#newest.end + 1, signal);
        continue;
      }
      // The store's clock stands still while the system clock is behind the newest event.
      const millis = Math.ceil((micros - Math.min(now, this.#clock.nowMicros())) / 1000);
      // It also stands still until an import has ended, which nothing announces.
      const isHeld = this.#isInDoubt || this.#clock.nowMicros() - now > HELD_MICROS;
      const pause = isHeld ? DOUBT_MILLIS : Math.min(millis, WAIT_MILLIS_MAX);
      await withAnySignal([signal, woken], (over) => delay(this.#clock, pause, over)).catch(() =>
        signal.throwIfAborted(),
      );
    }
  }

  get #isInDoubt(): boolean {
    return this.#pipeline.appends.eventClock.doubt !== null;
  }

  /** Returns the marks around a time that lies in a span of doubt. An open span has only one. */
  #spanAt(micros: number): readonly number[] {
    const at = this.#marks.findLastIndex((mark) => mark <= micros);
    return beginsDoubt(at) ? this.#marks.slice(at, at + 2) : [];
  }

  async #readMarks(): Promise<void> {
    for await (const appends of this.#store.readStream(DOUBT_STREAM, this.#revision + 1, 'forwards')) {
      for (const { firstRevision, createdAt } of appends) {
        if (firstRevision <= this.#revision) continue;
        this.#revision = firstRevision;
        if (this.#marks.push(createdAt) > MARKS_MAX) this.#marks.splice(1, 2);
      }
    }
  }
}
