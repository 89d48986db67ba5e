/**
 * Finds the scalars at some paths of a JSON text, in its bytes. It takes linear time, and its
 * memory depends only on the paths. Pure.
 *
 * Invariant: it finds at least the values that a search matches (`field-value.ts`). It does not
 * validate, so it may find more in invalid JSON, in arrays of arrays, and under a repeated key.
 */
import { limits } from '../limits.ts';
import type { ShapeTest } from './field-value.ts';

/**
 * Receives a scalar as UTF-8, without quotes and escapes, and its path. Returns true to end the
 * search.
 */
export type ScalarVisitor = (bytes: Uint8Array, start: number, end: number, path: string) => boolean;

/**
 * A node of the trie of the paths' bytes. Its children are a linked list, because a table would
 * take a kilobyte for each byte of a path.
 */
interface PathNode {
  readonly byte: number;
  readonly sibling: PathNode | undefined;
  child: PathNode | undefined;
  /** The path that ends here. */
  path: string | null;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COLON = 0x3a;
const DOT = 0x2e;
const OPEN = 0x7b;
const CLOSE = 0x7d;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const SPACE = 0x20;
const ASCII_END = 0x80;
/** Marks the bytes of numbers, `true`, `false` and `null`. */
const IS_BARE = Uint8Array.from({ length: 256 }, (_, byte) => Number(/[\w.+-]/u.test(String.fromCharCode(byte))));

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class JsonPaths {
  /** Each path begins with a dot here, so that the outermost object is entered like any other. */
  readonly #root: PathNode = { byte: 0, sibling: undefined, child: undefined, path: null };

  constructor(paths: Iterable<string>) {
    for (const path of paths) this.add(path);
  }

  add(path: string): void {
    let node = this.#root;
    for (const byte of encoder.encode(`.${path}`)) {
      node = childOf(node, byte) ?? (node.child = { byte, sibling: node.child, child: undefined, path: null });
    }
    node.path = path;
  }

  /** Visits the values in the range. Returns whether a visitor has ended the search. */
  some(bytes: Uint8Array, start: number, end: number, visit: ScalarVisitor, visitShape?: ShapeTest): boolean {
    // These are the paths of the open objects, and of the current value. Objects that no path
    // leads into are only counted.
    const objects: PathNode[] = [];
    let path: PathNode | undefined = this.#root;
    let ignored = 0;
    for (let at = start; at < end;) {
      const first = at;
      const byte = bytes[at++] ?? 0;
      if (byte === QUOTE) {
        const last = closingQuote(bytes, at, end);
        at = skipSpace(bytes, last + 1, end);
        if (ignored > 0) continue;
        if (bytes[at] === COLON) path = followKey(objects[objects.length - 1], bytes, first + 1, last);
        else if (isComplete(path, ignored) && visitString(bytes, first + 1, last, path.path, visit)) return true;
      } else if (isOpening(byte)) {
        if (isComplete(path, ignored) && visitOpening(bytes, first, end, visitShape)) return true;
        if (byte === OPEN_ARRAY) continue;
        if (ignored > 0 || path === undefined || childOf(path, DOT) === undefined) ignored += 1;
        else {
          objects.push(path);
          path = undefined;
        }
      } else if (byte === CLOSE) {
        if (ignored > 0) ignored -= 1;
        else path = objects.pop();
      } else if (IS_BARE[byte] === 1) {
        at = skipBare(bytes, at, end);
        if (isComplete(path, ignored) && visit(bytes, first, at, path.path)) return true;
      }
    }
    return false;
  }
}

/** Returns whether a JSON object has this whole value, as UTF-8, at any path. */
export function hasScalar(bytes: Uint8Array, value: Uint8Array): boolean {
  const isValue: ScalarVisitor = (text, start, end) =>
    end - start === value.length && value.every((byte, at) => byte === text[start + at]);
  if (bytes[skipSpace(bytes, 0, bytes.length)] !== OPEN) return false;
  for (let at = 0; at < bytes.length;) {
    const first = at;
    const byte = bytes[at++] ?? 0;
    if (byte === QUOTE) {
      const last = closingQuote(bytes, at, bytes.length);
      at = skipSpace(bytes, last + 1, bytes.length);
      if (bytes[at] !== COLON && visitString(bytes, first + 1, last, '', isValue)) return true;
    } else if (IS_BARE[byte] === 1) {
      at = skipBare(bytes, at, bytes.length);
      if (isValue(bytes, first, at, '')) return true;
    }
  }
  return false;
}

function childOf(node: PathNode | undefined, byte: number): PathNode | undefined {
  let child = node?.child;
  while (child !== undefined && child.byte !== byte) child = child.sibling;
  return child;
}

function isComplete(node: PathNode | undefined, ignored: number): node is PathNode & { path: string } {
  return ignored === 0 && node !== undefined && node.path !== null;
}

function isOpening(byte: number): boolean {
  return byte === OPEN || byte === OPEN_ARRAY;
}

/** The array of a key is visited only if it is empty, because otherwise its items stand for it. */
function visitOpening(bytes: Uint8Array, at: number, end: number, visit: ShapeTest | undefined): boolean {
  if (visit === undefined) return false;
  if (bytes[at] === OPEN) return visit('{…}');
  let before = at - 1;
  while ((bytes[before] ?? COLON) <= SPACE) before -= 1;
  if (bytes[before] !== COLON) return visit('[…]');
  return bytes[skipSpace(bytes, at + 1, end)] === CLOSE_ARRAY && visit('[]');
}

function skipSpace(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && (bytes[at] ?? 0) <= SPACE) at += 1;
  return at;
}

function skipBare(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && IS_BARE[bytes[at] ?? 0] === 1) at += 1;
  return at;
}

function closingQuote(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at += 1) {
    const byte = bytes[at];
    if (byte === QUOTE) return at;
    if (byte === BACKSLASH) at += 1;
  }
  return end;
}

function followKey(object: PathNode | undefined, bytes: Uint8Array, start: number, end: number): PathNode | undefined {
  const from = childOf(object, DOT);
  let node = from;
  for (let at = start; at < end && node !== undefined; at += 1) {
    const byte = bytes[at] ?? 0;
    if (needsDecoding(byte)) return decoded(bytes, start, end).reduce(childOf, from);
    node = childOf(node, byte);
  }
  return node;
}

function visitString(bytes: Uint8Array, start: number, end: number, path: string, visit: ScalarVisitor): boolean {
  let at = start;
  while (at < end && !needsDecoding(bytes[at] ?? 0)) at += 1;
  if (at === end) return visit(bytes, start, end, path);
  const text = decoded(bytes, start, end);
  return visit(text, 0, text.length, path);
}

/** Bytes beyond ASCII may be invalid UTF-8, which a search reads as U+FFFD. */
function needsDecoding(byte: number): boolean {
  return byte === BACKSLASH || byte >= ASCII_END;
}

/**
 * Only this many bytes of a string are decoded. A longer string exceeds the limit of a search
 * value, even if it consists of escapes.
 */
const DECODED_BYTES_MAX = 8 * limits.searchTextBytes;
const ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/gu;

/** The opening quote is decoded too, because the decoder would drop a leading U+FEFF. */
function decoded(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const text = decoder.decode(bytes.subarray(start - 1, Math.min(end, start + DECODED_BYTES_MAX))).slice(1);
  return encoder.encode(text.replace(ESCAPE, (escape) => JSON.parse(`"${escape}"`) as string));
}
