/**
 * The lines by which `--keep-revisions` carries the revision of a stream that has no events left:
 *
 * {"stream":"invoices","nextRevision":65,"deleted":true}
 *
 * They end the file, and have no position. A resumed export drops them, and writes them again.
 */
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { decodeRetention, keepsAll } from '../../domain/removal/retention.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { EventLineError } from './event-line.ts';
import { lateMetadata } from './late-metadata.ts';
import { readEdge } from './read-streams.ts';

export interface EmptyStream {
  readonly stream: string;
  readonly nextRevision: number;
  readonly deleted: boolean;
}

const READS_AT_ONCE = 64;

/** Yields the empty streams of the store, in small batches. Only metadata can empty a stream. */
export async function* emptyStreams(client: GraveyarClient, options: ReadLimits): AsyncGenerator<EmptyStream[]> {
  const events: RecordedEvent[] = [];
  const examine = async (): Promise<EmptyStream[]> =>
    (await Promise.all(events.splice(0).map((event) => ifEmpty(client, event, options)))).flatMap((one) => one ?? []);
  for await (const event of lateMetadata(client, 0, options)) if (events.push(event) === READS_AT_ONCE) yield examine();
  yield examine();
}

async function ifEmpty(client: GraveyarClient, event: RecordedEvent, options: ReadLimits): Promise<EmptyStream | null> {
  const stream = subjectOf(event.streamId);
  const retention = decodeRetention(event.metadata);
  if (stream === null || isSystemStream(stream) || keepsAll(retention)) return null;
  const newest = await readEdge(client, stream, options);
  if (newest.event !== null || newest.state === 'tombstoned') return null;
  if (newest.state === 'missing') {
    const { state, removedBelow } = retention;
    return state === 'deleted' && removedBelow > 0 ? { stream, nextRevision: removedBelow, deleted: true } : null;
  }
  // Only the listing has the revision of a stream whose events have all expired.
  const [listed] = (await client.listStreamsPage({ ...options, prefix: stream, pageSize: 1 })).streams;
  return listed?.streamId === stream ? { stream, nextRevision: listed.lastRevision + 1, deleted: false } : null;
}

/** Returns null for any other kind of line. Throws {@link EventLineError}. */
export function parseEmptyStream(line: string): EmptyStream | null {
  if (!line.includes('"nextRevision"')) return null;
  const { stream, nextRevision, deleted = false, ...others } = parseObject(line) ?? {};
  if (typeof stream !== 'string' || typeof deleted !== 'boolean' || Object.keys(others).length > 0) return null;
  return { stream, nextRevision: checkRevision(nextRevision, 'nextRevision', 1), deleted };
}

/** Returns the value if an import can keep it as a revision. Throws {@link EventLineError}. */
export function checkRevision(value: unknown, field: string, least: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= limits.importedRevision)
    return value;
  throw new EventLineError(`--keep-revisions needs a "${field}" from ${least} to ${limits.importedRevision}`);
}
