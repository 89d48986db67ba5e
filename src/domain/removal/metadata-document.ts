/**
 * Converts a stream's metadata between the form that users set and the stored JSON document. The
 * document uses the member names of other event stores, so their clients understand it. Pure.
 * Throws INVALID_ARGUMENT for invalid metadata.
 */
import { parseObject, rawMembers } from '../../lib/text/raw-members.ts';
import { limits } from '../limits.ts';
import { readMetadataRules, withMember } from './stream-metadata.ts';
import { invalidArgument, validateCount, validateInteger, validateText } from '../validate/validate-text.ts';

/** Users and roles that may access a stream. Null leaves the decision to the users' roles. */
export interface StreamAcl {
  readonly read: readonly string[] | null;
  readonly write: readonly string[] | null;
  readonly delete: readonly string[] | null;
  readonly metadataRead: readonly string[] | null;
  readonly metadataWrite: readonly string[] | null;
}

/** An ACL that decides nothing. */
export const NO_LISTS: StreamAcl = { read: null, write: null, delete: null, metadataRead: null, metadataWrite: null };

/** Null: no limit of this kind. */
export interface StreamMetadata {
  readonly maxCount: number | null;
  readonly maxAgeSeconds: number | null;
  readonly truncateBefore: number | null;
  readonly forgetRemovedIds?: boolean | undefined;
  readonly acl: StreamAcl | null;
  /** The text of a JSON object with all other members, unchanged; empty when there are none. */
  readonly custom: string;
}

/** The member of the document's `$acl` for each list. */
export const ACL_MEMBERS = {
  read: '$r',
  write: '$w',
  delete: '$d',
  metadataRead: '$mr',
  metadataWrite: '$mw',
} as const;
const RESERVED = ['$maxCount', '$maxAge', '$tb', '$acl'] as const;
/** This name is not reserved, because earlier releases accept it in custom metadata. */
const FORGET_REMOVED_IDS = '$forgetRemovedIds';

type AclList = keyof typeof ACL_MEMBERS;
/** The lists of an ACL, in the order in which they are written. */
export const ACL_LISTS = Object.keys(ACL_MEMBERS) as readonly AclList[];

/** Encodes metadata as a document. Throws INVALID_ARGUMENT; field paths begin with `metadata.`. */
export function writeDocument(metadata: StreamMetadata): Uint8Array {
  const { maxCount, maxAgeSeconds, truncateBefore, acl, custom } = metadata;
  if (maxCount !== null) validateInteger(maxCount, 1, () => 'metadata.max_count');
  if (maxAgeSeconds !== null) validateInteger(maxAgeSeconds, 1, () => 'metadata.max_age_seconds');
  if (truncateBefore !== null) validateInteger(truncateBefore, 0, () => 'metadata.truncate_before');
  const members = new Map<string, string>();
  const put = (name: string, value: unknown): void => {
    if (value !== null) members.set(name, JSON.stringify(value));
  };
  put('$maxCount', maxCount);
  put('$maxAge', maxAgeSeconds);
  put('$tb', truncateBefore);
  put('$acl', acl === null ? null : writeAcl(acl));
  for (const [name, value] of customMembers(custom)) members.set(name, value);
  if (metadata.forgetRemovedIds === false) members.delete(FORGET_REMOVED_IDS);
  if (metadata.forgetRemovedIds === true) put(FORGET_REMOVED_IDS, true);
  const text = [...members].map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',');
  const document = new TextEncoder().encode(`{${text}}`);
  validateMetadataSize(document);
  return document;
}

/** The document with another ACL, which is not validated. Keeps all other members unchanged. */
export function withAcl(document: Uint8Array | null, acl: StreamAcl | null): Uint8Array {
  const lists = ACL_LISTS.map((list) => [ACL_MEMBERS[list], acl?.[list] ?? undefined]);
  return withMember(document, '$acl', acl === null ? null : JSON.stringify(Object.fromEntries(lists)));
}

/** Throws INVALID_ARGUMENT when the document is too large. */
export function validateMetadataSize({ length }: Uint8Array): void {
  if (length <= limits.streamMetadataBytes) return;
  throw invalidArgument('metadata', `has ${length} bytes`, `at most ${limits.streamMetadataBytes} bytes as JSON`);
}

/**
 * Decodes a document. Total: members of the wrong type count as not set.
 * @param mayForget False leaves `$forgetRemovedIds` among the custom members.
 */
export function readDocument(document: Uint8Array, mayForget: boolean = true): StreamMetadata {
  const { maxCount, maxAgeSeconds, truncateBefore, deletes, forgetRemovedIds: isAsked } = readMetadataRules(document);
  const forgetRemovedIds = isAsked && mayForget;
  const text = new TextDecoder().decode(document);
  const parsed = parseObject(text);
  const isRule = (name: string): boolean => isReserved(name) || (forgetRemovedIds && name === FORGET_REMOVED_IDS);
  const others = parsed === null ? [] : [...rawMembers(text)].filter(([name]) => !isRule(name));
  const custom = others.map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',');
  return {
    maxCount,
    maxAgeSeconds,
    truncateBefore: deletes ? null : truncateBefore,
    ...(forgetRemovedIds ? { forgetRemovedIds } : {}),
    acl: readAcl(parsed?.['$acl']),
    custom: custom === '' ? '' : `{${custom}}`,
  };
}

function customMembers(custom: string): ReadonlyMap<string, string> {
  if (custom === '') return new Map();
  if (parseObject(custom) === null)
    throw invalidArgument('metadata.custom', 'is not a JSON object', 'a JSON object or nothing');
  const members = rawMembers(custom);
  const taken = RESERVED.find((name) => members.has(name));
  if (taken !== undefined) {
    throw invalidArgument(
      'metadata.custom',
      `has a member "${taken}"`,
      'names other than $maxCount, $maxAge, $tb and $acl',
    );
  }
  return members;
}

function writeAcl(acl: StreamAcl): Record<string, readonly string[]> {
  const written: Record<string, readonly string[]> = {};
  for (const list of ACL_LISTS) {
    const names = acl[list];
    if (names === null) continue;
    validateCount(names.length, 0, limits.aclNames, 'names', () => `metadata.acl.${list}`);
    for (const [i, name] of names.entries()) {
      validateText(name, 1, limits.aclNameBytes, () => `metadata.acl.${list}[${i}]`);
    }
    written[ACL_MEMBERS[list]] = names;
  }
  return written;
}

function readAcl(value: unknown): StreamAcl | null {
  // Clients of other event stores write this to reserve a stream for administrators.
  if (value === '$systemStreamAcl') return { read: [], write: [], delete: [], metadataRead: [], metadataWrite: [] };
  if (typeof value !== 'object' || value === null) return null;
  const members = value as Readonly<Record<string, unknown>>;
  const names = (list: AclList): readonly string[] | null => {
    const found = members[ACL_MEMBERS[list]];
    if (typeof found === 'string') return [found];
    return Array.isArray(found) ? found.filter((name) => typeof name === 'string') : null;
  };
  return {
    read: names('read'),
    write: names('write'),
    delete: names('delete'),
    metadataRead: names('metadataRead'),
    metadataWrite: names('metadataWrite'),
  };
}

function isReserved(name: string): boolean {
  return RESERVED.some((reserved) => reserved === name);
}
