/**
 * Appends an erasure whose id the caller has chosen. All erasures share one stream, so the id of an
 * erasure of other events would make this one count as a repetition, and nothing would be erased.
 *
 * Invariant: the first erasure with an id is stored under that id, as in all releases. A call that
 * is repeated across an upgrade is therefore still recognized.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Append, AppendResult } from '../../domain/append.ts';
import { fieldNames } from '../../domain/removal/erased-fields.ts';
import { decodeErasure, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { Erasure, ErasureRequest } from '../../domain/removal/erasure.ts';
import { defined } from '../../lib/assert.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { EventPipeline } from '../event-pipeline.ts';
import { eventFrom } from '../read/stream-reads.ts';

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
  const earlier = await eventFrom(system, ERASURES_STREAM, lastRevision, signal);
  if (repeats(request, earlier && decodeErasure(earlier.data))) return results;
  const events = part.events.map((event) => ({
    ...event,
    id: uuidOfName(JSON.stringify([event.id, request.streamId, request.ranges, ...fieldNames(request.fields)])),
  }));
  return caller.append({ ...append, streams: [{ ...part, events }] }, signal);
}

function repeats({ streamId, ranges, fields }: ErasureRequest, stored: Erasure | null): boolean {
  if (stored?.streamId !== streamId || !isDeepStrictEqual(stored.fields, fields)) return false;
  // An erasure of all events is stored as the range that the stream had at that time.
  return isDeepStrictEqual(stored.ranges, ranges ?? [[0, stored.ranges[0]?.[1]]]);
}
