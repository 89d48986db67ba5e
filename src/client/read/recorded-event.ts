/**
 * Decodes stored events by hand. The generated code converts every number through a bigint and a
 * string and copies all data, which would cost more than the rest of a read. A test compares both.
 */
import { isUtf8 } from 'node:buffer';
import type { RecordedEvent as RecordedEventFields, SourcePosition } from '../../domain/event.ts';
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import * as fields from '../../lib/protobuf/event-fields.ts';
import {
  ErasedFields as FieldsMessage,
  SearchProgress,
  StoreIdentity as StoreMessage,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import { RequestReader, skip } from '../../wire/request-reader.ts';
import { decodeSourcePosition } from '../../wire/source-position.ts';

/** The tags of a ReadResponse, apart from its events. */
const RESPONSE = { store: 0x12, progress: 0x1a, examined: 0x20 } as const;
const noBytes = new Uint8Array(0);
const textDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * An event that was read. `data` and `metadata` are views into the message that contained them:
 * copy what you keep for long.
 */
export class RecordedEvent implements RecordedEventFields {
  id = '';
  type = '';
  data: Uint8Array = noBytes;
  contentType = '';
  metadata: Uint8Array = noBytes;
  tags: readonly string[] = [];
  streamId = '';
  /** Its place in its stream, from 0. */
  revision = 0;
  /** Its place in the whole store, from 0. */
  position = 0;
  /** Microseconds since the epoch, by the leader's clock. */
  createdAt = 0;
  /** The event was erased: it has no data, metadata, content type and tags. */
  erased = false;
  /**
   * The event's place in `$all` of the store that `import --from` took it from. Other events have
   * none.
   */
  declare sourcePosition?: SourcePosition;
  /** Only an event that has lost some fields has this. Each of these values is now null. */
  declare erasedFields?: ErasedFields;

  /** When the event was appended, to the millisecond. */
  get created(): Date {
    return new Date(this.createdAt / 1000);
  }

  /** The data as text. Throws TypeError when it is not valid UTF-8. */
  text(): string {
    return textDecoder.decode(this.data);
  }

  /**
   * The data parsed as JSON; undefined when there is none. Throws SyntaxError when it is not JSON.
   */
  json(): unknown {
    return this.data.length === 0 ? undefined : this.#parse(this.data, 'data');
  }

  /**
   * The metadata parsed as JSON; undefined when there is none. Throws SyntaxError when it is not
   * JSON.
   */
  metadataJson(): unknown {
    return this.metadata.length === 0 ? undefined : this.#parse(this.metadata, 'metadata');
  }

  /**
   * Converts the event for `JSON.stringify`. Data and metadata appear as JSON if possible,
   * otherwise as text, and otherwise as `{ base64 }`.
   */
  toJSON(): Record<string, unknown> {
    const { id, type, contentType, tags, streamId, revision, position, createdAt, created, erased } = this;
    const data = readable(this.data, contentType !== 'text/plain');
    const metadata = readable(this.metadata, true);
    const place = { streamId, revision, position, createdAt, created };
    const lost = this.erasedFields && { erasedFields: this.erasedFields };
    return { id, type, data, contentType, metadata, tags, ...place, erased, ...lost };
  }

  #parse(bytes: Uint8Array, what: string): unknown {
    try {
      return JSON.parse(textDecoder.decode(bytes));
    } catch (error) {
      const type = what === 'data' && this.contentType !== '' ? ` (${this.contentType})` : '';
      const place = `event ${this.revision} of "${this.streamId}"`;
      throw new SyntaxError(`the ${what} of ${place} is not JSON${type}`, { cause: error });
    }
  }
}

function readable(bytes: Uint8Array, mayBeJson: boolean): unknown {
  if (bytes.length === 0) return undefined;
  if (!isUtf8(bytes)) return { base64: Buffer.from(bytes).toString('base64') };
  const text = textDecoder.decode(bytes);
  try {
    return mayBeJson ? JSON.parse(text) : text;
  } catch {
    return text;
  }
}

/** Decodes the events of a serialized ReadResponse. */
export function decodeEvents(message: Uint8Array): RecordedEvent[] {
  const reader = new RequestReader(message);
  return readEvents(reader, reader.len);
}

/** Returns the store that a serialized ReadResponse names, or null if it names none. */
export function decodeStore(message: Uint8Array): StoreIdentity | null {
  const field = findField(message, RESPONSE.store);
  return field === null ? null : StoreMessage.decode(field, field.uint32());
}

/** Returns the progress in a serialized ReadResponse, or null if it has none. */
export function decodeProgress(message: Uint8Array): SearchProgress | null {
  const field = findField(message, RESPONSE.progress);
  return field === null ? null : SearchProgress.decode(field, field.uint32());
}

/** Returns the examined position in a serialized ReadResponse, or null if it has none. */
export function decodeExamined(message: Uint8Array): number | null {
  return findField(message, RESPONSE.examined)?.safeInteger() ?? null;
}

/** Returns a reader that stands after the tag. */
function findField(message: Uint8Array, wanted: number): RequestReader | null {
  const reader = new RequestReader(message);
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === wanted) return reader;
    skip(reader, tag);
  }
  return null;
}

/** Decodes the events of a nested ReadResponse that ends at `end`. */
export function readEvents(reader: RequestReader, end: number): RecordedEvent[] {
  const events: RecordedEvent[] = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === fields.EVENT_TAG) events.push(readEvent(reader, reader.uint32() + reader.pos));
    // eslint-disable-next-line @typescript-eslint/no-unsafe-enum-assignment -- skip() rejects invalid wire types
    else reader.skip(tag & 7, tag >>> 3);
  }
  return events;
}

/** Decodes one event that ends at `end`. */
export function readEvent(reader: RequestReader, end: number): RecordedEvent {
  const event = new RecordedEvent();
  let tags: string[] | null = null;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === fields.ID) event.id = reader.string();
    else if (tag === fields.TYPE) event.type = reader.name();
    else if (tag === fields.DATA) event.data = reader.bytes();
    else if (tag === fields.CONTENT_TYPE) event.contentType = reader.name();
    else if (tag === fields.METADATA) event.metadata = reader.bytes();
    else if (tag === fields.TAGS) (tags ??= []).push(reader.name());
    else if (tag === fields.STREAM_ID) event.streamId = reader.name();
    else if (tag === fields.REVISION) event.revision = reader.safeInteger();
    else if (tag === fields.POSITION) event.position = reader.safeInteger();
    else if (tag === fields.CREATED_AT) event.createdAt = reader.safeInteger();
    else if (tag === fields.ERASED) event.erased = reader.bool();
    else if (tag === fields.SOURCE_POSITION) event.sourcePosition = decodeSourcePosition(reader, reader.nestedEnd(end));
    else if (tag === fields.ERASED_FIELDS) event.erasedFields = FieldsMessage.decode(reader, reader.uint32());
    // eslint-disable-next-line @typescript-eslint/no-unsafe-enum-assignment -- skip() rejects invalid wire types
    else reader.skip(tag & 7, tag >>> 3);
  }
  if (tags !== null) event.tags = tags;
  return event;
}
