/**
 * Parses the JSON of a request. The `data` and `metadata` of events stay bytes, exactly as written.
 * Everything else is bounded in depth and number, so a small body cannot take much memory.
 */
import { isUtf8 } from 'node:buffer';
import { countText, invalidArgument } from '../../domain/validate/validate-text.ts';
import { skipSpace, valueEnd } from '../../lib/text/json-scanner.ts';

/** A parameter of the URL. Its field says whether it is text, a number or a list. */
export class Parameter {
  readonly values: string[] = [];
}

export type RequestValue = null | boolean | number | string | Buffer | Parameter | RequestValue[] | InputObject;
export type InputObject = Map<string, RequestValue>;

/** The largest append has 10,000 events of 32 tags, and no request is nested half as deep. */
const OBJECTS_MAX = 20_000;
const VALUES_MAX = 500_000;
const DEPTH_MAX = 16;
/** Editors on Windows write it, and RFC 8259 lets parsers ignore it. */
const BYTE_ORDER_MARK = Buffer.from('\ufeff');
const EVENT = /(?:^|\.)events\[\d+\]$/;
/** Matches a short string of printable ASCII without escapes, which is its own value. */
const PLAIN_STRING = /"[ !#-[\]-~]{0,256}"/y;

/** Parses the object in `bytes`. An empty body gives an empty object. Throws INVALID_ARGUMENT. */
export function parseBody(bytes: Buffer): InputObject {
  if (bytes.length === 0) return new Map();
  if (!isUtf8(bytes)) throw invalidArgument('body', 'is not UTF-8', 'JSON, with binary data in dataBase64');
  const parser = new BodyParser(bytes);
  const value = parser.value('', 0);
  parser.end();
  if (value instanceof Map) return value;
  throw invalidArgument('body', 'is not a JSON object');
}

class BodyParser {
  readonly #bytes: Buffer;
  /** This text has one character for each byte. */
  readonly #text: string;
  #at: number;
  #values = 0;
  #objects = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#text = bytes.toString('latin1');
    this.#at = BYTE_ORDER_MARK.equals(bytes.subarray(0, BYTE_ORDER_MARK.length)) ? BYTE_ORDER_MARK.length : 0;
  }

  value(path: string, depth: number, isPayload = false): RequestValue {
    if (++this.#values > VALUES_MAX) throw tooMany('values', VALUES_MAX);
    if (depth > DEPTH_MAX) throw tooMany('levels', DEPTH_MAX);
    if (isPayload) return this.#raw();
    if (this.#takes('{')) return this.#object(path, depth);
    if (!this.#takes('[')) return this.#plainString() ?? (JSON.parse(this.#raw().toString()) as RequestValue);
    const items: RequestValue[] = [];
    this.#each(']', () => items.push(this.value(`${path}[${items.length}]`, depth + 1)));
    return items;
  }

  end(): void {
    this.#at = skipSpace(this.#text, this.#at);
    if (this.#at < this.#bytes.length) throw this.#invalid(this.#at);
  }

  #object(path: string, depth: number): InputObject {
    if (++this.#objects > OBJECTS_MAX) throw tooMany('objects', OBJECTS_MAX);
    const members: InputObject = new Map();
    const isEvent = EVENT.test(path);
    this.#each('}', () => {
      const name = this.#name();
      // No field has a long name, and each value below would copy it.
      const inner = (path === '' ? '' : `${path}.`) + name.slice(0, 100);
      if (members.has(name)) throw invalidArgument(inner, 'is given twice');
      members.set(name, this.value(inner, depth + 1, isEvent && (name === 'data' || name === 'metadata')));
    });
    return members;
  }

  #name(): string {
    const name = this.#plainString() ?? this.#raw();
    const isText = typeof name === 'string' || name[0] === 0x22;
    if (!isText || !this.#takes(':')) throw this.#invalid(this.#at);
    return typeof name === 'string' ? name : (JSON.parse(name.toString()) as string);
  }

  /** Most names and values are such strings. Decoding and parsing them would take far longer. */
  #plainString(): string | null {
    const start = skipSpace(this.#text, this.#at);
    PLAIN_STRING.lastIndex = start;
    if (!PLAIN_STRING.test(this.#text)) return null;
    this.#at = PLAIN_STRING.lastIndex;
    return this.#text.slice(start + 1, this.#at - 1);
  }

  #each(closing: string, read: () => unknown): void {
    if (this.#takes(closing)) return;
    do read();
    while (this.#takes(','));
    if (!this.#takes(closing)) throw this.#invalid(this.#at);
  }

  #takes(character: string): boolean {
    this.#at = skipSpace(this.#text, this.#at);
    if (this.#bytes[this.#at] !== character.charCodeAt(0)) return false;
    this.#at++;
    return true;
  }

  #raw(): Buffer {
    const start = skipSpace(this.#text, this.#at);
    this.#at = valueEnd(this.#text, start);
    if (this.#at < 0) throw this.#invalid(-1 - this.#at);
    return this.#bytes.subarray(start, this.#at);
  }

  #invalid(at: number): Error {
    const where = at < this.#bytes.length ? `at byte ${countText(at + 1)}` : 'where it ends';
    return invalidArgument('body', `is not valid JSON ${where}`);
  }
}

function tooMany(what: string, max: number): Error {
  return invalidArgument('body', `has too many ${what} outside of event data`, `up to ${countText(max)}`);
}
