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

/** A connection may have this many rapid resets ... */
export const RAPID_RESETS_MAX = 1_000;
/** ... in each period of this length. */
export const RESETS_PERIOD_MILLIS = 10_000;

const REASON = `the client cancelled more than ${RAPID_RESETS_MAX} calls within ${RESETS_PERIOD_MILLIS / 1000} s, each as soon as it began`;

export class RapidResets {
  readonly #clock: Clock;
  readonly #periods = new WeakMap<Http2Session, { readonly since: number; resets: number }>();
  #turn = 0;
  #isTurnWatched = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Watches a new stream. If its connection is over the limit, closes the connection. */
  watch(stream: ServerHttp2Stream): void {
    const { session } = stream;
    if (session === undefined) return;
    // The reset itself is reported from inside Node's parser, where the session must stay intact.
    if ((this.#periods.get(session)?.resets ?? 0) > RAPID_RESETS_MAX) {
      session.destroy(new Error(REASON));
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
    const period = this.#periods.get(session);
    if (period !== undefined && now - period.since < RESETS_PERIOD_MILLIS) period.resets += 1;
    else this.#periods.set(session, { since: now, resets: 1 });
  }
}
