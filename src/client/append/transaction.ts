/**
 * Transactions: appends to several streams that take effect together, and their messages.
 */
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { queryMessage } from '../../wire/filter.ts';
import type {
  AppendCondition,
  AppendTransactionRequest,
  ImportedAppend,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import { asNumber, checkBoolean, checkKeys, checkList, checkOptionalWhole, checkWhole, invalid } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { fieldsMessage } from '../erased-fields.ts';
import { appendMessage } from '../new-event.ts';
import type { Expected, NewEvent } from '../new-event.ts';
import { checkStore } from '../read/read-requests.ts';
import { checkQuery } from '../read/request-fields.ts';
import { deletionMessage } from '../stream-metadata.ts';
import type { StreamDeletion } from '../stream-metadata.ts';
import type { Condition } from './append-options.ts';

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
  /** Only with `sequence`: the fields that each of the events has lost. */
  readonly erasedFields?: ErasedFields | undefined;
}

/** Fails a transaction with WrongExpectedVersionError. A deleted stream counts as none. */
export interface VersionCheck {
  readonly streamId: string;
  readonly expectedVersion: Exclude<Expected, 'any'>;
}

/** Options of `GraveyarClient.transaction`. */
export interface TransactionOptions extends CallOptions {
  /** A rule that spans streams. */
  readonly condition?: Condition;
  /** Streams that must be at a version, although nothing is appended to them. */
  readonly checks?: readonly VersionCheck[];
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

const SEQUENCE_KEYS = ['createdAt', 'firstRevision', 'erased', 'erasedFields'] as const;
const PART_KEYS = ['streamId', 'events', 'expectedVersion', ...SEQUENCE_KEYS] as const;

/** Throws {@link InvalidArgumentError}. */
export function transactionMessage(
  parts: readonly TransactionPart[],
  { condition, deletions = [], deletionId, store, sequence }: TransactionOptions,
): AppendTransactionRequest {
  const isSequence = checkBoolean(sequence ?? false, 'sequence');
  return {
    appends: checkList(parts, 'parts', (given, field) => {
      const part = given as TransactionPart;
      checkKeys(part, PART_KEYS, field);
      const plain = appendMessage(part.streamId, part.events, part.expectedVersion, `${field}.`);
      const importing = SEQUENCE_KEYS.find((key) => (part[key] ?? false) !== false);
      if (plain.events.length === 0 && !isSequence) {
        const rule =
          'at least one event; to check the version of a stream without appending to it, use the option checks';
        throw invalid(`${field}.events`, 'is empty', rule);
      }
      if (importing === undefined) return plain;
      if (!isSequence) throw invalid(`${field}.${importing}`, 'is set', 'only with the option sequence');
      const erased = checkBoolean(part.erased ?? false, `${field}.erased`) ? true : undefined;
      const erasedFields = part.erasedFields && fieldsMessage(part.erasedFields, `${field}.erasedFields`);
      return { ...plain, erased, erasedFields, createdAt: checkOptionalWhole(part.createdAt, `${field}.createdAt`) };
    }),
    imports: [],
    condition: condition === undefined ? undefined : conditionMessage(condition),
    store: checkStore(store),
    sequence: isSequence ? true : undefined,
    deletions: checkList(deletions, 'deletions', (given, field) => {
      const deletion = given as StreamDeletion;
      checkKeys(deletion, ['streamId', 'expectedVersion', 'tombstone'], field);
      return deletionMessage(deletion, deletionId, `${field}.`);
    }),
  };
}

/** Returns the checks as appends without events. Throws {@link InvalidArgumentError}. */
export function checkMessages(
  { checks = [], sequence }: TransactionOptions,
  hasChanges: boolean,
): AppendTransactionRequest['appends'] {
  return checkList(checks, 'checks', (given, field) => {
    const check = given as VersionCheck;
    checkKeys(check, ['streamId', 'expectedVersion'], field);
    if (!hasChanges) throw invalid('parts', 'is empty', 'at least one part or deletion beside the checks');
    if (sequence === true) throw invalid('checks', 'is set together with sequence', 'one of them');
    const message = appendMessage(check.streamId, [], check.expectedVersion, `${field}.`);
    if (message.expectedVersion !== undefined) return message;
    throw invalid(`${field}.expectedVersion`, 'demands nothing', "a revision, 'no-stream' or 'stream-exists'");
  });
}

/**
 * Moves the appends of the message to `imports`, if any of its parts brings a place from another
 * store. Throws {@link InvalidArgumentError}.
 */
export function withImports(
  message: AppendTransactionRequest,
  parts: readonly TransactionPart[],
): AppendTransactionRequest {
  if (parts.every(({ firstRevision }) => firstRevision === undefined)) return message;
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

function conditionMessage(condition: Condition): AppendCondition {
  checkKeys(condition, ['query', 'all', 'afterPosition'], 'condition');
  const afterPosition = checkOptionalWhole(asNumber(condition.afterPosition ?? undefined), 'condition.afterPosition');
  const { query, all = false } = condition as { readonly query?: unknown; readonly all?: unknown };
  if (!checkBoolean(all, 'condition.all'))
    return { query: queryMessage(checkQuery(query, 'condition.query')), afterPosition };
  if (query !== undefined) throw invalid('condition', 'has both query and all', 'one of them');
  return { query, all: true, afterPosition };
}
