/**
 * Finds out what has become of one event in a consumer group.
 *
 * Invariant: nothing is guessed. A consumer group remembers only the events that it has not
 * settled. So an event that it has passed counts as handled only if it must have been delivered.
 */
import { isGroupState } from '../../domain/consumer-group.ts';
import type { GroupSource } from '../../domain/consumer-group.ts';
import { mayHaveLostTags } from '../../domain/event.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { compileFilter, matchesFilter } from '../../domain/query/compiled-filter.ts';
import { isSystemStream, metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { readSummaries } from '../../storage/record/event-summaries.ts';
import { readEvent } from '../../storage/record/read-event.ts';
import { EventKeys } from './feed/event-keys.ts';
import { visibilityOf } from './feed/event-source.ts';
import type { GroupParts } from './group-runner.ts';
import { parkedPage } from './parked-page.ts';
import { dueTimeReader, spanOf } from './schedule/due-time.ts';
import { LinkStream } from './schedule/link-stream.ts';
import type { Scheduler, ScheduleStatus } from './schedule/scheduler.ts';
import type { ServedGroup } from './served-group.ts';
import type { StoredParkedEvent } from './state/parked-events.ts';
import { isTooEarly } from './state/records.ts';
import type { GroupDefinition } from './state/records.ts';
import { lastEvent, LINEARIZABLE, LOCAL } from '../../pipeline/read/stream-reads.ts';

/** The fate of an event in one consumer group. `consumer_groups.proto` explains the states. */
export interface Fate {
  readonly state:
    | 'handled'
    | 'waiting'
    | 'in-flight'
    | 'parked'
    | 'before-start'
    | 'skipped'
    | 'not-selected'
    | 'unknown';
  /** Why the event is in this state, for people. */
  readonly reason?: string;
  readonly attempts?: number;
  readonly parked?: StoredParkedEvent;
}

/** An event whose fate is asked for. */
export interface InspectedEvent extends RecordedEvent {
  readonly keyBy: (keys: EventKeys) => string;
  /** Whether the metadata of its stream, and so perhaps the ACL, is newer than the event. */
  readonly hasNewerMetadata: boolean;
}

/** How long a schedule may take to catch up. */
const SCHEDULE_MILLIS = 200;
const HIDDEN = "the stream's ACL hides it from the creator of the consumer group";
const DOUBTS = {
  erasedMatch: 'the consumer group has passed the event, but its filter tests tags, which were erased',
  erasedKey:
    'the event may still wait behind a slow event with the same tag, but the store cannot tell, because the tag was erased',
  acl: "the consumer group has passed the event, but the stream's ACL may have been different then",
  owner: "the consumer group has passed the event, and pushed it only if the webhook's owner could read it then",
  creator: 'the consumer group has passed the event, and delivered it only if its creator could read it then',
  addedType: 'the consumer group has passed the event, perhaps before the event type was added to its filter',
  seek: 'a seek has skipped the events near this one that were not settled, and the store does not record which',
  erasedTime:
    'the due time was erased, so the event will not be delivered, but it may have been delivered before the erasure',
  restart: 'the event was due before the time of the last seek, and was either settled or skipped',
  start:
    'the consumer group has passed the event, but may have started after it: the release that created the consumer group did not record its start',
};

/** Reads the event. Rejects as a read does, and with INVALID_ARGUMENT if the event is not there. */
export async function readInspected(
  { pipeline }: GroupParts,
  { streamId, revision }: Pick<RecordedEvent, 'streamId' | 'revision'>,
  signal: AbortSignal,
): Promise<InspectedEvent> {
  const read = { streamId, direction: 'forwards', fromRevision: revision, limit: 1 } as const;
  const [batch] = await Array.fromAsync(pipeline.readStream({ ...read, consistency: LINEARIZABLE }, signal));
  const [summary] = batch === undefined ? [] : readSummaries(batch.wire);
  if (batch === undefined || summary?.revision !== revision) {
    throw invalidArgument('revision', `the event ${revision} of "${streamId}" was removed, or is not appended yet`);
  }
  const metadata = await lastEvent(pipeline, metadataStreamOf(streamId), signal, LOCAL);
  return {
    ...readEvent(batch.wire, summary.start, summary.end),
    keyBy: (keys) => keys.of(summary, batch.wire),
    hasNewerMetadata: metadata !== null && metadata.position > summary.position,
  };
}

/**
 * Returns the fate of the event. Call it within {@link ServedGroup.betweenChanges}: an event that
 * is replayed meanwhile would be found neither among the open nor among the parked events.
 */
export async function fateIn(
  parts: GroupParts,
  group: ServedGroup,
  event: InspectedEvent,
  signal: AbortSignal,
): Promise<Fate> {
  const { source, seek } = group.definition;
  if (!maySelect(source, event)) return { state: 'not-selected' };
  const place = source.kind === 'stream' ? event.revision : event.position;
  if (group.scheduler !== null) return scheduledFate(parts, group, group.scheduler, { event, place }, signal);
  const gap = gapAt(group.definition, place, event.createdAt);
  if (gap !== null && seek === undefined) return gap;
  const known = await listedFate(parts, group, { place, link: place }, signal);
  if ('state' in known) return known;
  return gap ?? withDelay(parts, group, event, await inferredFate(parts, group, event, known));
}

/** The fate in a consumer group with due times, whose places are the numbers of its due links. */
async function scheduledFate(
  parts: GroupParts,
  group: ServedGroup,
  scheduler: Scheduler,
  { event, place: sourcePlace }: { readonly event: InspectedEvent; readonly place: number },
  signal: AbortSignal,
): Promise<Fate> {
  const { settings, startsAt = 0, startsAfter, seek } = group.definition;
  if (sourcePlace <= (startsAfter ?? -1)) return { state: 'before-start' };
  const link = event.position;
  const micros = dueTimeReader(settings.dueAt ?? {})(event)?.micros;
  const status = await scheduler.status(parts.clock.monotonicMillis() + SCHEDULE_MILLIS, signal);
  const { links } = group.runner ?? (await group.idleProgress());
  let place = links?.entries().find(([, other]) => other === link)?.[0] ?? null;
  if (micros !== undefined && micros >= startsAt)
    place ??= await duePlace(parts, group, status, { micros, link }, signal);
  // A link that is gone was settled or parked, like the places below the first.
  const known = await listedFate(parts, group, { place: place ?? -1, link }, signal);
  if ('state' in known) return known;
  if (micros === undefined) return unknown('erasedTime');
  if (micros < startsAt) return seek ? unknown('restart') : { state: 'before-start' };
  const fate = await inferredFate(parts, group, event, known);
  return micros > status.until ? withDueTime(fate, micros) : fate;
}

/** Returns the number of a due link: Infinity if it is yet to be moved, and null if it is gone. */
async function duePlace(
  { pipeline }: GroupParts,
  { definition }: ServedGroup,
  { until, unmoved, progress }: ScheduleStatus,
  { micros, link }: Record<'micros' | 'link', number>,
  signal: AbortSignal,
): Promise<number | null> {
  if (micros > until) return Infinity;
  const due = new LinkStream(pipeline, definition.name, 'due');
  const place = await due.find({ span: spanOf(micros), position: link }, progress.dueFirst, signal);
  return place ?? (unmoved.count > 0 && micros >= progress.movedUntil ? Infinity : null);
}

/** The fate of an event that the start or a seek has left out. Null: they have not. */
function gapAt(definition: GroupDefinition, place: number, createdAt: number): Fate | null {
  const { seek, startsAfter } = definition;
  const isEarly = isTooEarly(definition, place, createdAt);
  if (seek === undefined) return isEarly || place <= (startsAfter ?? -1) ? { state: 'before-start' } : null;
  const state = isEarly ? 'skipped' : seek.gaps.find(({ after, upTo }) => after < place && place <= upTo)?.state;
  if (state === undefined) return null;
  return state === 'unknown' ? unknown('seek') : { state };
}

/** What the progress says about an event that it does not list. */
interface Unlisted {
  readonly isPassed: boolean;
  readonly postponedKeys: readonly string[];
}

/** The fate of an event that is open, replayed or parked. */
async function listedFate(
  parts: GroupParts,
  group: ServedGroup,
  { place, link }: Record<'place' | 'link', number>,
  signal: AbortSignal,
): Promise<Fate | Unlisted> {
  const { runner } = group;
  const { after, open, replay, postponed } = runner?.dispatcher.unsettled(runner.now()) ?? (await group.idleProgress());
  const state = runner?.dispatcher.stateOf(place);
  const attempts = open.find((one) => one.place === place)?.attempts;
  if (attempts !== undefined) return state === 'sent' ? { state: 'in-flight', attempts } : waiting(group, attempts);
  if (replay?.places.includes(place) === true) return waiting(group, 0);
  const isPassed = place <= (after ?? -1);
  if (state === 'parking') await runner?.flushParked();
  const parked = isPassed ? await findParked(parts, group, link, signal) : null;
  if (parked !== null) return parked;
  // The parking could not be stored, so the event will be delivered again.
  if (state === 'parking') return waiting(group, 0);
  const postponedKeys = postponed.filter((one) => one.place <= place).map(({ key }) => key);
  return { isPassed, postponedKeys };
}

async function withDelay(parts: GroupParts, group: ServedGroup, event: InspectedEvent, fate: Fate): Promise<Fate> {
  const { delayMillis } = group.definition.settings;
  if (delayMillis === undefined || fate.state !== 'waiting') return fate;
  if (event.createdAt <= (await parts.storeClock.dueUntil(delayMillis))) return fate;
  return withDueTime(fate, parts.storeClock.dueAt(event.createdAt, delayMillis));
}

function withDueTime(fate: Fate, micros: number): Fate {
  if (fate.state !== 'waiting') return fate;
  return { ...fate, reason: `the event is due at ${new Date(micros / 1000).toISOString()}` };
}

/** The fate of an event that is neither open nor parked, so that nothing is stored about it. */
async function inferredFate(
  parts: GroupParts,
  group: ServedGroup,
  event: InspectedEvent,
  { isPassed, postponedKeys }: Unlisted,
): Promise<Fate> {
  const { source, settings, startsAfter, aclNames } = group.definition;
  const isSelected = selects(source, event);
  const hidden = await visibilityOf(parts, group.definition)?.hidden(() => [event.streamId]);
  const leftOut: Fate | null = hidden?.has(event.streamId) ? { state: 'not-selected', reason: HIDDEN } : null;
  const keys = new EventKeys(settings);
  const behind = postponedKeys.map((key) => keys.current(key));
  if (!isPassed || behind.includes(event.keyBy(keys))) {
    return leftOut ?? (isSelected ? waiting(group, 0) : { state: 'not-selected' });
  }
  if (aclNames !== undefined) {
    if (event.hasNewerMetadata) return unknown('acl');
    const { size } = await parts.pipeline.acls.visibleTo(aclNames).hidden(() => [event.streamId]);
    if (size > 0) return group.definition.webhook === undefined ? (leftOut ?? unknown('creator')) : unknown('owner');
  }
  if (leftOut !== null) return leftOut;
  if (!isSelected) return unknown('erasedMatch');
  if (precedesItsType(group.definition, event)) return unknown('addedType');
  if (mayHaveLostTags(event) && settings.strategy === 'by-tag' && behind.length > 0) return unknown('erasedKey');
  return startsAfter === undefined ? unknown('start') : { state: 'handled' };
}

function precedesItsType({ typesAdded }: GroupDefinition, event: RecordedEvent): boolean {
  return typesAdded !== undefined && event.position <= (typesAdded.after ?? -1) && !selects(typesAdded.source, event);
}

function selects(source: GroupSource, event: RecordedEvent): boolean {
  const { streamId } = event;
  if (source.kind === 'stream') return source.streamId === streamId;
  if (isSystemStream(streamId) && (!source.includeSystem || isGroupState(streamId))) return false;
  return source.filter === null || matchesFilter(compileFilter(source.filter), event);
}

/** Tags are the only part of an event that the filter can test and that an erasure removes. */
function testsTags(source: GroupSource): boolean {
  const filter = source.kind === 'all' ? source.filter : null;
  return filter?.kind === 'query' && filter.query.items.some(({ tags }) => tags.length > 0);
}

async function findParked(
  parts: GroupParts,
  group: ServedGroup,
  place: number,
  signal: AbortSignal,
): Promise<Fate | null> {
  const { definition, runner } = group;
  if ((runner?.dispatcher.counts ?? (await group.idleProgress())).parked === 0) return null;
  const { ids, places } = await parts.parkedList.index(definition, signal);
  const id = ids[places.indexOf(place)];
  if (id === undefined) return null;
  const [listed] = (await parkedPage(parts, definition, { after: id - 1, limit: 1 }, signal)).events;
  if (listed === undefined) return null;
  return { state: 'parked', parked: listed.parked, attempts: listed.parked.attempts, reason: listed.reason };
}

function waiting({ stalls, runner, definition }: ServedGroup, attempts: number): Fate {
  if (definition.isStopped === true) return { state: 'waiting', attempts, reason: 'the consumer group is stopped' };
  const isDeserted = (runner?.consumers.length ?? 0) === 0;
  const reason = stalls.current?.message ?? (isDeserted ? 'no consumer is connected' : '');
  return { state: 'waiting', attempts, reason };
}

function unknown(doubt: keyof typeof DOUBTS): Fate {
  return { state: 'unknown', reason: DOUBTS[doubt] };
}

/** An erased event has lost its tags, so a source that tests tags may have selected it. */
function maySelect(source: ServedGroup['definition']['source'], event: InspectedEvent): boolean {
  return selects(source, event) || (mayHaveLostTags(event) && testsTags(source));
}
