/**
 * Finds the events that a maximum age or count has removed. No event records their removal, so an
 * export must ask where each stream begins now.
 */
import { PermissionDeniedError } from '../../client/index.ts';
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import type { NoticeData } from '../../domain/removal/removal-notice.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { isSystemStream, METADATA_EVENT_TYPE, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { forEachConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { hasBackupRight } from './backup-right.ts';
import { readEdge } from './read-streams.ts';

/** Yields the streams of an export, each any number of times. */
export type ExportedStreams = () => AsyncIterable<readonly string[]>;

/** For more streams, reading all metadata of the store usually costs less than a call for each. */
export const ASKED_MAX = 1000;

/** The result holds only for events that were exported before the call. */
export async function expiredEvents(
  client: GraveyarClient,
  exported: ExportedStreams,
  limits: ReadLimits,
): Promise<readonly NoticeData[]> {
  // Only the action `backup` shows which streams have limits.
  const askedMax = (await hasBackupRight(client, limits)) ? ASKED_MAX : Infinity;
  const streams = (await distinct(exported(), askedMax)) ?? (await limitedStreams(client, limits));
  const expired: NoticeData[] = [];
  await forEachConcurrently(streams, async (streamId) => {
    try {
      const { state, event } = await readEdge(client, streamId, { ...limits, direction: 'forwards' });
      const first = event?.revision ?? Number.MAX_SAFE_INTEGER;
      if (state === 'found' && first > 0) expired.push({ kind: 'truncated', streamId, ranges: [[0, first - 1]] });
    } catch (error) {
      // The callers name the streams that the user may no longer read.
      if (!(error instanceof PermissionDeniedError)) throw error;
    }
  });
  return expired;
}

/** Returns null if there are more than `max` streams. */
async function distinct(batches: ReturnType<ExportedStreams>, max: number): Promise<ReadonlySet<string> | null> {
  const streams = new Set<string>();
  for await (const batch of batches) {
    for (const stream of batch) streams.add(stream);
    if (streams.size > max) return null;
  }
  return streams;
}

async function limitedStreams(client: GraveyarClient, limits: ReadLimits): Promise<ReadonlySet<string>> {
  const streams = new Set<string>();
  const filter = { kind: 'query', query: { items: [{ types: [METADATA_EVENT_TYPE], tags: [] }] } } as const;
  for await (const { streamId, metadata } of client.readAll({ ...limits, filter, includeSystem: true })) {
    const stream = subjectOf(streamId);
    // A maximum age that was lifted leaves only a time, which removal notices lack.
    const { maxCount, maxAge, removedBefore } = decodeRetention(metadata);
    if (stream !== null && !isSystemStream(stream) && (maxCount ?? maxAge ?? removedBefore) > 0) streams.add(stream);
  }
  return streams;
}
