/**
 * The messages of subscriptions. A request can resume a subscription.
 */
import { RequestReader } from '../../wire/request-reader.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { SubscribeRequest, SubscribeResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import { asNumber, checkBoolean, checkKeys, checkObject, checkText, checkWhole, invalid } from '../arguments.ts';
import { checkStore, readFilterMessage, removalsField } from './read-requests.ts';
import type { ReadFilter } from './read-requests.ts';
import { readEvents } from './recorded-event.ts';
import type { RecordedEvent } from './recorded-event.ts';

/** How far a subscription has come. It is plain JSON. Save it whole, and pass it as `after`. */
export type SubscriptionCheckpoint =
  | { readonly position: number; readonly store: StoreIdentity }
  | { readonly revision: number; readonly store: StoreIdentity };

/**
 * Starts after a checkpoint; `end`: with new events only. A bare position, or revision of a stream,
 * needs the option `store`. Default: the first event.
 */
type After = SubscriptionCheckpoint | number | 'end' | null | undefined;

/**
 * What to subscribe to: one stream, which need not exist yet, or the whole store with an optional
 * filter.
 */
export type SubscriptionTarget =
  | {
      readonly stream: string;
      readonly after?: After;
    }
  | {
      readonly filter?: ReadFilter;
      /** Also returns events of system streams, such as `$users`. Default: false. */
      readonly includeSystem?: boolean;
      /**
       * Also returns a `$removal` notice for each deletion, truncation and erasure. A notice has
       * the id of the affected stream and an empty `id`. Ignore its revision.
       */
      readonly includeRemovals?: boolean;
      readonly after?: After;
    };

/**
 * One message of a subscription. `position`: the last position that the server examined; null when
 * there was none. `store`: the store that positions belong to, or null when the server does not
 * send it.
 */
export type SubscriptionMessage =
  /** The subscription is established. Repeated each time it resumes. */
  | {
      readonly kind: 'confirmed';
      readonly subscriptionId: string;
      readonly store: StoreIdentity | null;
      /** The first position that the server examines; null when it does not send it. */
      readonly nextPosition: number | null;
      /** Set if the subscription has `includeRemovals`. */
      readonly includesRemovals?: true;
    }
  /** One or more events, in order. */
  | { readonly kind: 'events'; readonly events: readonly RecordedEvent[] }
  /** All existing events were delivered; live events follow. */
  | { readonly kind: 'caught-up'; readonly position: number | null; readonly store: StoreIdentity | null }
  /**
   * The consumer was too slow for live events. The server reads from disk until the next caught-up.
   */
  | { readonly kind: 'fell-behind'; readonly position: number | null; readonly store: StoreIdentity | null }
  /**
   * The server examined all events up to this position, matching or not. The subscription can
   * resume after it. While no event matches, it comes every 10 s or every 65,536 positions.
   */
  | { readonly kind: 'checkpoint'; readonly position: number; readonly store: StoreIdentity | null };

/** The store that a start belongs to. Null: the start needs none. */
export type Origin = StoreIdentity | 'any' | null;

/**
 * Validates a target, and splits a checkpoint into its number and its store. A number without a
 * store is refused on every server, so that a program fails at once, and not after a restore.
 */
export function checkStart(target: SubscriptionTarget, given: Origin): { target: SubscriptionTarget; store: Origin } {
  checkKeys(target, ['stream', 'filter', 'includeSystem', 'includeRemovals', 'after'], 'target');
  checkSource(target);
  const store = given === 'any' ? given : (checkStore(given) ?? null);
  const { after } = target;
  // Null is the position that `caught-up` reports for an empty store.
  if (after === undefined || after === null || after === 'end') return { target, store };
  if (typeof after !== 'object') {
    checkWhole(after, 'after');
    if (store !== null) return { target, store };
    const rule =
      "the identity of the store from which the position in the option after comes, or 'any'; or pass a subscription's checkpoint as the option after";
    throw invalid('store', 'is missing, so the subscription could skip events after a restore', rule);
  }
  if (store !== null) throw invalid('store', 'is set together with a checkpoint', 'one of them');
  checkKeys(after, ['position', 'revision', 'store'], 'after');
  checkObject(after.store, 'after.store');
  const key = 'stream' in target ? 'revision' : 'position';
  const place = checkWhole(asNumber<unknown>(Reflect.get(after, key)), `after.${key}`);
  return { target: { ...target, after: place }, store: checkStore(after.store) ?? null };
}

/** Encodes what {@link checkStart} has returned. Throws InvalidArgumentError. */
export function encodeSubscribe(target: SubscriptionTarget, store: Origin): Uint8Array {
  const origin = store === 'any' ? { store: undefined, anyStore: true } : { store: store ?? undefined };
  return SubscribeRequest.encode({ target: targetMessage(target), ...origin }).finish();
}

/** Validates what a subscription or a consumer group selects. Throws InvalidArgumentError. */
export function checkSource(source: object): void {
  if ('includeSystem' in source) checkBoolean(source.includeSystem ?? false, 'includeSystem');
  if (!('stream' in source)) return;
  for (const key of ['filter', 'includeSystem', 'includeRemovals']) {
    if ((Reflect.get(source, key) ?? false) !== false) throw invalid(key, 'is set together with stream', 'one of them');
  }
}

function targetMessage(target: SubscriptionTarget): SubscribeRequest['target'] {
  const { after } = target;
  const end = after === 'end' ? ({ $case: 'end', end: {} } as const) : undefined;
  if ('stream' in target) {
    const start = typeof after === 'number' ? ({ $case: 'afterRevision', afterRevision: after } as const) : end;
    return { $case: 'stream', stream: { streamId: checkText(target.stream, 'stream'), start } };
  }
  const start = typeof after === 'number' ? ({ $case: 'afterPosition', afterPosition: after } as const) : end;
  return {
    $case: 'all',
    all: {
      filter: readFilterMessage(target.filter),
      includeSystem: target.includeSystem ?? false,
      includeRemovals: removalsField(target),
      start,
    },
  };
}

/** Field 2, length-delimited: the events of a SubscribeResponse. */
const EVENTS_TAG = 18;

/** Decodes a SubscribeResponse. Null for a message kind of a later protocol version. */
export function decodeSubscriptionMessage(message: Uint8Array): SubscriptionMessage | null {
  if (message[0] === EVENTS_TAG) {
    const reader = new RequestReader(message);
    reader.uint32();
    return { kind: 'events', events: readEvents(reader, reader.uint32() + reader.pos) };
  }
  const { kind } = SubscribeResponse.decode(message);
  switch (kind?.$case) {
    case 'confirmed':
      return {
        kind: 'confirmed',
        subscriptionId: kind.confirmed.subscriptionId,
        store: kind.confirmed.store ?? null,
        nextPosition: kind.confirmed.nextPosition ?? null,
        ...(kind.confirmed.includesRemovals === true ? { includesRemovals: true } : {}),
      };
    case 'caughtUp':
      return { kind: 'caught-up', position: kind.caughtUp.position ?? null, store: kind.caughtUp.store ?? null };
    case 'fellBehind':
      return { kind: 'fell-behind', position: kind.fellBehind.position ?? null, store: kind.fellBehind.store ?? null };
    case 'checkpoint':
      return { kind: 'checkpoint', position: kind.checkpoint.position, store: kind.checkpoint.store ?? null };
    case 'events':
    case undefined:
      return null;
  }
}
