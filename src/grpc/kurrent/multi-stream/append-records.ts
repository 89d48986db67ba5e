/**
 * AppendRecords: one atomic append to several streams, in the order of its records, with checks of
 * any streams.
 */
import type { Append, AppendResult, StreamAppend, StreamCheck } from '../../../domain/append.ts';
import { isStoreError, StoreError } from '../../../domain/errors.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { describeVersion } from '../../../domain/expected-version.ts';
import { limits } from '../../../domain/limits.ts';
import { ChecksFailed } from '../../../domain/stream-checks.ts';
import type { FailedCheck } from '../../../domain/stream-checks.ts';
import { validateExpectedVersion, validateTransaction } from '../../../domain/validate/validate-append.ts';
import { invalidArgument, validateCount, validateUserStreamId } from '../../../domain/validate/validate-text.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { recordRecreations } from '../append/deleted-streams.ts';
import { refuseSystemName } from '../append/stream-part.ts';
import { wholeStreams } from '../../../domain/whole-streams.ts';
import { unary } from '../../calls/unary-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { defined } from '../../../lib/assert.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import { AppendRecordsRequest, AppendRecordsResponse } from '../../../wire/gen/bigint/kurrent/v2/streams.ts';
import type { AppendRecord, ConsistencyCheck } from '../../../wire/gen/bigint/kurrent/v2/streams.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { warnOfIgnoredWrites } from '../compatibility-warnings.ts';
import type { Positions } from '../values/position.ts';
import { recordConverter, toExpectedVersion } from './record.ts';
import { repetitionConflict } from './repetition.ts';

const ANY = { kind: 'any' } as const;

/** Creates the calls of AppendRecords. */
export function appendRecordsMethod(parts: StoreParts): CallFactory {
  const { pipeline, pipelineOf } = parts;
  return unary({
    read: (message) => decodeRequest(AppendRecordsRequest, message),
    run: async (request, signal, call) => {
      for (const [at, { stream }] of request.records.entries()) {
        if (stream.startsWith(SYSTEM_PREFIX)) await refuseSystemName(call, 'append', stream, `records[${at}].stream`);
      }
      for (const [at, { type }] of request.checks.entries()) {
        const stream = type?.streamState.stream ?? '';
        if (stream.startsWith(SYSTEM_PREFIX)) await refuseSystemName(call, 'read', stream, `checks[${at}].stream`);
      }
      const append = toAppend(request);
      const results = await pipelineOf(call)
        .append(append, signal)
        .catch((error: unknown) => {
          throw asViolation(error, append);
        });
      const isRepeated = results[0]?.duplicate === true;
      const answered = isRepeated ? wholeStreams(append.streams) : append.streams;
      // The last result of each stream.
      const byStream = new Map(results.map((result, at) => [answered[at]?.streamId ?? '', result]));
      if (isRepeated) await checkRepetition(pipeline, append, byStream, signal);
      await warnOfIgnoredWrites(parts, answered, results, signal);
      await recordRecreations(parts, answered, results, signal);
      return responseOf(append, byStream, await positionsOf({ pipeline }, null));
    },
    encode: (response) => AppendRecordsResponse.encode(response).finish(),
  });
}

function toAppend({ records, checks }: AppendRecordsRequest): Append {
  validateCount(records.length, 1, limits.eventsPerAppend, 'events', () => 'records');
  validateCount(checks.length, 0, limits.streamsPerTransaction, 'checks', () => 'checks');
  const toEvent = recordConverter();
  const byStream = [...Map.groupBy(records, ({ stream }) => stream)];
  const parts = byStream.map(([streamId, own]) => ({
    streamId,
    events: own.map((record) => toEvent(record, streamId)),
    expectedVersion: ANY,
  }));
  const { streams } = validateTransaction({ streams: parts, condition: null });
  return { streams: inOrderOf(records, streams), condition: null, checks: checks.map(toCheck) };
}

/** Splits the events of each stream into a part for each sequence of its adjacent records. */
function inOrderOf(records: readonly AppendRecord[], streams: readonly StreamAppend[]): StreamAppend[] {
  const remaining = new Map(streams.map(({ streamId, events }) => [streamId, events.values()]));
  const parts: (StreamAppend & { readonly events: ProposedEvent[] })[] = [];
  for (const { stream } of records) {
    const event = defined(remaining.get(stream)?.next().value, 'an event for each record');
    const last = parts.at(-1);
    if (last?.streamId === stream) last.events.push(event);
    else parts.push({ streamId: stream, events: [event], expectedVersion: ANY });
  }
  return parts;
}

function toCheck({ type }: ConsistencyCheck, index: number): StreamCheck {
  if (type === undefined) throw invalidArgument(`checks[${index}]`, 'has no field set', 'stream_state');
  const { stream, expectedState } = type.streamState;
  const expectedVersion = toExpectedVersion(expectedState);
  validateUserStreamId(stream, () => `checks[${index}].stream`);
  validateExpectedVersion(expectedVersion, () => `checks[${index}].expected_state`);
  return { streamId: stream, expectedVersion };
}

/**
 * Clients expect a tombstoned target to fail like a check. Written streams without a check are
 * numbered after the checks.
 */
function asViolation(error: unknown, { streams, checks = [] }: Append): unknown {
  if (!isStoreError(error) || !error.is('STREAM_TOMBSTONED')) return error;
  const { streamId } = error.details;
  const checked = checks.map((check) => check.streamId);
  const unchecked = new Set(streams.map((part) => part.streamId).filter((written) => !checked.includes(written)));
  const index = [...checked, ...unchecked].indexOf(streamId);
  const expected = describeVersion(checks[index]?.expectedVersion ?? ANY);
  const conflict = new StoreError('WRONG_EXPECTED_VERSION', error.message, {
    streamId,
    expected,
    actualRevision: null,
  });
  const failed: FailedCheck = { index, error: conflict, actual: 'tombstoned' };
  return new ChecksFailed(failed, [failed]);
}

/** Ignores checks on streams that the append does not write: they may have changed since. */
async function checkRepetition(
  pipeline: CallerPipeline,
  { checks = [] }: Append,
  results: ReadonlyMap<string, AppendResult>,
  signal: AbortSignal,
): Promise<void> {
  const failed: FailedCheck[] = [];
  for (const [index, check] of checks.entries()) {
    const error = await repetitionConflict(pipeline, check, results.get(check.streamId), signal);
    if (error !== null) failed.push({ index, error, actual: error.details.actualRevision ?? 'missing' });
  }
  if (failed[0] !== undefined) throw new ChecksFailed(failed[0], failed);
}

async function responseOf(
  { streams }: Append,
  results: ReadonlyMap<string, AppendResult>,
  positions: Positions,
): Promise<AppendRecordsResponse> {
  const resultOf = (stream: string): AppendResult => defined(results.get(stream), 'a result for each stream');
  // In the order of the request, also for a repetition.
  const written = [...new Set(streams.map(({ streamId }) => streamId))];
  return {
    revisions: written.map((stream) => ({ stream, revision: BigInt(resultOf(stream).lastRevision) })),
    position: BigInt(await positions.ofResult(resultOf(defined(streams.at(-1), 'a part').streamId))),
  };
}
