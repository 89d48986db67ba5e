/**
 * Reads the metadata of a stream as KurrentDB does. Its parser accepts more than JSON, and it
 * ignores a whole document in which a known member has the wrong type. Pure.
 *
 * Invariant: a document that cannot be understood removes no event, and opens no access.
 */
import { ACL_MEMBERS } from '../../../domain/removal/metadata-document.ts';
import type { SourceEvent } from '../source/source-store.ts';
import { parseObject, rawChildren } from '../../../lib/text/raw-members.ts';

/** The metadata that takes effect in the source. */
export interface SourceMetadata {
  /** A JSON object in the stored form. */
  readonly document: Uint8Array;
  /** Says how the document differs from what was written. It can follow "its metadata". */
  readonly problem: string | null;
  /** The document may have an ACL that could not be read, so only administrators get access. */
  readonly isClosed: boolean;
}

const INT64_MAX = 2n ** 63n - 1n;
/** The seconds of the longest .NET TimeSpan. */
const SECONDS_MAX = 922_337_203_685n;
const ACL_NAMES: readonly string[] = Object.values(ACL_MEMBERS);
const CLOSED = JSON.stringify({ $acl: Object.fromEntries(ACL_NAMES.map((name) => [name, []])) });

const KNOWN = new Map<string, (json: string) => boolean>([
  ['$maxCount', (json) => isInteger(json, INT64_MAX)],
  ['$tb', (json) => isInteger(json, INT64_MAX)],
  ['$maxAge', (json) => isInteger(json, SECONDS_MAX)],
  ['$cacheControl', (json) => isInteger(json, SECONDS_MAX)],
  ['$tmp', (json) => json === 'true' || json === 'false'],
  ['$acl', isAcl],
]);

/** Interprets the newest event of a metadata stream. The event's type does not matter. */
export function readSourceMetadata({ data, contentType }: Pick<SourceEvent, 'data' | 'contentType'>): SourceMetadata {
  const written = new TextDecoder().decode(data);
  const text = parseObject(written) === null ? asStrictJson(written.trim() || '{}') : written;
  // Without its zero bytes, UTF-16 reads like ASCII.
  const mayHaveAcl = written.replaceAll('\0', '').includes('$acl');
  if (parseObject(text) === null) return result(mayHaveAcl ? CLOSED : '{}', 'is not valid JSON', mayHaveAcl);
  const members = rawChildren(text, Infinity).map(
    ([name, json]) => [JSON.parse(name ?? '""') as string, json] as const,
  );
  const [wrong, json] = members.find(([name, value]) => KNOWN.get(name)?.(value) === false) ?? [];
  if (wrong === undefined && contentType === 'application/json') return result(text, null, false);
  // Some SDKs write this value to close a stream, and a graveyar_db as the source obeys it.
  if (json === '"$systemStreamAcl"') return result(CLOSED, 'has $systemStreamAcl in place of an ACL', true);
  const custom = members
    .filter(([name]) => !KNOWN.has(name))
    .map(([name, value]) => `${JSON.stringify(name)}:${value}`);
  const cause = wrong === undefined ? 'it is not marked as JSON' : `${wrong} has an invalid value`;
  return result(`{${custom.join(',')}}`, `has no effect in the source, because ${cause}`, false);
}

function result(text: string, problem: string | null, isClosed: boolean): SourceMetadata {
  return { document: Buffer.from(text), problem, isClosed };
}

function isInteger(json: string, max: bigint): boolean {
  return /^-?\d{1,19}$/u.test(json) && BigInt(json.replace('-', '')) <= max;
}

function isAcl(json: string): boolean {
  const acl = parseObject(json);
  const isList = (names: unknown): boolean => [names].flat().every((name) => typeof name === 'string');
  return acl !== null && Object.entries(acl).every(([name, names]) => ACL_NAMES.includes(name) && isList(names));
}

/** Matches a quoted string, a word with the colon after it, or a trailing comma. */
const LENIENT = /(["'])((?:(?!\1)[^\\]|\\.)*)\1?|([\w$]+)(\s*:)?|,(?=\s*[}\]])/gsu;

/** Rewrites single quotes, names without quotes and trailing commas. Numbers keep their digits. */
function asStrictJson(text: string): string {
  return text.replace(LENIENT, (_, _quote, content?: string, word?: string, colon?: string) => {
    if (word !== undefined) return colon === undefined ? word : `"${word}":`;
    if (content === undefined) return '';
    const escaped = content.replace(/\\.|["\p{Cc}]/gsu, (part) => {
      if (part.length === 1) return JSON.stringify(part).slice(1, -1);
      return part === "\\'" ? "'" : part;
    });
    return `"${escaped}"`;
  });
}
