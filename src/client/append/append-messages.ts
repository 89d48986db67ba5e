/**
 * Puts the appends that are ready to be sent into as few messages as possible. They never wait for
 * more.
 */
import { encodeAppends } from '../../wire/append-lists.ts';
import type { ListedAppend } from '../../wire/append-lists.ts';

/** The server may pause after this many appends of a message. */
const MESSAGE_APPENDS_MAX = 256;
/**
 * A message gets no further append beyond this size. Servers read messages of less than 64 KiB at
 * once. A larger append has a message of its own.
 */
export const MESSAGE_BYTES_MAX = 60 * 1024;

/** The messages, in order. */
export function* messagesOf(appends: Iterable<ListedAppend>): Generator<Buffer, void, undefined> {
  let list: ListedAppend[] = [];
  let bytes = 0;
  for (const append of appends) {
    bytes += append.append.length;
    if (list.length === MESSAGE_APPENDS_MAX || (bytes > MESSAGE_BYTES_MAX && list.length > 0)) {
      yield encodeAppends(list);
      list = [];
      bytes = append.append.length;
    }
    list.push(append);
  }
  if (list.length > 0) yield encodeAppends(list);
}
