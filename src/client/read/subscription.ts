/**
 * Subscriptions that resume by themselves when a member fails, without gap or duplicate.
 *
 * Invariant: `#target` always starts after what the consumer has received.
 *
 * The server's part of the guarantee is in src/pipeline/subscribe/subscription.ts.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { backoffMillis } from '../../lib/flow/backoff.ts';
import { randomFraction } from '../../lib/random.ts';
import { checkOptions } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import { OverloadedError } from '../errors.ts';
import { pause } from '../connection/pause.ts';
import type { RecordedEvent } from './recorded-event.ts';
import { requestedPause } from '../connection/retries.ts';
import { checkStart, decodeSubscriptionMessage, encodeSubscribe } from './subscription-requests.ts';
import type {
  Origin,
  SubscriptionCheckpoint,
  SubscriptionMessage,
  SubscriptionTarget,
} from './subscription-requests.ts';
import { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';

/**
 * Multiplies the longest pause while the server is overloaded. A subscription may have to wait
 * until another one ends, and thousands that keep asking would take the server's time.
 */
const OVERLOADED_FACTOR = 10;
/** After this many attempts in a row, a refusal is no longer a short peak. */
const WARNING_ATTEMPTS = 6;

/** Options of a subscription. */
export interface SubscribeOptions {
  /** Aborting it ends the subscription: the iteration rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /**
   * The store in which a number in `after` was recorded. With another store, the subscription ends
   * with StoreChangedError, unless that was restored or forked from it behind `after`. With `any`,
   * the subscription can skip events after a restore.
   */
  readonly store?: StoreIdentity | 'any' | null | undefined;
}

/** Finds the revision of a stream's last event at or before a position; null when there is none. */
export type RevisionAt = (
  streamId: string,
  position: number,
  signal: AbortSignal | undefined,
) => Promise<number | null>;

/** A subscription. Iterate it once, by events or by messages; ending the iteration ends it. */
export class Subscription implements AsyncIterable<RecordedEvent> {
  readonly #caller: RpcCaller;
  readonly #warn: (message: string) => void;
  readonly #revisionAt: RevisionAt;
  readonly #options: SubscribeOptions;
  #target: SubscriptionTarget;
  /**
   * The store that confirmed the subscription last; null before it is known. It resumes only there,
   * or in a descendant that has all that the consumer received.
   */
  #store: Origin;
  /** The position or revision up to which the consumer has got all events. */
  #reached: number | null = null;
  /** The position in the last message that had one; undefined before the first. */
  #position: number | null | undefined = undefined;

  constructor(
    caller: RpcCaller,
    warn: (message: string) => void,
    target: SubscriptionTarget,
    revisionAt: RevisionAt,
    options: SubscribeOptions,
  ) {
    this.#caller = caller;
    this.#warn = warn;
    this.#target = target;
    this.#revisionAt = revisionAt;
    this.#options = options;
    // Invalid options are reported when iteration starts.
    this.#store = (options as SubscribeOptions | null)?.store ?? null;
  }

  /** The store that the events belong to; null before the first answer. */
  get store(): StoreIdentity | null {
    return this.#store === 'any' ? null : this.#store;
  }

  /**
   * Covers the event or the message that the loop has now, so save it after you have handled that.
   * It is null while the subscription knows no place.
   */
  checkpoint(): SubscriptionCheckpoint | null {
    const { store } = this;
    if (store === null || this.#reached === null) return null;
    return 'stream' in this.#target ? { revision: this.#reached, store } : { position: this.#reached, store };
  }

  /** Yields events only. */
  async *[Symbol.asyncIterator](): AsyncGenerator<RecordedEvent, void, undefined> {
    for await (const message of this.#follow(false)) {
      if (message.kind !== 'events') continue;
      for (const event of message.events) {
        this.#reached = this.#placeOf(event);
        const end = this.#caller.settings.traces.startIteration(event);
        try {
          yield event;
        } finally {
          end?.();
        }
      }
    }
  }

  /** Yields every message of the subscription. */
  messages(): AsyncGenerator<SubscriptionMessage, void, undefined> {
    return this.#follow(true);
  }

  /** `isWhole` says that the consumer gets all events of a message at once. */
  async *#follow(isWhole: boolean): AsyncGenerator<SubscriptionMessage, void, undefined> {
    checkOptions(this.#options, ['signal', 'store']);
    const { signal } = this.#options;
    const options = signal === undefined ? {} : { signal };
    ({ target: this.#target, store: this.#store } = checkStart(this.#target, this.#store));
    this.#reached = this.#after;
    const { clock, backoff: usual } = this.#caller.settings;
    const overloaded = { ...usual, longest: usual.longest * OVERLOADED_FACTOR };
    for (let failures = 1; ; failures++) {
      let failure: unknown = null;
      try {
        await this.#resolveEnd();
        const request = encodeSubscribe(this.#target, this.#store);
        for await (const bytes of this.#caller.stream(EventStoreService.subscribe.path, request, options)) {
          const message = decodeSubscriptionMessage(bytes);
          if (message === null) continue;
          if (message.kind === 'confirmed') this.#store = message.store ?? this.#store;
          this.#advance(message);
          if (isWhole || message.kind !== 'events') this.#reached = this.#after;
          yield message;
          // An overloaded server may confirm a subscription and then fail it.
          if (message.kind !== 'confirmed') failures = 1;
        }
      } catch (error) {
        if (!this.#caller.mayTryAgain(error)) throw error;
        failure = error;
      }
      if (failure instanceof OverloadedError && failures >= WARNING_ATTEMPTS) {
        this.#warn(`a subscription gets no events, because the server keeps refusing it: ${failure.message}`);
      }
      const millis = backoffMillis(failure instanceof OverloadedError ? overloaded : usual, failures, randomFraction());
      await pause(clock, Math.max(requestedPause(failure), millis), signal);
    }
  }

  get #after(): number | null {
    return typeof this.#target.after === 'number' ? this.#target.after : null;
  }

  #placeOf({ revision, position }: RecordedEvent): number {
    return 'stream' in this.#target ? revision : position;
  }

  #advance(message: SubscriptionMessage): void {
    if (message.kind === 'confirmed') {
      const { nextPosition } = message;
      if (nextPosition !== null) this.#position ??= nextPosition === 0 ? null : nextPosition - 1;
      return;
    }
    if (message.kind === 'events') {
      const last = message.events.at(-1);
      if (last === undefined) return;
      this.#target = { ...this.#target, after: this.#placeOf(last) };
      return;
    }
    this.#position = message.position;
    if ('stream' in this.#target || message.position === null) return;
    this.#target = { ...this.#target, after: message.position };
  }

  /**
   * Replaces the start `end` after an interruption: "new events" refers to the time when the
   * subscription began, so it resumes from the position of that time.
   */
  async #resolveEnd(): Promise<void> {
    const target = this.#target;
    if (target.after !== 'end' || this.#position === undefined) return;
    const position = this.#position;
    let after = position;
    if ('stream' in target && position !== null)
      after = await this.#revisionAt(target.stream, position, this.#options.signal);
    this.#target = startingAfter(target, after);
  }
}

function startingAfter(target: SubscriptionTarget, after: number | null): SubscriptionTarget {
  if (after !== null) return { ...target, after };
  return Object.fromEntries(Object.entries(target).filter(([name]) => name !== 'after'));
}
