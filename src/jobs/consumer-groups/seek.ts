/**
 * Plans a seek: a checkpoint that a person writes. All events after its place are delivered, and
 * all unsettled ones up to its place are skipped. Parked events up to that place stay parked.
 *
 * Invariant: the checkpoint, the definition and the parked events change in one fenced append.
 */
import type { StreamAppend } from '../../domain/append.ts';
import type { LastCheckpoint } from '../../domain/consumer-group.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { checkpointAt, listedEvents, NO_PLACE, settledUntil } from './dispatch/checkpoint.ts';
import type { GroupCheckpoint } from './dispatch/checkpoint.ts';
import { startPlace } from './feed/start-place.ts';
import type { GroupStart } from './feed/start-place.ts';
import type { GroupParts } from './group-runner.ts';
import { GroupLag, unreadOfStream } from './lag/group-lag.ts';
import type { ServedGroup } from './served-group.ts';
import { CheckpointStream } from './state/checkpoint-stream.ts';
import { parkedAppends } from './state/parked-events.ts';
import type { GroupDefinition, UpdatedGroup } from './state/records.ts';
import type { StoredSeek } from './state/seek-record.ts';

export interface SeekRequest {
  readonly name: string;
  /** UUID of the request, so that it can be repeated. */
  readonly id: string;
  readonly to: GroupStart;
  /** The store that the place belongs to. Absent: any store will do. */
  readonly store?: StoreIdentity | undefined;
  readonly isDryRun?: boolean | undefined;
}

/** The change of the definition, and the other parts of its append. */
export interface SeekPlan {
  readonly update: UpdatedGroup & { readonly seek: StoredSeek };
  readonly others: readonly StreamAppend[];
  /** Whether the consumer group would get events from before its start. */
  readonly precedesStart: boolean;
}

/** After this time, the places that were not examined count as events. */
const COUNT_MILLIS = 1_000;
/** Older gaps are joined beyond this number, because every definition stays in memory. */
const GAPS_MAX = 32;

/** The plan holds only while the consumer group does not run. Rejects like `startPlace`. */
export async function planSeek(
  parts: GroupParts,
  { definition, runner }: ServedGroup,
  { name, id, to, store }: SeekRequest,
  signal: AbortSignal,
): Promise<SeekPlan> {
  await runner?.flushParked();
  const checkpoints = await CheckpointStream.open(parts, definition, signal);
  const progress = runner?.isEnding === false ? runner.dispatcher.progress(0).checkpoint : checkpoints.checkpoint;
  const startsAt = to.kind === 'time' && to.micros > (await parts.storeClock.now()) ? to.micros : 0;
  const after = await startPlace(parts, definition, to, store, signal);
  const [place, passed] = [after ?? -1, progress.after ?? -1];
  const { ids, places } = await parts.parkedList.index(definition, signal);
  const stays = (_: number, at: number): boolean => (places[at] ?? 0) <= place || places[at] === NO_PLACE;
  const replayed = ids.filter((one, at) => !stays(one, at));
  const skipped = upTo(progress, place);
  const outcome = {
    after,
    repeatedMax: await countUpTo(parts, { ...definition, startsAt: 0 }, checkpointAt(after), passed, signal),
    skippedMax: await countUpTo(parts, definition, skipped, place, signal),
    parkedKept: ids.length - replayed.length,
    parkedAgain: replayed.length,
  };
  const lastSkipped = skipped.postponed.length > 0 ? passed : (skipped.replay?.places.at(-1) ?? -1);
  const gaps = bounded(place, [
    ...(await earlierGaps(parts, definition, signal)),
    { after: settledUntil(skipped) ?? -1, upTo: lastSkipped, state: 'unknown' },
    { after: passed, upTo: place, state: 'skipped' },
  ]);
  const unparking = replayed.length === 0 ? null : { replayed, discarded: [], firstLeft: ids.find(stays) ?? null };
  return {
    update: { name, settings: definition.settings, startsAt, seek: { id, outcome, gaps } },
    others: [checkpoints.seekAfter(after, outcome.parkedKept), ...parkedAppends(name, [], unparking)],
    precedesStart: place < (definition.startsAfter ?? -1),
  };
}

/** Where a new consumer group would have to begin in order to continue this one. */
export function lastCheckpointOf({ startsAt = 0 }: GroupDefinition, last: CheckpointStream): LastCheckpoint {
  const after = settledUntil(last.checkpoint);
  const fromPlace = after === null ? '' : `--after ${after}`;
  const awaitsStart = startsAt > last.createdAt && after === last.checkpoint.after;
  return { settledUntil: after, startFlags: awaitsStart ? fromTimeFlag(startsAt) : fromPlace };
}

/** Returns the flag with which a new consumer group begins at a time. */
export function fromTimeFlag(micros: number): string {
  return `--from-time ${new Date(micros / 1000).toISOString()}`;
}

/** The part of the progress that ends at a place. Its `replay` has all listed events. */
function upTo(progress: GroupCheckpoint, last: number): GroupCheckpoint {
  return {
    ...progress,
    after: Math.min(progress.after ?? -1, last),
    open: [],
    replay: { places: listedEvents(progress).places.filter((place) => place <= last), hashes: [] },
    postponed: progress.postponed.filter(({ place }) => place <= last),
  };
}

/**
 * The most events up to the place `last` that a consumer group with this progress would deliver.
 */
async function countUpTo(
  parts: GroupParts,
  definition: GroupDefinition,
  progress: GroupCheckpoint,
  last: number,
  signal: AbortSignal,
): Promise<number> {
  const { source, startsAt = 0 } = definition;
  const unsettled = { ...progress, oldestCreatedAt: null, isCaughtUp: false };
  const late = parts.clock.monotonicMillis() + COUNT_MILLIS;
  const { count } = await new GroupLag(parts).count(definition, unsettled, last + 1, late, signal);
  if (source.kind === 'all') return count;
  const unread = { after: progress.after, end: last + 1 };
  return count + (await unreadOfStream(parts, source.streamId, unread, startsAt, signal)).count;
}

/** The gaps of earlier seeks, and the places that the start has excluded so far. */
async function earlierGaps(
  parts: GroupParts,
  definition: GroupDefinition,
  signal: AbortSignal,
): Promise<StoredSeek['gaps']> {
  const { seek, startsAfter, startsAt: micros = 0 } = definition;
  const early = micros > 0 ? await startPlace(parts, definition, { kind: 'time', micros }, undefined, signal) : null;
  if (seek === undefined) return [{ after: -1, upTo: Math.max(startsAfter ?? -1, early ?? -1), state: 'before-start' }];
  return [...seek.gaps, { after: seek.outcome.after ?? -1, upTo: early ?? -1, state: 'skipped' }];
}

function bounded(last: number, all: StoredSeek['gaps']): StoredSeek['gaps'] {
  const gaps = all.map((gap) => ({ ...gap, upTo: Math.min(gap.upTo, last) })).filter((gap) => gap.upTo > gap.after);
  if (gaps.length <= GAPS_MAX) return gaps;
  const ends = gaps.splice(0, GAPS_MAX / 2).flatMap((gap) => [gap.after, gap.upTo]);
  return [{ after: Math.min(...ends), upTo: Math.max(...ends), state: 'unknown' }, ...gaps];
}
