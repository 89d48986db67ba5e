/**
 * The metadata of a stream: a JSON document, stored as the newest `$metadata` event of the stream
 * `$$<stream>`. This file knows the names of system streams, and the document's members that the
 * store acts on. All other members belong to the user and are kept unchanged. Pure.
 */
import { parseObject, rawMembers } from '../../lib/text/raw-members.ts';
import { FIELD_NAMES, METADATA_FIELDS } from './metadata-fields.ts';
import type { StoredFields } from './metadata-fields.ts';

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

/** The rules in a document. */
export interface MetadataRules extends StoredFields {
  /** `$tb` is so large that it can only mean a deletion. */
  readonly deletes: boolean;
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
  const entries = FIELD_NAMES.map((name) => {
    const { member, min } = METADATA_FIELDS[name];
    return [name, fieldValue(members[member], min)];
  });
  const fields = Object.fromEntries(entries) as StoredFields;
  return { ...fields, deletes: (fields.truncateBefore ?? 0) >= DELETED_TRUNCATION };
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
  return new TextEncoder().encode(objectText(members));
}

/** The JSON object with these members, whose values are JSON texts. */
export function objectText(members: Iterable<readonly [string, string]>): string {
  return `{${Array.from(members, ([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
}

/** The document without any member but its `$acl`. */
export function withOnlyAcl(document: Uint8Array | null): Uint8Array {
  return withMember(null, '$acl', membersOf(document).get('$acl') ?? null);
}

/** The document with only its ACL and its rules. Returns null if it has nothing else. */
export function withoutCustom(document: Uint8Array): Uint8Array | null {
  const rules = readMetadataRules(document);
  const fields = FIELD_NAMES.filter((name) => rules[name] !== null).map((name): string => METADATA_FIELDS[name].member);
  const members = membersOf(document);
  const kept = [...members].filter(([name]) => name === '$acl' || fields.includes(name));
  const isValid = document.length === 0 || parseDocument(document) !== null;
  return isValid && kept.length === members.size ? null : new TextEncoder().encode(objectText(kept));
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

/** A flag that is true, or an integer from `min` on, capped at the largest safe one; else null. */
function fieldValue(value: unknown, min: number | null): number | true | null {
  if (min === null) return value === true ? true : null;
  if (typeof value !== 'number' || !Number.isInteger(value) || value < min) return null;
  return Math.min(value, Number.MAX_SAFE_INTEGER);
}
