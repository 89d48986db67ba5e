/**
 * The public keys of an issuer, in memory. They are read at intervals, and when a JWT names a key
 * that is not known yet: issuers rotate their keys. Only calls with such a JWT wait.
 *
 * Invariant: cached keys stay in use until a refresh succeeds, so an outage of the issuer does not
 * lock users out.
 */
import { createLocalJWKSet } from 'jose';
import type { LocalJWKSet } from 'jose';
import { notServing, StoreError } from '../../../domain/errors.ts';
import { delay } from '../../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import type { KeySource } from './key-source.ts';

/** The interval between two reads. */
export const REFRESH_MILLIS = 5 * 60_000;
/** The shortest interval between two reads, however many JWTs name unknown keys. */
export const PAUSE_MILLIS = 5_000;
/** How long a read may take. */
const READ_MILLIS = 5_000;
/** Calls that may wait for a read. */
const WAITING_MAX = 100;

export class IssuerKeys {
  readonly #source: KeySource;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stopped = new AbortController();
  #text: string | null = null;
  #current: LocalJWKSet | null = null;
  #reading: Promise<void> | null = null;
  #readAt = -Infinity;
  #waiting = 0;
  /** Why the last read failed; null: it did not. */
  #problem: string | null = null;
  #cancelTimer: CancelTimer = () => undefined;

  /** Reads the keys now and at intervals, until {@link stop}. */
  constructor(source: KeySource, clock: Clock, logger: Logger) {
    this.#source = source;
    this.#clock = clock;
    this.#logger = logger;
    this.#readRepeatedly();
  }

  /** Replaced when the keys have changed. Null: they were never read. */
  get current(): LocalJWKSet | null {
    return this.#current;
  }

  /**
   * Resolves when the keys were read again. Rejects with OVERLOADED when too many calls wait, and
   * with NOT_SERVING when there are no keys.
   */
  async renewed(): Promise<void> {
    if (this.#waiting >= WAITING_MAX) {
      const details = { queue: 'logins with keys that are not known yet', limit: WAITING_MAX };
      throw new StoreError(
        'OVERLOADED',
        `${WAITING_MAX} logins are waiting for the issuer's keys; try again later`,
        details,
      );
    }
    this.#waiting += 1;
    try {
      await this.#read();
    } finally {
      this.#waiting -= 1;
    }
    if (this.#current === null) throw notServing('this member cannot read the keys of the JWT issuer');
  }

  stop(): void {
    this.#cancelTimer();
    this.#stopped.abort(notServing('the server is stopping'));
  }

  #readRepeatedly(): void {
    // It rejects only when the server stops.
    this.#read().catch(() => undefined);
    this.#cancelTimer = this.#clock.setTimer(REFRESH_MILLIS, () => {
      this.#readRepeatedly();
    });
  }

  #read(): Promise<void> {
    this.#reading ??= this.#readOnce().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  /** Rejects when the server stops. */
  async #readOnce(): Promise<void> {
    const { signal } = this.#stopped;
    signal.throwIfAborted();
    const pause = this.#readAt + PAUSE_MILLIS - this.#clock.monotonicMillis();
    if (pause > 0) await delay(this.#clock, pause, signal);
    const late = (): Error => new Error(`no answer within ${describeDuration(READ_MILLIS)}`);
    try {
      this.#replace(await withDeadline(this.#clock, READ_MILLIS, signal, late, this.#source));
      this.#problem = null;
    } catch (error) {
      signal.throwIfAborted();
      this.#report(errorMessage(error));
    }
    this.#readAt = this.#clock.monotonicMillis();
  }

  /** Keeps the key set when nothing has changed, because verified JWTs are remembered with it. */
  #replace(text: string): void {
    if (text === this.#text) return;
    this.#current = parse(text);
    this.#text = text;
    this.#logger.info('read the keys of the JWT issuer', { keys: this.#current.jwks().keys.length });
  }

  #report(reason: string): void {
    if (reason === this.#problem) return;
    this.#problem = reason;
    const known = this.#current === null ? 'JWTs are refused' : 'the previous keys stay in use';
    this.#logger.warn(`cannot read the keys of the JWT issuer; ${known}`, { reason });
  }
}

function parse(text: string): LocalJWKSet {
  try {
    return createLocalJWKSet(JSON.parse(text) as Parameters<typeof createLocalJWKSet>[0]);
  } catch (cause) {
    // The parser's error has a part of the text, which may be a secret that is here by mistake.
    throw new Error('the response or file is not a JSON Web Key Set', { cause });
  }
}
