/**
 * Cuts an array out of a JSON object while its bytes pass. Outside the array, it checks only that
 * strings and brackets end. Memory is bounded by a chunk, whatever the object holds.
 */
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { printable } from '../../../lib/text/printable.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { BETWEEN, ENDS_EARLY } from './element-source.ts';

const [QUOTE, BACKSLASH, OPEN, CLOSE, OPEN_ARRAY, CLOSE_ARRAY] = Buffer.from('"\\{}[]');
const KEY_BYTES_MAX = 4096;
const LISTED_MAX = 10;

/**
 * Yields the bytes of the array at `path`, whose dots lead into objects. The source may have
 * several objects, such as the pages of an API. Throws if one lacks the array or is incomplete.
 */
export async function* nestedArray(source: AsyncIterable<Uint8Array>, path: string): AsyncIterable<Uint8Array> {
  const finder = new ArrayFinder(path);
  for await (const chunk of source) yield* finder.cut(chunk);
  if (!finder.isComplete) throw new CommandFailure(ENDS_EARLY);
}

class ArrayFinder {
  readonly #path: string;
  /** For each open object on the way to the array: what the paths of its members begin with. */
  readonly #prefixes: string[] = [];
  /** The number of open brackets inside the innermost of these objects. */
  #depth = 0;
  #inArray = false;
  #inString = false;
  #isEscaped = false;
  /** The last string, with its closing quote. Before a bracket, it is the key. */
  #key: number[] = [];
  #objects = 0;
  #isFound = false;
  /** The paths of other arrays and objects, for the error. */
  readonly #others = new Set<string>();

  constructor(path: string) {
    this.#path = path;
  }

  get isComplete(): boolean {
    return this.#prefixes.length === 0;
  }

  *cut(chunk: Uint8Array): Generator<Uint8Array, void, undefined> {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const wasInArray = this.#inArray;
      this.#take(chunk[at] ?? 0);
      if (!wasInArray) start = at;
      else if (!this.#inArray) yield chunk.subarray(start, at + 1);
    }
    if (this.#inArray) yield chunk.subarray(start);
  }

  #take(byte: number): void {
    if (this.isComplete) this.#begin(byte);
    else if (this.#inString) {
      if (this.#depth === 0 && this.#key.length < KEY_BYTES_MAX) this.#key.push(byte);
      this.#inString = this.#isEscaped || byte !== QUOTE;
      this.#isEscaped = !this.#isEscaped && byte === BACKSLASH;
    } else if (byte === QUOTE) {
      this.#inString = true;
      this.#key = [];
    } else if (byte === OPEN || byte === OPEN_ARRAY) this.#open(byte === OPEN_ARRAY);
    else if (byte === CLOSE || byte === CLOSE_ARRAY) this.#close();
  }

  #begin(byte: number): void {
    if (BETWEEN.has(byte)) return;
    if (byte !== OPEN) throw this.#mistake('the input must be a JSON object, or several in a row');
    this.#prefixes.push('');
    this.#objects += 1;
    this.#isFound = false;
    this.#others.clear();
  }

  #open(isArray: boolean): void {
    this.#depth += 1;
    if (this.#depth > 1) return;
    // A key that was cut off at the limit does not parse.
    const [key = '…'] = Object.keys(parseObject(`{"${Buffer.from(this.#key).toString()}:0}`) ?? {});
    const path = `${this.#prefixes.at(-1) ?? ''}${key}`;
    if (isArray && path === this.#path) {
      this.#inArray = true;
      this.#isFound = true;
    } else if (!isArray && `${this.#path}.`.startsWith(`${path}.`)) {
      this.#prefixes.push(`${path}.`);
      this.#depth = 0;
    } else if (this.#others.size < LISTED_MAX) this.#others.add(`the ${isArray ? 'array' : 'object'} "${path}"`);
  }

  #close(): void {
    if (this.#depth > 0) this.#depth -= 1;
    else this.#prefixes.pop();
    if (this.#depth === 0) this.#inArray = false;
    if (!this.isComplete || this.#isFound) return;
    const others = this.#others.size === 0 ? '' : `; it has ${[...this.#others].join(', ')}`;
    throw this.#mistake(`object ${this.#objects} of the input has no such array${others}`);
  }

  #mistake(problem: string): CommandFailure {
    return new CommandFailure(`--array ${this.#path}: ${printable(problem)}`);
  }
}
