/**
 * The messages of subscriptions. A request can resume a subscription.
 */
import { RequestReader } from '../../wire/request-reader.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { SubscribeRequest, SubscribeResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import { checkBoolean, checkKeys, checkOptionalWhole, checkSpelling, checkText, invalid } from '../arguments.ts';
import { readFilterMessage, removalsField } from './read-requests.ts';
import type { ReadFilter } from './read-requests.ts';
import { readEvents } from './recorded-event.ts';
import type { RecordedEvent } from './recorded-event.ts';

/**
 * What to subscribe to: one stream, which need not exist yet, or the whole store with an optional
 * filter.
 */
export type SubscriptionTarget =
  | {
      readonly stream: string;
      /**
       * Starts after this revision; `end`: with new events only. Default: the stream's first event.
       */
      readonly after?: number | 'end' | null | undefined;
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
      /**
       * Starts after this position; `end`: with new events only. Default: the store's first event.
       */
      readonly after?: number | 'end' | null | undefined;
    };

/**
 * One message of a subscription. `position`: the last position that the server examined; null when
 * there was none. `store`: the store that positions belong to, or null when the server does not
 * send it. Save it with each position that must survive a restart, and pass both to the next
 * subscription.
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

const TARGET_KEYS = {
  stream: /stream/iu,
  filter: /filter|prefix|regex|pattern|query|type|tag/iu,
  includeSystem: /system/iu,
  after: /after|from|start|since|position|revision|checkpoint/iu,
};

/**
 * Encodes a SubscribeRequest. `store`: the store that the start position belongs to; null for any.
 * Throws InvalidArgumentError.
 */
export function encodeSubscribe(target: SubscriptionTarget, store: StoreIdentity | null): Uint8Array {
  checkSpelling(target, TARGET_KEYS, 'target');
  checkSelection(target);
  // Null is the position that `caught-up` reports for an empty store.
  if (target.after !== 'end') checkOptionalWhole(target.after ?? undefined, 'after');
  return SubscribeRequest.encode({ target: targetMessage(target), store: store ?? undefined }).finish();
}

/**
 * Validates which events a consumer group selects. `others` are the extra keys
 * that the object may have. Throws InvalidArgumentError.
 */
export function checkSource(source: object, others: readonly string[], field: string): void {
  checkKeys(source, ['stream', 'filter', 'includeSystem', ...others], field);
  checkSelection(source);
}

function checkSelection(source: object): void {
  if ('includeSystem' in source) checkBoolean(source.includeSystem ?? false, 'includeSystem');
  if ('stream' in source && 'filter' in source && source.filter !== undefined && source.filter !== null) {
    throw invalid('filter', 'is set together with stream', 'one of them');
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
