/**
 * Finds the events to which exported links lead. A link names a revision, which an import may
 * change, so its line also gets the id of the event.
 */
import { PermissionDeniedError, StreamTombstonedError } from '../../../client/index.ts';
import type { GraveyarClient, ReadLimits } from '../../../client/index.ts';
import { firstOf } from '../../../client/commands/stream-events.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { targetOf } from '../../../domain/query/relink.ts';
import type { LinkedEvent } from '../event-line.ts';

/** Null means that the link leads to no event. Undefined means that the user cannot know. */
type Found = LinkedEvent | null | undefined;

const READS_AT_ONCE = 64;

/** Returns the target of each link among the events. */
export async function findTargets(
  client: GraveyarClient,
  events: readonly RecordedEvent[],
  limits: ReadLimits,
): Promise<ReadonlyMap<RecordedEvent, Found>> {
  const found = new Map<RecordedEvent, Found>();
  const links = events.filter(({ type }) => type === LINK_TYPE);
  while (links.length > 0) {
    await Promise.all(
      links.splice(0, READS_AT_ONCE).map(async (link) => found.set(link, await find(client, link, limits))),
    );
  }
  return found;
}

async function find(client: GraveyarClient, link: RecordedEvent, limits: ReadLimits): Promise<Found> {
  const target = targetOf(link);
  if (target === null) return undefined;
  const { streamId, revision } = target;
  try {
    const event = await firstOf(client, streamId, { ...limits, from: revision });
    if (event?.revision !== revision) return null;
    if (event.position < link.position) return { id: event.id };
    const index = revision - ((await firstOf(client, streamId, limits))?.revision ?? Infinity);
    return index < 0 ? null : { id: event.id, index };
  } catch (error) {
    if (error instanceof StreamTombstonedError) return null;
    if (error instanceof PermissionDeniedError) return undefined;
    throw error;
  }
}
