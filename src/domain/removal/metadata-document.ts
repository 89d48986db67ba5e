/**
 * Converts a stream's metadata between the form that users set and the stored JSON document. The
 * document uses the member names of other event stores, so their clients understand it. Pure.
 * Throws INVALID_ARGUMENT for invalid metadata.
 */
import { parseObject, rawMembers } from '../../lib/text/raw-members.ts';
import { limits } from '../limits.ts';
import { FIELD_NAMES, METADATA_FIELDS } from './metadata-fields.ts';
import type { GivenFields, StoredFields } from './metadata-fields.ts';
import { invalidArgument, validateCount, validateInteger, validateText } from '../validate/validate-text.ts';
import { objectText, readMetadataRules, withMember } from './stream-metadata.ts';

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

/** A decoded document. */
export interface StreamMetadata extends StoredFields {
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
const FIELDS = FIELD_NAMES.map((name) => ({ name, ...METADATA_FIELDS[name] }));
const RESERVED_FIELDS = FIELDS.filter(({ isReserved }) => isReserved);
const RESERVED = [...RESERVED_FIELDS.map(({ member }) => member), '$acl'];

type AclList = keyof typeof ACL_MEMBERS;
/** The lists of an ACL, in the order in which they are written. */
export const ACL_LISTS = Object.keys(ACL_MEMBERS) as readonly AclList[];

/** Returns a value for each list of an ACL. */
export function allLists<T>(valueOf: (list: AclList) => T): Record<AclList, T> {
  return Object.fromEntries(ACL_LISTS.map((list) => [list, valueOf(list)])) as Record<AclList, T>;
}

/** Collects the lists of an ACL for which `valueOf` returns a value. */
export function givenLists<T>(valueOf: (list: AclList) => T | null | undefined): Partial<Record<AclList, T>> {
  return Object.fromEntries(Object.entries(allLists(valueOf)).filter(([, one]) => one != null));
}

/** Encodes metadata as a document. Throws INVALID_ARGUMENT; field paths begin with `metadata.`. */
export function writeDocument(
  metadata: GivenFields<null | undefined> & { readonly acl?: Partial<StreamAcl> | null; readonly custom: string },
): Uint8Array {
  const members = new Map<string, string>();
  const put = ({ name, member, min }: (typeof FIELDS)[number]): void => {
    const value = metadata[name];
    const path = (): string => `metadata.${name.replace(/[A-Z]/g, '_$&').toLowerCase()}`;
    if (typeof value === 'number') validateInteger(value, min ?? 0, path);
    if (value === false) members.delete(member);
    else if (value != null) members.set(member, JSON.stringify(value));
  };
  RESERVED_FIELDS.forEach(put);
  if (metadata.acl != null) members.set('$acl', JSON.stringify(writeAcl(metadata.acl)));
  for (const [name, value] of customMembers(metadata.custom)) members.set(name, value);
  // The other fields come last, because they override custom members of their names.
  FIELDS.filter(({ isReserved }) => !isReserved).forEach(put);
  const document = new TextEncoder().encode(objectText(members));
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
  const { deletes, ...fields } = readMetadataRules(document);
  if (deletes) fields.truncateBefore = null;
  if (!mayForget) fields.forgetRemovedIds = null;
  const text = new TextDecoder().decode(document);
  const parsed = parseObject(text);
  const rules = [...RESERVED, ...FIELDS.filter(({ name }) => fields[name] !== null).map(({ member }) => member)];
  const others = parsed === null ? [] : [...rawMembers(text)].filter(([name]) => !rules.includes(name));
  return { ...fields, acl: readAcl(parsed?.['$acl']), custom: others.length === 0 ? '' : objectText(others) };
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

function writeAcl(acl: Partial<StreamAcl>): Record<string, readonly string[]> {
  const written: Record<string, readonly string[]> = {};
  for (const list of ACL_LISTS) {
    const names = acl[list];
    if (names == null) continue;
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
  return allLists(names);
}
