/**
 * Tells floods of resets (CVE-2023-44487) from cancelled calls. A reset is rapid if it arrives in
 * the turn of the event loop that opened its stream. Only such resets let a connection open more
 * streams in one turn than its limit on concurrent calls allows.
 *
 * Invariant: a client that cancels a call after any of its responses is never counted.
 */
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { yieldToEventLoop } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';

/** A connection may have this many rapid resets in each period. */
export const RAPID_RESETS_MAX = 1_000;
export const RESETS_PERIOD_MILLIS = 10_000;

/** Floods evade that limit by connecting again. So this many on all connections are a flood. */
export const FLOOD_RESETS = 5_000;
/** A flood lowers the limit of each connection to this, for the rest of the period. */
export const FLOOD_RESETS_EACH_MAX = 50;

// Source: RFC 9113, sections 3.4, 4.1 and 6.4.
const PREFACE_BYTES = 24;
const FRAME_BYTES = 9;
const RST_STREAM = 3;

interface Period {
  readonly since: number;
  readonly resets: number;
}

export class RapidResets {
  readonly #clock: Clock;
  readonly #periods = new WeakMap<Http2Session, Period>();
  /** The connections that have exceeded a limit, with that limit. */
  readonly #exceeded = new WeakMap<Http2Session, number>();
  #ofAll: Period | undefined;
  #turn = 0;
  #isTurnWatched = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns why a connection that begins with these bytes must be closed, or null. Node opens and
   * resets all their streams before it reports one, so {@link watch} cannot count them.
   */
  refusal(first: Buffer): string | null {
    let resets = 0;
    for (let at = PREFACE_BYTES; at + FRAME_BYTES <= first.length; at += FRAME_BYTES + first.readUIntBE(at, 3)) {
      if (first[at + 3] === RST_STREAM) resets += 1;
    }
    const limit = this.#limitAfter(resets, this.#clock.monotonicMillis());
    return resets > limit ? reasonFor(limit) : null;
  }

  /** Watches a new stream. If its connection is over the limit, closes the connection. */
  watch(stream: ServerHttp2Stream): void {
    const { session } = stream;
    if (session === undefined) return;
    // The reset itself is reported from inside Node's parser, where the session must stay intact.
    const limit = this.#exceeded.get(session);
    if (limit !== undefined) {
      session.destroy(new Error(reasonFor(limit)));
      return;
    }
    const turn = this.#currentTurn();
    const aborted = (): void => {
      if (turn === this.#turn) this.#count(session);
    };
    if (stream.aborted) aborted();
    else stream.on('aborted', aborted);
  }

  #currentTurn(): number {
    if (!this.#isTurnWatched) {
      this.#isTurnWatched = true;
      void yieldToEventLoop().then(() => {
        this.#isTurnWatched = false;
        this.#turn += 1;
      });
    }
    return this.#turn;
  }

  #count(session: Http2Session): void {
    const now = this.#clock.monotonicMillis();
    const own = withResets(this.#periods.get(session), 1, now);
    this.#periods.set(session, own);
    const limit = this.#limitAfter(1, now);
    if (own.resets > limit) this.#exceeded.set(session, limit);
  }

  /** Counts resets of any connection, and returns the limit that each one has then. */
  #limitAfter(resets: number, now: number): number {
    this.#ofAll = withResets(this.#ofAll, resets, now);
    return this.#ofAll.resets > FLOOD_RESETS ? FLOOD_RESETS_EACH_MAX : RAPID_RESETS_MAX;
  }
}

function withResets(period: Period | undefined, resets: number, now: number): Period {
  if (period === undefined || now - period.since >= RESETS_PERIOD_MILLIS) return { since: now, resets };
  return { since: period.since, resets: period.resets + resets };
}

function reasonFor(limit: number): string {
  return `the client cancelled more than ${limit} calls within ${RESETS_PERIOD_MILLIS / 1000} s, each as soon as it began`;
}
