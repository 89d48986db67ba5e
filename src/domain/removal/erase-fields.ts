/**
 * Erases fields of one event. A named value becomes `null`, and every other byte stays. Pure.
 *
 * Invariants:
 * - The result depends only on the original event and on the union of all named fields. So erasures
 *   add up in any order, and every member and archive gets the same bytes.
 * - It takes linear time and no recursion, because every member must apply it to any event.
 */
import { isJsonText, skipSpace, valueEnd } from '../../lib/text/json-scanner.ts';
import { withoutContent } from '../event.ts';
import type { ProposedEvent } from '../event.ts';
import { limits } from '../limits.ts';
import { fieldNames, fieldsOf, joinFields } from './erased-fields.ts';
import type { ErasedFields, Loss } from './erased-fields.ts';

/** Serializers on Windows write a byte order mark. These are its bytes as Latin-1. */
const BYTE_ORDER_MARK = /^\xef\xbb\xbf/u;
const NULL_BYTES = Buffer.from('null').readUInt32BE();
const SHORT_GAP_BYTES = 64;
/** The items of a long array have the same few names, so each is examined only once. */
const REMEMBERED_MAX = 1000;
const NEEDS_DECODING = /[\\\x80-\xff]/u;

/**
 * Returns the event without the fields, or the event itself if that changes nothing. If a named
 * part is not JSON, it returns the name of that part.
 */
export function withoutFields<T extends ProposedEvent>(event: T, fields: ErasedFields): T | 'data' | 'metadata' {
  const all = joinFields(event.erasedFields, fields);
  const erase = (part: 'data' | 'metadata'): Nulled | null =>
    fields[part].length === 0 ? { bytes: event[part], paths: all[part] } : withNulls(event[part], all[part]);
  const [data, metadata] = [erase('data'), erase('metadata')];
  if (data === null || metadata === null) return data === null ? 'data' : 'metadata';
  const tags = event.tags.filter((tag) => !fields.tags.some((prefix) => tag.startsWith(prefix)));
  const lists = { data: data.paths, metadata: metadata.paths, tags: usedPrefixes(event, all.tags) };
  const erasedFields = fieldsOf((part) => lists[part]);
  const isSame =
    data.bytes === event.data &&
    metadata.bytes === event.metadata &&
    tags.length === event.tags.length &&
    JSON.stringify(fieldNames(erasedFields)) === JSON.stringify(fieldNames(event.erasedFields));
  return isSame ? event : { ...event, data: data.bytes, metadata: metadata.bytes, tags, erasedFields };
}

/**
 * Returns the event after its loss. An event whose named part is not JSON loses all its content.
 * That hits only removed events, because a request is refused for a readable one.
 */
export function afterLoss<T extends ProposedEvent>(event: T, loss: Loss): T {
  if (loss === false) return event;
  const after = loss === true ? null : withoutFields(event, loss);
  return after === null || typeof after === 'string' ? withoutContent(event) : after;
}

/** The shortest of the prefixes that a tag of the original event had. */
function usedPrefixes({ tags, erasedFields }: ProposedEvent, prefixes: readonly string[]): string[] {
  const known = [...tags, ...(erasedFields?.tags ?? [])];
  const used = prefixes.filter((prefix) => known.some((tag) => tag.startsWith(prefix)));
  return used.filter((prefix) => !used.some((other) => other !== prefix && prefix.startsWith(other)));
}

/** A document with its erased values, and the paths that occur in it. */
interface Nulled {
  readonly bytes: Uint8Array;
  readonly paths: Iterable<string>;
}

/** Returns null if the bytes are neither empty nor JSON. */
function withNulls(bytes: Uint8Array, paths: readonly string[]): Nulled | null {
  const source = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = source.toString('latin1');
  if (text !== '' && !isJsonText(text.replace(BYTE_ORDER_MARK, ''))) return null;
  const found = new Set<string>();
  let target = undefined as Buffer | undefined;
  let [read, written] = [0, 0];
  visitValues(text, paths, (path, start, end) => {
    found.add(path);
    if (text.startsWith('null', start)) return;
    // A member has at least five bytes, and grows by at most three.
    target ??= Buffer.allocUnsafe(2 * source.length);
    // A call of `copy` costs as much as a loop over a short gap, and an event can have millions.
    if (start - read > SHORT_GAP_BYTES) written += source.copy(target, written, read, start);
    else for (; read < start; read++) target[written++] = text.charCodeAt(read);
    written = target.writeUInt32BE(NULL_BYTES, written);
    read = end;
  });
  return { bytes: target?.subarray(0, written + source.copy(target, written, read)) ?? bytes, paths: found };
}

/** What becomes of the members with one path. */
interface Member {
  /** The named path that covers them, if there is one. */
  readonly named: string | null;
  /** The members within them, by the literals of their names. Null: no named path leads there. */
  readonly inner: { readonly prefix: string; readonly known: Map<string, Member> } | null;
}

/**
 * Visits the outermost values at the paths of valid JSON. A dot in a path is part of a name, or
 * leads into an object. An array stands for its items, at any depth.
 */
function visitValues(
  text: string,
  paths: readonly string[],
  visit: (path: string, start: number, end: number) => void,
): void {
  const named = new Set(paths);
  const parents = new Set(paths.flatMap((path) => [...path.matchAll(/\./gu)].map(({ index }) => path.slice(0, index))));
  const memberOf = (path: string): Member => {
    const outer = outermost(path, named);
    return {
      named: outer,
      inner: outer === null && parents.has(path) ? { prefix: `${path}.`, known: new Map() } : null,
    };
  };
  // These describe the open objects, and an object that opens next.
  const open: NonNullable<Member['inner']>[] = [];
  let next = { prefix: '', known: new Map<string, Member>() };
  let remembered = 0;
  for (let at = 0; at < text.length;) {
    if (text[at] !== '"') {
      if (text[at] === '{') open.push(next);
      else if (text[at] === '}') next = open.pop() ?? next;
      at += 1;
      continue;
    }
    const literal = text.slice(at, valueEnd(text, at));
    at = skipSpace(text, at + literal.length);
    // A string without a colon is an item of an array.
    if (text[at] !== ':') continue;
    const start = skipSpace(text, at + 1);
    const { prefix, known } = open.at(-1) ?? next;
    let member = known.get(literal);
    if (member === undefined) {
      member = memberOf(prefix + nameOf(literal));
      if (remembered++ < REMEMBERED_MAX) known.set(literal, member);
    }
    next = member.inner ?? next;
    at = member.inner === null ? valueEnd(text, start) : start;
    if (member.named !== null) visit(member.named, start, at);
  }
}

/** The name `address.street` lies within `address`, as it does for a search. */
function outermost(path: string, named: ReadonlySet<string>): string | null {
  for (let at = path.indexOf('.'); at !== -1 && at <= limits.searchKeyBytes; at = path.indexOf('.', at + 1)) {
    if (named.has(path.slice(0, at))) return path.slice(0, at);
  }
  return named.has(path) ? path : null;
}

function nameOf(literal: string): string {
  if (!NEEDS_DECODING.test(literal)) return literal.slice(1, -1);
  return JSON.parse(Buffer.from(literal, 'latin1').toString()) as string;
}
