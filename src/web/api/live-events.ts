/**
 * Answers a subscription with Server-Sent Events (HTML Standard, section 9.2). The subscription
 * goes on only when the socket has taken its last message.
 *
 * Invariant: a client that sends the last id it has got as `Last-Event-ID`, to any member, gets
 * every later event once. An id is `place:cluster:lineage`, and the place before all events is -1.
 * A cluster id may be any text, so it is percent-encoded. Release 0.2.0 has sent it as it is.
 */
import { unescape } from 'node:querystring';
import { fromBinary } from '@bufbuild/protobuf';
import type { Message } from '@bufbuild/protobuf';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { SubscribeRequest } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { StoreIdentity } from '../../wire/gen/graveyar/v1/event_store.ts';
import { messageType } from '../json/descriptors.ts';
import { readMessage } from '../json/read-message.ts';
import { writeMessage } from '../json/write-message.ts';
import { LIVE_HEADERS } from '../refusal.ts';
import type { DecodedEvent } from './event-page.ts';
import { lastRevision } from './find-revision.ts';
import { withParameters } from './parameters.ts';
import { joinConditions } from './search-parameters.ts';
import type { ServedRequest } from './served-request.ts';

/** What is used of the kinds of SubscribeResponse. */
interface Kind {
  readonly case: string;
  readonly value: Message & {
    events?: DecodedEvent[];
    store?: StoreIdentity;
    position?: bigint;
    nextPosition?: bigint;
  };
}

/** Proxies close connections that are silent for long. */
const HEARTBEAT_MILLIS = 15_000;
const EVENT_ID = /^(-1|\d{1,15})(?::(.+):([^:]*))?$/s;
/**
 * Each line of an event gets a prefix. With more lines than this, the event's JSON is sent as text.
 */
const LINES_MAX = 65_536;
const RESPONSE = messageType('SubscribeResponse');
const EVENT = messageType('RecordedEvent');

/** Rejects with the failure that ends the subscription. */
export async function answerLive(served: ServedRequest, clock: Clock): Promise<void> {
  const { response } = served;
  const { request, after } = await subscription(served);
  const isStream = request.target?.$case === 'stream';
  let store = '';
  const idOf = (place: number | bigint | undefined): string => (place === undefined ? '' : `id: ${place}:${store}\n`);
  const textOf = ({ case: name, value }: Kind): string => {
    const write = (event: DecodedEvent): string =>
      `${idOf(isStream ? event.revision : event.position)}data: ${eventLines(event, served)}\n\n`;
    if (value.events !== undefined) return value.events.map(write).join('');
    let place: number | bigint | undefined = name === 'checkpoint' && !isStream ? value.position : undefined;
    if (name === 'confirmed') {
      store = [value.store?.clusterId ?? '', value.store?.lineage ?? ''].map(encodeURIComponent).join(':');
      place = after ?? (value.nextPosition === undefined ? undefined : value.nextPosition - 1n);
    }
    const type = defined(RESPONSE.field[name]?.message, 'a kind of message');
    return `event: ${name}\n${idOf(place)}data: ${writeMessage(type, value, served)}\n\n`;
  };
  let cancel: CancelTimer = () => undefined;
  const beat = (): void => {
    if (!response.writableNeedDrain) response.write(':\n\n');
    cancel = clock.setTimer(HEARTBEAT_MILLIS, beat);
  };
  const receive = (message: Uint8Array, flushed: () => void): void => {
    if (served.request.method === 'HEAD') {
      if (!response.headersSent) response.writeHead(200, LIVE_HEADERS).end();
      return;
    }
    if (!response.headersSent) {
      response.writeHead(200, LIVE_HEADERS);
      served.keepOpen();
      cancel = clock.setTimer(HEARTBEAT_MILLIS, beat);
    }
    response.write(textOf((fromBinary(RESPONSE, message) as Message & { kind: Kind }).kind), flushed);
  };
  try {
    await served.call(served.route.method, { send: () => SubscribeRequest.encode(request).finish(), receive });
  } finally {
    cancel();
  }
}

function eventLines(event: DecodedEvent, served: ServedRequest): string {
  const json = writeMessage(EVENT, event, served);
  if (!json.includes('\n')) return json;
  const lines = json.split('\n', LINES_MAX + 1);
  return lines.length > LINES_MAX
    ? writeMessage(EVENT, event, { ...served, payloads: 'text' })
    : lines.join('\ndata: ');
}

/**
 * Returns the request, and the place after which it starts. The place is undefined for a start at
 * the end of all events.
 */
async function subscription(served: ServedRequest): Promise<{ request: SubscribeRequest; after: number | undefined }> {
  const input = withParameters(served.route, served.parameters);
  if (!input.has('stream') && !input.has('all')) input.set('all', new Map());
  joinConditions(input.get('all'));
  const request = SubscribeRequest.decode(readMessage(messageType('SubscribeRequest'), input).bytes);
  const target = defined(request.target, 'a target');
  let after = resumption(served, request);
  if (target.$case === 'stream') {
    const { start } = target.stream;
    // The first id needs a revision, which a subscription from the end does not tell.
    // That revision is of the store as it is now.
    if (after === undefined && start?.$case === 'end') request.anyStore = request.store === undefined;
    after ??= start?.$case === 'end' ? await lastRevision(served) : (start?.afterRevision ?? -1);
    target.stream.start = after < 0 ? undefined : { $case: 'afterRevision', afterRevision: after };
    return { request, after };
  }
  const { start } = target.all;
  after ??= start?.$case === 'end' ? undefined : (start?.afterPosition ?? -1);
  if (after !== undefined) target.all.start = after < 0 ? undefined : { $case: 'afterPosition', afterPosition: after };
  return { request, after };
}

/** Returns the place in `Last-Event-ID`. Puts its store into the request. */
function resumption({ request: { headers } }: ServedRequest, request: SubscribeRequest): number | undefined {
  const id = Buffer.from(String(headers['last-event-id'] ?? ''), 'latin1').toString();
  if (id === '') return undefined;
  const [, place, clusterId, lineage = ''] = EVENT_ID.exec(id) ?? [];
  if (place === undefined) throw invalidArgument('Last-Event-ID', 'is not an id that this route has sent');
  if (clusterId !== undefined) {
    request.store = { clusterId: unescape(clusterId), lineage: unescape(lineage) };
    // An EventSource repeats its first URL.
    request.anyStore = false;
  }
  return Number(place);
}
