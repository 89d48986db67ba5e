/**
 * The folded states of the streams that were used last.
 *
 * Invariant: a state is dropped `ageMillisMax` after the load from which it descends began, however
 * often it was updated since. An append notices neither an erasure nor a truncation, so only that
 * limits how long a state keeps the events that another client has removed.
 */
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { checkKeys, checkWhole } from '../arguments.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import type { FoldedState } from './boundary.ts';
import type { ClientRemovals } from './removals.ts';

/** Keeps folded states in memory. A command on a cached stream takes one round trip. */
export interface CacheOptions {
  /** The maximum number of cached streams. The least recently used stream is dropped first. */
  readonly streamsMax: number;
  /** How long a state is used before its stream is loaded again. Default 60,000. */
  readonly ageMillisMax?: number;
}

/** When a load began. */
export interface CacheOrigin {
  /** On the monotonic clock. */
  readonly expires: number;
  /**
   * The expiry as wall-clock time, which is needed because the monotonic clock stands still while a
   * machine is suspended.
   */
  readonly expiresAtMicros: number;
  /** Whether this client has removed events of the stream since the load began. */
  readonly isOutdated: () => boolean;
}

interface Entry<State> {
  readonly folded: FoldedState<State>;
  readonly origin: CacheOrigin;
  readonly cancel: CancelTimer;
}

/** The cache of one command handler. */
export class CommandStateCache<State> {
  readonly #clock: Clock;
  readonly #streamsMax: number;
  readonly #ageMillisMax: number;
  #warn: ((message: string) => void) | null;
  /** The entries are in the order of their last use. */
  readonly #entries = new Map<string, Entry<State>>();
  readonly #removals: ClientRemovals;

  /** Throws InvalidArgumentError. */
  constructor(options: CacheOptions, { clock, warn, removals }: ClientParts) {
    checkKeys(options, ['streamsMax', 'ageMillisMax'], 'options.cache');
    this.#streamsMax = checkWhole(options.streamsMax, 'options.cache.streamsMax', 1);
    this.#ageMillisMax = checkWhole(options.ageMillisMax ?? 60_000, 'options.cache.ageMillisMax', 1);
    this.#clock = clock;
    this.#warn = warn;
    this.#removals = removals;
  }

  /** Drops a state before its stream is loaded anew. Pass the result to {@link set}. */
  begin(streamId: string): CacheOrigin {
    this.#drop(streamId);
    return {
      expires: this.#clock.monotonicMillis() + this.#ageMillisMax,
      expiresAtMicros: this.#clock.nowMicros() + this.#ageMillisMax * 1000,
      isOutdated: this.#removals.watch(streamId),
    };
  }

  get(streamId: string): Omit<Entry<State>, 'cancel'> | undefined {
    const entry = this.#entries.get(streamId);
    return entry === undefined || this.isExpired(entry.origin) ? undefined : entry;
  }

  /** Timers only free the memory: after a pause of the process, a command may come before them. */
  isExpired({ expires, expiresAtMicros, isOutdated }: CacheOrigin): boolean {
    return isOutdated() || this.#clock.monotonicMillis() >= expires || this.#clock.nowMicros() >= expiresAtMicros;
  }

  set(streamId: string, folded: FoldedState<State>, origin: CacheOrigin): void {
    this.#drop(streamId);
    if (!folded.held.isReusable) {
      this.#warn?.(
        `the state of stream "${streamId}" is not cached: it has a function, a getter or an instance of a class`,
      );
      this.#warn = null;
      return;
    }
    const left = origin.expires - this.#clock.monotonicMillis();
    if (left <= 0 || origin.isOutdated() || folded.last === null) return;
    this.#entries.set(streamId, { folded, origin, cancel: this.#clock.setTimer(left, () => this.#drop(streamId)) });
    if (this.#entries.size <= this.#streamsMax) return;
    const [oldest = ''] = this.#entries.keys();
    this.#drop(oldest);
  }

  /** Drops a state, and keeps commands that are under way from bringing it back. */
  forget(streamId: string): void {
    this.#removals.record(streamId);
    this.#drop(streamId);
  }

  #drop(streamId: string): void {
    this.#entries.get(streamId)?.cancel();
    this.#entries.delete(streamId);
  }
}
