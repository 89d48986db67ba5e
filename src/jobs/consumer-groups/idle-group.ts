/**
 * Reads the progress of a consumer group that has no consumers.
 */
import { groupStreams } from '../../domain/consumer-group.ts';
import type { GroupCheckpoint } from './dispatch/checkpoint.ts';
import { checkpointAt, listedEvents } from './dispatch/checkpoint.ts';
import type { SourceParts } from './feed/event-source.ts';
import type { Unsettled } from './lag/group-lag.ts';
import { eventsOfGroup } from './schedule/due-source.ts';
import { readCheckpoint } from './state/checkpoint-event.ts';
import type { GroupDefinition } from './state/records.ts';
import { lastEvent, LOCAL } from '../../pipeline/read/stream-reads.ts';

/** The last checkpoint of a consumer group. */
export type IdleGroup = GroupCheckpoint & Unsettled;

/**
 * Reads the checkpoint and its first open event. `hasWritten` is true if the current leader may
 * have written a checkpoint.
 */
export async function readIdleGroup(
  parts: SourceParts,
  definition: GroupDefinition,
  hasWritten: boolean,
  signal: AbortSignal,
): Promise<IdleGroup> {
  // This member has applied the checkpoints of earlier leaders. Its own ones, including the first
  // of a new consumer group, are acknowledged before they are applied.
  const { checkpoint: streamId } = groupStreams(definition.name);
  const local = hasWritten ? null : await lastEvent(parts.pipeline, streamId, signal, LOCAL);
  const last = local ?? (await lastEvent(parts.pipeline, streamId, signal));
  // Only a consumer group that is being deleted has no checkpoint, and no event waits for it.
  if (last === null) return { ...checkpointAt(null), oldestCreatedAt: null, isCaughtUp: true };
  const checkpoint = readCheckpoint(last.data, definition.settings) ?? checkpointAt(null);
  const [open] = listedEvents(checkpoint).places;
  const found =
    open === undefined
      ? []
      : (await eventsOfGroup(parts, definition, { links: checkpoint.links }).load([open], signal)).events;
  const created = [...found, ...checkpoint.postponed].map(({ createdAt }) => createdAt);
  return { ...checkpoint, oldestCreatedAt: created.length === 0 ? null : Math.min(...created), isCaughtUp: false };
}
