/**
 * Transactions: appends to several streams that take effect together, and their messages.
 */
import type { Query } from '../../domain/query/query.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type { AppendTransactionRequest } from '../../wire/gen/graveyar/v1/event_store.ts';
import { asNumber, checkList, checkOptions, checkOptionalWhole } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { appendMessage } from '../new-event.ts';
import type { Expected, NewEvent } from '../new-event.ts';
import { checkStore, queryMessage } from '../read/read-requests.ts';
import { deletionMessage } from '../stream-metadata.ts';
import type { StreamDeletion } from '../stream-metadata.ts';

/** One stream's part of a transaction. */
export interface TransactionPart {
  readonly streamId: string;
  readonly events: readonly NewEvent[];
  readonly expectedVersion?: Expected;
}

/** Options of `GraveyarClient.transaction`. */
export interface TransactionOptions extends CallOptions {
  /**
   * Fails the transaction when an event after `afterPosition` matches `query`. Without
   * `afterPosition`, or with null, any event counts.
   */
  readonly condition?: { readonly query: Query; readonly afterPosition?: number | null | undefined };
  /** Streams to delete in the same transaction, other than those of the parts. */
  readonly deletions?: readonly StreamDeletion[];
  /**
   * Like the `deletionId` of `deleteStream`, for all deletions. A transaction with parts does not
   * need it, because the store recognizes a repetition by the ids of the events.
   */
  readonly deletionId?: string | undefined;
  /**
   * This works like the `store` of an append. It covers all expected versions and the position of
   * the condition.
   */
  readonly store?: StoreIdentity | null | undefined;
}

/** Throws {@link InvalidArgumentError}. */
export function transactionMessage(
  parts: readonly TransactionPart[],
  { condition, deletions = [], deletionId, store }: TransactionOptions,
): AppendTransactionRequest {
  return {
    appends: checkList(parts, 'parts', (part, field) => {
      checkOptions(part, field);
      const { streamId, events, expectedVersion } = part as TransactionPart;
      return appendMessage(streamId, events, expectedVersion, `${field}.`);
    }),
    condition: condition && {
      query: queryMessage(condition.query, 'condition.query'),
      afterPosition: checkOptionalWhole(asNumber(condition.afterPosition ?? undefined), 'condition.afterPosition'),
    },
    store: checkStore(store),
    deletions: checkList(deletions, 'deletions', (deletion, field) => {
      checkOptions(deletion, field);
      return deletionMessage(deletion as StreamDeletion, deletionId, `${field}.`);
    }),
  };
}
