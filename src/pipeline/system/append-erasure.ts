/**
 * Appends an erasure whose id the caller has chosen. All erasures share one stream, so the id of an
 * erasure of other events would make this one count as a repetition, and nothing would be erased.
 *
 * Invariant: the first erasure with an id is stored under that id, as in all releases. A call that
 * is repeated across an upgrade is therefore still recognized.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Append, AppendResult } from '../../domain/append.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { decodeErasure, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { Erasure, ErasureRequest } from '../../domain/removal/erasure.ts';
import { defined } from '../../lib/assert.ts';
import { FieldCursor } from '../../lib/field-cursor.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import { readEvent } from '../../record/read-event.ts';
import type { EventBatch, EventPipeline, StreamRead } from '../event-pipeline.ts';

/**
 * Runs an append whose only part is an erasure. `caller` has the rights of the caller. `system`
 * reads the earlier erasure, which the caller may have no right to see.
 */
export async function appendErasure(
  append: Append,
  caller: Pick<EventPipeline, 'append'>,
  system: Pick<EventPipeline, 'readStream'>,
  signal: AbortSignal,
): Promise<readonly AppendResult[]> {
  const results = await caller.append(append, signal);
  const { duplicate, lastRevision } = defined(results[0], 'the result of an erasure');
  if (!duplicate) return results;
  const part = defined(append.streams[0], 'the part of an erasure');
  const request = defined(part.erasure, 'the request of an erasure');
  const earlier = await erasureAt(lastRevision, system, signal);
  if (repeats(request, earlier && decodeErasure(earlier.data))) return results;
  const events = part.events.map((event) => ({
    ...event,
    id: uuidOfName(JSON.stringify([event.id, request.streamId, request.ranges])),
  }));
  return caller.append({ ...append, streams: [{ ...part, events }] }, signal);
}

function repeats({ streamId, ranges }: ErasureRequest, stored: Erasure | null): boolean {
  if (stored?.streamId !== streamId) return false;
  // An erasure of all events is stored as the range that the stream had at that time.
  return isDeepStrictEqual(stored.ranges, ranges ?? [[0, stored.ranges[0]?.[1]]]);
}

/** Reads the event at this revision of the stream of all erasures. */
export async function erasureAt(
  fromRevision: number,
  system: Pick<EventPipeline, 'readStream'>,
  signal: AbortSignal,
): Promise<RecordedEvent | null> {
  const read: StreamRead = {
    streamId: ERASURES_STREAM,
    direction: 'forwards',
    fromRevision,
    limit: 1,
    consistency: { kind: 'linearizable' },
  };
  for await (const event of eventsIn(system.readStream(read, signal))) return event;
  return null;
}

/** Yields the events of a read of one stream. */
export async function* eventsIn(
  batches: AsyncIterable<EventBatch> | Iterable<EventBatch>,
): AsyncGenerator<RecordedEvent> {
  for await (const { wire } of batches) {
    for (const field = new FieldCursor(wire, 0, wire.length); field.step();)
      yield readEvent(wire, field.start, field.end);
  }
}
