/**
 * AppendSession: one atomic append to several streams, which arrive one per message.
 */
import type { Append, AppendResult, StreamAppend } from '../../../domain/append.ts';
import { isStoreError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { validateTransaction } from '../../../domain/validate/validate-append.ts';
import { validateCount, validateStreamId } from '../../../domain/validate/validate-text.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { recordRecreations, withDeletedRevision } from '../append/deleted-streams.ts';
import { refuseSystemName } from '../append/stream-part.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { AppendRequest, AppendSessionResponse } from '../../../wire/gen/bigint/kurrent/v2/streams.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { collecting } from '../collecting-call.ts';
import type { Collector } from '../collecting-call.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { warnOfIgnoredWrites } from '../compatibility-warnings.ts';
import type { Positions } from '../values/position.ts';
import { recordConverter, toExpectedVersion } from './record.ts';
import { repetitionConflict } from './repetition.ts';
import { streamRepeated } from './multi-stream-errors.ts';

/** Creates the calls of AppendSession. */
export function appendSessionMethod(parts: StoreParts): CallFactory {
  return collecting(() => new SessionCollector(parts));
}

class SessionCollector implements Collector {
  readonly #parts: StoreParts;
  readonly #streams = new Map<string, StreamAppend>();
  readonly #toEvent = recordConverter();
  #records = 0;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  add(message: Uint8Array): number {
    const { stream, records, expectedRevision } = decodeRequest(AppendRequest, message);
    this.#records += records.length;
    validateCount(this.#records, 0, limits.eventsPerAppend, 'events in total', () => 'records');
    validateCount(this.#streams.size + 1, 1, limits.streamsPerTransaction, 'streams', () => 'stream');
    validateStreamId(stream, () => 'stream');
    if (this.#streams.has(stream)) throw streamRepeated(stream);
    const expectedVersion = toExpectedVersion(expectedRevision);
    const events = records.map((record) => this.#toEvent(record, stream));
    this.#streams.set(stream, { streamId: stream, events, expectedVersion });
    return records.length;
  }

  async run(signal: AbortSignal, call: ServedCall): Promise<Uint8Array> {
    const reserved = [...this.#streams.keys()].find((stream) => stream.startsWith(SYSTEM_PREFIX));
    if (reserved !== undefined) await refuseSystemName(call, 'append', reserved, 'stream');
    const append: Append = validateTransaction({ streams: [...this.#streams.values()], condition: null });
    const results = await this.#parts
      .pipelineOf(call)
      .append(append, signal)
      .catch(async (error: unknown) => {
        const isConflict = isStoreError(error) && error.is('WRONG_EXPECTED_VERSION');
        throw isConflict ? await withDeletedRevision(this.#parts, error, signal) : error;
      });
    for (const [at, part] of append.streams.entries()) {
      const conflict = await repetitionConflict(this.#parts.pipeline, part, results[at], signal);
      if (conflict !== null) throw conflict;
    }
    await warnOfIgnoredWrites(this.#parts, append.streams, results, signal);
    await recordRecreations(this.#parts, append.streams, results, signal);
    return encodeResults(append, results, await positionsOf(this.#parts, null));
  }
}

async function encodeResults(
  { streams }: Append,
  results: readonly AppendResult[],
  positions: Positions,
): Promise<Uint8Array> {
  const numbers = await Promise.all(results.map((result) => positions.ofResult(result)));
  const output = results.map(({ lastRevision }, at) => ({
    stream: streams[at]?.streamId ?? '',
    streamRevision: BigInt(lastRevision),
    position: BigInt(numbers[at] ?? 0),
  }));
  const position = BigInt(Math.max(...numbers));
  return AppendSessionResponse.encode({ output, position }).finish();
}
