/**
 * Finds where a persistent subscription goes on. KurrentDB's checkpoint usually lags behind the
 * consumers. But with a filter it also passes events that still wait, and a subscription that began
 * at the end may have none. Then only the source's statistics tell which events are due.
 *
 * Invariant: where the place is in doubt, events are repeated, and the report says so.
 */
import { GraveyarError } from '../../../../client/index.ts';
import type { RecordedEvent } from '../../../../client/index.ts';
import type { GroupSource } from '../../../../domain/consumer-group.ts';
import type { SourcePosition } from '../../../../domain/event.ts';
import { compileFilter, matchesFilter } from '../../../../domain/query/compiled-filter.ts';
import { invalidArgument } from '../../../../domain/validate/validate-text.ts';
import { ALL, nameOf } from '../../../../wire/kurrent/group-target.ts';
import type { GroupTarget } from '../../../../wire/kurrent/group-target.ts';
import { decodeObject } from '../../../../lib/text/raw-members.ts';
import type { SubscriptionInfo } from '../../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type { TakeOverContext } from './context.ts';
import type { FindingsAbout } from '../findings.ts';

/** A persistent subscription under its names in the source. */
export interface SourceSubscription extends GroupTarget {
  /** Its events in this store. */
  readonly source: GroupSource;
  /** The start position of the subscription, as the source prints it. */
  readonly start: string;
  /** Reports a sentence, whose subject is the subscription. */
  readonly about: FindingsAbout;
}

/** How many checkpoints of a filtered subscription are searched for a reliable one. */
const CHECKPOINTS_MAX = 1_000;
const ADVICE = 'To avoid that, let its consumers catch up before the move.';
const OLD_SOURCE_ADVICE =
  'The source reports no statistics for this subscription. That requires version 21.10.1 or later. Upgrade the source first, or let the consumers catch up and then create the subscription again in this store, starting from the end.';

/**
 * Reads the source, and reports doubts. The returned function needs the imported events, and finds
 * the position or revision from which events are delivered.
 */
export async function planStart(
  context: TakeOverContext,
  subscription: SourceSubscription,
): Promise<() => Promise<number>> {
  const { stream, group, source, start, about } = subscription;
  const isFiltered = stream === ALL && source.kind === 'all' && source.filter !== null;
  const range = { backwards: true, count: isFiltered ? CHECKPOINTS_MAX : 1 };
  const events = context.source.read(`$persistentsubscription-${nameOf(subscription)}-checkpoint`, range);
  const checkpoints = await Array.fromAsync(events, ({ data }) => readPlace(new TextDecoder().decode(data)));
  const [checkpoint] = checkpoints;
  const info = await context.source.subscription(stream, group);
  const waiting = waitingIn(info);
  if (info !== null && unsettledIn(info) > 0) {
    about.needsAttention(
      `has unacknowledged events. If they are replayed parked events, they are not delivered here. ${ADVICE}`,
    );
  }
  const begin = readPlace(start);
  const beforeStart = { ...begin, prepare: begin.prepare - 1 };
  const isReliable = checkpoint === undefined ? begin.commit >= 0 : !isFiltered || waiting === 0;
  if (isReliable && !(await isBeyondEnd(context, stream, checkpoint))) {
    const place = checkpoint ?? beforeStart;
    if (!isExact(stream, place, info)) {
      about.note('goes on from its last checkpoint, and repeats any later events that were acknowledged or parked.');
    }
    return planAfter(context, subscription, place);
  }
  if (waiting !== null) {
    about.note(
      `has no reliable checkpoint. It continues with the events that are still pending in the source (${waiting}), and may repeat some.`,
    );
    return () => afterNewest(context, source, (_, index) => index === waiting);
  }
  about.needsAttention(
    `has no reliable checkpoint, and may repeat all its events. ${info === null ? OLD_SOURCE_ADVICE : ADVICE}`,
  );
  const findStart = await planAfter(context, subscription, beforeStart);
  if (checkpoint === undefined || !isFiltered) return findStart;
  // A checkpoint at an event that the filter matches was written after that event was settled.
  const settled = new Set(checkpoints.map(({ prepare }) => prepare));
  return async () =>
    Math.max(await findStart(), await afterNewest(context, source, ({ prepare }) => settled.has(prepare)));
}

/** Old versions of the source could store a revision of the parked stream as the checkpoint. */
async function isBeyondEnd({ source }: TakeOverContext, stream: string, checkpoint?: SourcePosition): Promise<boolean> {
  if (stream === ALL || checkpoint === undefined) return false;
  return checkpoint.prepare > ((await source.endOf(stream)).lastRevision ?? Infinity);
}

/** Yields the events of a read, which has none if its stream is missing or deleted. */
export async function* existing(events: AsyncIterable<RecordedEvent>): AsyncGenerator<RecordedEvent> {
  try {
    yield* events;
  } catch (error) {
    const isMissing = error instanceof GraveyarError && ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'].includes(error.code);
    if (!isMissing) throw error;
  }
}

/**
 * Parses a position or a revision. A revision is returned as both the commit and the prepare
 * position. -1 stands for the end.
 */
function readPlace(text: string): SourcePosition {
  const [, commit, prepare] = /^"?(?:C:(-?\d{1,15})\/P:)?(-?\d{1,15})"?$/u.exec(text) ?? [];
  if (prepare === undefined) throw invalidArgument('its checkpoint or start', 'is neither a position nor a revision');
  return { commit: Number(commit ?? prepare), prepare: Number(prepare) };
}

function unsettledIn({ retryBufferCount, outstandingMessagesCount, totalInFlightMessages }: SubscriptionInfo): number {
  return retryBufferCount + outstandingMessagesCount + totalInFlightMessages;
}

/** Returns how many of the newest events wait, or null unless all others are settled. */
function waitingIn(info: SubscriptionInfo | null): number | null {
  if (info?.status !== 'Live' || unsettledIn(info) > 0) return null;
  // The pinned strategies let later events overtake those that wait for a busy consumer.
  const mayHaveGaps = info.namedConsumerStrategy.startsWith('Pinned') && info.totalItems > 0n;
  return mayHaveGaps && info.readBufferCount > 0 ? null : info.readBufferCount;
}

/** Whether the statistics show that no event after the place is settled. */
function isExact(stream: string, { prepare }: SourcePosition, info: SubscriptionInfo | null): boolean {
  if (info?.status !== 'Live' || info.lastKnownEventPosition === '') return false;
  return readPlace(info.lastKnownEventPosition).prepare <= prepare + (stream === ALL ? 0 : info.readBufferCount);
}

/** Like {@link planStart}, for a place of the source up to which all events are settled. */
async function planAfter(
  context: TakeOverContext,
  { stream, source, about }: SourceSubscription,
  place: SourcePosition,
): Promise<() => Promise<number>> {
  const revision = place.prepare;
  if (revision < 0 || source.kind === 'stream') return () => Promise.resolve(Math.max(0, revision + 1));
  const position = stream === ALL ? place : await linkedPosition(context, stream, revision);
  if (position === null)
    about.needsAttention(
      `may repeat all its events, because the source has removed link ${revision}, which marks the subscription's position. ${ADVICE}`,
    );
  return async () => {
    const { places } = context;
    if (position === null) return (await places.positionAfterLink(stream, revision)) ?? 0;
    // The source goes on writing checkpoints, which may lie beyond all that the import has seen.
    return (
      (await places.positionAfter(position)) ?? afterNewest(context, source, ({ commit }) => commit < position.commit)
    );
  };
}

/** The source's own link is asked first, because this store translates only the newest links. */
async function linkedPosition({ source }: TakeOverContext, view: string, from: number): Promise<SourcePosition | null> {
  const [link] = await Array.fromAsync(source.read(view, { backwards: true, from, count: 1 }));
  const { $c: commit, $p: prepare } = decodeObject(link?.metadata) ?? {};
  return typeof commit === 'number' && typeof prepare === 'number' ? { commit, prepare } : null;
}

/** Returns the place after the newest imported event that is settled. `index` counts backwards. */
async function afterNewest(
  { client, progress }: TakeOverContext,
  source: GroupSource,
  isSettled: (position: SourcePosition, index: number) => boolean,
): Promise<number> {
  const direction = 'backwards';
  const filter = source.kind === 'all' ? source.filter : null;
  // Our own API does not read with the look-aheads that persistent subscriptions may have.
  const local = filter?.moreLookAheads === true ? compileFilter(filter) : null;
  const events =
    source.kind === 'stream'
      ? client.readStream(source.streamId, { direction })
      : client.readAll({ direction, ...(filter !== null && local === null && { filter }) });
  let index = 0;
  for await (const event of existing(events)) {
    progress();
    if (event.sourcePosition === undefined || (local !== null && !matchesFilter(local, event))) continue;
    if (isSettled(event.sourcePosition, index++))
      return (source.kind === 'stream' ? event.revision : event.position) + 1;
  }
  return 0;
}
