/**
 * Tests the JSON data or metadata of an event for values. Pure.
 *
 * Invariants: numbers are compared as they are written, so ids beyond 2^53 stay distinct. The time
 * is linear, and no object is built, because parsing a large event takes hundreds of megabytes.
 */
import { nameEnd, skipSpace, valueEnd } from '../../lib/text/json-scanner.ts';

const [QUOTE, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN, CLOSE] = [0x22, 0x2c, 0x5b, 0x5d, 0x7b, 0x7d];
/** This decoder drops a byte order mark, which serializers on Windows write. */
const decoder = new TextDecoder();

/** A whole value, or a test of scalars. */
export type WantedValue = string | ((value: string) => boolean);

/** Tests a value that is no scalar: an object, an array in an array, or an empty array. */
export type ShapeTest = (shape: '{…}' | '[…]' | '[]') => boolean;

/** Returns a bit for each test that a scalar passes. It gets a string without its quotes. */
export type ScalarTests = (value: string, key: string) => number;

/** A path that is a key, or that a key leads through, or both. */
interface Role {
  readonly path: string;
  readonly isKey: boolean;
  readonly isParent: boolean;
}

/** One pass over a document. */
interface Walk {
  readonly text: string;
  readonly tests: ScalarTests;
  readonly shapeTest: ShapeTest | undefined;
  /** It is negative once the document has turned out to be invalid. */
  at: number;
}

/**
 * The values under some keys. A dot in a key is part of a name, or leads into a nested object. An
 * array stands for its items. Of equal names in an object, the last one counts.
 */
export class FieldValues {
  readonly #roles = new Map<string, Role>();

  constructor(keys: readonly string[]) {
    const parents = new Set(keys.flatMap((key) => [...key.matchAll(/\./gu)].map(({ index }) => key.slice(0, index))));
    for (const path of [...keys, ...parents])
      this.#roles.set(path, { path, isKey: keys.includes(path), isParent: parents.has(path) });
  }

  /**
   * Returns the bits of the tests that any value passes. `shapeTest` has the lowest bit. Only a
   * valid JSON object has values.
   */
  passed(document: Uint8Array, tests: ScalarTests, shapeTest?: ShapeTest): number {
    const text = decoder.decode(document);
    const walk = { text, tests, shapeTest, at: skipSpace(text, 0) };
    const bits = text.charCodeAt(walk.at) === OPEN ? this.#object(walk, '') : 0;
    return walk.at > 0 && skipSpace(text, walk.at) === text.length ? bits : 0;
  }

  #object(walk: Walk, prefix: string): number {
    const { text } = walk;
    let byPath: Map<string, number> | undefined;
    for (let goesOn = enter(walk, CLOSE); goesOn; goesOn = next(walk, CLOSE)) {
      const start = walk.at;
      walk.at = nameEnd(text, start);
      if (walk.at < 0) break;
      const path = prefix + scalarOf(text, start, text.lastIndexOf('"', walk.at - 1) + 1);
      const role = this.#roles.get(path);
      if (role === undefined) walk.at = valueEnd(text, walk.at);
      else (byPath ??= new Map()).set(path, this.#member(walk, role));
    }
    let all = 0;
    if (byPath !== undefined) for (const bits of byPath.values()) all |= bits;
    return all;
  }

  #member(walk: Walk, role: Role): number {
    if (walk.text.charCodeAt(walk.at) !== OPEN_ARRAY) return this.#item(walk, role);
    if (!enter(walk, CLOSE_ARRAY)) return Number(role.isKey && walk.shapeTest?.('[]') === true);
    let bits = 0;
    do bits |= this.#item(walk, role);
    while (next(walk, CLOSE_ARRAY));
    return bits;
  }

  #item(walk: Walk, { path, isKey, isParent }: Role): number {
    const { text, at } = walk;
    const first = text.charCodeAt(at);
    let inner = 0;
    if (first === OPEN && isParent) inner = this.#object(walk, `${path}.`);
    else walk.at = valueEnd(text, at);
    if (!isKey || walk.at < 0) return inner;
    if (first !== OPEN && first !== OPEN_ARRAY) return walk.tests(scalarOf(text, at, walk.at), path);
    return inner | Number(walk.shapeTest?.(first === OPEN ? '{…}' : '[…]') === true);
  }
}

/** Moves from an opening bracket to the first child. Returns false if there is none. */
function enter(walk: Walk, closing: number): boolean {
  walk.at = skipSpace(walk.text, walk.at + 1);
  return walk.text.charCodeAt(walk.at) !== closing || next(walk, closing);
}

/** Moves from the end of a child to the next one, or else behind the closing bracket. */
function next(walk: Walk, closing: number): boolean {
  if (walk.at < 0) return false;
  const at = skipSpace(walk.text, walk.at);
  const code = walk.text.charCodeAt(at);
  walk.at = code === COMMA ? skipSpace(walk.text, at + 1) : code === closing ? at + 1 : -1;
  return code === COMMA;
}

function scalarOf(text: string, start: number, end: number): string {
  if (text.charCodeAt(start) !== QUOTE) return text.slice(start, end);
  const content = text.slice(start + 1, end - 1);
  return content.includes('\\') ? (JSON.parse(text.slice(start, end)) as string) : content;
}
