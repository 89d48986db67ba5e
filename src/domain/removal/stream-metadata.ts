/**
 * The metadata of a stream: a JSON document, stored as the newest `$metadata` event of the stream
 * `$$<stream>`. This file knows the names of system streams, and the document's members that the
 * store acts on. All other members belong to the user and are kept unchanged. Pure.
 */
import { parseObject, rawMembers } from '../../lib/text/raw-members.ts';

/** Every id of a system stream begins with this. Not every id that begins with it is one. */
export const SYSTEM_PREFIX = '$';
const METADATA_PREFIX = '$$';
/** A new system stream must begin with `$graveyar-`: applications may use any other name. */
const STORE_STATE = 'group-|graveyar-|(?:audit|erasures|groups|roles|time|tokens|users)$';
const SYSTEM_NAME = new RegExp(String.raw`^\$(?:\$|${STORE_STATE})`, 'u');
/** A filter's pattern for the streams that are no system streams, and for their metadata. */
export const WITHOUT_STORE_STATE = String.raw`^(?!(?:\$\$)?\$(?:${STORE_STATE})|\$\$\$\$)`;

/** The event type of metadata streams. */
export const METADATA_EVENT_TYPE = '$metadata';

/**
 * The value of `$tb` that other event stores write to delete a stream. `$tb` at or above this
 * removes all events.
 */
const DELETED_TRUNCATION = Number.MAX_SAFE_INTEGER;
const DELETED_TRUNCATION_TEXT = '9223372036854775807';

/** The rules in a document. A member that is missing or has the wrong type is null. */
export interface MetadataRules {
  /** `$tb`: events below this revision are removed. */
  readonly truncateBefore: number | null;
  /** `$tb` is so large that it can only mean a deletion. */
  readonly deletes: boolean;
  /** `$maxCount`: only the newest events are kept, at most this many. At least 1. */
  readonly maxCount: number | null;
  /** `$maxAge` in seconds: older events are removed. At least 1. */
  readonly maxAgeSeconds: number | null;
  /** `$forgetRemovedIds` is true: the stream does not recognize the retry of a removed append. */
  readonly forgetRemovedIds: boolean;
}

/**
 * Returns whether the stream is a system stream. Only the operation that owns it may append to it.
 */
export function isSystemStream(streamId: string): boolean {
  return streamId.startsWith(SYSTEM_PREFIX) && SYSTEM_NAME.test(streamId);
}

/** This stream has the state of a move from another store. The move's other streams begin alike. */
export const MOVE_STREAM = '$graveyar-move';

/** Returns whether the stream belongs to the record of a move, which the importer appends to. */
export function isMoveStream(streamId: string): boolean {
  return streamId === MOVE_STREAM || streamId.startsWith(`${MOVE_STREAM}-`);
}

/** The stream that stores the metadata of `streamId`. */
export function metadataStreamOf(streamId: string): string {
  return METADATA_PREFIX + streamId;
}

/** The stream that the metadata stream `streamId` describes; null for any other stream. */
export function subjectOf(streamId: string): string | null {
  return streamId.startsWith(METADATA_PREFIX) ? streamId.slice(METADATA_PREFIX.length) : null;
}

/** Decodes the rules of a document. Total: invalid JSON has no rules. */
export function readMetadataRules(document: Uint8Array): MetadataRules {
  const members = parseDocument(document) ?? {};
  const truncateBefore = wholeNumber(members['$tb'], 0);
  return {
    truncateBefore,
    deletes: truncateBefore !== null && truncateBefore >= DELETED_TRUNCATION,
    maxCount: wholeNumber(members['$maxCount'], 1),
    maxAgeSeconds: wholeNumber(members['$maxAge'], 1),
    forgetRemovedIds: members['$forgetRemovedIds'] === true,
  };
}

/** The document with a `$tb` that deletes the stream. Keeps all other members unchanged. */
export function withDeletion(document: Uint8Array | null): Uint8Array {
  return withTruncation(document, DELETED_TRUNCATION_TEXT);
}

/** The document with these digits as its `$tb`. Keeps all other members unchanged. */
export function withTruncation(document: Uint8Array | null, digits: string): Uint8Array {
  return withMember(document, '$tb', digits);
}

/** The document with this JSON as a member; null removes the member. Keeps all others unchanged. */
export function withMember(document: Uint8Array | null, key: string, json: string | null): Uint8Array {
  const members = membersOf(document);
  if (json === null) members.delete(key);
  else members.set(key, json);
  const text = [...members].map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',');
  return new TextEncoder().encode(`{${text}}`);
}

/** The document without any member but its `$acl`. */
export function withOnlyAcl(document: Uint8Array | null): Uint8Array {
  return withMember(null, '$acl', membersOf(document).get('$acl') ?? null);
}

/** The JSON text of each member. An invalid document has none. */
function membersOf(document: Uint8Array | null): Map<string, string> {
  if (document === null || parseDocument(document) === null) return new Map();
  return new Map(rawMembers(new TextDecoder().decode(document)));
}

function parseDocument(document: Uint8Array): Readonly<Record<string, unknown>> | null {
  try {
    return parseObject(new TextDecoder('utf-8', { fatal: true }).decode(document));
  } catch {
    return null;
  }
}

/** An integer of at least `min`, capped at the largest safe integer; null for anything else. */
function wholeNumber(value: unknown, min: number): number | null {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < min) return null;
  return Math.min(value, Number.MAX_SAFE_INTEGER);
}
