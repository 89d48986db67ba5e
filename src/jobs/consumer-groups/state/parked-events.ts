/**
 * The stream of parked events of a consumer group: which events are parked, and the appends that
 * change it. An event is taken out of the stream by another event, which names it.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import { groupStreams } from '../../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { PARKED_TYPE } from '../../../domain/removal/erased-part.ts';
import { metadataStreamOf, METADATA_EVENT_TYPE } from '../../../domain/removal/stream-metadata.ts';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import type { Parking } from '../dispatch/checkpoint.ts';
import { jsonEvent } from '../../job-events.ts';
import { isCount, isCounts } from './records.ts';

/** A parked event. */
export interface StoredParkedEvent extends Parking {
  /** Its revision in the stream of parked events. */
  readonly id: number;
  /** When it was parked. Microseconds since the epoch. */
  readonly parkedAt: number;
}

/** Why an event is no longer parked. */
export type UnparkReason = 'replayed' | 'discarded';

/** The ids of the events that are no longer parked, by reason. At least one list has an id. */
export interface Unparking extends Readonly<Record<UnparkReason, readonly number[]>> {
  /** The first event that stays parked; null: none does. */
  readonly firstLeft: number | null;
}

const UNPARKED = '$unparked';
const ANY = { kind: 'any' } as const;

/** Decodes an entry of the stream of parked events. Null: it parks no event. */
export function readParked({ data, revision, createdAt }: RecordedEvent): StoredParkedEvent | null {
  const { place, link, key, attempts, reason, parkedAt } = decodeObject(data) ?? {};
  if (!isCount(place) || !isCount(attempts) || typeof key !== 'string' || typeof reason !== 'string') return null;
  const parking = { place, key, attempts, reason, ...(isCount(link) && { link }) };
  return { id: revision, parkedAt: isCount(parkedAt) ? parkedAt : createdAt, ...parking };
}

/** Returns the place by which a parked event is read. With due times, that is its position. */
export function sourcePlaceOf({ place, link = place }: Parking): number {
  return link;
}

/** The ids that an entry of the stream of parked events takes out. Null: it is no such entry. */
export function readUnparked({ type, data }: RecordedEvent): readonly number[] | null {
  if (type !== UNPARKED) return null;
  const ids = decodeObject(data)?.['ids'];
  return isCounts(ids) ? ids : [];
}

/** The appends to the stream of parked events that belong to a checkpoint. */
export function parkedAppends(
  group: string,
  parkings: readonly Parking[],
  unparking: Unparking | null,
): readonly StreamAppend[] {
  const { parked: streamId } = groupStreams(group);
  // Each refers to the event of the source, and has no copy of its content.
  const events = parkings.map((parking) => jsonEvent(PARKED_TYPE, parking));
  if (unparking === null) return events.length === 0 ? [] : [{ streamId, events, expectedVersion: ANY }];
  const { replayed, discarded, firstLeft } = unparking;
  for (const [reason, ids] of Object.entries({ replayed, discarded })) {
    if (ids.length > 0) events.push(jsonEvent(UNPARKED, { ids, reason }));
  }
  const last = replayed.concat(discarded).reduce((a, b) => Math.max(a, b));
  const metadata = jsonEvent(METADATA_EVENT_TYPE, { $tb: firstLeft ?? last + 1 });
  return [
    { streamId, events, expectedVersion: ANY },
    { streamId: metadataStreamOf(streamId), events: [metadata], expectedVersion: ANY, change: 'set' },
  ];
}
