/**
 * The metadata that is set while an export runs. A store keeps only the newest version, so the
 * export may have missed the one before, and the file would have no ACL for the stream.
 *
 * Late lines end the file and have no position, because the events before them are not exported.
 * A resumed export drops them, and writes them again in their place.
 */
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { METADATA_EVENT_TYPE } from '../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../domain/system-events.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { readNewest } from './read-streams.ts';

/** Each round reads only what was appended during the one before, so they soon get short. */
const ROUNDS_MAX = 5;

/** The position of the newest event; null in an empty store. */
export async function lastPosition(client: GraveyarClient, limits: ReadLimits): Promise<number | null> {
  return (await readNewest(client, { ...limits, includeSystem: true }))?.position ?? null;
}

/** The metadata events from a position on. What is replaced during a round comes in the next. */
export async function* lateMetadata(
  client: GraveyarClient,
  position: number,
  limits: ReadLimits,
): AsyncGenerator<RecordedEvent, void, undefined> {
  const filter = { kind: 'query', query: { items: [{ types: [METADATA_EVENT_TYPE], tags: [] }] } } as const;
  for (let from = position, round = 0; round < ROUNDS_MAX; round++) {
    const end = ((await lastPosition(client, limits)) ?? -1) + 1;
    if (end <= from) return;
    for await (const event of client.readAll({ from, filter, includeSystem: true, ...limits })) {
      from = event.position + 1;
      if (isSystemEvent(event)) yield event;
    }
    from = Math.max(from, end);
  }
}

/** Whether an export wrote the line for late metadata, an ACL or an empty stream. */
export function isLateLine(line: string): boolean {
  const { streamMetadata, revision, position, nextRevision, onlyAcl } = parseObject(line) ?? {};
  if ((nextRevision ?? onlyAcl) !== undefined) return true;
  return streamMetadata !== undefined && revision !== undefined && position === undefined;
}
