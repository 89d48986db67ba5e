/**
 * Decodes subscribe requests, and encodes the messages of subscriptions. Events are sent as their
 * stored bytes.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { validateStreamId } from '../../domain/validate/validate-text.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { TurnMemo } from '../../lib/collections/turn-memo.ts';
import { varintLength, writeVarint } from '../../lib/varint.ts';
import type { SubscriptionMessage, SubscriptionStart, SubscriptionTarget } from '../../pipeline/event-pipeline.ts';
import { toReadFilter } from './search-request.ts';
import { toStoreIdentity } from './store-identity.ts';
import { SubscribeRequest, SubscribeResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { PREFIX_BYTES } from '../../wire/message-prefix.ts';

const beginning: SubscriptionStart = { kind: 'beginning' };
const end: SubscriptionStart = { kind: 'end' };

/** Reads a SubscribeRequest message. Throws INVALID_ARGUMENT. */
export function readSubscribeRequest(message: Uint8Array): SubscriptionTarget {
  const request = decodeRequest(SubscribeRequest, message);
  const { target, anyStore = false } = request;
  const store = toStoreIdentity(request.store, 'store');
  if (anyStore && store !== undefined) throw invalidArgument('any_store', 'is set together with store', 'one of them');
  const needsStore = !anyStore;
  switch (target?.$case) {
    case 'stream': {
      const { streamId, start } = target.stream;
      validateStreamId(streamId, () => 'stream.stream_id');
      return {
        kind: 'stream',
        streamId,
        start: start?.$case === 'afterRevision' ? after(start.afterRevision) : startOf(start),
        store,
        needsStore,
      };
    }
    case 'all': {
      const { filter, start, includeSystem, includeRemovals } = target.all;
      return {
        kind: 'all',
        filter: toReadFilter(filter, 'all.filter'),
        includeSystem,
        includeRemovals,
        start: start?.$case === 'afterPosition' ? after(start.afterPosition) : startOf(start),
        store,
        needsStore,
      };
    }
    case undefined:
      throw invalidArgument('target', 'must be set', 'stream or all');
  }
}

function after(value: number): SubscriptionStart {
  return { kind: 'after', value };
}

function startOf(start: { $case: 'end' } | undefined): SubscriptionStart {
  return start === undefined ? beginning : end;
}

/**
 * The SubscribeResponse message for one message of a subscription, with its gRPC prefix. `identity`
 * is that of the store. Subscribers of the same events may get the same bytes.
 */
export function encodeSubscriptionMessage(message: SubscriptionMessage, identity: StoreIdentity | null): Uint8Array {
  const store = identity ?? undefined;
  switch (message.kind) {
    case 'events':
      return eventsResponses.get(message.batch.wire);
    case 'confirmed':
      return encode({
        $case: 'confirmed',
        confirmed: {
          subscriptionId: message.subscriptionId,
          store,
          nextPosition: message.nextPosition,
          includesRemovals: message.includesRemovals,
        },
      });
    case 'caught-up':
      return encode({ $case: 'caughtUp', caughtUp: { position: message.position ?? undefined, store } });
    case 'fell-behind':
      return encode({ $case: 'fellBehind', fellBehind: { position: message.position ?? undefined, store } });
    case 'checkpoint':
      return encode({ $case: 'checkpoint', checkpoint: { position: message.position, store } });
  }
}

function encode(kind: SubscribeResponse['kind']): Uint8Array {
  return framed([], SubscribeResponse.encode({ kind }).finish());
}

/** Field 2, length-delimited. */
const EVENTS_TAG = 18;

/** For a ReadResponse message, the SubscribeResponse that has it as its field `events`. */
const eventsResponses = new TurnMemo((wire: Uint8Array) => {
  const head = new Uint8Array(1 + varintLength(wire.length));
  head[0] = EVENTS_TAG;
  writeVarint(head, 1, wire.length);
  return framed(head, wire);
});

/** Source: gRPC over HTTP/2, "Length-Prefixed-Message". */
function framed(head: ArrayLike<number>, rest: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + head.length + rest.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(head.length + rest.length, 1);
  bytes.set(head, PREFIX_BYTES);
  bytes.set(rest, PREFIX_BYTES + head.length);
  return bytes;
}
