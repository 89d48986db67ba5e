/**
 * The stream of parked events of a consumer group: which events are parked, and the appends that
 * change it. An event is taken out of the stream by another event, which names it.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import { groupStreams } from '../../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { metadataStreamOf, METADATA_EVENT_TYPE } from '../../../domain/removal/stream-metadata.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { Parking } from '../dispatch/checkpoint.ts';
import { jsonEvent } from '../../job-events.ts';
import { isCount, isCounts } from './records.ts';

/** A parked event, without its reason, which may be long: see {@link parkedReason}. */
export interface StoredParkedEvent extends Omit<Parking, 'reason'> {
  /** Its revision in the stream of parked events. */
  readonly id: number;
  /** When it was parked. Microseconds since the epoch. */
  readonly parkedAt: number;
}

/** Events that are no longer parked, and why. */
export interface Unparking {
  readonly events: readonly StoredParkedEvent[];
  readonly reason: 'replayed' | 'discarded';
  /** The first event that stays parked; null: none does. */
  readonly firstLeft: number | null;
}

const PARKED = '$parked';
const UNPARKED = '$unparked';
const ANY = { kind: 'any' } as const;

/** Applies an event of the stream of parked events to those that are parked, by id. */
export function applyParked(parked: Map<number, StoredParkedEvent>, event: RecordedEvent): void {
  const { type, data, revision, createdAt } = event;
  const members = parseObject(new TextDecoder().decode(data)) ?? {};
  if (type === UNPARKED) {
    for (const id of isCounts(members['ids']) ? members['ids'] : []) parked.delete(id);
    return;
  }
  const { place, key, attempts, reason, parkedAt } = members;
  if (!isCount(place) || !isCount(attempts) || typeof key !== 'string' || typeof reason !== 'string') return;
  parked.set(revision, { id: revision, parkedAt: isCount(parkedAt) ? parkedAt : createdAt, place, key, attempts });
}

/** Reads the reason for parking from an entry in the stream of parked events. */
export function parkedReason({ data }: RecordedEvent): string {
  const reason = parseObject(new TextDecoder().decode(data))?.['reason'];
  return typeof reason === 'string' ? reason : '';
}

/** The appends to the stream of parked events that belong to a checkpoint. */
export function parkedAppends(
  group: string,
  parkings: readonly Parking[],
  unparking: Unparking | null,
): readonly StreamAppend[] {
  const { parked: streamId } = groupStreams(group);
  // Each refers to the event of the source, and has no copy of its content.
  const events = parkings.map((parking) => jsonEvent(PARKED, parking));
  if (unparking === null) return events.length === 0 ? [] : [{ streamId, events, expectedVersion: ANY }];
  const { events: unparked, reason, firstLeft } = unparking;
  const ids = unparked.map(({ id }) => id);
  const last = ids.reduce((a, b) => Math.max(a, b));
  const metadata = jsonEvent(METADATA_EVENT_TYPE, { $tb: firstLeft ?? last + 1 });
  return [
    { streamId, events: [...events, jsonEvent(UNPARKED, { ids, reason })], expectedVersion: ANY },
    { streamId: metadataStreamOf(streamId), events: [metadata], expectedVersion: ANY, change: 'set' },
  ];
}
