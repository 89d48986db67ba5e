/**
 * Decides whether a failure is the fault of the receiver or of an event, and when to send again.
 * Pure: the time is passed in.
 *
 * Invariants:
 * - An event is parked only for a status that the webhook lists as a refusal, or if the receiver
 *   has accepted a request between the last two failures of that event.
 * - An event that has found the receiver unavailable is retried in the slow lane. Such a retry
 *   pauses other events only if the receiver asks for that.
 */
import { retryDelay } from '../../domain/consumer-group.ts';
import type { GroupSettings } from '../../domain/consumer-group.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import type { DeliveryRefusal } from '../consumer-groups/dispatch/delivery.ts';
import type { ReceiverResponse } from './receiver.ts';

/** What an answer means. A `failed` request may be the fault of either side. */
export type PushOutcome = 'accepted' | 'refused' | 'failed' | 'unavailable';

interface Failures {
  readonly count: number;
  /** The number of requests that had begun when the event last failed. */
  readonly begun: number;
  /** The receiver may object to the event. */
  readonly isSuspect: boolean;
  /** The event is sent without others. */
  readonly isAlone: boolean;
  /** The event comes back through the slow lane. */
  readonly isSlow: boolean;
}

/** A request that has begun. */
export interface PushAttempt {
  /** Requests are numbered from 1, in the order in which they begin. */
  readonly number: number;
  readonly startedAt: number;
  readonly isSlow: boolean;
}

const UNAVAILABLE = new Set([408, 429, 502, 503, 504]);
/** If more events than this fail and none is accepted, the receiver counts as broken. */
const FAILED_IN_A_ROW_MAX = 10;
/** The slow lane may use this share of the requests. */
const SLOW_SHARE = 1 / 4;
const PAUSE_MILLIS_MIN = 100;
const RETRY_AFTER_MILLIS_MAX = 3_600_000;
/**
 * The failures of at most this many events are remembered, which is twice the largest buffer. An
 * event that is forgotten only takes one more attempt.
 */
const REMEMBERED_MAX = 20_000;

/** Classifies a status. */
export function outcomeOf(status: number, refusals: readonly number[]): PushOutcome {
  if (status >= 200 && status < 300) return 'accepted';
  if (refusals.includes(status)) return 'refused';
  return status < 400 || UNAVAILABLE.has(status) ? 'unavailable' : 'failed';
}

/** Returns the wait that an answer asks for. A date is compared with the receiver's own clock. */
export function retryAfterMillis({ headers = {} }: ReceiverResponse, nowMillis: number): number {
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
  readonly #slowRequests: number;
  #begun = 0;
  #lastAccepted = 0;
  /**
   * The requests up to this number began before the last pause, so their failures do not show a new
   * outage.
   */
  #beforePause = 0;
  #pauses = 0;
  #pausedUntil = 0;
  #nextTrialAt = 0;
  #failedInARow = 0;
  #unavailableInARow = 0;
  /** The failures in the slow lane during this outage. */
  #slowFailures = 0;
  #lastSlowFailure = 0;
  #slowResumeAt = 0;

  constructor(settings: GroupSettings, requestsMax: number) {
    this.#settings = settings;
    this.#slowRequests = SLOW_SHARE * Math.min(requestsMax, settings.inFlightMax);
  }

  /** During an outage, one new event and one event of the slow lane are tried after each pause. */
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

  /** The slow lane is closed until this time. */
  get slowResumeAt(): number {
    return this.#slowResumeAt;
  }

  /** Returns how many events of the slow lane may be under way now. */
  slowMax(now: number): number {
    if (now < this.#slowResumeAt) return 0;
    return this.isDown ? 1 : Math.max(1, Math.floor(this.#slowRequests));
  }

  isAlone(position: number): boolean {
    return this.#failures.get(position)?.isAlone === true;
  }

  isSlow(position: number): boolean {
    return this.#failures.get(position)?.isSlow === true;
  }

  /** Records that a request begins now, with the event at this position. */
  begin(position: number, now: number): PushAttempt {
    const isSlow = this.isSlow(position);
    if (this.isDown && !isSlow) this.#nextTrialAt = now + this.#delay(this.#pauses);
    return { number: ++this.#begun, startedAt: now, isSlow };
  }

  /** Records how a request has ended. `askedMillis` is the wait that the receiver asks for. */
  ended(request: PushAttempt, status: number, outcome: PushOutcome, askedMillis: number, now: number): void {
    const { number, isSlow } = request;
    if (outcome === 'accepted') this.#lastAccepted = Math.max(this.#lastAccepted, number);
    else this.#pausedUntil = Math.max(this.#pausedUntil, now + askedMillis);
    if (outcome === 'unavailable' && isSlow && status !== 429) {
      this.#restSlowLane(request, now);
    } else if (number > this.#beforePause) {
      if (outcome === 'unavailable') this.#unavailable(number, status, now);
      else this.#available();
    }
  }

  #available(): void {
    if (this.isDown) this.#slowResumeAt = 0;
    this.#pauses = 0;
    this.#unavailableInARow = 0;
    this.#slowFailures = 0;
  }

  #unavailable(request: number, status: number, now: number): void {
    if (request > this.#lastAccepted) this.#unavailableInARow += 1;
    // With `single`, going on with other events would change their order in every outage.
    const mustPause = this.isDown || status === 429 || status === 503 || this.#settings.strategy === 'single';
    if (!mustPause && this.#unavailableInARow <= FAILED_IN_A_ROW_MAX) return;
    this.#pauses += 1;
    this.#beforePause = this.#begun;
    this.#nextTrialAt = now + this.#delay(this.#pauses);
  }

  #restSlowLane({ number, startedAt }: PushAttempt, now: number): void {
    if (this.isDown) {
      if (number > this.#beforePause) this.#slowFailures += 1;
      this.#slowResumeAt = now + this.#delay(Math.max(this.#pauses, this.#slowFailures + 1));
    } else if (this.#slowRequests < 1) {
      // The slow lane's share is less than one request, so the lane is open only for that share of
      // the time.
      const hasOtherWork = this.#lastAccepted > this.#lastSlowFailure;
      const owed = hasOtherWork ? (now - startedAt) * (1 / this.#slowRequests - 1) : 0;
      this.#slowResumeAt = now + Math.max(PAUSE_MILLIS_MIN, owed);
    }
    this.#lastSlowFailure = number;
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
    outcome: PushOutcome,
    { wasAlone, isStale }: { readonly wasAlone: boolean; readonly isStale: boolean },
  ): { readonly refusal: DeliveryRefusal; readonly isInDoubt: boolean } {
    const { count, isSingledOut, wasSuspect, mayHang, isSlow } = this.#recordFailure(
      position,
      outcome,
      wasAlone,
      isStale,
    );
    const later = { kind: 'defer', delayMillis: this.#delay(count) } as const;
    // During an outage, the lane's pause is enough, and it ends with the outage.
    if (isSlow)
      return { refusal: { kind: 'yield', delayMillis: this.isDown ? 0 : later.delayMillis }, isInDoubt: false };
    if (outcome === 'unavailable' || !wasAlone) {
      const letsOthersPass = outcome === 'unavailable' && isSingledOut && !mayHang;
      return { refusal: { ...later, delayMillis: letsOthersPass ? 2 * later.delayMillis : 0 }, isInDoubt: false };
    }
    const isAtFault = outcome === 'refused' || (isSingledOut && wasSuspect && !this.#isBroken);
    const isLast = attempt > this.#settings.retriesMax;
    if (!isAtFault && (isLast || this.#isBroken)) return { refusal: later, isInDoubt: true };
    if (!isLast) return { refusal: { kind: 'retry', delayMillis: null }, isInDoubt: !isAtFault && count > 1 };
    this.#failures.delete(position);
    return { refusal: { kind: 'park' }, isInDoubt: false };
  }

  #recordFailure(position: number, outcome: PushOutcome, wasAlone: boolean, isStale: boolean): Evidence {
    const before = this.#failures.get(position);
    const isSingledOut = before !== undefined && this.#lastAccepted > before.begun;
    const wasSuspect = before?.isSuspect === true;
    const count = (before?.count ?? 0) + 1;
    const isSuspect = wasSuspect || isSingledOut || outcome !== 'unavailable';
    const mayHang = outcome === 'unavailable' && this.#settings.strategy !== 'single' && !(isStale && count === 1);
    const isSlow = mayHang && wasAlone;
    const isAlone = isSuspect || isSlow || (mayHang && !this.isDown);
    this.#failures.set(position, { count, begun: this.#begun, isSuspect, isAlone, isSlow });
    dropOldest(this.#failures, REMEMBERED_MAX);
    if (outcome === 'failed' && !wasSuspect) this.#failedInARow += 1;
    return { count, isSingledOut, wasSuspect, mayHang, isSlow };
  }

  #delay(failures: number): number {
    return Math.max(PAUSE_MILLIS_MIN, retryDelay(this.#settings, failures));
  }
}

/** What the failures of one event say about their cause. */
interface Evidence {
  readonly count: number;
  /** Whether the receiver has accepted another event since this event last failed. */
  readonly isSingledOut: boolean;
  readonly wasSuspect: boolean;
  /** Whether the event may be one that the receiver never answers. */
  readonly mayHang: boolean;
  readonly isSlow: boolean;
}
