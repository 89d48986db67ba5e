/**
 * Counts events, and lists their types.
 *
 * Invariant: both are searches through the caller's pipeline. So they know only the events that the
 * caller could read, and they give way to appends.
 */
import type { SearchCondition } from '../../domain/query/search.ts';
import { defined } from '../../lib/assert.ts';
import { NO_EVENTS } from '../event-pipeline.ts';
import type { AllRead, CallerPipeline, EventBatch } from '../event-pipeline.ts';

/** Yields the batches of the read without their events, whose number is in the progress. */
export async function* countEvents(
  pipeline: CallerPipeline,
  read: AllRead,
  signal: AbortSignal,
): AsyncIterable<EventBatch> {
  for await (const { count, progress } of pipeline.readAll(asSearch(read), signal)) {
    yield { ...NO_EVENTS, progress: { ...defined(progress, 'the progress of a search'), count } };
  }
}

/** Yields the newest event of each type. The store may skip the older events of a found type. */
export function listEventTypes(
  pipeline: CallerPipeline,
  read: AllRead,
  signal: AbortSignal,
): AsyncIterable<EventBatch> {
  const search = asSearch(read, { kind: 'first-of-type', found: new Set() });
  return pipeline.readAll({ ...search, direction: 'backwards' }, signal);
}

function asSearch({ filter, ...read }: AllRead, ...more: SearchCondition[]): AllRead {
  const given = filter === null ? [] : filter.kind === 'search' ? filter.conditions : [filter];
  const conditions = [...given, ...more];
  return { ...read, filter: { kind: 'search', conditions }, includeRemovals: false, reportsPosition: false };
}
