/**
 * Decides whether a failure is the fault of the receiver or of an event, and when to send again.
 * Pure: the time is passed in.
 *
 * Invariant: an event is parked only for a status that the webhook lists as a refusal, or if the
 * receiver has accepted a request between the last two failures of that event.
 */
import { retryDelay } from '../../domain/consumer-group.ts';
import type { GroupSettings } from '../../domain/consumer-group.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import type { Refusal } from '../consumer-groups/dispatch/delivery.ts';
import type { Answer } from './receiver.ts';

/** What an answer means. A `failed` request may be the fault of either side. */
export type Outcome = 'accepted' | 'refused' | 'failed' | 'unavailable';

interface Failures {
  readonly count: number;
  /** The number of requests that had begun when the event last failed. */
  readonly begun: number;
  /** The event is sent alone, because the receiver may object to it. */
  readonly isSuspect: boolean;
}

const UNAVAILABLE = new Set([408, 429, 502, 503, 504]);
/** If more events than this fail and none is accepted, the receiver counts as broken. */
const FAILED_IN_A_ROW_MAX = 10;
const PAUSE_MILLIS_MIN = 100;
const RETRY_AFTER_MILLIS_MAX = 3_600_000;
/** This is twice the largest buffer. An event that is forgotten only takes one more attempt. */
const REMEMBERED_MAX = 20_000;

/** Classifies a status. */
export function outcomeOf(status: number, refusals: readonly number[]): Outcome {
  if (status >= 200 && status < 300) return 'accepted';
  if (refusals.includes(status)) return 'refused';
  return status < 400 || UNAVAILABLE.has(status) ? 'unavailable' : 'failed';
}

/** Returns the wait that an answer asks for. A date is compared with the receiver's own clock. */
export function retryAfterMillis({ headers = {} }: Answer, nowMillis: number): number {
  const { 'retry-after': text = '', date = '' } = headers;
  // One form of HTTP dates names no zone, and would be read as local time.
  const timeOf = (value: string): number => Date.parse(value.replace(/(?<=:\d\d \d{4})$/, ' GMT'));
  const millis = /^[\d.]+$/.test(text) ? 1000 * Number(text) : timeOf(text) - (timeOf(date) || nowMillis);
  return millis > 0 ? Math.min(millis, RETRY_AFTER_MILLIS_MAX) : 0;
}

export class ReceiverHealth {
  readonly #settings: GroupSettings;
  /** The key is the position of an event. */
  readonly #failures = new Map<number, Failures>();
  /** Requests are numbered from 1, in the order in which they begin. */
  #begun = 0;
  #lastAccepted = 0;
  /** The requests up to this number began before the last pause, so they bring no news. */
  #beforePause = 0;
  #pauses = 0;
  #pausedUntil = 0;
  #nextTrialAt = 0;
  #failedInARow = 0;

  constructor(settings: GroupSettings) {
    this.#settings = settings;
  }

  /** During an outage, one request is tried after each pause. */
  get isDown(): boolean {
    return this.#pauses > 0;
  }

  /** Whether so many events have failed in a row that they cannot all be at fault. */
  get #isBroken(): boolean {
    return this.#failedInARow > FAILED_IN_A_ROW_MAX;
  }

  /** No request may begin before this time of the monotonic clock. */
  get resumeAt(): number {
    return Math.max(this.#pausedUntil, this.isDown ? this.#nextTrialAt : 0);
  }

  isSuspect(position: number): boolean {
    return this.#failures.get(position)?.isSuspect === true;
  }

  /** Returns the number of a request that begins now. */
  begin(now: number): number {
    if (this.isDown) this.#nextTrialAt = now + this.#delay(this.#pauses);
    return ++this.#begun;
  }

  /** Records how a request has ended. `askedMillis` is the wait that the receiver asks for. */
  ended(request: number, outcome: Outcome, askedMillis: number, now: number): void {
    if (outcome === 'accepted') this.#lastAccepted = Math.max(this.#lastAccepted, request);
    else this.#pausedUntil = Math.max(this.#pausedUntil, now + askedMillis);
    if (request <= this.#beforePause) return;
    this.#pauses = outcome === 'unavailable' ? this.#pauses + 1 : 0;
    if (!this.isDown) return;
    this.#beforePause = this.#begun;
    this.#nextTrialAt = now + this.#delay(this.#pauses);
  }

  /** Records that the receiver has accepted a new event. */
  accepted(position: number): void {
    this.#failures.delete(position);
    this.#failedInARow = 0;
  }

  /**
   * Decides what happens to an event whose request was not accepted. `isInDoubt` says that the
   * event keeps failing, and nothing shows that the receiver works.
   */
  judge(
    position: number,
    attempt: number,
    outcome: Outcome,
    wasAlone: boolean,
  ): { readonly refusal: Refusal; readonly isInDoubt: boolean } {
    const before = this.#failures.get(position);
    const isSingledOut = before !== undefined && this.#lastAccepted > before.begun;
    const wasSuspect = before?.isSuspect === true;
    const count = (before?.count ?? 0) + 1;
    const isSuspect = wasSuspect || isSingledOut || outcome !== 'unavailable';
    this.#failures.set(position, { count, begun: this.#begun, isSuspect });
    dropOldest(this.#failures, REMEMBERED_MAX);
    if (outcome === 'failed' && !wasSuspect) this.#failedInARow += 1;
    const later = { kind: 'defer', delayMillis: this.#delay(count) } as const;
    if (outcome === 'unavailable' || !wasAlone) {
      // An event that hangs the receiver must let others pass. Round robin would retry it first.
      const yields = outcome === 'unavailable' && (isSingledOut || this.#settings.strategy === 'round-robin');
      return { refusal: { ...later, delayMillis: yields ? 2 * later.delayMillis : 0 }, isInDoubt: false };
    }
    const isAtFault = outcome === 'refused' || (isSingledOut && wasSuspect && !this.#isBroken);
    const isLast = attempt > this.#settings.retriesMax;
    if (!isAtFault && (isLast || this.#isBroken)) return { refusal: later, isInDoubt: true };
    if (!isLast) return { refusal: { kind: 'retry', delayMillis: null }, isInDoubt: !isAtFault && count > 1 };
    this.#failures.delete(position);
    return { refusal: { kind: 'park' }, isInDoubt: false };
  }

  #delay(failures: number): number {
    return Math.max(PAUSE_MILLIS_MIN, retryDelay(this.#settings, failures));
  }
}
