/**
 * The events of a verifier's stream form a chain: each derives from its place, and names the id and
 * the position of its predecessor. So the last link is all that a writer or a reader must remember
 * to find a missing, repeated, changed or moved event. Pure.
 */
import { eventId } from '../../client/index.ts';
import type { RecordedEvent } from '../../client/index.ts';
import { parseObject } from '../../lib/text/raw-members.ts';

/** The type of all events, and the beginning of all stream ids. */
export const EVENT_TYPE = 'graveyar-verify';

/** The number of events of a stream, and its last event. */
export interface Link {
  readonly count: number;
  readonly id: string | null;
  readonly position: number | null;
}

export const EMPTY: Link = { count: 0, id: null, position: null };

/** An event to append. */
export interface ChainEvent {
  readonly id: string;
  readonly type: string;
  readonly data: object;
  readonly tags: readonly string[];
}

/** What is wrong with a stream. */
export interface Break {
  readonly revision: number;
  readonly problem: string;
}

/** Returns the event that follows `last`. The label tells the contenders of a race apart. */
export function nextEvent(stream: string, last: Link, label: number, tags: readonly string[]): ChainEvent {
  const data = { revision: last.count, label, previousId: last.id, previousPosition: last.position };
  return { id: eventId(`${stream}/${last.count}/${label}`), type: EVENT_TYPE, data, tags };
}

/** Returns the link that ends with this event. */
export function linkOf({ revision, id, position }: Pick<RecordedEvent, 'revision' | 'id' | 'position'>): Link {
  return { count: revision + 1, id, position };
}

/** Returns null if the event is the one that follows `last`. */
export function breakAt(last: Link, event: RecordedEvent, tags: readonly string[]): Break | null {
  const { streamId, revision, id, type, position } = event;
  if (revision > last.count) return { revision: last.count, problem: 'is missing' };
  if (revision < last.count || id === last.id) return { revision, problem: 'is repeated' };
  if (position <= (last.position ?? -1))
    return { revision, problem: 'has a position that is not after that of the previous revision' };
  const text = Buffer.from(event.data).toString();
  const written = nextEvent(streamId, last, Number(parseObject(text)?.['label']), tags);
  const isSame = id === written.id && type === written.type && event.tags.join() === tags.join();
  if (isSame && text === JSON.stringify(written.data) && event.metadata.length === 0) return null;
  return { revision, problem: 'is changed, or follows another event than when it was written' };
}

/** Returns null if a reader that has reached `read` agrees with the last acknowledged event. */
export function breakAtEnd(read: Link, acknowledged: Link): Break | null {
  if (read.count < acknowledged.count) return { revision: read.count, problem: 'is missing' };
  const isSame =
    read.count > acknowledged.count || (read.id === acknowledged.id && read.position === acknowledged.position);
  return isSame ? null : { revision: read.count - 1, problem: 'has another id or position than was acknowledged' };
}
