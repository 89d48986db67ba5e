/**
 * One running instance of a read model. It stands by until it has the claim, and then follows the
 * store. After an outage or the loss of the claim, it begins again from the saved checkpoint, so it
 * need not know whether its last commit succeeded.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { withAnySignal } from '../../lib/flow/deadline.ts';
import { pause } from '../connection/pause.ts';
import { Batches } from './batches.ts';
import { describeFailure, skipsOf, storeOf, storeText, withFailure } from './checkpoint.ts';
import { ReadModelClaim, LOST, Outage } from './claim.ts';
import type { ReadModelParts } from './claim.ts';
import type { Checkpoint } from './database.ts';
import type { ReadModelDefinition } from './definition.ts';
import { Expiry } from './expiry.ts';

const RETRY_MILLIS = { first: 100, longest: 5_000 };

export class Instance {
  readonly #parts: ReadModelParts;
  readonly #definition: ReadModelDefinition;
  readonly #claim: ReadModelClaim;
  readonly #batches: Batches;
  readonly #backoff = new Backoff(RETRY_MILLIS);
  #store: StoreIdentity | null = null;

  constructor(parts: ReadModelParts, definition: ReadModelDefinition) {
    this.#parts = parts;
    this.#definition = definition;
    this.#claim = new ReadModelClaim(parts, definition);
    this.#batches = new Batches(parts, definition, this.#claim);
  }

  /** See `ReadModel.run`. */
  async run(signal: AbortSignal): Promise<void> {
    let failure: string | undefined;
    try {
      while (!signal.aborted) await this.#attempt(signal);
    } catch (error) {
      if (signal.aborted && error === signal.reason) return;
      failure = describeFailure(error, this.#definition);
      throw error;
    } finally {
      // A read model that fails at its first event has not saved its store yet.
      const first = failure === undefined ? null : this.#store;
      await this.#claim.release((saved) =>
        withFailure(saved.store ?? storeText(first, this.#definition, skipsOf(saved)), failure),
      );
    }
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    try {
      await this.#runClaimed(await this.#claim.take(signal), signal);
    } catch (error) {
      if (!(error instanceof Outage)) throw error;
      this.#parts.counts.outages += 1;
      this.#parts.warn(`${this.#definition.title} will try again, because ${error.message}`);
      await pause(this.#parts.clock, this.#backoff.next(), signal);
    }
  }

  /**
   * Settles only when all the work that it has started has ended. Rejects with a failure, even
   * after a stop.
   */
  async #runClaimed(start: Checkpoint, stop: AbortSignal): Promise<void> {
    const failed = new AbortController();
    const errors: unknown[] = [];
    const fail = (error: unknown): void => {
      if (stop.aborted && error === stop.reason) return;
      errors.push(error);
      failed.abort(error);
    };
    const expiry = new Expiry(this.#parts, this.#definition, this.#claim);
    await withAnySignal([stop, failed.signal], (signal) =>
      Promise.all([
        this.#follow(start, signal).catch(fail),
        this.#claim.keep(signal).catch(fail),
        expiry.follow(storeOf(start), signal).catch(fail),
      ]),
    );
    // In memory, a handler's failure also loses the claim, and the renewal may notice that first.
    for (const error of errors) if (error !== LOST) throw error;
  }

  async #follow(start: Checkpoint, signal: AbortSignal): Promise<void> {
    const { source } = this.#definition;
    this.#batches.beginAt(start.position);
    let reached = start.position ?? -1;
    const subscription = this.#parts.client.subscribe(
      { ...source, after: start.position },
      // A checkpoint without a store gets one with the next commit.
      { signal, store: storeOf(start) ?? 'any' },
    );
    for await (const message of subscription.messages()) {
      if (message.kind === 'confirmed') {
        if (!source.includeRemovals || message.includesRemovals === true) continue;
        // Going on would keep erased data in the read model.
        throw new Outage('the server does not report removals: this SDK needs servers of 0.8.0 or later');
      }
      const { store } = subscription;
      this.#store = store;
      if (message.kind === 'events') {
        await this.#batches.apply(message.events, store, signal);
        reached = message.events.at(-1)?.position ?? reached;
      } else if (message.position !== null && message.position > reached) {
        reached = message.position;
        await this.#claim.commit(
          (_, saved) => ({ position: message.position, store: storeText(store, this.#definition, skipsOf(saved)) }),
          signal,
        );
      }
      this.#backoff.reset();
    }
  }
}
