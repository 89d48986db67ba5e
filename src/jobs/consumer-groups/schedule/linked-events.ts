/**
 * Reads the events that links name.
 */
import type { StoredAppend } from '../../../storage/record/stored-append.ts';
import type { SourcePipeline } from '../feed/event-source.ts';

/** One event of an append. It is valid only until the next part is asked for. */
export interface LinkedEvent {
  readonly append: StoredAppend;
  readonly ordinal: number;
}

/** Yields the events at these positions that are not removed, in ascending parts. */
export async function* linkedEvents(
  pipeline: SourcePipeline,
  positions: readonly number[],
  signal: AbortSignal,
): AsyncGenerator<readonly LinkedEvent[], void, undefined> {
  const sorted = Array.from(Float64Array.from(new Set(positions)).sort());
  let at = 0;
  for await (const appends of pipeline.readAt(sorted)) {
    signal.throwIfAborted();
    const events: LinkedEvent[] = [];
    for (const append of appends) {
      for (let ordinal; (ordinal = (sorted[at] ?? Infinity) - append.firstPosition) < append.count; at++)
        if (ordinal >= 0) events.push({ append, ordinal });
    }
    yield events;
  }
}
