/**
 * Logs warnings for calls that succeed, but do not do what their clients may expect. Releases
 * have accepted these calls, so they cannot be refused, and the protocol has no warnings.
 *
 * Invariant: a warning never changes the answer to a call, and logs no content of an event.
 */
import type { AppendResult, StreamAppend } from '../../domain/append.ts';
import { isStoreError } from '../../domain/errors.ts';
import type { Filter } from '../../domain/query/filter.ts';
import type { Search } from '../../domain/query/search.ts';
import { readMetadataRules, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { eventsIn } from '../../pipeline/read/stream-reads.ts';
import { VIEW_PREFIX } from './consumer-groups/group-view.ts';
import type { StoreParts } from './parts.ts';

/** KurrentDB writes or serves these streams, and this store does not. */
const UNSUPPORTED_STREAMS = /^\$(?:scavenges|stats-|idx-|connectors)/u;

/** Warns of a read of, or a subscription to, a stream that stays empty here. */
export function warnOfUnsupportedStream({ warn }: StoreParts, streamId: string): void {
  if (UNSUPPORTED_STREAMS.test(streamId))
    warn('a client reads a stream that only KurrentDB has, and gets no events', { streamId });
}

/** Warns of a persistent subscription to the parked events or the checkpoint of another one. */
export function warnOfViewAsSource({ warn }: StoreParts, streamId: string): void {
  if (!streamId.startsWith(VIEW_PREFIX)) return;
  warn(
    'a persistent subscription gets no events from the parked or checkpoint stream of another persistent subscription; use a catch-up subscription',
    { streamId },
  );
}

/** Warns of a filter for the links of `$ce-` or `$et-`, which only KurrentDB has in `$all`. */
export function warnOfLinkFilter({ warn }: StoreParts, filter: Filter | Search | null): void {
  if (filter?.kind !== 'stream-prefix' || !/^\$(?:ce|et)-/u.test(filter.prefix)) return;
  warn('a filter selects links of $ce- or $et-, which are not in $all; read the $ce- or $et- stream directly', {
    prefix: filter.prefix,
  });
}

/** Warns of the parts of an answered append that have not taken effect as they were sent. */
export async function warnOfIgnoredWrites(
  parts: StoreParts,
  streams: readonly StreamAppend[],
  results: readonly AppendResult[],
  signal: AbortSignal,
): Promise<void> {
  try {
    for (const [at, part] of streams.entries()) {
      const result = results[at];
      if (result?.duplicate === true) await warnOfReusedId(parts, part, result, signal);
      else if (part.change === 'set') await warnOfIgnoredTruncation(parts, part, signal);
    }
  } catch (error) {
    if (!isStoreError(error) || signal.aborted) throw error;
    parts.warn('cannot check whether an append had the same effect as it would have in KurrentDB', {
      reason: error.message,
    });
  }
}

/** Metadata is not compared, because the tracing of an SDK changes it for each attempt. */
async function warnOfReusedId(
  { pipeline, warn }: StoreParts,
  { streamId, events }: StreamAppend,
  { firstRevision: fromRevision }: AppendResult,
  signal: AbortSignal,
): Promise<void> {
  const consistency = { kind: 'linearizable' } as const;
  const read = { streamId, direction: 'forwards', fromRevision, limit: events.length, consistency } as const;
  for await (const { id, type, data, revision, erased } of eventsIn(pipeline.readStream(read, signal))) {
    const sent = events[revision - fromRevision];
    if (erased || sent?.id !== id || (sent.type === type && Buffer.compare(sent.data, data) === 0)) continue;
    warn('an event was not stored, because a different event of its stream has its id', { streamId, id, revision });
    return;
  }
}

async function warnOfIgnoredTruncation(
  { pipeline, warn }: StoreParts,
  part: StreamAppend,
  signal: AbortSignal,
): Promise<void> {
  const streamId = subjectOf(part.streamId) ?? '';
  const { truncateBefore: asked, deletes, maxCount } = readMetadataRules(part.events[0]?.data ?? new Uint8Array(0));
  if (asked === null || deletes) return;
  const inEffect = (await pipeline.metadata(streamId, { kind: 'local' }, signal))?.removedBelow ?? asked;
  const fields = { streamId, asked, inEffect };
  if (asked > inEffect) warn('$tb is beyond the end of its stream, and will not hide later events', fields);
  if (asked < inEffect && maxCount === null)
    warn('$tb was lowered, but events that were already truncated do not come back', fields);
}
