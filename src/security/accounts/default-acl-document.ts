/**
 * Reads the JSON documents with which KurrentDB's clients set default rights. Pure.
 *
 * Invariant: nothing in an ACL is skipped. A list that is missing admits every user, so a
 * misspelled name would open the store.
 */
import { limits } from '../../domain/limits.ts';
import { ACL_LISTS, ACL_MEMBERS, NO_LISTS, validateMetadataSize } from '../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { invalidArgument, validateCount, validateStreamId, validateText } from '../../domain/validate/validate-text.ts';
import { rawChildren } from '../../lib/text/raw-members.ts';
import { DOLLAR_STREAMS, EVERYBODY, isView, SETTINGS, USER_STREAMS } from '../../domain/access/default-acl.ts';
import type { DefaultAclChange } from '../../domain/access/default-acl.ts';

type Members = Readonly<Record<string, unknown>>;

/**
 * Returns the change that a document stands for. `stream` is `$settings`, or the view whose
 * metadata the document is. Throws INVALID_ARGUMENT.
 */
export function readDefaultAcl(stream: string, document: Uint8Array): DefaultAclChange {
  if (stream !== SETTINGS) checkView(stream, `${SETTINGS}, `);
  validateMetadataSize(document);
  const members = readDocument(new TextDecoder().decode(document), stream);
  const entries = stream === SETTINGS ? ofSettings(members) : { [stream]: ofView(stream, members) };
  return { entries, isComplete: false };
}

/**
 * Throws INVALID_ARGUMENT if a document leaves out what would then admit every user. Only
 * KurrentDB's API accepts that.
 */
export function refuseOmissions(stream: string, document: Uint8Array): void {
  if (stream !== SETTINGS) return;
  // A misspelt list gets the more precise error.
  readDefaultAcl(stream, document);
  const members = readDocument(new TextDecoder().decode(document), stream);
  const missing = Object.values(ACL_MEMBERS).filter((member) => !Object.hasOwn(members[USER_STREAMS] ?? {}, member));
  if (missing.length === 0) return;
  const allowed = `all five lists, with [] for only administrators, and "${EVERYBODY}" for every user`;
  throw invalidArgument(USER_STREAMS, `lacks ${missing.join(', ')}`, allowed);
}

/** Throws INVALID_ARGUMENT unless the stream is a view. `others` begins the list of valid names. */
export function checkView(stream: string, others = ''): void {
  validateStreamId(stream, () => 'stream');
  if (!isView(stream)) throw invalidArgument('stream', `is "${stream}"`, `${others}$all, $ce-CATEGORY or $et-TYPE`);
}

function readDocument(text: string, stream: string): Members {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const cause = error instanceof Error ? error.message : String(error);
    throw invalidArgument('document', `of ${stream} is not valid JSON (${cause})`, 'the JSON text itself');
  }
  if (!isObject(value)) throw invalidArgument('document', `of ${stream} is not a JSON object`);
  refuseRepeats(text, 'document', 1);
  return value;
}

/** Of two members with one name, only the last would count. Checks `depth` more levels too. */
function refuseRepeats(text: string, field: string, depth: number): void {
  const names = new Set<string>();
  for (const [rawName, value] of rawChildren(text, Infinity)) {
    const name = JSON.parse(rawName ?? '""') as string;
    if (names.has(name)) throw invalidArgument(field, `has the member "${name}" twice`, 'each member once');
    names.add(name);
    if (depth > 0 && value.startsWith('{')) refuseRepeats(value, name, depth - 1);
  }
}

function isObject(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function ofSettings(members: Members): DefaultAclChange['entries'] {
  checkMembers(members, 'document', [USER_STREAMS, DOLLAR_STREAMS]);
  return {
    [USER_STREAMS]: readLists(members[USER_STREAMS], USER_STREAMS, [EVERYBODY]),
    [DOLLAR_STREAMS]: readLists(members[DOLLAR_STREAMS], DOLLAR_STREAMS, ['$admins']),
  };
}

function ofView(view: string, members: Members): StreamAcl {
  const rule = ['$maxCount', '$maxAge', '$tb'].find((name) => Object.hasOwn(members, name));
  if (rule !== undefined) throw invalidArgument(rule, `cannot remove events from ${view}, which stores none`);
  const acl = members['$acl'];
  // Some clients name the defaults, instead of leaving the ACL out.
  if (acl === USER_STREAMS || acl === DOLLAR_STREAMS) return NO_LISTS;
  return { ...NO_LISTS, read: readLists(acl, '$acl', null).read };
}

/** `missing` takes the place of each list that the value lacks. */
function readLists(members: unknown = {}, field: string, missing: readonly string[] | null): StreamAcl {
  if (!isObject(members)) throw invalidArgument(field, 'is not a JSON object');
  checkMembers(members, field, Object.values(ACL_MEMBERS));
  const acl = { ...NO_LISTS };
  for (const list of ACL_LISTS) {
    const member = ACL_MEMBERS[list];
    acl[list] = members[member] === undefined ? missing : readNames(members[member], `${field}.${member}`);
  }
  return acl;
}

function readNames(value: unknown, field: string): readonly string[] {
  const names: readonly unknown[] = Array.isArray(value) ? value : [value];
  validateCount(names.length, 0, limits.aclNames, 'names', () => field);
  return names.map((name) => {
    if (typeof name !== 'string') throw invalidArgument(field, 'is neither a name nor a list of names');
    validateText(name, 1, limits.aclNameBytes, () => field);
    return name;
  });
}

function checkMembers(members: Members, field: string, known: readonly string[]): void {
  const unknown = Object.keys(members).find((name) => !known.includes(name));
  if (unknown !== undefined) throw invalidArgument(field, `has the unknown member "${unknown}"`, known.join(', '));
}
