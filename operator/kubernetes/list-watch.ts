/**
 * Keeps a cache of one kind up to date by listing and watching, forever. (The library's informer
 * stops after a restart of the API server.)
 *
 * `run` ends only when aborted. A broken watch continues from its last version. A watch that is too
 * old (GONE) or older than `relistMillis` starts with a new list. A watch without any event for
 * `inactivityMillis` is dropped, as its connection may be dead. Failures back off exponentially,
 * with jitter.
 */
import type { Clock } from '../../src/lib/clock.ts';
import { delay } from '../../src/lib/clock.ts';
import type { Logger } from '../../src/runtime/telemetry/logger.ts';
import { ApiError, isApiError } from './api-error.ts';
import { backoffMillis } from '../../src/lib/flow/backoff.ts';
import type { BackoffRange } from '../../src/lib/flow/backoff.ts';
import { errorMessage } from '../../src/lib/error-message.ts';
import type { Kind } from './kind.ts';
import type { KubernetesApi, ListPage, Scope } from './kubernetes-api.ts';
import type { KubernetesObject } from './object.ts';
import type { ObjectCache } from './object-cache.ts';

/** Called after lists and failures. */
export interface ListWatchObserver {
  listed(plural: string, objects: number): void;
  /** A list or watch has failed. */
  failed(plural: string, code: string): void;
}

export interface ListWatchOptions<T extends KubernetesObject> {
  readonly api: KubernetesApi;
  readonly kind: Kind<T>;
  readonly scope: Scope;
  readonly cache: ObjectCache<T>;
  readonly clock: Clock;
  /** A source of random numbers from 0 to 1, exclusive. */
  readonly random: () => number;
  readonly logger: Logger;
  readonly observer?: ListWatchObserver;
  /** Default 10 minutes, with jitter. */
  readonly relistMillis?: number;
  /** Default 100 s, as bookmarks arrive every minute. */
  readonly inactivityMillis?: number;
  /** Default 0.5 to 30 s. */
  readonly backoff?: BackoffRange;
}

const PAGE = 250;
/** A watch that lasted this long counts as successful. */
const WORKED_MILLIS = 5_000;
/** A list fails after this many pages, so that a faulty server cannot keep it running forever. */
const PAGES_MAX = 10_000;

/** The list and watch of one kind. */
export class ListWatch<T extends KubernetesObject> {
  readonly #options: ListWatchOptions<T>;
  readonly #relistMillis: number;
  readonly #inactivityMillis: number;
  readonly #backoff: BackoffRange;
  readonly #synced = Promise.withResolvers<undefined>();
  #isSynced = false;
  #failures = 0;
  #lastError: string | null = null;

  constructor(options: ListWatchOptions<T>) {
    this.#options = options;
    this.#relistMillis = options.relistMillis ?? 10 * 60_000;
    this.#inactivityMillis = options.inactivityMillis ?? 100_000;
    this.#backoff = options.backoff ?? { first: 500, longest: 30_000 };
  }

  /** Whether the cache has been filled. */
  get isSynced(): boolean {
    return this.#isSynced;
  }

  /** Resolves once the cache has been filled. Never rejects. */
  get synced(): Promise<undefined> {
    return this.#synced.promise;
  }

  /** Why the list or watch currently fails, or null if it works. */
  get lastError(): string | null {
    return this.#lastError;
  }

  /** Lists and watches until the signal is aborted, then resolves. */
  async run(signal: AbortSignal): Promise<void> {
    let from: { version: string; relistAt: number } | null = null;
    const isOver = (): boolean => signal.aborted;
    while (!isOver()) {
      const started = this.#now();
      try {
        if (from === null || started >= from.relistAt) {
          const version = await this.#list(signal);
          from = { version, relistAt: this.#now() + this.#relistMillis * (0.9 + 0.2 * this.#options.random()) };
        }
        await this.#watch(from, signal);
        this.#worked();
      } catch (error) {
        if (isOver()) return;
        if (isApiError(error, 'GONE')) from = null;
        if (this.#now() - started >= WORKED_MILLIS) this.#worked();
        await this.#recover(error, signal);
      }
    }
  }

  async #list(signal: AbortSignal): Promise<string> {
    const { api, kind, scope, cache } = this.#options;
    const objects: T[] = [];
    let continueToken: string | null = null;
    for (let pages = 0; pages < PAGES_MAX; pages++) {
      const page: ListPage<T> = await api.list(kind, scope, { limit: PAGE, continueToken }, { signal });
      objects.push(...page.items);
      ({ continueToken } = page);
      if (continueToken !== null) continue;
      cache.replace(objects);
      this.#isSynced = true;
      this.#synced.resolve(undefined);
      this.#options.observer?.listed(kind.plural, objects.length);
      return page.resourceVersion;
    }
    throw new ApiError('UNAVAILABLE', `${kind.plural}: the list has more than ${PAGES_MAX} pages`);
  }

  /** Watches until the server ends the watch or a new list is due. Updates `from`. */
  async #watch(from: { version: string; readonly relistAt: number }, signal: AbortSignal): Promise<void> {
    const { api, kind, scope, cache } = this.#options;
    while (this.#now() < from.relistAt) {
      const started = this.#now();
      const seconds = Math.ceil(Math.min(from.relistAt - started, 300_000 * (1 + this.#options.random())) / 1000);
      const watch = api.watch(kind, scope, {
        signal,
        resourceVersion: from.version,
        timeoutSeconds: Math.max(seconds, 1),
        inactivityMillis: this.#inactivityMillis,
      });
      let events = 0;
      for await (const { type, object } of watch) {
        events++;
        if (type === 'DELETED') cache.remove(object);
        else if (type !== 'BOOKMARK') cache.put(object);
        from.version = object.metadata?.resourceVersion ?? from.version;
        this.#lastError = null;
        // A server that never ends a watch must not delay the list.
        if (this.#now() >= from.relistAt) return;
      }
      if (events === 0 && this.#now() - started < WORKED_MILLIS && this.#now() < from.relistAt) {
        throw new ApiError('UNAVAILABLE', `watching ${kind.plural}: the server ended the watch immediately`);
      }
      this.#worked();
    }
  }

  #worked(): void {
    this.#failures = 0;
    this.#lastError = null;
  }

  async #recover(error: unknown, signal: AbortSignal): Promise<void> {
    const { kind, logger, observer, clock, random } = this.#options;
    this.#failures++;
    const code = error instanceof ApiError ? error.code : 'BROKEN';
    observer?.failed(kind.plural, code);
    // An expired watch or a restarted API server is normal.
    const level = this.#failures >= 3 && code !== 'GONE' ? 'warn' : 'debug';
    logger[level](`cannot watch ${kind.plural}`, { failures: this.#failures, error });
    if (code !== 'GONE') this.#lastError = errorMessage(error);
    const asked = error instanceof ApiError ? (error.retryAfterMillis ?? 0) : 0;
    const wait = Math.max(Math.min(asked, 60_000), backoffMillis(this.#backoff, this.#failures, random()));
    await delay(clock, wait, signal).catch(() => undefined);
  }

  #now(): number {
    return this.#options.clock.monotonicMillis();
  }
}
