/**
 * The ids by which the store recognizes a repeated deletion or erasure.
 *
 * Invariant: the id of a given removal never changes, because stored events have it.
 */
import { randomUUID } from 'node:crypto';
import { checkText, invalid } from '../arguments.ts';
import { eventId } from '../typed/event-id.ts';

/**
 * Derives a UUID from the text that the caller has given in `field`, or returns a random UUID
 * without that text. The store compares only ids, so `target` must describe what is removed.
 * Otherwise a caller that uses one text for two removals would lose the second removal.
 */
export function removalId(given: string | undefined, field: string, target: object): string {
  if (given === undefined) return randomUUID();
  if (checkText(given, field) === '') throw invalid(field, 'is empty', 'text that identifies the request');
  return eventId(JSON.stringify([field, given, target]));
}
