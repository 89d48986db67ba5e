/**
 * Computes the status of consumer groups, which users and metrics see.
 */
import { startWarning } from '../../domain/consumer-group.ts';
import type { GroupStats } from '../../domain/consumer-group.ts';
import type { DueRange } from './delay/due-status.ts';
import { settledUntil } from './dispatch/checkpoint.ts';
import type { GroupConsumer } from './group-consumer.ts';
import { streamOf, unreadOfStream, withOldest } from './lag/group-lag.ts';
import type { LagParts, Unsettled } from './lag/group-lag.ts';
import { NO_EVENTS, sum } from './lag/tally.ts';
import type { Tally } from './lag/tally.ts';
import { SPAN_MICROS } from './schedule/due-time.ts';
import type { ScheduleStatus } from './schedule/scheduler.ts';
import type { ServedGroup } from './served-group.ts';
import type { GroupDefinition } from './state/records.ts';

/** The status of one consumer. */
export interface ConsumerStatus extends Readonly<Pick<GroupConsumer, 'delivered' | 'settleMillis'>> {
  readonly name: string;
  readonly user: string;
  /** How many events the consumer holds. */
  readonly inFlight: number;
  /** How many more events the consumer has asked for. */
  readonly credits: number;
}

/** The current status of a consumer group. */
export interface GroupStatus extends GroupStats, Readonly<Pick<ServedGroup, 'accepted'>> {
  readonly definition: GroupDefinition;
  /** How much longer the previous secret of the webhook also signs. */
  readonly overlapMillis: number;
  /** How many deliveries this leader has made, including repeated ones. */
  readonly delivered: number;
  /** The consumers are listed in the order in which they joined. */
  readonly consumers: readonly ConsumerStatus[];
  /** The place up to which every event is settled, or null if there is no such place. */
  readonly settledUntil: number | null;
  /** The `settledUntil` of the last checkpoint. It is set only if newer progress is unsaved. */
  readonly checkpointedUntil?: number | null | undefined;
  /** The events of the lag lie between these places, inclusive. It is null without lag. */
  readonly waiting: { readonly first: number; readonly last: number } | null;
  /** With a delay or due times: when the next event is due, in microseconds since the epoch. */
  readonly nextDueAt?: number | null;
  /** With due times: the stream of the event whose field has that time. */
  readonly nextStreamId?: string | undefined;
  /** With due times: every event that was due before this time is settled or parked. */
  readonly settledBefore?: number;
}

type Due = DueRange & Partial<ScheduleStatus>;

/** How long a call may count the lag of one consumer group, or of several together. */
const COUNT_MILLIS = { one: 500, several: 100 };
/** The progress of this many consumer groups is read at the same time. */
const AT_ONCE = 32;
const AWAITS_IMPORT =
  'events are overdue, but the store awaits an import, and its clock stays at the last imported event: after the import, append any event';

/** The part of a status that is known without counting the lag. */
interface Progress {
  readonly group: ServedGroup;
  readonly facts: Pick<GroupStatus, 'consumers' | 'inFlight' | 'delayed' | 'parked' | 'redeliveries'>;
  readonly unsettled: Unsettled;
}

/**
 * Returns the status of consumer groups. They share one time budget for counting their lag. The
 * next call begins with those that were counted least recently.
 */
export async function groupStatuses(
  parts: LagParts,
  groups: readonly ServedGroup[],
  signal: AbortSignal,
): Promise<readonly GroupStatus[]> {
  const scheduledBy = parts.clock.monotonicMillis() + COUNT_MILLIS.one;
  const found = await inTurns(groups, async (group) => {
    signal.throwIfAborted();
    const schedule = await group.scheduler?.status(scheduledBy, signal);
    const progress = await progressOf(group);
    const { startsAt = 0 } = group.definition;
    const { after, isCaughtUp } = progress.unsettled;
    const streamId = isCaughtUp ? null : streamOf(group.definition);
    const due: Due | null = schedule ?? (await group.due.read(group.definition, after, signal));
    const unread = { after, end: due?.end ?? Infinity };
    const lag = streamId === null ? due?.unmoved : await unreadOfStream(parts, streamId, unread, startsAt, signal);
    return { ...progress, due, lag: lag ?? NO_EVENTS };
  });
  const end = parts.store.appliedEnd;
  const late = parts.clock.monotonicMillis() + COUNT_MILLIS[groups.length === 1 ? 'one' : 'several'];
  for (const one of found.toSorted((a, b) => a.group.lag.readAt - b.group.lag.readAt)) {
    const { group, unsettled, due } = one;
    one.lag = sum(one.lag, await group.lag.count(group.definition, unsettled, due?.end ?? end, late, signal));
  }
  return inTurns(found, async (one) =>
    statusOf(parts, one, one.due, await withOldest(parts, one.group.definition, one.lag, signal)),
  );
}

/** Processes the items with bounded concurrency. */
async function inTurns<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<readonly R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += AT_ONCE) {
    results.push(...(await Promise.all(items.slice(at, at + AT_ONCE).map(work))));
  }
  return results;
}

async function progressOf(group: ServedGroup): Promise<Progress> {
  const { runner } = group;
  if (runner === null) {
    const unsettled = await group.idleProgress();
    const { parked } = unsettled;
    if (group.runner === null) group.stalls.setLimits(parked, false);
    return { group, unsettled, facts: { consumers: [], inFlight: 0, delayed: 0, parked, redeliveries: 0 } };
  }
  const { dispatcher, isCaughtUp } = runner;
  const { holders } = dispatcher;
  const { inFlight, delayed, parked, parking, redeliveries } = dispatcher.counts;
  const consumers = runner.consumers.map(({ id, name, owner, delivered, settleMillis }) => {
    const user = owner?.user ?? '';
    return { name, user, delivered, settleMillis, inFlight: holders.heldBy(id), credits: holders.creditsOf(id) };
  });
  return {
    group,
    unsettled: {
      ...dispatcher.unsettled(runner.now()),
      oldestCreatedAt: dispatcher.oldestCreatedAt,
      isCaughtUp,
      missed: runner.missed?.counts,
      links: new Map(runner.links),
    },
    facts: { consumers, inFlight, delayed, parked: parked + parking, redeliveries },
  };
}

function statusOf(parts: LagParts, { group, facts, unsettled }: Progress, due: Due | null, lag: Tally): GroupStatus {
  const { count, first, last, oldest, isExact } = lag;
  const { certain = 0, possible = 0 } = unsettled.missed ?? {};
  const overlapUntil = group.definition.webhook?.overlapUntil ?? 0;
  return {
    ...facts,
    definition: group.definition,
    accepted: group.accepted,
    delivered: group.delivered,
    overlapMillis: Math.max(0, Math.ceil((overlapUntil - parts.clock.nowMicros()) / 1000)),
    settledUntil: settledUntil(unsettled),
    checkpointedUntil: group.runner?.checkpointedUntil,
    waiting: count === 0 ? null : { first, last },
    lagEvents: count,
    lagIsUpperBound: !isExact,
    lagMillis: oldest === Infinity ? 0 : age(due?.until ?? parts.clock.nowMicros(), oldest),
    ...conditionOf(parts, group, count, due),
    replaying: unsettled.replay?.places.length ?? 0,
    ...(due !== null && { nextDueAt: due.nextAt, removedEvents: certain, possiblyRemovedEvents: possible }),
    ...(due?.progress && scheduleFacts(due.progress, certain, oldest)),
  };
}

/** The places of a consumer group with due times mean nothing to users, so they see none. */
function scheduleFacts(progress: ScheduleStatus['progress'], removed: number, oldest: number) {
  const { waiting, movedUntil, nextStreamId, missed } = progress;
  return {
    nextStreamId,
    settledUntil: null,
    checkpointedUntil: undefined,
    waiting: null,
    // The number is unknown until the first pass has ended.
    waitingEvents: missed && waiting,
    removedEvents: removed + (missed?.certain ?? 0),
    possiblyRemovedEvents: missed?.possible ?? 0,
    // The events of a crowded span are not moved in the order of their exact times.
    settledBefore: Math.min(movedUntil, oldest - SPAN_MICROS),
  };
}

function conditionOf(
  { clock }: LagParts,
  { stalls, runner, definition }: ServedGroup,
  lag: number,
  due: Due | null,
): Pick<GroupStats, 'stall' | 'stopped' | 'startWarning'> {
  const { isStopped = false, startsAt = 0 } = definition;
  // The events that could not be delivered may have been removed.
  if (lag === 0) for (const reason of ['hidden-stream', 'receiver'] as const) stalls.set(reason, null);
  // Every other reason says more.
  const isExplained = stalls.current !== null && stalls.current.reason !== 'no-progress';
  const isOverdue = due?.awaitsImport === true && (due.nextAt ?? Infinity) <= clock.nowMicros();
  const cause = isOverdue ? AWAITS_IMPORT : (due?.problem ?? runner?.whyNoProgress(lag) ?? null);
  stalls.set('no-progress', isExplained ? null : cause);
  return {
    stall: isStopped ? null : stalls.current,
    stopped: isStopped,
    startWarning: startWarning(startsAt, clock.nowMicros()),
  };
}

/**
 * Returns the age in milliseconds. Clocks of members differ, so an event may seem to come from the
 * future.
 */
function age(now: number, createdAt: number): number {
  return Math.max(0, Math.round((now - createdAt) / 1000));
}
