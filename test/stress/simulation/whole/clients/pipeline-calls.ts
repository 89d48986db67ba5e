/**
 * Performs the operations of simulated clients on a pipeline.
 */
import type { Append, ExpectedVersion } from '../../../../../src/domain/append.ts';
import { isStoreError } from '../../../../../src/domain/errors.ts';
import type { StoreError } from '../../../../../src/domain/errors.ts';
import type { ComposedPipeline } from '../../../../../src/pipeline/create-pipeline.ts';
import type { EventBatch, ReadConsistency } from '../../../../../src/pipeline/event-pipeline.ts';
import { ReadResponse } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { RecordedEvent } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { appendAnswer, readAnswer } from '../../../../support/client/recording-client.ts';
import { checkEvent, dataOf, labelsOf, NEWEST_EVENTS, queryOf, tagsOf } from '../../../../support/client/workload.ts';
import type { AppendIntent, ReadIntent } from '../../../../support/client/workload.ts';
import type { Answer, Expected } from '../../../../support/history/history.ts';
import { NoAnswer } from './client-call.ts';
import { isPlain } from '../life/record.ts';

/** The append that a client wants. */
export function appendOf(
  { parts, condition }: AppendIntent,
  dataBytesMax: number,
  metadata: Uint8Array | 'labels' = new Uint8Array(0),
): Append {
  const streams = parts.map(({ stream, ids, expected }) => ({
    streamId: stream,
    events: ids.map((id) => ({
      id,
      type: 'simulated',
      data: dataOf(id, dataBytesMax),
      contentType: 'application/octet-stream',
      metadata: metadata === 'labels' ? labelsOf(id) : metadata,
      tags: tagsOf(id),
    })),
    expectedVersion: versionOf(expected),
  }));
  if (condition === null) return { streams, condition };
  const query = queryOf(condition, parts, metadata === 'labels');
  return { streams, condition: { query, afterPosition: condition.after } };
}

function versionOf(expected: Expected): ExpectedVersion {
  return typeof expected === 'number' ? { kind: 'revision', revision: expected } : { kind: expected };
}

/** Appends. Rejects with errors that leave the outcome open. */
export async function appendAt(
  pipeline: ComposedPipeline,
  append: Append,
  intent: AppendIntent,
  signal: AbortSignal,
): Promise<Answer> {
  try {
    return appendAnswer(intent, await pipeline.append(append, signal));
  } catch (error) {
    const rejection = isStoreError(error) ? rejectionOf(error) : null;
    if (rejection === null) throw error;
    return rejection;
  }
}

function rejectionOf(error: StoreError): Answer | null {
  if (error.is('WRONG_EXPECTED_VERSION')) {
    return { result: 'wrong-version', version: error.details.actualRevision, failed: error.details.streamId };
  }
  if (error.is('EVENT_ID_CONFLICT')) return { result: 'id-conflict' };
  if (error.is('APPEND_CONDITION_FAILED')) return { result: 'condition-failed', version: error.details.position };
  return null;
}

/** Reads. Rejects like {@link appendAt}. */
export async function readAt(
  pipeline: ComposedPipeline,
  intent: ReadIntent,
  dataBytesMax: number,
  signal: AbortSignal,
): Promise<Answer> {
  const { stream, direction, from, consistency } = intent;
  const fresh: ReadConsistency =
    typeof consistency === 'string' ? { kind: consistency } : { kind: 'at-least', position: consistency.atLeast };
  const [start, limit] = direction === 'forwards' ? [from, null] : [null, NEWEST_EVENTS];
  // Calls never arrive in the same turn, so nothing else would share a read index with this one.
  if (stream !== null && direction === 'backwards') {
    const other = { streamId: 'busy-0', direction, fromRevision: null, limit: 1, consistency: fresh };
    pipeline.loadStream(other, signal).catch(() => undefined);
  }
  const batches =
    stream === null
      ? pipeline.readAll(
          {
            direction,
            from: start === null ? null : { kind: 'position', position: start },
            limit,
            filter: null,
            consistency: fresh,
          },
          signal,
        )
      : pipeline.readStream({ streamId: stream, direction, fromRevision: start, limit, consistency: fresh }, signal);
  const events: RecordedEvent[] = [];
  let others = 0;
  try {
    for await (const batch of batches) {
      const found = eventsOf(batch, dataBytesMax);
      events.push(...found);
      others += batch.count - found.length;
    }
  } catch (error) {
    if (!isStoreError(error) || error.code !== 'STREAM_NOT_FOUND') throw error;
  }
  if (events.length === 0 && others > 0) throw new NoAnswer('the newest events are all of streams that live and die');
  return readAnswer(intent, events);
}

/**
 * Decodes the events of a batch, without those of streams that live and die. Throws when one has
 * other data or tags than were appended.
 */
export function eventsOf(batch: EventBatch, dataBytesMax: number): readonly RecordedEvent[] {
  const events = ReadResponse.decode(batch.wire).events.filter(({ streamId }) => isPlain(streamId));
  for (const event of events) checkEvent(event, dataBytesMax);
  return events;
}
