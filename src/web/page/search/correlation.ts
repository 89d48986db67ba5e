/**
 * Finds the correlation id and the causation id in an event's metadata, and orders the events of
 * one business process. Pure, and independent of the DOM.
 */
import { CAUSATION_KEYS, CORRELATION_KEYS } from '../../../domain/query/correlation-keys.ts';
import { parseObject, rawMembers } from '../../../lib/text/raw-members.ts';
import type { StoredEvent } from '../core/shapes.ts';

export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** This is the limit of an event's metadata, which cannot be parsed if it is cut. */
export const PAYLOAD_BYTES = 64 * 1024;

/** An event in a timeline. */
export interface TimelineStep extends StoredEvent {
  /** The number of causes above the event in a tree. */
  readonly depth: number;
  /** The time of the event before it, or in a tree of its cause. */
  readonly after: string | undefined;
}

/** Returns the event's correlation ids. Different spellings of the key may have different ids. */
export function correlationIds(event: StoredEvent): string[] {
  return idsAt(event, CORRELATION_KEYS);
}

/** Returns the id of what caused the event. */
export function causationId(event: StoredEvent): string | undefined {
  return idsAt(event, CAUSATION_KEYS)[0];
}

/** Returns whether the event has the correlation id, or began the process and gave it its id. */
export function belongsTo(id: string, event: StoredEvent): boolean {
  return [event.id, ...correlationIds(event)].some((own) => own.toLowerCase() === id.toLowerCase());
}

/** Makes a step of each event. The events must be oldest first. */
export function byTime(events: readonly StoredEvent[]): TimelineStep[] {
  return events.map((event, at) => ({ ...event, depth: 0, after: events[at - 1]?.createdAt }));
}

/**
 * Puts each event below its cause. The events must be oldest first. Only an earlier event counts as
 * a cause, so every event appears once, whatever the ids claim.
 */
export function byCause(events: readonly StoredEvent[]): TimelineStep[] {
  const earlier = new Map<string | undefined, StoredEvent>();
  const effects = new Map<StoredEvent | undefined, StoredEvent[]>();
  for (const event of events) {
    const cause = earlier.get(causationId(event)?.toLowerCase());
    effects.set(cause, [...(effects.get(cause) ?? []), event]);
    earlier.set(event.id.toLowerCase(), event);
  }
  const below = (cause: StoredEvent | undefined, depth: number): TimelineStep[] =>
    (effects.get(cause) ?? []).flatMap((event) => [
      { ...event, depth, after: cause?.createdAt },
      ...below(event, depth + 1),
    ]);
  return below(undefined, 0);
}

/** An id is a string, or a number with all its digits. */
function idsAt({ metadataText = '' }: StoredEvent, keys: readonly string[]): string[] {
  if (parseObject(metadataText) === null) return [];
  const members = rawMembers(metadataText);
  const ids = keys.flatMap((key) => {
    const raw = members.get(key) ?? '';
    if (raw.startsWith('"')) return (JSON.parse(raw) as string) || [];
    return /^-?\d/.test(raw) ? raw : [];
  });
  return [...new Set(ids)];
}
