/**
 * Composes subscriptions: begin (bounded), compile the filter, find the start, then send messages.
 * A message is produced when the consumer asks for it. When the caller aborts, the server stops or
 * this member loses contact with its cluster, all resources are released at once.
 */
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { indexedFilter } from '../../domain/query/search.ts';
import type { StoreError } from '../../domain/errors.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { systemClock } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { noSubscriptionObserver } from '../../runtime/telemetry/subscription-observer.ts';
import type { SubscriptionObserver } from '../../runtime/telemetry/subscription-observer.ts';
import { checkOrigin, checkUnknownOrigin, seenBySubscriber } from '../check-store-identity.ts';
import type { Contact } from '../contact.ts';
import { alwaysInTouch, outOfTouch } from '../contact.ts';
import type { EventPipeline, SubscriptionMessage, SubscriptionTarget } from '../event-pipeline.ts';
import { awaitCatchUp, awaitLinearizable, awaitPositions, awaitRevisions } from '../read/consistency.ts';
import type { ConsistencyParts } from '../read/consistency.ts';
import { Operations } from '../read/operation.ts';
import { skipOlder } from '../search/search-span.ts';
import { Searches } from '../search/searches.ts';
import type { RunningSearch } from '../search/searches.ts';
import { FilterRegistry } from './filter-registry.ts';
import { sharedBatches } from '../read/batch-builder.ts';
import { DeliveryTurns } from './delivery-turns.ts';
import { LiveHub } from './live-hub.ts';
import { LiveMemory } from './live-memory.ts';
import { Subscription } from './subscription.ts';
import { subscriptionSettings } from './subscription-settings.ts';
import type { SubscriptionSettings } from './subscription-settings.ts';

/** Numbers about all subscriptions, for metrics and tests. */
export interface SubscriptionGauges {
  readonly subscribers: number;
  /** Subscriptions that receive live events now. */
  readonly attached: number;
  /** The most appends, and the most bytes, in any live queue. */
  readonly deepestAppends: number;
  readonly deepestBytes: number;
  /** Bytes that all live queues hold together. */
  readonly windowBytesMax: number;
}

/** The subscribe method of {@link EventPipeline}, with the same contract. */
export interface Subscriptions extends Pick<EventPipeline, 'subscribe'> {
  /** Visits every subscription. */
  gauges(): SubscriptionGauges;
  /** Ends all subscriptions, and every later one, with NOT_SERVING. */
  stop(): void;
}

export interface SubscriptionOptions {
  readonly settings?: Partial<SubscriptionSettings>;
  readonly clock?: Clock;
  /** Default: always in touch. */
  readonly contact?: Contact;
  readonly observer?: SubscriptionObserver;
  /** Time slices in which long work shares the event loop. Default: slices of their own. */
  readonly slices?: WorkSlices;
  /**
   * The memory for responses, which large live batches wait for. If set, a batch is emptied when
   * the next message is requested: the loops that have passed it on still refer to it, and would
   * keep its whole group in memory. Default: memory is not counted.
   */
  readonly memory?: ByteBudget;
}

/** An open subscription: its filter, and how it ends. */
interface Begun {
  readonly filter: CompiledFilter | null;
  readonly search: RunningSearch | null;
  /**
   * Aborted when the caller goes away, the server stops, or this member loses contact with its
   * cluster.
   */
  readonly signal: AbortSignal;
  readonly close: () => void;
}

/**
 * Makes subscriptions over `store`, which the caller owns. Listens to the store until `stop`.
 * Missing settings get the defaults of `subscription-settings.ts`; each must be at least 1.
 */
export function createSubscriptions(store: StoreReads, options: SubscriptionOptions = {}): Subscriptions {
  const { clock = systemClock, contact = alwaysInTouch, observer = noSubscriptionObserver } = options;
  const settings = subscriptionSettings(options.settings ?? {});
  const slices = options.slices ?? new WorkSlices(clock);
  const hub = new LiveHub(store, settings, clock, observer);
  const memory = options.memory === undefined ? null : new LiveMemory(options.memory, clock);
  const batches = sharedBatches();
  const deliveries = new DeliveryTurns();
  const context = { store, hub, settings, observer, slices, memory, batches, deliveries };
  const parts = { store, clock, contact, waitMillis: settings.endWaitMillis };
  const operations = new Operations('subscriptions', settings.subscriptionsMax);
  const filters = new FilterRegistry(settings.regexInstructionsMax);
  const searches = new Searches(store, clock, slices);
  let begun = 0;
  const stopLooking = contact.onChange(() => {
    if (contact.state === 'lost') operations.endAll(cutOff(contact));
  });

  /**
   * Begins a subscription. `close` releases what it uses, and so does the abort of its signal.
   * Calling `close` again does nothing.
   */
  function begin(target: SubscriptionTarget, signal: AbortSignal): Begun {
    const operation = operations.begin(signal);
    let filter: CompiledFilter | null = null;
    let search: RunningSearch | null = null;
    try {
      const wanted = target.kind === 'all' ? target.filter : null;
      if (wanted?.kind === 'search') search = searches.begin(wanted, operation.signal);
      const routed = wanted?.kind === 'search' ? indexedFilter(wanted) : wanted;
      if (routed !== null) filter = filters.acquire(routed, signal);
    } catch (error) {
      search?.end();
      operation.end();
      throw error;
    }
    let open = true;
    const close = (): void => {
      if (!open) return;
      open = false;
      if (filter !== null) filters.release(filter);
      search?.end();
      operation.end();
      observer.subscribers(operations.active);
    };
    operation.signal.addEventListener('abort', close, { once: true });
    observer.subscribers(operations.active);
    return { filter, search, signal: operation.signal, close };
  }

  async function* subscribe(
    target: SubscriptionTarget,
    caller: AbortSignal,
  ): AsyncGenerator<SubscriptionMessage, never, undefined> {
    if (contact.state === 'lost') throw cutOff(contact);
    const { filter, search, signal, close } = begin(target, caller);
    let end: (() => void) | null = null;
    try {
      // Thousands of subscriptions may begin at once.
      if (slices.over) await slices.next();
      if (target.store !== undefined) await checkOrigin(parts, target.store, seenBySubscriber(target), signal);
      else if (target.needsStore === true) await checkUnknownOrigin(parts, seenBySubscriber(target), signal);
      await awaitStart(parts, target, signal);
      const narrowed = search === null ? target : await skipOlder(store, target);
      signal.throwIfAborted();
      const subscription = new Subscription(context, `subscription-${++begun}`, narrowed, filter, search);
      end = endWith(subscription, signal);
      for (;;) yield await subscription.next();
    } finally {
      end?.();
      close();
    }
  }

  return {
    subscribe,
    gauges: () => gauges(hub, operations.active),
    stop: () => {
      stopLooking();
      operations.stop();
      hub.stop();
    },
  };
}

/** Resolves when this member has reached the start of the subscription. */
async function awaitStart(parts: ConsistencyParts, target: SubscriptionTarget, signal: AbortSignal): Promise<void> {
  const { start } = target;
  if (!parts.store.caughtUp) await awaitCatchUp(parts, signal);
  // From the end, events acknowledged before the request must not be delivered, even if this member
  // applies them later.
  if (start.kind === 'end' || target.linearizable === true) {
    await awaitLinearizable(parts, 'the newest acknowledged state', signal);
  }
  if (start.kind !== 'after') return;
  if (target.kind === 'all') await awaitPositions(parts, start.value + 1, start.value, signal);
  else if (start.value > 0 || target.awaitsFirstEvent !== true)
    await awaitRevisions(parts, target.streamId, start.value + 1, start.value, signal);
}

/** Ends the subscription when `signal` is aborted. Returns a function that ends it earlier. */
function endWith(subscription: Subscription, signal: AbortSignal): () => void {
  const end = (): void => {
    const reason: unknown = signal.reason;
    subscription.end(reason instanceof Error ? reason : new Error('the subscription was ended', { cause: reason }));
  };
  signal.addEventListener('abort', end, { once: true });
  return end;
}

/** A subscriber of this member would get no events, and could not tell that there are new ones. */
function cutOff(contact: Contact): StoreError {
  return outOfTouch(contact, 'it receives no new events');
}

function gauges(hub: LiveHub, subscribers: number): SubscriptionGauges {
  let deepestAppends = 0;
  let deepestBytes = 0;
  for (const consumer of hub.consumers()) {
    deepestAppends = Math.max(deepestAppends, consumer.queuedAppends);
    deepestBytes = Math.max(deepestBytes, consumer.queuedBytes);
  }
  return { subscribers, attached: hub.attached, deepestAppends, deepestBytes, windowBytesMax: hub.windowBytesMax };
}
