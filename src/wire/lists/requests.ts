/**
 * The requests of a call that carries many: puts those that are ready into as few messages as
 * possible. They never wait for more. AppendSessionRequest and LoadRequest (event_store.proto) have
 * the same field numbers; a test compares the results with the generated code.
 */
import { fieldLength, writeField, writeHead } from '../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../lib/varint.ts';

/** Tag bytes (field number << 3 | wire type) of the list, and of its items. */
export const LIST = { items: 0x1a, correlationId: 0x08, request: 0x12, otherRequest: 0x22 } as const;

export interface ListedRequest {
  readonly correlationId: number;
  /** The serialized request. */
  readonly request: Uint8Array;
  /** The field of the list item that carries the request. The default is `request`. */
  readonly tag?: number;
}

/** The server may pause after this many appends of a message, and takes no more loads in one. */
export const LIST_ITEMS_MAX = 256;
/**
 * A message gets no further request beyond this size. Servers read messages of less than 64 KiB at
 * once. A larger request has a message of its own.
 */
export const MESSAGE_BYTES_MAX = 60 * 1024;

/** The messages, in order. */
export function* messagesOf(requests: Iterable<ListedRequest>): Generator<Buffer, void, undefined> {
  let list: ListedRequest[] = [];
  let bytes = 0;
  for (const item of requests) {
    bytes += item.request.length;
    if (list.length === LIST_ITEMS_MAX || (bytes > MESSAGE_BYTES_MAX && list.length > 0)) {
      yield encodeList(list);
      list = [];
      bytes = item.request.length;
    }
    list.push(item);
  }
  if (list.length > 0) yield encodeList(list);
}

/** Returns the message with these items, in a buffer of its own. */
export function encodeList(items: readonly ListedRequest[]): Buffer {
  let length = 0;
  for (const item of items) length += fieldLength(itemLength(item));
  const target = Buffer.allocUnsafe(length);
  let at = 0;
  for (const item of items) at = writeItem(target, writeHead(target, at, LIST.items, itemLength(item)), item);
  return target;
}

function writeItem(target: Buffer, start: number, { correlationId, request, tag }: ListedRequest): number {
  const at = writeHead(target, start, LIST.correlationId, correlationId);
  return writeField(target, at, tag ?? LIST.request, request);
}

function itemLength({ correlationId, request }: ListedRequest): number {
  return 1 + varintLength(correlationId) + fieldLength(request.length);
}
