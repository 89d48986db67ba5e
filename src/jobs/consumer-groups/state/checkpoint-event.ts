/**
 * The event in which a consumer group stores its progress, as JSON. Pure, except for the random ids
 * of events.
 *
 * A postponed key has a meaning only for consumer groups that order events by such keys. So the
 * event says how events are ordered, and also has a checkpoint without postponed keys: it ends
 * before the first of them. A release that computes keys differently uses that one.
 */
import { isByCorrelation } from '../../../domain/consumer-group.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import type { ProposedEvent, RecordedEvent } from '../../../domain/event.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { GroupCheckpoint, MissedCounts, OpenPlace } from '../dispatch/checkpoint.ts';
import type { PostponedKey } from '../dispatch/postponed-keys.ts';
import { jsonEvent } from '../../job-events.ts';
import { isCount, isCounts } from './records.ts';

const CHECKPOINT = '$checkpoint';

type Ordering = Pick<GroupSettings, 'strategy' | 'tagPrefix'>;

/** Encodes a checkpoint of a consumer group with these settings. */
export function checkpointEvent(checkpoint: GroupCheckpoint, ordering: Ordering): ProposedEvent {
  const { postponed, postponedEvents, parked, missed } = checkpoint;
  if (postponed.length === 0) return jsonEvent(CHECKPOINT, { ...placesOf(checkpoint), parked, missed });
  const after = Math.min(...postponed.map(({ place }) => place)) - 1;
  const before = { after: after === -1 ? null : after, open: checkpoint.open.filter(({ place }) => place <= after) };
  const exact = {
    ...placesOf(checkpoint),
    order: orderOf(ordering),
    postponed: postponed.map(({ key, place, revision, createdAt }) => [key, place, revision, createdAt]),
    postponedEvents,
  };
  return jsonEvent(CHECKPOINT, { ...placesOf(before), parked, missed, exact });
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
  return parseObject(new TextDecoder().decode(data))?.['isImported'] === true;
}

/** Whether a checkpoint is a {@link startEvent}. Older releases did not record that. */
export function isStartEvent({ data, revision }: Pick<RecordedEvent, 'data' | 'revision'>): boolean {
  if (revision === 0) return !isImportEvent({ data });
  return parseObject(new TextDecoder().decode(data))?.['isStart'] === true;
}

/** Decodes a checkpoint for a consumer group with these settings. Null when it is invalid. */
export function readCheckpoint(data: Uint8Array, ordering: Ordering): GroupCheckpoint | null {
  const { parked, missed, exact, ...places } = parseObject(new TextDecoder().decode(data)) ?? {};
  const coarse = readPlaces(places);
  if (coarse === null || !isCount(parked)) return null;
  const without = { ...coarse, parked, postponed: [], postponedEvents: 0, ...(isMissed(missed) && { missed }) };
  if (typeof exact !== 'object' || exact === null) return without;
  const { order, postponed, postponedEvents, ...rest } = exact as Record<string, unknown>;
  const fine = readPlaces(rest);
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
function placesOf({ after, open }: Pick<GroupCheckpoint, 'after' | 'open'>): object {
  const distances = open.map(({ place }, at) => place - (open[at - 1]?.place ?? 0));
  const places = { after, open: distances, attempts: open.map(({ attempts }) => attempts) };
  const isDelayed = open.some(({ delayMillis }) => delayMillis > 0);
  return isDelayed ? { ...places, delays: open.map(({ delayMillis }) => delayMillis) } : places;
}

function readPlaces(fields: Record<string, unknown>): Pick<GroupCheckpoint, 'after' | 'open'> | null {
  const { after, open, attempts, delays = [] } = fields;
  if (!(after === null || isCount(after)) || !isCounts(open) || !isCounts(attempts) || !isCounts(delays)) return null;
  let place = 0;
  const places = open.map((distance, at): OpenPlace => {
    return { place: (place += distance), attempts: attempts[at] ?? 0, delayMillis: delays[at] ?? 0 };
  });
  return { after, open: places };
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
