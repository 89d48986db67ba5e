/**
 * Answers reads with one page of events, which is bounded in number and in bytes. Events are sent
 * as they are read, at the pace of the client. A read that fails after its first event ends its
 * page early, so the client meets the error when it asks for the next one.
 */
import { fromBinary } from '@bufbuild/protobuf';
import type { Message } from '@bufbuild/protobuf';
import { MiB } from '../../lib/sizes.ts';
import { messageType, methodAt } from '../json/descriptors.ts';
import { readMessage } from '../json/read-message.ts';
import { readInteger } from '../json/scalars.ts';
import { writeMessage } from '../json/write-message.ts';
import { JSON_HEADERS, sendJson } from '../refusal.ts';
import { PAGE_EVENTS, withParameters } from './parameters.ts';
import type { ServedRequest } from './served-request.ts';

/** A RecordedEvent. */
export type StoredEvent = Message & Readonly<Record<'revision' | 'position', bigint>>;

/** A page ends with the event that takes its text beyond this length. */
const PAGE_LENGTH_MAX = 8 * MiB;
const READ_RESPONSE = messageType('ReadResponse');
const EVENT = messageType('RecordedEvent');

/** Answers with `{"events":[…],"next":…}`. Rejects if the read fails before its first event. */
export async function answerPage(served: ServedRequest): Promise<void> {
  const { route, parameters, response } = served;
  const { minimum, maximum } = PAGE_EVENTS;
  const limit = readInteger(parameters.get('limit') ?? PAGE_EVENTS.default, 'limit', minimum, maximum);
  const step = parameters.get('direction')?.values[0] === 'backwards' ? -1 : 1;
  const place = parameters.has('streamId') ? 'revision' : 'position';
  const page = { count: 0, length: 0, next: -1, hasMore: false };
  // One more event tells whether there is another page.
  const input = withParameters(route, parameters).set('limit', limit + 1);
  const receive = (message: Uint8Array, flushed: () => void): void => {
    let text = '';
    for (const event of (fromBinary(READ_RESPONSE, message) as Message & { events: StoredEvent[] }).events) {
      page.hasMore = page.count === limit || page.length + text.length > PAGE_LENGTH_MAX;
      if (page.hasMore) break;
      text += (page.count++ === 0 ? '{"events":[\n' : ',\n') + writeMessage(EVENT, event, served);
      page.next = Number(event[place]) + step;
    }
    page.length += text.length;
    if (page.count > 0 && !response.headersSent) response.writeHead(200, JSON_HEADERS);
    if (text === '') flushed();
    else response.write(text, flushed);
    if (page.hasMore && page.count < limit) served.finish();
  };
  try {
    await served.call(route.method, { send: () => readMessage(methodAt(route.method).input, input).bytes, receive });
  } catch (error) {
    if (page.count === 0) throw error;
    page.hasMore = true;
  }
  if (page.count === 0) sendJson(response, '{"events":[]}');
  else response.end(page.hasMore && page.next >= 0 ? `\n],"next":${page.next}}\n` : '\n]}\n');
}
