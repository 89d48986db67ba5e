/**
 * One instance's right to write a read model: standing by, taking over, and its transactions.
 *
 * Invariant: a transaction writes only if the saved claim is the one that this instance saved last.
 * So each event takes effect once, however many instances believe that they are active. Time only
 * decides when another one takes over, and no clocks are compared.
 */
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { pause, waitFor } from '../connection/pause.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import { beginning, checkFingerprint, freeClaim, newClaim, outdated, versionOf } from './checkpoint.ts';
import { describeOutage, isTransient, oneAtATime } from './database.ts';
import type { Checkpoint, TakeOver } from './database.ts';
import type { ReadModelDefinition } from './definition.ts';

/**
 * This many times within `takeOverMillis`, the active instance renews its claim, and the other
 * instances check it.
 */
const RENEWALS_PER_PERIOD = 5;
const RELEASE_MILLIS_MAX = 5_000;
/** A purge may rewrite the database, so the next waits this many times as long as it took. */
const PURGE_PAUSE_FACTOR = 9;

/** The reason why an instance goes back to standing by. */
export const LOST = new Error('another instance has taken over, or the read model is being rebuilt');

/** A failure that is no fault of the handlers or an event, and that may be temporary. */
export class Outage extends Error {}

/** What the parts of one read model share. */
export interface ReadModelParts extends ClientParts {
  /** Like `warn`, for a problem that every read of the checkpoint would report again. */
  readonly warnOnce: (message: string) => void;
  readonly counts: ReadModelCounts;
}

/** What the runs of one `ReadModel` object have done. */
export interface ReadModelCounts {
  /** Events and removals that were committed. */
  handled: number;
  /** Transactions that were rolled back because of an event or a handler. */
  failures: number;
  /** Attempts that have ended because the database was not available. */
  outages: number;
}

export class ReadModelClaim {
  readonly #parts: ReadModelParts;
  readonly #definition: ReadModelDefinition;
  readonly #inTurn = oneAtATime();
  /** What this instance has saved last; null while it is not active. */
  #own: Checkpoint | null = null;
  #nextPurgeAt = -Infinity;

  constructor(parts: ReadModelParts, definition: ReadModelDefinition) {
    this.#parts = parts;
    this.#definition = definition;
  }

  /** Resolves with the checkpoint when this instance is the active one. */
  async take(signal: AbortSignal): Promise<Checkpoint> {
    const { version, reset, takeOverMillis, database } = this.#definition;
    const { clock } = this.#parts;
    const renewalMillis = takeOverMillis / RENEWALS_PER_PERIOD;
    // A claim may be one renewal interval old when it is first seen.
    const silentMillis = takeOverMillis - renewalMillis;
    let seen: { claim: string | null; since: number } | undefined;
    for (let polls = 0; ; polls += 1) {
      if (polls > 0) await pause(clock, renewalMillis, signal);
      const found = await this.#readCheckpoint(signal);
      const claim = found?.claim ?? null;
      if (claim !== this.#own?.claim) this.#own = null;
      if (versionOf(found) > version) continue;
      if (seen?.claim !== claim) seen = { claim, since: clock.monotonicMillis() };
      const isFree = versionOf(found) < version || claim === freeClaim(version) || this.#own !== null;
      if (!isFree && clock.monotonicMillis() - seen.since < silentMillis) continue;
      const takeOver = { silentMillis, isUpgrade: found !== null && versionOf(found) < version };
      const work = async (saved: Checkpoint | null, tx: unknown): Promise<Checkpoint | null> => {
        if (saved === null || versionOf(saved) < version) {
          await reset(tx);
          if (saved !== null) await database.requestPurgeErased?.(tx);
          return { ...beginning(version), claim: newClaim(version) };
        }
        const isUnchanged = saved.claim === claim && saved.store === found?.store;
        return isUnchanged ? { ...saved, claim: newClaim(version) } : null;
      };
      const taken = await this.#transaction(work, signal, takeOver);
      if (taken !== null) return taken;
    }
  }

  /** Renews the claim while no other transaction does. */
  async keep(signal: AbortSignal): Promise<never> {
    for (;;) {
      const before = this.#own;
      await pause(this.#parts.clock, this.#definition.takeOverMillis / RENEWALS_PER_PERIOD, signal);
      if (this.#own === before) await this.commit(() => ({}), signal);
    }
  }

  /**
   * Runs `work` in a transaction, and saves what it changes of the checkpoint. Rejects with
   * {@link LOST}, an {@link Outage}, or the error of `work` or the database.
   */
  commit(
    work: (tx: unknown, saved: Checkpoint) => Partial<Checkpoint> | Promise<Partial<Checkpoint>>,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#inTurn(async () => {
      const own = this.#own;
      const next = await this.#transaction(async (saved, tx) => {
        if (own === null || saved?.claim !== own.claim) return null;
        return { ...own, claim: newClaim(this.#definition.version), ...(await work(tx, own)) };
      }, signal);
      if (next === null) throw LOST;
      if (this.#parts.clock.monotonicMillis() >= this.#nextPurgeAt) await this.#purge();
    });
  }

  /**
   * Lets another instance take over at once. If this fails, the other instance takes over when the
   * claim expires. `store` returns that field of the last checkpoint.
   */
  async release(store: (saved: Checkpoint) => string | null): Promise<void> {
    if (this.#own === null) return;
    // No later transaction of this instance would make up for a purge that is put off.
    this.#nextPurgeAt = -Infinity;
    const free = (signal: AbortSignal): Promise<void> =>
      this.commit((_, saved) => ({ claim: freeClaim(this.#definition.version), store: store(saved) }), signal);
    await waitFor(free, this.#parts.clock, RELEASE_MILLIS_MAX, undefined, () => LOST).catch(() => undefined);
  }

  async #purge(): Promise<void> {
    const { clock, warnOnce } = this.#parts;
    const { database, title } = this.#definition;
    const began = clock.monotonicMillis();
    const warn = (cause: string): void => warnOnce(`erased data may remain in the files of ${title}, because ${cause}`);
    try {
      if ((await database.purgeErased?.(warn)) !== true) return;
    } catch (error) {
      warnOnce(
        `erased data may remain in the files of ${title} until a later attempt, because ${describeOutage(error)}`,
      );
    }
    const now = clock.monotonicMillis();
    this.#nextPurgeAt = now + PURGE_PAUSE_FACTOR * (now - began);
  }

  /** Reads the checkpoint, and reports if another definition or version has written it. */
  async #readCheckpoint(signal: AbortSignal): Promise<Checkpoint | null> {
    const { name, title, database } = this.#definition;
    const found = await unlessAborted(signal, () => database.checkpoint(name)).catch((error: unknown) => {
      signal.throwIfAborted();
      throw this.#classified(error, false);
    });
    if (found !== null && versionOf(found) < versionOf(this.#own)) {
      const other = versionOf(found) === 0 ? 'no version' : `version ${versionOf(found)}`;
      this.#parts.warn(`${title} is being rebuilt, because an instance with ${other} has taken it over`);
    }
    const behind = outdated(found, this.#definition);
    const warning =
      behind === null ? checkFingerprint(found, this.#definition) : `${behind}, so this instance stands by`;
    if (warning !== null) this.#parts.warnOnce(warning);
    return found;
  }

  /** The signal ends only the wait for the database. Work that has begun is finished. */
  async #transaction(
    work: (saved: Checkpoint | null, tx: unknown) => Promise<Checkpoint | null>,
    signal: AbortSignal,
    takeOver?: TakeOver,
  ): Promise<Checkpoint | null> {
    signal.throwIfAborted();
    const { name, database } = this.#definition;
    const attempt: { phase: 'waiting' | 'working' | 'committing'; next: Checkpoint | null } = {
      phase: 'waiting',
      next: null,
    };
    const guarded: typeof work = async (saved, tx) => {
      if (signal.aborted && attempt.phase === 'waiting') return null;
      attempt.phase = 'working';
      attempt.next = await work(saved, tx);
      attempt.phase = 'committing';
      return attempt.next;
    };
    const run = async (): Promise<void> => {
      try {
        await database.transaction(name, guarded, takeOver);
      } catch (error) {
        throw this.#classified(error, attempt.phase === 'working');
      }
    };
    const running = run();
    await Promise.race([running, unlessAborted(signal, () => running)]).catch((error: unknown) => {
      if (attempt.phase === 'waiting') throw error;
      return running;
    });
    this.#own = attempt.next ?? this.#own;
    return attempt.next;
  }

  #classified(cause: unknown, isOfHandler: boolean): unknown {
    if (!isTransient(this.#definition.database, cause, isOfHandler)) return cause;
    return new Outage(describeOutage(cause), { cause });
  }
}
