/**
 * What has changed in a store since a part of it was exported. Lines that were written before may
 * hold events that are now removed or erased, and metadata that was replaced.
 */
import type { GraveyarClient, ReadLimits } from '../../../client/index.ts';
import { decodeErasure, ERASURES_STREAM } from '../../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../../domain/removal/erasure.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import { REMOVING_TYPES } from '../../../domain/removal/removal-notice.ts';
import type { NoticeData } from '../../../domain/removal/removal-notice.ts';
import { isSystemStream, subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../../domain/system-events.ts';

interface Change {
  /** Whether the stream has new metadata. */
  hasMetadata: boolean;
  /** The events below this revision, or before this time, are removed. */
  removedBelow: number;
  removedBefore: number;
  readonly erased: Pick<NoticeData, 'ranges' | 'fields'>[];
  /** The revisions of the metadata that have lost their custom members. */
  readonly erasedMetadata: RevisionRange[];
}

/** By stream. */
export type Changes = Map<string, Change>;

/** The changes in the system events from the position `from` on, as far as the user sees them. */
export async function changesSince(client: GraveyarClient, from: number, limits: ReadLimits): Promise<Changes> {
  const changes = new Map<string, Change>();
  const filter = { kind: 'query', query: { items: [{ types: REMOVING_TYPES, tags: [] }] } } as const;
  for await (const event of client.readAll({ from, filter, includeSystem: true, ...limits })) {
    if (!isSystemEvent(event)) continue;
    const erasure = event.streamId === ERASURES_STREAM ? decodeErasure(event.data) : null;
    const subject = subjectOf(erasure?.streamId ?? event.streamId);
    const stream = subject ?? erasure?.streamId ?? null;
    if (stream === null || isSystemStream(stream)) continue;
    if (erasure === null) {
      const { removedBelow, removedBefore } = decodeRetention(event.metadata);
      Object.assign(changeOf(changes, stream), { hasMetadata: true, removedBelow, removedBefore });
    } else if (subject !== null) changeOf(changes, stream).erasedMetadata.push(...erasure.ranges);
    else addRemoval(changes, { ...erasure, kind: 'erased' });
  }
  return changes;
}

/** Adds what a removal notice says. */
export function addRemoval(changes: Changes, { kind, streamId, ranges, fields }: NoticeData): void {
  const change = changeOf(changes, streamId);
  if (kind === 'erased') change.erased.push({ ranges, fields });
  else change.removedBelow = Math.max(change.removedBelow, ...ranges.map(([, last]) => last + 1));
}

function changeOf(changes: Changes, stream: string): Change {
  return changes.getOrInsert(stream, {
    hasMetadata: false,
    removedBelow: 0,
    removedBefore: 0,
    erased: [],
    erasedMetadata: [],
  });
}
