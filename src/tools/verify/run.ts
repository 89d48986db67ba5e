/**
 * What the writers and readers of one run share: the state, the clock, and the rules for failures.
 *
 * Invariants: a call that fails is repeated until the store answers, so no outcome stays unknown.
 * Time in which the verifier itself did not run is no pause of the store.
 */
import { setMaxListeners } from 'node:events';
import { GraveyarError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { Break } from './chain.ts';
import { streamOf } from './state.ts';
import type { RunState, Track, Violation } from './state.ts';

export interface VerifyOptions {
  readonly clock: Clock;
  /** Creates a client for the given addresses, or for one member alone. */
  readonly connect: (memberAddress?: string) => GraveyarClient;
  /** The events per second. */
  readonly rate: number;
  readonly pauseMillisMax: number;
  /** How long a verdict waits for members, subscribers and unanswered appends. */
  readonly readBackMillis: number;
  /** Gets each violation at once. */
  readonly onViolation?: (violation: Violation) => void;
  /** Gets each failure of an append that is then repeated. */
  readonly onRetry?: (error: GraveyarError) => void;
}

const RETRY_MILLIS = 200;
/** The run looks at its clock every second, so a longer step means that the process was frozen. */
const FROZEN_MILLIS = 3_000;
const VIOLATIONS_MAX = 50;
/** These codes mean that the verifier is set up wrongly, so the wait is no pause of the store. */
const SETUP_CODES = ['UNAUTHENTICATED', 'PERMISSION_DENIED', 'INVALID_ARGUMENT'];

export class Run {
  readonly state: RunState;
  readonly options: VerifyOptions;
  readonly client: GraveyarClient;
  /** The name of the last leader that was seen. */
  leader: string | null = null;
  /** Why the last append that was repeated has failed. */
  lastFailure = 'the store has not answered';
  readonly #closed = new AbortController();
  /** The appends that wait for an answer, and since when. */
  readonly #waiting = new Set<{ readonly track: Track; readonly since: number; isRefused: boolean }>();
  #lookedAt: number;
  #millis = 0;
  /** Pauses count only for a store that has acknowledged something, or it may not exist. */
  #hasServed: boolean;
  #pausesSince = 0;
  #isSetUp = false;

  constructor(state: RunState, options: VerifyOptions) {
    this.state = state;
    this.options = options;
    this.client = options.connect();
    this.#lookedAt = options.clock.monotonicMillis();
    this.#hasServed = Object.values(state.links).some(({ count }) => count > 0);
    setMaxListeners(0, this.signal);
  }

  /** It is aborted when the run is closed, or with the error that has broken the verifier. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /** Whether a violation concerns the events, so that further appends would prove nothing. */
  get isBroken(): boolean {
    return this.state.violations.some(({ check }) => check !== 'pause');
  }

  stream(track: Track): string {
    return streamOf(this.state.run, track);
  }

  /** Both streams of the claims share the tag that their conditions ask for. */
  tags(track: Track): readonly string[] {
    return track.startsWith('claim') ? [`${streamOf(this.state.run, '')}claim`] : [];
  }

  /** Returns the watched time of this process, and counts the pauses up to now. */
  now(): number {
    const { counts, links } = this.state;
    const step = this.options.clock.monotonicMillis() - this.#lookedAt;
    this.#lookedAt += step;
    counts[step > FROZEN_MILLIS ? 'unwatchedMillis' : 'watchedMillis'] += step;
    if (step <= FROZEN_MILLIS) this.#millis += step;
    for (const { track, since, isRefused } of this.#hasServed ? this.#waiting : []) {
      const pause = this.#millis - Math.max(since, this.#pausesSince);
      if (isRefused) {
        counts.longestRefusalMillis = Math.max(counts.longestRefusalMillis, pause);
        continue;
      }
      const longest = track === 'new-clients' ? 'longestNewClientPauseMillis' : 'longestPauseMillis';
      counts[longest] = Math.max(counts[longest], pause);
      if (pause <= this.options.pauseMillisMax) continue;
      const problem = `has waited longer than ${describeDuration(this.options.pauseMillisMax)}: ${this.lastFailure}`;
      this.violate('pause', track, { revision: links[track].count, problem });
    }
    return this.#millis;
  }

  /** Lets the pauses that go on begin now. */
  resetPauses(): void {
    this.#pausesSince = this.now();
  }

  /** Repeats an append until it succeeds, or fails with one of the codes, which it then returns. */
  async untilAnswered<T>(track: Track, codes: readonly string[], call: () => Promise<T>): Promise<T | GraveyarError> {
    const waiting = { track, since: this.now(), isRefused: false };
    this.#waiting.add(waiting);
    try {
      for (;;) {
        const answer = await call().catch(asFailure);
        if (!(answer instanceof GraveyarError)) {
          this.#hasServed = true;
          this.#isSetUp = true;
          return answer;
        }
        if (codes.includes(answer.code)) return answer;
        waiting.isRefused = SETUP_CODES.includes(answer.code);
        if (waiting.isRefused && !this.#isSetUp) throw answer;
        this.signal.throwIfAborted();
        this.lastFailure = answer.message;
        this.options.onRetry?.(answer);
        await this.rest();
      }
    } finally {
      this.now();
      this.#waiting.delete(waiting);
    }
  }

  /** Keeps the first violation of each check, stream and member. */
  violate(check: Violation['check'], track: Track, found: Break, member = this.leader): void {
    const { violations } = this.state;
    const violation = { check, stream: this.stream(track), member, ...found };
    const isKnown = (one: Violation): boolean =>
      one.check === check && (check === 'pause' || (one.stream === violation.stream && one.member === member));
    if (violations.length === VIOLATIONS_MAX || violations.some(isKnown)) return;
    violations.push(violation);
    this.options.onViolation?.(violation);
  }

  /** Rejects when the run is closed. */
  rest(millis = RETRY_MILLIS): Promise<void> {
    return delay(this.options.clock, millis, this.signal);
  }

  /** Lets work go on beside the caller. If it fails, the run ends with its error. */
  spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.close(error));
  }

  close(reason?: unknown): void {
    this.#closed.abort(reason);
    this.client.close();
  }
}

/** Returns an error of the store or of the network, and throws any other. */
export function asFailure(error: unknown): GraveyarError {
  if (error instanceof GraveyarError) return error;
  throw error;
}
