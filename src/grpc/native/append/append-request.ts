/**
 * Decodes append requests directly to domain objects. No other decoding runs as often, so it is
 * written by hand on the library's reader and creates no intermediate objects. A test checks
 * that it agrees with the generated code. Data and metadata are views into the message.
 * `session-request.ts` decodes the requests of sessions. Most requests take the fast path in
 * `canonical/`. The generated code would also replace invalid UTF-8 silently, and miss a nested
 * message that exceeds its parent.
 */
import type {
  Append,
  AppendCondition,
  EventsAppend,
  ExpectedVersion,
  ImportAppend,
  Sequence,
  StreamAppend,
  StreamCheck,
} from '../../../domain/append.ts';
import { withoutContent } from '../../../domain/event.ts';
import type { ProposedEvent, SourcePosition } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { EVERY_EVENT } from '../../../domain/query/query.ts';
import { leavingEmpty } from '../../../domain/removal/decide-jump.ts';
import { validateFields } from '../../../domain/validate/validate-fields.ts';
import type { ErasedFields } from '../../../domain/removal/erased-fields.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import {
  validateExpectedVersion,
  validateStreamAppend,
  validateTransaction,
} from '../../../domain/validate/validate-append.ts';
import { validateSequence } from '../../../domain/validate/validate-sequence.ts';
import { invalidArgument, validateCount, validateUserStreamId } from '../../../domain/validate/validate-text.ts';
import { IMPORTED, REQUEST, TRANSACTION, VERSION } from '../../../lib/protobuf/tags.ts';
import {
  AppendCondition as ConditionMessage,
  DeleteStreamRequest,
  ErasedFields as FieldsMessage,
  StoreIdentity as StoreMessage,
} from '../../../wire/gen/graveyar/v1/event_store.ts';
import { queryOf } from '../../../wire/filter.ts';
import { isCanonicalAppend } from './canonical/check-append.ts';
import { isChecked } from './canonical/checked-messages.ts';
import { readCanonicalAppend, VERSIONS } from './canonical/read-append.ts';
import { asBuffer, decodeRequest, skip } from '../../../wire/request-reader.ts';
import type { RequestReader } from '../../../wire/request-reader.ts';
import { decodeSourcePosition } from '../../../wire/source-position.ts';
import { deletionPart } from '../metadata-request.ts';
import { readEvent } from './event-reader.ts';
import { EVENT_PATHS, NOTHING_PREPARED, prepareEvents } from './prepared-events.ts';
import type { PreparedEvents } from './prepared-events.ts';
import { toStoreIdentity } from '../store-identity.ts';

const { any, noStream, streamExists } = VERSIONS;

/** The append of an AppendEventRequest message, validated. Throws INVALID_ARGUMENT. */
export function readAppendEvent(message: Uint8Array): Append {
  return readIfCanonical(message) ?? decodeAppendEvent(message);
}

/** Like {@link readAppendEvent}, for a large message. It does not block the event loop. */
export async function readLargeAppendEvent(message: Uint8Array): Promise<Append> {
  return readIfCanonical(message) ?? decodeAppendEvent(message, await prepareEvents(message, EVENT_PATHS.append));
}

function readIfCanonical(message: Uint8Array): Append | null {
  const isCanonical = isChecked(message) || isCanonicalAppend(message, 0, message.length);
  return isCanonical ? readCanonicalAppend(asBuffer(message), 0, message.length) : null;
}

/** Like {@link readAppendEvent}, but decodes every field, even of a canonical message. */
export function decodeAppendEvent(message: Uint8Array, prepared = NOTHING_PREPARED): Append {
  const append = decodeRequest({ decode: (reader) => readStreamAppend(reader, reader.len, '', prepared) }, message);
  return { streams: [validateStreamAppend(append, '', prepared.checked)], condition: null };
}

/** What an AppendTransactionRequest message asks for. */
export type AppendRequest = Append | Sequence;

export function isSequence(request: AppendRequest): request is Sequence {
  return request.condition === undefined;
}

/** Decodes and validates an AppendTransactionRequest message. Throws INVALID_ARGUMENT. */
export function readAppendTransaction(message: Uint8Array, prepared = NOTHING_PREPARED): AppendRequest {
  const request = decodeRequest({ decode: (reader) => readTransaction(reader, prepared) }, message);
  const { checked } = prepared;
  return isSequence(request) ? validateSequence(request, checked) : validateTransaction(request, checked);
}

/**
 * Reads the fields of an AppendEventRequest up to `end`. `prefix` precedes the paths of fields in
 * errors. Throws what the reader throws, or INVALID_ARGUMENT; the append is not validated yet.
 */
export function readStreamAppend(
  reader: RequestReader,
  end: number,
  prefix: string,
  prepared: PreparedEvents,
): EventsAppend | ImportAppend {
  let streamId = '';
  let expectedVersion: ExpectedVersion = any;
  let createdAt: number | undefined;
  let missedEvents = false;
  let isErased = false;
  let erasedFields: ErasedFields | undefined;
  let store: StoreIdentity | undefined;
  const events: ProposedEvent[] = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === REQUEST.streamId) streamId = reader.name();
    else if (tag === REQUEST.events) events.push(prepared.take(reader) ?? readEvent(reader, reader.nestedEnd(end)));
    else if (tag === REQUEST.expectedVersion)
      expectedVersion = readExpectedVersion(reader, reader.nestedEnd(end), prefix);
    else if (tag === REQUEST.createdAt) createdAt = reader.safeInteger();
    else if (tag === REQUEST.missedEvents) missedEvents = reader.bool();
    else if (tag === REQUEST.erased) isErased = reader.bool();
    else if (tag === REQUEST.erasedFields) erasedFields = readErasedFields(reader, `${prefix}erased_fields`);
    else if (tag === REQUEST.store)
      store = toStoreIdentity(StoreMessage.decode(reader, reader.uint32()), `${prefix}store`);
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  if (isErased && erasedFields) throw invalidArgument(`${prefix}erased_fields`, 'is set with erased', 'one of them');
  // A copy of a prepared event would be validated again.
  for (const event of erasedFields ? events : []) Object.assign(event, { erasedFields });
  const append = {
    streamId,
    events: isErased ? events.map((event) => ({ ...withoutContent(event), arrivesErased: true })) : events,
    expectedVersion,
    ...(createdAt === undefined ? {} : { createdAt }),
    ...(store === undefined ? {} : { store }),
  };
  return missedEvents ? { ...append, missedEvents } : append;
}

function readErasedFields(reader: RequestReader, field: string): ErasedFields {
  return validateFields(FieldsMessage.decode(reader, reader.uint32()), field, limits.importedErasedFields);
}

function readExpectedVersion(reader: RequestReader, end: number, prefix: string): ExpectedVersion {
  let version: ExpectedVersion | null = null;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === VERSION.any) version = readEmpty(reader, end, any);
    else if (tag === VERSION.noStream) version = readEmpty(reader, end, noStream);
    else if (tag === VERSION.streamExists) version = readEmpty(reader, end, streamExists);
    else if (tag === VERSION.revision) version = { kind: 'revision', revision: reader.safeInteger() };
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  if (version !== null) return version;
  throw invalidArgument(`${prefix}expected_version`, 'has no field set', 'any, no_stream, stream_exists or revision');
}

function readEmpty(reader: RequestReader, end: number, meaning: ExpectedVersion): ExpectedVersion {
  const nested = reader.nestedEnd(end);
  while (reader.pos < nested) skip(reader, reader.uint32());
  reader.expectEnd(nested);
  return meaning;
}

/** Reads an ImportedAppend, like {@link readStreamAppend}. */
function readImported(reader: RequestReader, end: number, prefix: string, prepared: PreparedEvents): ImportAppend {
  let part: ImportAppend | undefined;
  let firstRevision: number | undefined;
  const sources: SourcePosition[] = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === IMPORTED.append) part = readStreamAppend(reader, reader.nestedEnd(end), prefix, prepared);
    else if (tag === IMPORTED.firstRevision) firstRevision = reader.safeInteger();
    else if (tag === IMPORTED.sourcePositions) sources.push(decodeSourcePosition(reader, reader.nestedEnd(end)));
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  if (part === undefined) throw invalidArgument(`${prefix}append`, 'must be set');
  if (firstRevision !== undefined && firstRevision > limits.importedRevision) {
    throw invalidArgument(`${prefix}first_revision`, `is ${firstRevision}`, `at most ${limits.importedRevision}`);
  }
  if (sources.length > 0) {
    if (sources.length !== part.events.length) {
      throw invalidArgument(`${prefix}source_positions`, `has ${sources.length} items`, 'one for each event, or none');
    }
    // A copy of a prepared event would be validated again.
    for (const [i, event] of part.events.entries()) Object.assign(event, { sourcePosition: sources[i] });
  }
  if (part.events.length === 0 && firstRevision !== undefined && firstRevision > 0)
    return leavingEmpty(part, firstRevision);
  return Object.assign(part, { firstRevision });
}

function readTransaction(reader: RequestReader, prepared: PreparedEvents): AppendRequest {
  const streams: StreamAppend[] = [];
  const imports: StreamAppend[] = [];
  const deletions: StreamAppend[] = [];
  let condition: AppendCondition | null = null;
  let asksForSequence = false;
  let store: StoreIdentity | undefined;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === TRANSACTION.appends) {
      streams.push(readStreamAppend(reader, reader.nestedEnd(reader.len), `appends[${streams.length}].`, prepared));
    } else if (tag === TRANSACTION.imports) {
      imports.push(readImported(reader, reader.nestedEnd(reader.len), `appends[${imports.length}].`, prepared));
    } else if (tag === TRANSACTION.condition) condition = toCondition(ConditionMessage.decode(reader, reader.uint32()));
    else if (tag === TRANSACTION.store) store = toStoreIdentity(StoreMessage.decode(reader, reader.uint32()), 'store');
    else if (tag === TRANSACTION.sequence) asksForSequence = reader.bool();
    else if (tag === TRANSACTION.deletions) {
      const message = DeleteStreamRequest.decode(reader, reader.uint32());
      deletions.push(deletionPart(message, `deletions[${deletions.length}].`));
    } else skip(reader, tag);
  }
  const origin = store === undefined ? {} : { store };
  if (!asksForSequence && imports.length === 0) {
    const checks = takeChecks(streams, deletions.length > 0);
    return { streams: [...streams, ...deletions], condition, ...(checks.length > 0 && { checks }), ...origin };
  }
  if (streams.length > 0 && imports.length > 0)
    throw invalidArgument('imports', 'is set together with appends', 'one of them');
  if (condition !== null || deletions.length > 0)
    throw invalidArgument('sequence', 'is set together with a condition or deletions', 'only appends');
  return { streams: [...streams, ...imports], ...origin };
}

/** Removes the last appends if they only expect a version, and another part changes the store. */
function takeChecks(appends: StreamAppend[], hasDeletions: boolean): StreamCheck[] {
  const isCheck = (part: StreamAppend): boolean => part.events.length === 0 && part.expectedVersion.kind !== 'any';
  const first = appends.findLastIndex((part) => !isCheck(part)) + 1;
  const checks = first === 0 && !hasDeletions ? [] : appends.splice(first);
  validateCount(checks.length, 0, limits.streamsPerTransaction, 'appends without events', () => 'appends');
  return checks.map(({ streamId, expectedVersion, ...others }, at) => {
    const prefix = `appends[${first + at}]`;
    if (Object.keys(others).length > 1)
      throw invalidArgument(
        prefix,
        'has no events, so it only checks a version, but it sets further fields',
        'only stream_id and expected_version',
      );
    validateUserStreamId(streamId, () => `${prefix}.stream_id`);
    validateExpectedVersion(expectedVersion, () => `${prefix}.expected_version.revision`);
    return { streamId, expectedVersion };
  });
}

function toCondition({ query, all = false, afterPosition }: ConditionMessage): AppendCondition {
  if (query === undefined && !all) throw invalidArgument('condition.query', 'must be set');
  if (query !== undefined && all) throw invalidArgument('condition', 'has both query and all', 'one of them');
  return {
    query: query === undefined ? EVERY_EVENT : queryOf(query, 'condition.query'),
    afterPosition: afterPosition ?? null,
  };
}
