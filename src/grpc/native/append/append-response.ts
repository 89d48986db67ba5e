/**
 * Encodes the responses to appends.
 */
import type { AppendParts, AppendResult } from '../../../domain/append.ts';
import { assert, defined } from '../../../lib/assert.ts';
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
  readonly append: AppendParts;
  readonly results: readonly AppendResult[];
}

/** The AppendEventResponse message; `results` has one result. */
export function encodeAppendResponse(results: readonly AppendResult[]): Uint8Array {
  return AppendEventResponse.encode(defined(results[0], 'a result for the one stream of an append')).finish();
}

/** The AppendTransactionResponse message; `results` has one for each stream of the append. */
export function encodeTransactionResponse(answered: AnsweredTransaction): Uint8Array {
  return AppendTransactionResponse.encode(transactionResponse(answered)).finish();
}

function transactionResponse({ append, results }: AnsweredTransaction): AppendTransactionResponse {
  const appends = results.filter((_, i) => append.streams[i]?.change === undefined);
  const deletions = results.slice(appends.length).map(({ lastPosition }) => ({ position: lastPosition }));
  return { appends, deletions };
}

/** Returns the answer to a transaction in a list that succeeded. */
export function transactionAnswer(correlationId: number, answered: AnsweredTransaction): SessionAnswer {
  return { correlationId, result: { $case: 'transaction', transaction: transactionResponse(answered) } };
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
export function encodeAnswer({ correlationId, result }: SessionAnswer): Uint8Array {
  assert(result?.$case !== 'transaction', 'only lists have transactions');
  return AppendSessionResponse.encode({ correlationId, result, answers: [], acceptsLists: true }).finish();
}
