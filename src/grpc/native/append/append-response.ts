/**
 * Encodes the responses to appends.
 */
import type { Append, AppendResult } from '../../../domain/append.ts';
import { defined } from '../../../lib/assert.ts';
import {
  AppendEventResponse,
  AppendSessionResponse,
  AppendTransactionResponse,
} from '../../../wire/gen/graveyar/v1/event_store.ts';
import type { SessionAnswer } from '../../../wire/gen/graveyar/v1/event_store.ts';
import { asBuffer } from '../../../wire/request-reader.ts';
import type { EncodedFailure } from '../../../wire/status.ts';

/** A transaction that succeeded. Its deletions are its last streams. */
export interface AnsweredTransaction {
  readonly append: Append;
  readonly results: readonly AppendResult[];
}

/** The AppendEventResponse message; `results` has one result. */
export function encodeAppendResponse(results: readonly AppendResult[]): Uint8Array {
  return AppendEventResponse.encode(defined(results[0], 'a result for the one stream of an append')).finish();
}

/** The AppendTransactionResponse message; `results` has one for each stream of the append. */
export function encodeTransactionResponse({ append, results }: AnsweredTransaction): Uint8Array {
  const appends = results.filter((_, i) => append.streams[i]?.change === undefined);
  const deletions = results.slice(appends.length).map(({ lastPosition }) => ({ position: lastPosition }));
  return AppendTransactionResponse.encode({ appends, deletions }).finish();
}

/** The answer to an append of a session that succeeded. */
export function successAnswer(correlationId: number, success: AppendResult): SessionAnswer {
  return { correlationId, result: { $case: 'success', success } };
}

/** The answer to an append of a session that failed. */
export function failureAnswer(correlationId: number, { code, message, status }: EncodedFailure): SessionAnswer {
  return { correlationId, result: { $case: 'failure', failure: { code, message, status: asBuffer(status) } } };
}

/** The AppendSessionResponse message with one answer. Tells the client that it may send lists. */
export function encodeAnswer(answer: SessionAnswer): Uint8Array {
  return AppendSessionResponse.encode({ ...answer, answers: [], acceptsLists: true }).finish();
}
