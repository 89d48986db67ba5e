/**
 * Transactions: appends to several streams that take effect together, and their messages.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { queryMessage } from '../../wire/filter.ts';
import type {
  AppendCondition,
  AppendTransactionRequest,
  ImportedAppend,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import { asNumber, checkList, checkOptions, checkOptionalWhole, checkWhole, invalid } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { appendMessage } from '../new-event.ts';
import type { Expected, NewEvent } from '../new-event.ts';
import { checkStore } from '../read/read-requests.ts';
import { checkQuery } from '../read/request-fields.ts';
import type { QueryInput } from '../read/request-fields.ts';
import { deletionMessage } from '../stream-metadata.ts';
import type { StreamDeletion } from '../stream-metadata.ts';

/** One stream's part of a transaction. */
export interface TransactionPart {
  readonly streamId: string;
  readonly events: readonly NewEvent[];
  readonly expectedVersion?: Expected;
  /** Only with `sequence`: when the events were created, in microseconds since the epoch. */
  readonly createdAt?: number | undefined;
  /**
   * Only with `sequence`: the revision of the first event. A revision that the stream has passed is
   * refused, unless the part is a repetition. A revision above the stream's next one truncates the
   * stream there. If that removes events, it needs the right to delete. A part without events
   * leaves the stream empty before this revision.
   */
  readonly firstRevision?: number | undefined;
  /** Only with `sequence`: stores the events as erased. */
  readonly erased?: boolean | undefined;
}

/** Options of `GraveyarClient.transaction`. */
export interface TransactionOptions extends CallOptions {
  /**
   * Fails the transaction when an event after `afterPosition` matches `query`. Without
   * `afterPosition`, or with null, any event counts. With `all` instead of a query, every event
   * outside of system streams matches.
   */
  readonly condition?: ({ readonly query: QueryInput } | { readonly all: true; readonly query?: never }) & {
    readonly afterPosition?: number | null | undefined;
  };
  /** Streams to delete in the same transaction, other than those of the parts. */
  readonly deletions?: readonly StreamDeletion[];
  /**
   * For imports: the parts take effect one after the other, and not atomically. A stream may have
   * several parts. If a part is refused, no later one is appended: the result is then shorter than
   * the parts, and the call rejects if it would be empty.
   */
  readonly sequence?: boolean;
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
  { condition, deletions = [], deletionId, store, sequence }: TransactionOptions,
): AppendTransactionRequest {
  return {
    appends: checkList(parts, 'parts', (part, field) => {
      checkOptions(part, field);
      const { streamId, events, expectedVersion, createdAt, erased } = part as TransactionPart;
      const plain = appendMessage(streamId, events, expectedVersion, `${field}.`);
      const message = sequence === true && erased === true ? { ...plain, erased } : plain;
      if (sequence !== true || createdAt === undefined) return message;
      return { ...message, createdAt: checkOptionalWhole(createdAt, `${field}.createdAt`) };
    }),
    imports: [],
    condition: condition && {
      ...matchFields(condition),
      afterPosition: checkOptionalWhole(asNumber(condition.afterPosition ?? undefined), 'condition.afterPosition'),
    },
    store: checkStore(store),
    sequence: sequence === true ? true : undefined,
    deletions: checkList(deletions, 'deletions', (deletion, field) => {
      checkOptions(deletion, field);
      return deletionMessage(deletion as StreamDeletion, deletionId, `${field}.`);
    }),
  };
}

/**
 * Moves the appends of the message to `imports`, if any of its parts brings a place from another
 * store. Throws {@link InvalidArgumentError}.
 */
export function withImports(
  message: AppendTransactionRequest,
  parts: readonly TransactionPart[],
): AppendTransactionRequest {
  const placed = parts.findIndex(({ firstRevision }) => firstRevision !== undefined);
  if (message.sequence !== true) {
    if (placed !== -1) throw invalid(`parts[${placed}].firstRevision`, 'is set', 'only with the option sequence');
    return message;
  }
  if (placed === -1) return message;
  const imports = parts.map((part, at): ImportedAppend => ({
    append: message.appends[at],
    firstRevision: checkOptionalWhole(part.firstRevision, `parts[${at}].firstRevision`),
    sourcePositions: (hasSourcePositions(part) ? part.events : []).map(({ sourcePosition }, i) => ({
      commit: checkWhole(sourcePosition?.commit, `parts[${at}].events[${i}].sourcePosition.commit`),
      prepare: checkWhole(sourcePosition?.prepare, `parts[${at}].events[${i}].sourcePosition.prepare`),
    })),
  }));
  return { ...message, appends: [], imports };
}

/** An application that appends an imported event again does not import it. */
function hasSourcePositions({ events, firstRevision }: TransactionPart): boolean {
  return firstRevision !== undefined && events.some(({ sourcePosition }) => sourcePosition !== undefined);
}

function matchFields({ query, all }: { readonly query?: unknown; readonly all?: unknown }): AppendCondition {
  if (all !== true) return { query: queryMessage(checkQuery(query, 'condition.query')) };
  if (query !== undefined) throw invalid('condition', 'has both query and all', 'one of them');
  return { query, all };
}
