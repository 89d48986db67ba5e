/**
 * Lets a worker validate the appends of a message, so that the main thread need not. The worker
 * uses {@link MESSAGE_CHECKS}, and the main thread marks the message that arrives with this
 * verdict.
 */
import { EventStoreService } from '../../../../wire/gen/graveyar/v1/event_store.ts';
import { readVarint, varintEnd } from '../../../../lib/varint.ts';
import { LIST } from '../../../../wire/lists/requests.ts';
import { CANONICAL_BYTES_MAX, isCanonicalAppend, NUMBER_BYTES_MAX } from './check-append.ts';

/** Says whether all appends in a message are valid and canonical. Never throws. */
export type MessageCheck = (message: Uint8Array) => boolean;

const { appendEvent, appendSession, appendUnordered } = EventStoreService;

/** The checks, by the path of the method. */
export const MESSAGE_CHECKS: ReadonlyMap<string, MessageCheck> = new Map<string, MessageCheck>([
  [appendEvent.path, (message) => isCanonicalAppend(message, 0, message.length)],
  [appendSession.path, isCanonicalSessionRequest],
  [appendUnordered.path, isCanonicalSessionRequest],
]);

/** Longer varints are left to the main thread, whose reader may decode them differently. */
const LENGTH_BYTES_MAX = 3;

function isCanonicalSessionRequest(message: Uint8Array): boolean {
  if (message.length > CANONICAL_BYTES_MAX) return false;
  if (message[0] !== LIST.items) return isCanonicalItem(message, 0, message.length);
  for (let at = 0; at < message.length;) {
    const start = varintEnd(message, at + 1);
    if (message[at] !== LIST.items || start - at - 1 > LENGTH_BYTES_MAX) return false;
    at = start + readVarint(message, at + 1);
    if (at > message.length || !isCanonicalItem(message, start, at)) return false;
  }
  return true;
}

/** Whether the bytes are an optional correlation id, and then a canonical append. */
export function isCanonicalItem(message: Uint8Array, start: number, end: number): boolean {
  const at = message[start] === LIST.correlationId ? varintEnd(message, start + 1) : start;
  if (at - start - 1 > NUMBER_BYTES_MAX || at >= end || message[at] !== LIST.request) return false;
  const appendAt = varintEnd(message, at + 1);
  if (appendAt - at - 1 > LENGTH_BYTES_MAX || appendAt + readVarint(message, at + 1) !== end) return false;
  return isCanonicalAppend(message, appendAt, end);
}

const checked = new WeakSet<Uint8Array>();

/** Records that the message has passed the check of its method. */
export function markChecked(message: Uint8Array): void {
  checked.add(message);
}

/** Whether {@link markChecked} was called with this very object. */
export function isChecked(message: Uint8Array): boolean {
  return checked.has(message);
}
