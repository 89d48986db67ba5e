/**
 * Finds out how far a projection of KurrentDB has got, and translates that into our positions.
 *
 * Invariant: it never guesses a position. Where none fits, it throws {@link NotPortable}.
 */
import { StreamNotFoundError, StreamTombstonedError } from '../../../client/index.ts';
import type { SourcePosition } from '../../../domain/event.ts';
import { derivedFilter } from '../../../domain/query/derived-stream.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { isAfter } from '../../source/source-store.ts';
import { RESULTS_PREFIX } from '../../../jobs/projections/output.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { TakeOverContext } from './context.ts';
import { isAhead, NotPortable, positionOf, tagOf, textOf } from './projection-records.ts';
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
}

/**
 * KurrentDB writes each output stream on its own, so output is only roughly in order. A search goes
 * this many events beyond its bounds, which is twice KurrentDB's default limit of pending events.
 */
const DISORDER = 10_000;

/** Reads the checkpoint. A dry run finds no output, because this store does not have it yet. */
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
  const progress: SourceProgress = {
    checkpoint: event && tagOf(projection, event),
    ahead: null,
    isSecondEngine: false,
  };
  if (writes && !context.dryRun) await searchOutput(context, projection, progress, event?.sourcePosition);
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
  const handled: SourcePosition[] = [];
  const waiting: SourcePosition[] = [];
  for (const [stream, revision] of inputs) {
    if (revision >= 0) handled.push(...(await sourcePositions(context, stream, revision, true)));
    waiting.push(...(await sourcePositions(context, stream, revision + 1, false)));
  }
  // Imported results lie after all events, so nothing may wait for their reader.
  if (waiting.some((next) => derived.length > 0 || handled.some((last) => isAfter(last, next)))) {
    throw new NotPortable('it is behind in some of its input streams, and must first catch up in the source');
  }
}

/** Returns the position of the nearest event, if any. In a view, that is a link's target. */
function sourcePositions(
  { source }: TakeOverContext,
  stream: string,
  from: number,
  backwards: boolean,
): Promise<SourcePosition[]> {
  return Array.fromAsync(source.read(stream, { from, backwards, count: 1 }), ({ metadata, sourcePosition }) => {
    const { $c, $p } = (derivedFilter(stream) && parseObject(textOf(metadata))) ?? {};
    return positionOf($c, $p) ?? sourcePosition;
  });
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
  const { client, places } = context;
  if (derivedFilter(stream) !== null) {
    // The source has links that are too old for this store, unless the view is truncated there.
    const [target] = await sourcePositions(context, stream, revision, true);
    return target === undefined ? places.positionAfterLink(stream, revision) : places.positionAfter(target);
  }
  const name = context.streamName(stream);
  if (name === null) return 0;
  try {
    const [last] = await client.readStream(name, { direction: 'backwards', from: revision, limit: 1 }).toArray();
    return last === undefined ? 0 : last.position + 1;
  } catch (error) {
    if (error instanceof StreamNotFoundError || error instanceof StreamTombstonedError) return 0;
    throw error;
  }
}
