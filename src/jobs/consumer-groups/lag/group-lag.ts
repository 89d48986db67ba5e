/**
 * The lag of a consumer group: the events that it still has to handle. These are its open events,
 * its postponed ones, and those that it has not read. All are looked up in the store, because they
 * may have been removed. If time runs out, the remaining events count as if they still existed.
 */
import { eventFrom, eventsIn, lastEvent, LOCAL } from '../../../pipeline/read/stream-reads.ts';
import type { DelayParts } from '../delay/store-clock.ts';
import { listedEvents } from '../dispatch/checkpoint.ts';
import type { GroupCheckpoint } from '../dispatch/checkpoint.ts';
import { LOAD_PLACES_MAX, visibilityOf } from '../feed/event-source.ts';
import type { SourceRemovals } from '../feed/removals.ts';
import { placeInStream } from '../feed/start-place.ts';
import { eventsOfGroup } from '../schedule/due-source.ts';
import { SPAN_MICROS } from '../schedule/due-time.ts';
import { LinkStream } from '../schedule/link-stream.ts';
import type { GroupDefinition } from '../state/records.ts';
import { NO_EVENTS, sum, tallyOf } from './tally.ts';
import type { Tally } from './tally.ts';
import { UnreadEvents } from './unread-events.ts';
import type { Counting } from './unread-events.ts';

/** What the lag is counted with. */
export interface LagParts extends DelayParts {
  readonly removals: SourceRemovals;
}

/** The events that a consumer group has not settled. */
export interface Unsettled extends Omit<GroupCheckpoint, 'parked'> {
  /** When its oldest open or postponed event was created, or null without such an event. */
  readonly oldestCreatedAt: number | null;
  /** Whether it is known that no event above `after` waits. */
  readonly isCaughtUp: boolean;
}

/** Returns the stream whose revisions are the places of the consumer group, if there is one. */
export function streamOf({ source, settings }: GroupDefinition): string | null {
  return source.kind === 'stream' && settings.dueAt === undefined ? source.streamId : null;
}

/**
 * Counts the events of a stream between two revisions, from the time `startsAt` on. Two reads
 * usually suffice, because a stream loses only its oldest events.
 */
export async function unreadOfStream(
  parts: LagParts,
  streamId: string,
  { after, end }: { readonly after: number | null; readonly end: number },
  startsAt: number,
  signal: AbortSignal,
): Promise<Tally> {
  const { pipeline } = parts;
  const from = (after ?? -1) + 1;
  const last = Math.min(end - 1, (await lastEvent(pipeline, streamId, signal, LOCAL))?.revision ?? -1);
  const first = last < from ? null : await eventFrom(pipeline, streamId, from, signal, LOCAL);
  if (first === null || first.revision > last) return NO_EVENTS;
  if (first.createdAt < startsAt) {
    const early = await placeInStream(pipeline, streamId, { kind: 'time', micros: startsAt }, signal);
    return unreadOfStream(parts, streamId, { after: early, end }, 0, signal);
  }
  return { count: last + 1 - first.revision, first: first.revision, last, oldest: first.createdAt, isExact: true };
}

/**
 * Gives an age to a lag that was not counted to its end. No event of the lag is older than the one
 * at its first position, so the age is an upper bound, like the count.
 */
export async function withOldest(
  parts: LagParts,
  group: GroupDefinition,
  lag: Tally,
  signal: AbortSignal,
): Promise<Tally> {
  if (lag.isExact || lag.last === -1 || streamOf(group) !== null) return lag;
  if (group.settings.dueAt !== undefined) {
    const [link] = await new LinkStream(parts.pipeline, group.name, 'due').read(lag.first, signal);
    return { ...lag, oldest: Math.min(lag.oldest, (link?.span ?? Infinity) * SPAN_MICROS) };
  }
  const visibility = visibilityOf(parts, group);
  const from = { kind: 'position', position: lag.first } as const;
  const events = { filter: null, includeSystem: true, ...(visibility !== null && { visibility }) };
  const read = { ...events, from, direction: 'forwards', limit: 1, consistency: LOCAL } as const;
  const [first] = await Array.fromAsync(eventsIn(parts.pipeline.readAll(read, signal)));
  const earliest = Math.max(first?.createdAt ?? Infinity, group.startsAt ?? 0);
  return { ...lag, oldest: Math.min(lag.oldest, earliest) };
}

export class GroupLag {
  readonly #parts: LagParts;
  readonly #unread = new UnreadEvents();
  #counting: Promise<unknown> = Promise.resolve();
  /** When a count last read the store, in milliseconds of the monotonic clock. */
  readAt = -1;

  constructor(parts: LagParts) {
    this.#parts = parts;
  }

  /**
   * Counts the lag, except for the part that {@link unreadOfStream} counts. No read begins after
   * the time `late`. Only the positions below `end` are counted. Concurrent callers take turns,
   * and so read new events once.
   */
  count(group: GroupDefinition, unsettled: Unsettled, end: number, late: number, signal: AbortSignal): Promise<Tally> {
    const { clock, removals } = this.#parts;
    const until = (time: number) => (): boolean => {
      const now = clock.monotonicMillis();
      if (now < time) this.readAt = now;
      return now < time;
    };
    const counted = this.#counting.then(async () => {
      const source = eventsOfGroup(this.#parts, group, { links: unsettled.links });
      const counting = { source, removals, signal, hasTime: until(late) };
      // Many open events must not keep the others from ever being counted.
      const half = { ...counting, hasTime: until((clock.monotonicMillis() + late) / 2) };
      const known = sum(await countOpen(unsettled, half), await countPostponed(unsettled, half));
      if (streamOf(group) !== null || unsettled.isCaughtUp) return known;
      // Fewer events are due after the delay was raised, or the clock was set back.
      if (group.settings.delayMillis !== undefined) this.#unread.forgetAbove(end - 1);
      return sum(known, await this.#unread.count(unsettled.after ?? -1, end - 1, counting));
    });
    this.#counting = counted.catch(() => undefined);
    return counted;
  }
}

async function countOpen(unsettled: Unsettled, { source, hasTime, signal }: Counting): Promise<Tally> {
  const { oldestCreatedAt } = unsettled;
  const { places } = listedEvents(unsettled);
  let tally = NO_EVENTS;
  let at = 0;
  while (at < places.length && hasTime()) {
    const { events, examined } = await source.load(places.slice(at, at + LOAD_PLACES_MAX), signal);
    tally = sum(tally, tallyOf(events));
    at += examined.length;
  }
  const first = places[at];
  const last = places.at(-1);
  if (first === undefined || last === undefined) return tally;
  return sum(tally, { count: places.length - at, first, last, oldest: oldestCreatedAt ?? Infinity, isExact: false });
}

async function countPostponed(unsettled: Unsettled, { source, hasTime, signal }: Counting): Promise<Tally> {
  const { postponed, postponedEvents, oldestCreatedAt } = unsettled;
  const last = unsettled.after ?? -1;
  let tally = NO_EVENTS;
  for (const key of postponed) {
    for (let next = { ...key, last }; ;) {
      if (!hasTime()) {
        const first = Math.min(...postponed.map(({ place }) => place));
        return { count: postponedEvents, first, last, oldest: oldestCreatedAt ?? Infinity, isExact: false };
      }
      const { events, isEnd } = await source.loadPostponed(next, Infinity, signal);
      tally = sum(tally, tallyOf(events));
      const newest = events.at(-1);
      if (isEnd || newest === undefined) break;
      next = { ...next, place: newest.place + 1, revision: newest.revision + 1 };
    }
  }
  return tally;
}
