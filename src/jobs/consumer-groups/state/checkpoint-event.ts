/**
 * The event in which a consumer group stores its progress, as JSON. Pure, except for the random ids
 * of events.
 *
 * A postponed key has a meaning only for consumer groups that order events by such keys. So the
 * event says how events are ordered, and also has a checkpoint without postponed keys: it ends
 * before the first of them. A release that computes keys differently uses that one.
 *
 * Replayed events are stored as open ones, so every release delivers them. The member `replay` has
 * the hash of each open event's key, or 0, as 32-bit little-endian numbers in base64. With these
 * hashes, a leader knows which new events must wait without reading all replayed ones.
 */
import { isByCorrelation } from '../../../domain/consumer-group.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import type { ProposedEvent, RecordedEvent } from '../../../domain/event.ts';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import { listedEvents } from '../dispatch/checkpoint.ts';
import type { GroupCheckpoint, HashedEvents, MissedCounts, OpenPlace } from '../dispatch/checkpoint.ts';
import type { PostponedKey } from '../dispatch/postponed-keys.ts';
import { jsonEvent } from '../../job-events.ts';
import { SPAN_MICROS, spanOf } from '../schedule/due-time.ts';
import { isCount, isCounts } from './records.ts';

const CHECKPOINT = '$checkpoint';

type Ordering = Pick<GroupSettings, 'strategy' | 'tagPrefix' | 'dueAt'>;
type Places = Pick<GroupCheckpoint, 'after' | 'open' | 'replay'>;

/** Encodes a checkpoint of a consumer group with these settings. */
export function checkpointEvent(checkpoint: GroupCheckpoint, ordering: Ordering): ProposedEvent {
  const { postponed, postponedEvents, parked, missed } = checkpoint;
  const links = checkpoint.links?.size ? [...checkpoint.links] : undefined;
  const { places, hashes } = listedEvents(checkpoint);
  const order = orderOf(ordering);
  const replay = hashes.some(Boolean) && { order, replay: hashesText(hashes) };
  const all = { ...placesOf(checkpoint, places), ...replay };
  if (postponed.length === 0) return jsonEvent(CHECKPOINT, { ...all, parked, missed, links });
  const after = Math.min(...postponed.map(({ place }) => place)) - 1;
  const earlier = places.filter((place) => place <= after);
  const before = placesOf({ ...checkpoint, after: after === -1 ? null : after }, earlier);
  // No erasure reaches a checkpoint, so it must not have an exact due time.
  const stored = (micros: number): number => (ordering.dueAt === undefined ? micros : spanOf(micros) * SPAN_MICROS);
  const exact = {
    ...all,
    order,
    postponed: postponed.map(({ key, place, revision, createdAt }) => [key, place, revision, stored(createdAt)]),
    postponedEvents,
  };
  return jsonEvent(CHECKPOINT, { ...before, parked, missed, links, exact });
}

/** Encodes the checkpoint of a consumer group that begins after a place. */
export function startEvent(after: number | null, missed?: MissedCounts): ProposedEvent {
  return jsonEvent(CHECKPOINT, { ...placesOf({ after, open: [] }), parked: 0, missed, isStart: true });
}

/** Encodes the progress that a consumer group has made in another store. */
export function importEvent(after: number | null, parked: number): ProposedEvent {
  return jsonEvent(CHECKPOINT, { ...placesOf({ after, open: [] }), parked, isImported: true });
}

/** Whether a checkpoint is an {@link importEvent}. */
export function isImportEvent({ data }: Pick<RecordedEvent, 'data'>): boolean {
  return decodeObject(data)?.['isImported'] === true;
}

/** Whether a checkpoint is a {@link startEvent}. Older releases did not record that. */
export function isStartEvent({ data, revision }: Pick<RecordedEvent, 'data' | 'revision'>): boolean {
  if (revision === 0) return !isImportEvent({ data });
  return decodeObject(data)?.['isStart'] === true;
}

/** Decodes a checkpoint for a consumer group with these settings. Null when it is invalid. */
export function readCheckpoint(data: Uint8Array, ordering: Ordering): GroupCheckpoint | null {
  const { parked, missed, links, exact, ...places } = decodeObject(data) ?? {};
  const coarse = readPlaces(places, ordering);
  if (coarse === null || !isCount(parked)) return null;
  const optional = {
    ...(isMissed(missed) && { missed }),
    ...(Array.isArray(links) && links.every(isCounts) && { links: new Map(links as [number, number][]) }),
  };
  const without = { ...coarse, parked, postponed: [], postponedEvents: 0, ...optional };
  if (typeof exact !== 'object' || exact === null) return without;
  const { order, postponed, postponedEvents, ...rest } = exact as Record<string, unknown>;
  const fine = readPlaces({ ...rest, order }, ordering);
  const keys = Array.isArray(postponed) ? postponed.map(readPostponed) : [null];
  if (order !== orderOf(ordering) || fine === null || !isCount(postponedEvents)) return without;
  if (!keys.every((key) => key !== null)) return without;
  return { ...without, ...fine, postponed: keys, postponedEvents };
}

/** What decides the key of an event. */
export function orderOf({ strategy, tagPrefix }: Ordering): string {
  if (isByCorrelation({ strategy, tagPrefix })) return 'by-correlation';
  return strategy === 'by-tag' ? `by-tag-hash ${tagPrefix}` : strategy;
}

/** Open places are written as deltas, because there may be thousands. */
function placesOf({ after, open }: Places, places: readonly number[] = []): object {
  const byPlace = new Map(open.map((one) => [one.place, one]));
  const isDelayed = open.some(({ delayMillis }) => delayMillis > 0);
  return {
    after,
    open: places.map((place, at) => place - (places[at - 1] ?? 0)),
    attempts: places.map((place) => byPlace.get(place)?.attempts ?? 0),
    ...(isDelayed && { delays: places.map((place) => byPlace.get(place)?.delayMillis ?? 0) }),
  };
}

function hashesText(hashes: readonly number[]): string {
  const bytes = Buffer.alloc(4 * hashes.length);
  hashes.forEach((hash, at) => bytes.writeInt32LE(hash, 4 * at));
  return bytes.toString('base64');
}

function readPlaces(fields: Record<string, unknown>, ordering: Ordering): Places | null {
  const { after, open: distances, attempts, delays = [] } = fields;
  if (!(after === null || isCount(after)) || !isCounts(distances) || !isCounts(attempts) || !isCounts(delays))
    return null;
  const text = fields['order'] === orderOf(ordering) ? fields['replay'] : '';
  const hashes = Buffer.from(typeof text === 'string' ? text : '', 'base64');
  const open: OpenPlace[] = [];
  const replay: HashedEvents = { places: [], hashes: [] };
  let place = 0;
  for (const [at, distance] of distances.entries()) {
    const one = { place: (place += distance), attempts: attempts[at] ?? 0, delayMillis: delays[at] ?? 0 };
    const hash = hashes.length === 4 * distances.length ? hashes.readInt32LE(4 * at) : 0;
    if (hash === 0 || one.attempts > 0) open.push(one);
    if (hash === 0) continue;
    replay.places.push(place);
    replay.hashes.push(hash);
  }
  return { after, open, replay };
}

function isMissed(value: unknown): value is MissedCounts {
  const { end, certain, possible, unnamed } = (value ?? {}) as Record<string, unknown>;
  return isCounts([end, certain, possible, unnamed]);
}

function readPostponed(value: unknown): PostponedKey | null {
  const [key, place, revision, createdAt] = Array.isArray(value) ? (value as unknown[]) : [];
  if (typeof key !== 'string' || !isCount(place) || !isCount(revision) || !isCount(createdAt)) return null;
  return { key, place, revision, createdAt };
}
