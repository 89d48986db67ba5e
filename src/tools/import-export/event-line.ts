/**
 * Converts between an event and one line of JSON: the format that `import` reads, and `export` and
 * `--json` write. The round trip preserves every byte. Does no I/O.
 *
 * {"stream":"orders-1","id":"…","type":"order-placed","contentType":"application/json","data":{"tot
 * al":10},"tags":["vip"]}
 *
 * `data` is JSON and is kept exactly as written, including digits and spaces. `dataText` is text,
 * `dataBase64` any bytes. `metadata`, `metadataText` and `metadataBase64` work the same way. The
 * store assigns `revision`, `position` and `createdAt`; `import` ignores them, except for
 * `createdAt` with `--keep-times`. `erased` marks an event whose content was erased; it is imported
 * as an erased event. `erasedFields` names the fields that an event has lost. `linkTarget` names
 * the event to which a link leads, or is null if that event is gone.
 */
import type { ProposedEvent, RecordedEvent } from '../../domain/event.ts';
import { isStoreError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { readFields } from '../../domain/removal/erased-fields.ts';
import { validateFields } from '../../domain/validate/validate-fields.ts';
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import { validateStreamAppend } from '../../domain/validate/validate-append.ts';
import { printable } from '../../lib/text/printable.ts';
import { checkedMembers, rawMembers } from '../../lib/text/raw-members.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';

/** The event to which a link leads, in a form that means the same in another store. */
export interface LinkedEvent {
  readonly id: string;
  /**
   * The index of the target among the readable events of its stream. It is set only if the target
   * is newer than its link.
   */
  readonly index?: number | undefined;
}

/** The event of a line, and its stream. */
export interface EventLine {
  readonly stream: string;
  readonly event: ProposedEvent & { readonly erased?: true };
  /** The text as written in the line; not checked. */
  readonly createdAt?: string | undefined;
  /** The event's revision and position in the store that wrote the line. */
  readonly revision?: number | undefined;
  readonly position?: number | undefined;
  readonly linkTarget?: LinkedEvent | null | undefined;
}

/**
 * The line does not have the format above. The message says why, without the number of the line.
 */
export class EventLineError extends Error {
  override readonly name = 'EventLineError';

  /** The message may quote the file, whose text must not begin a line of the output. */
  constructor(message: string, options?: ErrorOptions) {
    super(printable(message), options);
  }
}

/**
 * The error for an unknown field or an invalid id, which suggest that the line is a row of another
 * system's table.
 */
export class ForeignLineError extends EventLineError {}

function fieldError(field: string, message: string): EventLineError {
  return field === 'id' || field === 'events[0].id' ? new ForeignLineError(message) : new EventLineError(message);
}

const KEYS = new Set(
  'stream id type contentType tags data dataText dataBase64 metadata metadataText metadataBase64 revision position createdAt erased erasedFields linkTarget'.split(
    ' ',
  ),
);
const NOTHING = new Uint8Array(0);
const ANY = { kind: 'any' } as const;
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns an id for a line that has none. */
export type IdOfLine = (stream: string, line: string) => string;

/**
 * Parses a line and validates it like the server does. `stream` is the default for lines without
 * one. Throws {@link EventLineError}.
 */
export function parseEventLine(line: string, idOfLine: IdOfLine, stream?: string): EventLine {
  const raw = rawLine(line);
  const members: Record<string, unknown> = {};
  for (const [key, value] of raw) {
    if (!KEYS.has(key)) throw new ForeignLineError(`unknown field "${key}"; allowed: ${[...KEYS].join(', ')}`);
    // JSON payloads keep their text: parsing would change large numbers and whitespace.
    members[key] = key === 'data' || key === 'metadata' ? value : JSON.parse(value);
  }
  const data = payload(members, DATA_FORMS);
  const metadata = payload(members, METADATA_FORMS);
  const streamId = members['stream'] === undefined && stream !== undefined ? stream : text(members, 'stream');
  const erasedFields = erasedFieldsIn(members);
  const { createdAt, revision, position } = members;
  const linkTarget = linkedEvent(members['linkTarget']);
  const event = {
    id: members['id'] === undefined ? idOfLine(streamId, line) : text(members, 'id'),
    type: text(members, 'type'),
    data: data.bytes,
    contentType: members['contentType'] === undefined ? data.contentType : text(members, 'contentType'),
    metadata: metadata.bytes,
    tags: tags(members),
  };
  // An object literal that begins with a spread is many times slower to build.
  const parsed = {
    revision: typeof revision === 'number' ? revision : undefined,
    position: typeof position === 'number' ? position : undefined,
    linkTarget,
    stream: streamId,
    event: checked(streamId, members['erased'] === true ? { ...event, erased: true } : event, erasedFields),
  };
  if (typeof createdAt === 'string') return Object.assign(parsed, { createdAt });
  return typeof createdAt === 'number' ? Object.assign(parsed, { createdAt: raw.get('createdAt') }) : parsed;
}

/**
 * Applies the server's own rules, so that `import` finds an invalid line before it sends any later
 * line.
 */
function checked(
  stream: string,
  event: EventLine['event'],
  erasedFields: ErasedFields | undefined,
): EventLine['event'] {
  try {
    const [valid = event] = validateStreamAppend({ streamId: stream, events: [event], expectedVersion: ANY }).events;
    if (erasedFields === undefined) return valid;
    validateFields(erasedFields, 'erasedFields', limits.importedErasedFields);
    return { ...valid, erasedFields };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    throw fieldError(
      error.is('INVALID_ARGUMENT') ? error.details.field : '',
      error.message.replace(/^(?:events\[0\]\.)?([a-zA-Z_]+)/, (_, field: string) => `"${memberOf(field)}"`),
    );
  }
}

/** Maps a field of the request to the field of the line. */
function memberOf(field: string): string {
  if (field === 'stream_id') return 'stream';
  return field === 'content_type' ? 'contentType' : field;
}

/** Formats an event as a line, without a newline. */
export function formatEventLine(event: RecordedEvent, linkTarget?: LinkedEvent | null): string {
  const { streamId, id, type, contentType } = event;
  const head = JSON.stringify({
    stream: streamId,
    revision: event.revision,
    position: event.position,
    createdAt: formatEventTime(event.createdAt),
    id,
    type,
    contentType,
    ...(event.tags.length > 0 ? { tags: event.tags } : {}),
    ...(event.erased === true ? { erased: true } : {}),
    erasedFields: event.erasedFields,
    linkTarget,
  }).slice(0, -1);
  return `${head}${payloadMember('data', event.data)}${payloadMember('metadata', event.metadata)}}`;
}

/** Returns the text of each member. Throws {@link EventLineError}. */
function rawLine(line: string): ReadonlyMap<string, string> {
  const members = checkedMembers(line);
  if (members !== null) return members;
  // The parser has the better words for a fault.
  parseLineObject(line);
  return rawMembers(line);
}

/** Parses a line that must be a JSON object. Throws {@link EventLineError}. */
export function parseLineObject(line: string): Record<string, unknown> {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch (error) {
    throw new EventLineError(`not valid JSON: ${(error as Error).message}`);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new EventLineError('not a JSON object');
  }
  return value as Record<string, unknown>;
}

function text(members: Record<string, unknown>, key: string): string {
  const value = members[key];
  if (typeof value === 'string') {
    if (value.isWellFormed()) return value;
    throw fieldError(key, `"${key}" contains a lone surrogate, which UTF-8 cannot encode`);
  }
  throw fieldError(key, value === undefined ? `"${key}" is missing` : `"${key}" must be a string`);
}

function tags(members: Record<string, unknown>): readonly string[] {
  const value = members['tags'] ?? [];
  if (Array.isArray(value) && value.every((tag) => typeof tag === 'string')) return value;
  throw new EventLineError('"tags" must be an array of strings');
}

function erasedFieldsIn({ erased, erasedFields }: Record<string, unknown>): ErasedFields | undefined {
  const fields = erasedFields == null ? undefined : readFields(erasedFields);
  if (fields === null) throw new EventLineError('"erasedFields" must have the lists "data", "metadata" or "tags"');
  if (fields && erased === true) throw new EventLineError('"erased" and "erasedFields" cannot be combined');
  return fields;
}

function linkedEvent(value: unknown): LinkedEvent | null | undefined {
  if (value === undefined || value === null) return value;
  const { id, index = 0 } = value as Record<string, unknown>;
  if (typeof id === 'string' && Number.isSafeInteger(index) && Number(index) >= 0) return value as LinkedEvent;
  throw new EventLineError('"linkTarget" must be null, or have an "id" and optionally an "index" from 0');
}

interface Payload {
  readonly bytes: Uint8Array;
  /** The default content type of this form of the payload. */
  readonly contentType: string;
}

/** The members that can hold a payload. */
type Forms = readonly [json: string, text: string, base64: string];

const DATA_FORMS: Forms = ['data', 'dataText', 'dataBase64'];
const METADATA_FORMS: Forms = ['metadata', 'metadataText', 'metadataBase64'];

function payload(members: Record<string, unknown>, forms: Forms): Payload {
  const given = forms.filter((name) => members[name] !== undefined);
  if (given.length > 1) throw new EventLineError(`"${given.join('" and "')}" cannot be combined`);
  const [form] = given;
  if (form === undefined) return { bytes: NOTHING, contentType: '' };
  if (form === forms[0]) return { bytes: Buffer.from(members[form] as string), contentType: 'application/json' };
  const value = text(members, form);
  if (form === forms[1]) return { bytes: Buffer.from(value), contentType: 'text/plain' };
  // PostgreSQL, MIME and the program base64 break their output into lines.
  const unbroken = value.replaceAll(/[\r\n]/g, '');
  const bytes = Buffer.from(unbroken, 'base64');
  if (bytes.toString('base64') !== unbroken) throw new EventLineError(`"${form}" is not base64 with padding`);
  return { bytes, contentType: 'application/octet-stream' };
}

/**
 * Returns `,"data":…` in the first form that preserves the bytes: JSON, text, or base64. Returns
 * nothing for an empty payload.
 */
function payloadMember(key: 'data' | 'metadata', bytes: Uint8Array): string {
  if (bytes.length === 0) return '';
  const decoded = decodeText(bytes);
  if (decoded === null) return `,"${key}Base64":"${Buffer.from(bytes).toString('base64')}"`;
  return isPlainJson(decoded) ? `,"${key}":${decoded}` : `,"${key}Text":${JSON.stringify(decoded)}`;
}

function decodeText(bytes: Uint8Array): string | null {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return null;
  }
}

/** Whether the text is JSON that fits unchanged into a line. */
function isPlainJson(text: string): boolean {
  if (/^\s|\s$|[\r\n]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
