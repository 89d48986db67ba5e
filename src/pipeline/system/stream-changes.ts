/**
 * The changes of a stream that also reach its snapshots. Every API makes them through this file.
 * The caller needs the right to the stream, and none to the snapshots.
 */
import type { Append, AppendResult } from '../../domain/append.ts';
import { afterWrites } from '../../domain/errors.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { defined } from '../../lib/assert.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { appendErasure } from './append-erasure.ts';
import { closeSnapshots } from './close-snapshots.ts';
import { eraseSnapshots } from './erase-snapshots.ts';

/** The pipeline with the caller's rights, and the one with all rights. */
interface Pipelines {
  readonly caller: CallerPipeline;
  readonly system: CallerPipeline;
}

/** Runs an append that changes one stream. A repetition completes what a failed call has left. */
export type StreamChange = (
  append: Append,
  pipelines: Pipelines,
  signal: AbortSignal,
) => Promise<readonly AppendResult[]>;

/** Sets the metadata. It calls the pipeline before it returns, so that appends keep their order. */
export const setMetadata: StreamChange = async (append, { caller, system }, signal) => {
  const results = await caller.append(append, signal);
  await closeSnapshots(defined(append.streams[0], 'a part'), system, signal).catch((error: unknown) => {
    throw afterWrites('the change of metadata', error);
  });
  return results;
};

/** Erases events of a stream. */
export const eraseEvents: StreamChange = async (append, { caller, system }, signal) =>
  withSnapshots(append, await appendErasure(append, caller, system, signal), system, signal);

/** Deletes a stream, and erases all its events. */
export const eraseStream: StreamChange = async (append, { caller, system }, signal) =>
  withSnapshots(append, await caller.append(append, signal), system, signal);

async function withSnapshots(
  { streams }: Append,
  results: readonly AppendResult[],
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<readonly AppendResult[]> {
  const erased = defined(results.at(-1), 'the result of an erasure');
  try {
    return [await eraseSnapshots(subjectOfPart(defined(streams[0], 'a part')), erased, system, signal)];
  } catch (error) {
    throw afterWrites('the erasure', error);
  }
}
