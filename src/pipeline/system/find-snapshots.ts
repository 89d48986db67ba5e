/**
 * Finds the snapshots that the SDK's command handlers have made of a stream. A name proves nothing,
 * so callers must also look at the events.
 */
import { limits } from '../../domain/limits.ts';
import {
  handlerNameIn,
  isOfHandler,
  NO_SNAPSHOT_TYPE,
  SNAPSHOT_PREFIX,
  SNAPSHOT_TYPE,
  snapshotStreamOf,
} from '../../domain/removal/command-snapshot.ts';
import type { StreamSummary } from '../../storage/ports/store-reads.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { eventsIn, streamBatches } from '../read/stream-reads.ts';

const consistency = { kind: 'linearizable' } as const;
/** Most stores have a few handlers, and one stream shows the name of each. */
const SHORT_PAGES = 16;
const STREAMS_AT_ONCE = 200;

/** Yields the streams `snapshot:NAME:STREAM`. It lists at most about one page for each name. */
export async function* namedLikeSnapshots(
  streamId: string,
  system: CallerPipeline,
  signal: AbortSignal,
): AsyncGenerator<StreamSummary> {
  const isWanted = ({ streamId: id }: StreamSummary): boolean => {
    const name = handlerNameIn(id);
    return name !== null && id === snapshotStreamOf(name, streamId);
  };
  for (let after: string | null = null, pages = 1; ; pages++) {
    const limit = pages <= SHORT_PAGES ? 1 : STREAMS_AT_ONCE;
    const page = await system.listStreams({ prefix: SNAPSHOT_PREFIX, after, limit, consistency }, signal);
    yield* page.streams.filter(isWanted);
    // An application without handlers may have millions of streams with this prefix.
    if (page.next === null || (pages === SHORT_PAGES + 1 && !(await hasSnapshots(system, signal)))) return;
    after = page.next;
    const name = handlerNameIn(after);
    if (name === null) continue;
    const prefix = snapshotStreamOf(name, streamId);
    yield* (await system.listStreams({ prefix, after, limit: 1, consistency }, signal)).streams.filter(isWanted);
    // A semicolon is the character after the colon, so this skips the other streams of the name.
    after = `${SNAPSHOT_PREFIX}${name};`;
  }
}

async function hasSnapshots(system: CallerPipeline, signal: AbortSignal): Promise<boolean> {
  const filter = { kind: 'query', query: { items: [{ types: [SNAPSHOT_TYPE, NO_SNAPSHOT_TYPE], tags: [] }] } } as const;
  const newest = system.readAll({ direction: 'backwards', from: null, limit: 1, filter, consistency }, signal);
  return (await Array.fromAsync(newest)).length > 0;
}

/**
 * Returns the revisions that handlers wrote, newest first, and whether no other event is there.
 * The events below `removedBelow` are removed, so nobody knows who wrote them.
 */
export async function eventsOfHandlers(
  streamId: string,
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<{ readonly revisions: readonly number[]; readonly isAll: boolean; readonly removedBelow: number }> {
  const read = {
    streamId,
    direction: 'backwards',
    fromRevision: null,
    limit: limits.erasureRanges,
    consistency,
  } as const;
  const revisions: number[] = [];
  let count = 0;
  let oldest = 0;
  // The stream may have been deleted since it was listed.
  for await (const event of eventsIn(streamBatches(system, read, signal, 'is-empty'))) {
    count += 1;
    oldest = event.revision;
    if (isOfHandler(event)) revisions.push(event.revision);
  }
  const isWhole = count < read.limit;
  return { revisions, isAll: revisions.length === count && isWhole, removedBelow: isWhole ? oldest : 0 };
}
