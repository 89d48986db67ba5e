/**
 * Finds out how far a projection of KurrentDB has got, and translates that into our positions.
 *
 * Invariant: it never guesses a position. Where none fits, it throws {@link NotPortable}.
 */
import type { RecordedEvent, SourcePosition } from '../../../../domain/event.ts';
import { derivedFilter } from '../../../../domain/query/derived-stream.ts';
import { SYSTEM_PREFIX } from '../../../../domain/removal/stream-metadata.ts';
import { readEdge } from '../../read-streams.ts';
import { isAfter, isKnown } from '../../source/source-store.ts';
import { RESULTS_PREFIX } from '../../../../jobs/projections/output.ts';
import { parseObject } from '../../../../lib/text/raw-members.ts';
import type { SourceEvent } from '../../source/source-store.ts';
import type { TakeOverContext } from './context.ts';
import { isAhead, NotPortable, positionOf, tagIn, tagOf, textOf } from './projection-records.ts';
import type { SourceProjection, CheckpointTag } from './projection-records.ts';

export interface SourceProgress {
  /** Null if the projection has no checkpoint. */
  readonly checkpoint: CheckpointTag | null;
  /**
   * The tag of the event that caused the projection's newest output, if that tag is ahead of the
   * checkpoint.
   */
  ahead: CheckpointTag | null;
  /** Whether KurrentDB's engine V2 has written the checkpoint. */
  readonly isSecondEngine: boolean;
  /** Whether the newest checkpoint is from before a reset. */
  readonly wasReset?: boolean;
}

/**
 * KurrentDB writes each output stream on its own, so output is only roughly in order. A search goes
 * this many events beyond its bounds, which is twice KurrentDB's default limit of pending events.
 */
const DISORDER = 10_000;

/** Reads the checkpoint, and finds the output that is ahead of it. */
export async function readProgress(
  context: TakeOverContext,
  projection: SourceProjection,
  writes: boolean,
): Promise<SourceProgress> {
  const event = await context.source.last(`${RESULTS_PREFIX}${projection.name}-checkpoint`);
  if (event?.type === '$ProjectionCheckpoint.V2') {
    // KurrentDB's engine V2 stores its output in one transaction with the checkpoint.
    const { commitPosition, preparePosition } = parseObject(textOf(event.data)) ?? {};
    const position = positionOf(commitPosition, preparePosition);
    if (position !== null) return { checkpoint: { position, revisions: new Map() }, ahead: null, isSecondEngine: true };
  }
  if (projection.id === null || (event !== null && event.type !== '$ProjectionCheckpoint')) {
    throw new NotPortable('the source keeps its position in an unknown format');
  }
  const checkpoint = event && tagOf(projection, event);
  const progress = { checkpoint, ahead: null, isSecondEngine: false, wasReset: event !== null && checkpoint === null };
  if (!writes) return progress;
  if (context.output === undefined && !context.dryRun)
    await searchOutput(context, projection, progress, event?.sourcePosition);
  for (const members of context.output?.tags ?? []) {
    const tag = tagIn(projection, members);
    if (tag !== null) noteOutput(progress, tag);
  }
  return progress;
}

/** Notes the tag of an event that the projection has written. */
export function noteOutput(progress: SourceProgress, tag: CheckpointTag): void {
  if (isAhead(tag, progress.ahead ?? progress.checkpoint)) progress.ahead = tag;
}

/** A projection that was aborted looks disabled, but may have output after its checkpoint too. */
async function searchOutput(
  context: TakeOverContext,
  projection: SourceProjection,
  progress: SourceProgress,
  checkpointAt: SourcePosition | undefined,
): Promise<void> {
  const { client, places } = context;
  const disabledAt = projection.settings['enabled'] === true ? null : await places.positionAfter(projection.changedAt);
  let bound = (checkpointAt && (await places.positionAfter(checkpointAt))) ?? 0;
  for await (const event of client.readAll({
    direction: 'backwards',
    from: disabledAt === null ? null : disabledAt + DISORDER,
  })) {
    if (event.position < bound - DISORDER) return;
    if (event.position % DISORDER === 0) context.progress();
    const tag = tagOf(projection, event);
    if (tag === null) continue;
    noteOutput(progress, tag);
    bound = Math.max(bound, event.position);
  }
}

/** Rejects unless one position here can separate the handled events from those that wait. */
export async function checkPlace(context: TakeOverContext, tag: CheckpointTag | null): Promise<void> {
  const inputs = [...(tag?.revisions ?? [])];
  const derived = inputs.filter(([stream]) => stream.startsWith(SYSTEM_PREFIX) && derivedFilter(stream) === null);
  const [lost] = derived.find(([stream]) => !context.takesOver || !/^\$projections-.*-result$/su.test(stream)) ?? [];
  if (lost !== undefined) throw new NotPortable(`it reads "${lost}", whose events are not copied`);
  if (inputs.length === 1 && derived.length === 0) return;
  const handled: SourceEvent[] = [];
  const waiting: SourceEvent[] = [];
  for (const [stream, revision] of inputs) {
    if (revision >= 0) handled.push(...(await nearest(context, stream, revision, true)));
    waiting.push(...(await nearest(context, stream, revision + 1, false)));
  }
  // Imported results lie after all events, so nothing may wait for their reader.
  const behind = waiting.find((next) => derived.length > 0 || handled.some((last) => isLater(last, next)));
  if (behind === undefined) return;
  throw new NotPortable(
    `it is behind in its input "${behind.streamId}"; let it catch up in the source, and import again`,
  );
}

/** A dry run against an old source has no positions, so it goes by the times. */
function isLater(one: SourceEvent, other: SourceEvent): boolean {
  if (isKnown(one.sourcePosition) && isKnown(other.sourcePosition))
    return isAfter(one.sourcePosition, other.sourcePosition);
  return one.streamId !== other.streamId && one.createdAt >= other.createdAt;
}

/** Returns the nearest event, if any. A link of a view gets the position of its target. */
function nearest(context: TakeOverContext, stream: string, from: number, backwards: boolean): Promise<SourceEvent[]> {
  return Array.fromAsync(context.source.read(stream, { from, backwards, count: 1 }), async (event) => {
    const { $c, $p } = (derivedFilter(stream) && parseObject(textOf(event.metadata))) ?? {};
    const told = positionOf($c, $p) ?? event.sourcePosition;
    const copy =
      isKnown(told) || stream.startsWith(SYSTEM_PREFIX) ? null : await lastCopy(context, stream, event.revision);
    return { ...event, sourcePosition: (copy?.revision === event.revision ? copy.sourcePosition : null) ?? told };
  });
}

/** Returns the last event that this store has of the source's stream, up to a revision. */
async function lastCopy(
  { client, streamName }: TakeOverContext,
  stream: string,
  from: number,
): Promise<RecordedEvent | null> {
  const name = streamName(stream);
  return name === null ? null : (await readEdge(client, name, { from })).event;
}

/** Returns our position after the events that a tag includes. */
export async function placeAfter(context: TakeOverContext, tag: CheckpointTag | null): Promise<number> {
  if (tag === null) return 0;
  const found =
    tag.position === null ? [] : [tag.position.commit <= 0 ? 0 : await context.places.positionAfter(tag.position)];
  for (const [stream, revision] of tag.revisions)
    found.push(revision < 0 ? 0 : await afterRevision(context, stream, revision));
  if (found.every((position) => position !== null)) return Math.max(...found);
  throw new NotPortable('its position in the source cannot be translated');
}

async function afterRevision(context: TakeOverContext, stream: string, revision: number): Promise<number | null> {
  const { places } = context;
  if (derivedFilter(stream) === null) return ((await lastCopy(context, stream, revision))?.position ?? -1) + 1;
  // The source has links that are too old for this store, unless the view is truncated there.
  const [link] = await nearest(context, stream, revision, true);
  return link === undefined ? places.positionAfterLink(stream, revision) : places.positionAfter(link.sourcePosition);
}
