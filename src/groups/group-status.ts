/**
 * What people and metrics see of a consumer group.
 */
import type { GroupStats } from '../domain/consumer-group.ts';
import type { Clock } from '../lib/clock.ts';
import type { EventPipeline } from '../pipeline/event-pipeline.ts';
import { settledUntil } from './dispatch/checkpoint.ts';
import type { GroupDefinition } from './state/records.ts';
import type { ServedGroup } from './served-group.ts';
import { lastEvent, LOCAL } from './state/stream-reads.ts';

/** A consumer. */
export interface ConsumerStatus {
  readonly name: string;
  /** Events that it holds. */
  readonly inFlight: number;
  /** How many more it takes. */
  readonly credits: number;
}

/** A consumer group now. */
export interface GroupStatus extends GroupStats {
  readonly definition: GroupDefinition;
  /** In the order in which they joined. */
  readonly consumers: readonly ConsumerStatus[];
  /** The place up to which every event is settled; null: none. */
  readonly settledUntil: number | null;
}

/** What a status is made from. */
export interface StatusParts {
  readonly pipeline: EventPipeline;
  readonly clock: Clock;
  /** The number of positions in the store. */
  readonly end: () => number;
}

/** Time budget per call for scanning the sources of consumer groups that are not running. */
const LOOK_MILLIS = 100;
/** Consumer groups whose status is found at the same time. */
const AT_ONCE = 32;

/**
 * The status of consumer groups. Those that are not running share one time budget for scanning
 * their sources. The next call begins with those that were looked at least recently.
 */
export async function groupStatuses(
  parts: StatusParts,
  groups: readonly ServedGroup[],
  signal: AbortSignal,
): Promise<readonly GroupStatus[]> {
  const late = parts.clock.monotonicMillis() + LOOK_MILLIS;
  const atRest = await inTurns(
    groups.filter(({ runner }) => runner === null),
    (group) => {
      signal.throwIfAborted();
      return group.atRest();
    },
  );
  for (const resting of atRest.toSorted((a, b) => a.lookedAt - b.lookedAt)) {
    if (parts.clock.monotonicMillis() >= late) break;
    await resting.look(parts.end(), late);
  }
  return inTurns(groups, (group) => statusOf(parts, group, signal));
}

/** Processes the items with bounded concurrency. */
async function inTurns<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<readonly R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += AT_ONCE) {
    results.push(...(await Promise.all(items.slice(at, at + AT_ONCE).map(work))));
  }
  return results;
}

async function statusOf(parts: StatusParts, group: ServedGroup, signal: AbortSignal): Promise<GroupStatus> {
  const { definition, runner } = group;
  if (runner === null) return statusAtRest(parts, group, signal);
  const { dispatcher, isLive } = runner;
  const { open, inFlight, delayed, parked, parking, redeliveries } = dispatcher.counts;
  const unread = isLive ? 0 : await eventsFrom(parts, definition, (dispatcher.examined ?? -1) + 1, signal);
  const oldest = dispatcher.oldestCreatedAt;
  return {
    definition,
    consumers: runner.consumers.map(({ id, name }) => ({ name, ...dispatcher.loadOf(id) })),
    settledUntil: settledUntil(dispatcher.progress(runner.now()).checkpoint),
    inFlight,
    delayed,
    parked: parked + parking,
    redeliveries,
    lagEvents: open - parking + dispatcher.postponed.events + unread,
    lagMillis: oldest === null ? 0 : age(parts, oldest),
  };
}

async function statusAtRest(parts: StatusParts, group: ServedGroup, signal: AbortSignal): Promise<GroupStatus> {
  const { definition } = group;
  const { checkpoint, first, examined, oldestCreatedAt: oldest } = await group.atRest();
  const waiting = await eventsFrom(parts, definition, first?.place ?? (examined ?? -1) + 1, signal);
  return {
    definition,
    consumers: [],
    settledUntil: settledUntil(checkpoint),
    inFlight: 0,
    delayed: 0,
    parked: checkpoint.parked,
    redeliveries: 0,
    lagEvents: checkpoint.open.length + checkpoint.postponedEvents + waiting,
    lagMillis: oldest === null ? 0 : age(parts, oldest),
  };
}

/** How many events the source may have from a place on. */
async function eventsFrom(
  { pipeline, end }: StatusParts,
  { source }: GroupDefinition,
  place: number,
  signal: AbortSignal,
): Promise<number> {
  if (source.kind === 'all') return Math.max(0, end() - place);
  const last = await lastEvent(pipeline, source.streamId, signal, LOCAL);
  return last === null ? 0 : Math.max(0, last.revision + 1 - place);
}

/** In milliseconds. Clocks of members differ, so an event may seem to come from the future. */
function age({ clock }: StatusParts, createdAt: number): number {
  return Math.max(0, Math.round((clock.nowMicros() - createdAt) / 1000));
}
