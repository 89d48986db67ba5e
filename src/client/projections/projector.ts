/**
 * One running instance of a projection: waits until no other is active, and then applies events.
 *
 * Invariant: a transaction writes only if the saved claim is the one that this instance saved last.
 * So each event takes effect once, however many instances believe that they are active. Time only
 * decides when another one takes over, and no clocks are compared.
 */
import { randomUUID } from 'node:crypto';
import type { Filter } from '../../domain/query/filter.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { unlessAborted, withAnySignal } from '../../lib/flow/deadline.ts';
import { pause } from '../connection/pause.ts';
import { GraveyarError } from '../errors.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import { oneAtATime } from './database.ts';
import type { Checkpoint, ReadModelDatabase } from './database.ts';

/** A projection whose options are checked and complete. */
export interface Definition {
  readonly name: string;
  readonly filter: { readonly filter?: Filter };
  readonly database: ReadModelDatabase<unknown>;
  readonly reset: (tx: unknown) => unknown;
  readonly apply: (event: RecordedEvent, tx: unknown) => unknown;
  readonly batchSize: number;
  readonly takeOverMillis: number;
}

/** The checkpoint of an empty read model. */
export const BEGINNING: Checkpoint = { position: null, store: null, claim: null };
/** How often within `takeOverMillis` the active instance shows that it lives, and others look. */
const BEATS = 5;
const LOST = new Error('another instance has taken over, or the read model is being rebuilt');

export class Projector {
  readonly #parts: ClientParts;
  readonly #definition: Definition;
  readonly #inTurn = oneAtATime();
  /** What this instance has saved last. */
  #own = BEGINNING;

  constructor(parts: ClientParts, definition: Definition) {
    this.#parts = parts;
    this.#definition = definition;
  }

  /** See `Projection.run`. */
  async run(signal: AbortSignal): Promise<void> {
    const isEnd = (error: unknown): boolean => error === LOST || (signal.aborted && error === signal.reason);
    const unlessEnd = (error: unknown): void => {
      if (!isEnd(error)) throw error;
    };
    try {
      while (!signal.aborted)
        await this.#claim(signal)
          .then(() => this.#project(signal))
          .catch(unlessEnd);
    } finally {
      // If this fails, others take over after their time.
      if (this.#own.claim !== null) await this.#commit(() => ({ claim: null })).catch(() => undefined);
    }
  }

  /** Resolves when this instance is the active one. */
  async #claim(signal: AbortSignal): Promise<void> {
    const { name, database, reset, takeOverMillis } = this.#definition;
    const { clock } = this.#parts;
    let seen = { claim: '', since: 0 };
    this.#own = BEGINNING;
    for (let looks = 0; ; looks += 1) {
      if (looks > 0) await pause(clock, takeOverMillis / BEATS, signal);
      const claim = (await unlessAborted(signal, () => database.checkpoint(name)))?.claim ?? null;
      if (claim !== null && claim !== seen.claim) seen = { claim, since: clock.monotonicMillis() };
      if (claim !== null && clock.monotonicMillis() - seen.since < takeOverMillis) continue;
      const taken: Checkpoint[] = [];
      await database.transaction(name, async (saved, tx) => {
        if ((saved?.claim ?? null) !== claim) return null;
        if (saved === null) await reset(tx);
        return (taken[0] = { ...(saved ?? BEGINNING), claim: randomUUID() });
      });
      this.#own = taken[0] ?? BEGINNING;
      if (this.#own.claim !== null) return;
    }
  }

  /** Ends once nothing of it runs. Rejects with {@link LOST} or a failure, also after a stop. */
  async #project(stop: AbortSignal): Promise<void> {
    const failed = new AbortController();
    const fail = (error: unknown): void => {
      if (!stop.aborted || error !== stop.reason) failed.abort(error);
    };
    await withAnySignal([stop, failed.signal], (signal) =>
      Promise.all([this.#follow(signal).catch(fail), this.#beat(signal).catch(fail)]),
    );
    failed.signal.throwIfAborted();
  }

  async #beat(signal: AbortSignal): Promise<never> {
    for (;;) {
      const before = this.#own;
      await pause(this.#parts.clock, this.#definition.takeOverMillis / BEATS, signal);
      if (this.#own === before) await this.#commit(() => ({}));
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { filter, batchSize } = this.#definition;
    const { position: after, store: saved } = this.#own;
    const options = saved === null ? { signal } : { signal, store: JSON.parse(saved) as StoreIdentity };
    const subscription = this.#parts.client.subscribe({ ...filter, after }, options);
    for await (const message of subscription.messages()) {
      if (message.kind === 'confirmed') continue;
      const store = subscription.store && JSON.stringify(subscription.store);
      if (message.kind !== 'events') {
        const { position } = message;
        if ((position ?? -1) > (this.#own.position ?? -1)) await this.#commit(() => ({ position, store }));
        continue;
      }
      for (let first = 0; first < message.events.length; first += batchSize) {
        signal.throwIfAborted();
        const batch = message.events.slice(first, first + batchSize);
        await this.#commit(async (tx) => {
          for (const event of batch) await this.#apply(event, tx);
          return { position: batch.at(-1)?.position ?? null, store };
        });
      }
    }
  }

  async #apply(event: RecordedEvent, tx: unknown): Promise<void> {
    const { name, apply } = this.#definition;
    try {
      await this.#parts.traces.handle(event, () => apply(event, tx), name);
    } catch (cause) {
      const place = `event ${event.revision} of ${JSON.stringify(event.streamId)} (position ${event.position})`;
      const message = `the projection ${JSON.stringify(name)} failed at ${place}: ${errorMessage(cause)}`;
      throw new GraveyarError('PROJECTION_FAILED', message, false, { cause });
    }
  }

  /** Runs `work` in a transaction, and saves what it changes of the checkpoint. */
  #commit(work: (tx: unknown) => Partial<Checkpoint> | Promise<Partial<Checkpoint>>): Promise<void> {
    return this.#inTurn(async () => {
      const { name, database } = this.#definition;
      const next: Checkpoint[] = [];
      await database.transaction(name, async (saved, tx) => {
        if (saved?.claim !== this.#own.claim) return null;
        return (next[0] = { ...this.#own, claim: randomUUID(), ...(await work(tx)) });
      });
      if (next[0] === undefined) throw LOST;
      this.#own = next[0];
    });
  }
}
