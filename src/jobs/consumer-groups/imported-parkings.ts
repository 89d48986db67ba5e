/**
 * Stores the parked events of a persistent subscription that is taken over from KurrentDB.
 */
import { NO_PLACE } from './dispatch/checkpoint.ts';
import { EventSource, LOAD_PLACES_MAX } from './feed/event-source.ts';
import type { GroupParts } from './group-runner.ts';
import { CheckpointStream } from './state/checkpoint-stream.ts';
import { parkedAppends } from './state/parked-events.ts';
import type { GroupDefinition } from './state/records.ts';

/** The longest reason of an imported parked event. */
export const IMPORTED_REASON_BYTES = 1024;

/** What a persistent subscription brings along. */
export interface GroupImport {
  /** An event without a place was removed. The places differ, and none lies after the start. */
  readonly parked: readonly {
    readonly place?: number | undefined;
    readonly reason: string;
    readonly parkedAt: number;
  }[];
}

/** Parks the events of a consumer group that was just created, and does not run. */
export async function storeParkings(
  parts: GroupParts,
  definition: GroupDefinition,
  parked: GroupImport['parked'],
  signal: AbortSignal,
): Promise<void> {
  const source = new EventSource(parts, definition);
  const checkpoints = await CheckpointStream.open(parts, definition, signal);
  for (let at = 0; at < parked.length; at += LOAD_PLACES_MAX) {
    const batch = parked.slice(at, at + LOAD_PLACES_MAX);
    const unread = batch.flatMap(({ place }) => place ?? []).sort((a, b) => a - b);
    const keys = new Map<number, string>();
    while (unread.length > 0) {
      const { events, examined } = await source.load(unread, signal);
      for (const { place, key } of events) keys.set(place, key);
      unread.splice(0, examined.length);
    }
    const parkings = batch.map(({ place = NO_PLACE, reason, parkedAt }) => {
      return { place, key: keys.get(place) ?? '', attempts: 1, reason, parkedAt };
    });
    await checkpoints.writeImported(at + batch.length, parkedAppends(definition.name, parkings, null), signal);
  }
}
