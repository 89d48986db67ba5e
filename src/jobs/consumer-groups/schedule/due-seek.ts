/**
 * Plans a seek of a consumer group with due times. The schedule begins anew, and leaves out the
 * events that were due before a time. That time never lies ahead, so every event that waits stays.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import { defined } from '../../../lib/assert.ts';
import { messageEvent } from '../../../storage/record/wire-events.ts';
import { EventSource } from '../feed/event-source.ts';
import { startPlace } from '../feed/start-place.ts';
import type { GroupParts } from '../group-runner.ts';
import { groupStatuses } from '../group-status.ts';
import { withContents } from '../parked-page.ts';
import type { SeekPlan, SeekRequest } from '../seek.ts';
import type { ServedGroup } from '../served-group.ts';
import { CheckpointStream } from '../state/checkpoint-stream.ts';
import { parkedAppends } from '../state/parked-events.ts';
import type { GroupDefinition, UpdatedGroup } from '../state/records.ts';
import { dueTimeReader, SPAN_MICROS } from './due-time.ts';
import type { DueTimeReader } from './due-time.ts';
import { LinkStream } from './link-stream.ts';
import { StoredSchedule } from './schedule-state.ts';

/** After this time, the positions that were not examined count as events. */
const COUNT_MILLIS = 1_000;

/** Like `planSeek`. The plan holds only while the scheduler does not run either. */
export async function planDueSeek(
  parts: GroupParts,
  group: ServedGroup,
  { name, id, to, store }: SeekRequest,
  signal: AbortSignal,
): Promise<SeekPlan> {
  const { definition } = group;
  if (to.kind === 'after' || to.kind === 'revision')
    throw invalidArgument(
      'after',
      `cannot be used, because consumer group "${name}" delivers events by their due times`,
      'a time, the start or the end',
    );
  await startPlace(parts, definition, { kind: 'end' }, store, signal);
  const [status] = await groupStatuses(parts, [group], signal);
  const now = await parts.storeClock.now();
  const isFromStart = to.kind === 'beginning';
  const startsAt = isFromStart ? 0 : Math.max(0, Math.min(now, to.kind === 'time' ? to.micros : now));
  const start = { startsAt, startsAfter: isFromStart ? null : (definition.startsAfter ?? null) };
  const { earlier, later } = await countAround(parts, { ...definition, ...start }, now, signal);
  await group.runner?.flushParked();
  const { others, ...parked } = await planRestart(parts, { ...definition, ...start }, signal);
  const outcome = {
    after: null,
    dueFrom: new Date(startsAt / 1000).toISOString(),
    repeatedMax: startsAt === now ? 0 : later,
    skippedMax: isFromStart ? 0 : Math.min(earlier, status?.lagEvents ?? earlier),
    ...parked,
  };
  return {
    update: { name, settings: definition.settings, ...start, seek: { id, outcome, gaps: [] } },
    others,
    precedesStart: startsAt < (definition.startsAt ?? 0) || start.startsAfter !== (definition.startsAfter ?? null),
  };
}

/**
 * Earlier events of the new types may not be due yet, so the schedule reads the source again. It
 * takes those that are due after the last event that the consumer group has read.
 */
export async function planAddedTypes(
  parts: GroupParts,
  { definition, scheduler }: ServedGroup,
  update: UpdatedGroup,
  signal: AbortSignal,
): Promise<{ readonly update: UpdatedGroup; readonly others: readonly StreamAppend[] }> {
  const { name, source, startsAfter = null, typesAdded } = definition;
  const { checkpoint } = await CheckpointStream.open(parts, definition, signal);
  const [unread] = await new LinkStream(parts.pipeline, name, 'due').read((checkpoint.after ?? -1) + 1, signal);
  const { progress } = await defined(scheduler, 'a scheduler').status(0, signal);
  const dueFrom = Math.min(progress.movedUntil, (unread?.span ?? Infinity) * SPAN_MICROS);
  const filter = defined(source.kind === 'all' ? source.filter : null, 'the filter that gains types');
  const schedule = await StoredSchedule.open(parts, name, signal);
  return {
    update: { ...update, typesAdded: { source: typesAdded?.source ?? source, after: parts.store.appliedEnd } },
    others: [schedule.refileAfter(startsAfter, filter, dueFrom)],
  };
}

/**
 * Returns the appends that let the schedule begin at the start of this definition. The parked
 * events that it will deliver again are unparked.
 */
async function planRestart(
  parts: GroupParts,
  definition: GroupDefinition,
  signal: AbortSignal,
): Promise<{ readonly others: StreamAppend[]; readonly parkedKept: number; readonly parkedAgain: number }> {
  const { name, startsAt = 0, startsAfter = null } = definition;
  const dueTimeOf = readerOf(definition);
  const { ids } = await parts.parkedList.index(definition, signal);
  const [replayed, kept] = [Array<number>(), Array<number>()];
  const batches = parts.parkedList.read(definition, ids, signal);
  for await (const { parked, content } of withContents(parts, definition, batches, signal)) {
    const due = content && dueTimeOf(messageEvent(content));
    (due !== null && due.micros >= startsAt ? replayed : kept).push(parked.id);
  }
  const unparking = replayed.length === 0 ? null : { replayed, discarded: [], firstLeft: kept[0] ?? null };
  const schedule = await StoredSchedule.open(parts, name, signal);
  const checkpoints = await CheckpointStream.open(parts, definition, signal);
  const { written } = schedule.state.due;
  const others = [
    checkpoints.seekAfter(written === 0 ? null : written - 1, kept.length),
    schedule.restartAfter(startsAfter),
    ...parkedAppends(name, [], unparking),
  ];
  return { others, parkedKept: kept.length, parkedAgain: replayed.length };
}

/** Returns the time from which a new schedule skips no event that is not settled or parked. */
export async function continuationTime(parts: GroupParts, group: ServedGroup, signal: AbortSignal): Promise<number> {
  const [status] = await groupStatuses(parts, [group], signal);
  return Math.max(status?.settledBefore ?? 0, group.definition.startsAt ?? 0);
}

/** Returns upper bounds of the events that were due before the start, and from then until now. */
async function countAround(
  parts: GroupParts,
  definition: GroupDefinition,
  now: number,
  signal: AbortSignal,
): Promise<{ readonly earlier: number; readonly later: number }> {
  const { startsAt = 0, startsAfter = null } = definition;
  const dueTimeOf = readerOf(definition);
  const late = parts.clock.monotonicMillis() + COUNT_MILLIS;
  let [earlier, later, rest] = [0, 0, parts.store.appliedEnd];
  for await (const { events, examined, isLive } of new EventSource(parts, definition).follow(startsAfter, signal)) {
    for (const { content } of events.splice(0)) {
      const micros = dueTimeOf(messageEvent(content))?.micros ?? Infinity;
      if (micros < startsAt) earlier += 1;
      else if (micros <= now) later += 1;
    }
    if (isLive === true) return { earlier, later };
    if (examined !== null) rest = parts.store.appliedEnd - examined - 1;
    if (parts.clock.monotonicMillis() >= late) break;
  }
  return { earlier: earlier + rest, later: later + rest };
}

function readerOf({ settings }: GroupDefinition): DueTimeReader {
  return dueTimeReader(defined(settings.dueAt, 'the field of a schedule'));
}
