/**
 * Lets the erasures of a batch share their listings. Each asks whether its stream has metadata and
 * snapshots, and a listing for each would cost more than the erasure.
 *
 * Invariant: a listing begins after every call that it answers, so it is as recent as their own.
 */
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { LINEARIZABLE } from '../read/stream-reads.ts';

type List = CallerPipeline['listStreams'];
type Query = Parameters<List>[0];
type Page = Awaited<ReturnType<List>>;

/** With more streams under the common prefix, the calls get listings of their own. */
const SHARED_STREAMS_MAX = 256;
/** Calls go together if this many characters are equal. That keeps metadata and snapshots apart. */
const KIND_LENGTH = 2;

interface Turn {
  readonly queries: Query[];
  readonly shared: Promise<Page | null>;
  /** The listings for equal queries, if the shared one was too long. */
  readonly own: Map<string, Promise<Page>>;
}

/** Returns a function like `system.listStreams`, for calls that all have the same signal. */
export function sharedListings(system: Pick<CallerPipeline, 'listStreams'>): List {
  const turns = new Map<string, Turn>();
  const share = async (kind: string, queries: readonly Query[], signal: AbortSignal): Promise<Page | null> => {
    await yieldToEventLoop();
    turns.delete(kind);
    const prefixes = [...new Set(queries.map(({ prefix }) => prefix))];
    if (prefixes.length === 1) return null;
    const prefix = prefixes.reduce(commonPrefix);
    return system.listStreams({ prefix, after: null, limit: SHARED_STREAMS_MAX, consistency: LINEARIZABLE }, signal);
  };
  return async (query, signal) => {
    const { prefix, after, limit } = query;
    if (limit !== 1) return system.listStreams(query, signal);
    const turn = turns.getOrInsertComputed(prefix.slice(0, KIND_LENGTH), (kind) => {
      const queries: Query[] = [];
      return { queries, shared: share(kind, queries, signal), own: new Map() };
    });
    turn.queries.push(query);
    const all = await turn.shared;
    if (all?.next !== null) {
      return turn.own.getOrInsertComputed(JSON.stringify([prefix, after]), () => system.listStreams(query, signal));
    }
    const [first, second] = all.streams.filter(
      ({ streamId }) => streamId.startsWith(prefix) && follows(streamId, after),
    );
    return {
      streams: first === undefined ? [] : [first],
      next: second === undefined ? null : (first?.streamId ?? null),
    };
  };
}

/** Listings are in the order of UTF-8, which differs from that of strings. */
function follows(streamId: string, after: string | null): boolean {
  return after === null || Buffer.compare(Buffer.from(streamId), Buffer.from(after)) > 0;
}

function commonPrefix(one: string, other: string): string {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  const prefix = one.slice(0, length);
  return prefix.isWellFormed() ? prefix : prefix.slice(0, -1);
}
