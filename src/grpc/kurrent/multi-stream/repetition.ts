/**
 * Distinguishes a retry from a different append whose events are already stored: a retry expects
 * the version that its stream had before these events.
 */
import type { AppendResult, StreamCheck } from '../../../domain/append.ts';
import { StoreError } from '../../../domain/errors.ts';
import { describeVersion } from '../../../domain/expected-version.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import { isRepeatedElsewhere, lastRevision } from '../append/run-append.ts';

/** Null if the append was new, a retry, or did not write the stream (`result` is undefined). */
export async function repetitionConflict(
  pipeline: CallerPipeline,
  check: StreamCheck,
  result: AppendResult | undefined,
  signal: AbortSignal,
): Promise<StoreError<'WRONG_EXPECTED_VERSION'> | null> {
  if (result?.duplicate !== true || !(await isRepeatedElsewhere(pipeline, check, result, signal))) return null;
  const { streamId } = check;
  const expected = describeVersion(check.expectedVersion);
  const actualRevision = await lastRevision(pipeline, streamId, signal);
  const message = `stream "${streamId}" already has these events, but not after the expected version (${expected})`;
  return new StoreError('WRONG_EXPECTED_VERSION', message, { streamId, expected, actualRevision });
}
