/**
 * Turns a row of a table into a line of our own format. Values pass as text, so no number or
 * whitespace changes. It does no I/O.
 *
 * Invariant: ids are derived from the result, so the result for a row must never change.
 */
import { EXIT } from '../../../exit/exit-code.ts';
import { CommandFailure } from '../../../exit/failure.ts';
import { parseObject, rawChildren } from '../../../lib/text/raw-members.ts';
import { EventLineError, parseLineObject } from '../../events/event-line.ts';
import { derivedId } from '../line-ids.ts';
import { DOUBLED_BACKSLASHES, GarbledLineError, unescapeCopy } from './copy-text.ts';

/** What the user has said about the input. */
export interface InputOptions {
  readonly format: 'csv' | 'copy-text' | undefined;
  readonly columns: Columns;
}

const PAYLOADS = ['data', 'metadata'].flatMap((name) => [name, `${name}Text`, `${name}Base64`, `${name}Hex`]);
const FIELDS = ['stream', 'type', 'id', 'createdAt', ...PAYLOADS, 'contentType', 'tags', 'erased'];
/** An export writes these, and the store assigns its own. */
const IGNORED = ['revision', 'position', 'linkTarget'];
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
const BYTEA = /^\\x[\da-f]*$/i;

const quoted = (text: string): string => JSON.stringify(text);
/** The forms of a payload fill the same part of an event. */
const partOf = (field: string): string => field.replace(/Text|Base64|Hex/, '');

export class Columns {
  /** Whether the user has said that the input is a table. */
  readonly isGiven: boolean;
  /** The columns that were left out, as text for a message. */
  ignored = '';
  /** Whether a payload was a JSON string that itself holds a JSON object. */
  hasJsonInText = false;
  /** By field: the name of its column. */
  readonly #mapped = new Map<string, string>();
  readonly #ignoresOthers: boolean;
  /** The last result of {@link fieldsOf}, because all rows of a table have the same columns. */
  #last: { readonly key: string; readonly fields: ReadonlyMap<string, number> } | null = null;

  /** Each mapping is `field=column`. Throws a usage error. */
  constructor(mappings: readonly string[], ignoresOthers: boolean) {
    this.isGiven = mappings.length > 0 || ignoresOthers;
    this.#ignoresOthers = ignoresOthers;
    for (const mapping of mappings) {
      const [, field = '', column = ''] = /^(\w+)=(.+)$/.exec(mapping) ?? [];
      if (!FIELDS.includes(field) || (this.#mapped.get(field) ?? column) !== column) {
        const rule = `write field=column, once for a field; the fields are ${FIELDS.join(', ')}`;
        throw new CommandFailure(`--column ${mapping}: ${rule}`, EXIT.usage);
      }
      this.#mapped.set(field, column);
    }
  }

  /** By field: the index of its column. Throws EventLineError, with `hint` if one is missing. */
  fieldsOf(names: readonly string[], hint = ''): ReadonlyMap<string, number> {
    const key = names.join('\0');
    if (this.#last?.key === key) return this.#last.fields;
    // PostgreSQL turns unquoted names into lower case.
    const lower = names.map((name) => name.toLowerCase());
    const find = (name: string): number =>
      names.includes(name) ? names.indexOf(name) : lower.indexOf(name.toLowerCase());
    const taken = [...this.#mapped.values()].map(find);
    const filled = [...this.#mapped.keys()].map(partOf);
    const fields = new Map<string, number>();
    for (const field of FIELDS) {
      const column = this.#mapped.get(field);
      const at = find(column ?? field);
      if (at >= 0 && (column !== undefined || !(taken.includes(at) || filled.includes(partOf(field))))) {
        if (names.lastIndexOf(names[at] ?? '') !== at)
          throw new EventLineError(`two columns are named "${column ?? field}"`);
        fields.set(field, at);
      } else if (column !== undefined || field === 'stream' || field === 'type') {
        const found = names.map(quoted).join(', ').slice(0, 500);
        throw new EventLineError(
          `no column "${column ?? field}" among ${found}; name it with --column ${field}=NAME${hint}`,
        );
      }
    }
    const others = names.filter((name, at) => ![...fields.values()].includes(at) && !IGNORED.includes(name));
    if (others.length > 0 && !this.#ignoresOthers) {
      throw new EventLineError(
        `no field takes ${others.map(quoted).join(', ')}; use --column or --ignore-other-columns`,
      );
    }
    if (others.length > 0) this.ignored = others.map(quoted).join(', ');
    this.#last = { key, fields };
    return fields;
  }

  /** `row` is a JSON object. With `isText`, its values come from CSV. Throws EventLineError. */
  toLine(row: string, isText: boolean): string {
    if (!isText) parseLineObject(row);
    const cells = rawChildren(row, Infinity);
    const members = new Map<string, string>();
    for (const [field, at] of this.fieldsOf(cells.map(([name]) => JSON.parse(name ?? '') as string))) {
      const raw = cells[at]?.[1] ?? 'null';
      // Some tools quote every cell, also an empty one.
      if (raw === 'null' || (raw === '""' && (isText || field === 'id') && partOf(field) === field)) continue;
      const text = raw.startsWith('"') ? (JSON.parse(raw) as string) : raw;
      if (field === 'id') {
        members.set(field, quoted(UUID.test(text) ? text : derivedId(`id\n${members.get('stream') ?? ''}\n${text}`)));
      } else if (field === 'tags') members.set(field, tagsOf(text));
      else if (field === 'erased') members.set(field, String(/^t(rue)?$/i.test(text)));
      else if (!PAYLOADS.includes(field)) members.set(field, quoted(text));
      else {
        const [form, value] = payloadOf(field, text, isText ? text : raw);
        this.hasJsonInText ||= !isText && field === partOf(field) && text !== raw && parseObject(text) !== null;
        if (members.has(form)) throw new EventLineError(`two columns have a value for "${partOf(field)}"`);
        members.set(form, quoted(value));
        if (field === 'data') members.set('contentType', '"application/json"');
      }
    }
    return `{${Array.from(members, ([field, value]) => `"${field}":${value}`).join(',')}}`;
  }
}

/** JSON becomes text too, which keeps the whitespace around it. */
function payloadOf(field: string, text: string, json: string): readonly [form: string, value: string] {
  const part = partOf(field);
  if (field.endsWith('Text')) return [field, text];
  // PostgreSQL breaks base64 into lines.
  if (field.endsWith('Base64')) return [field, text.replaceAll(/\r?\n/g, '')];
  if (field.endsWith('Hex')) {
    if (BYTEA.test(text) && text.length % 2 === 0)
      return [`${part}Base64`, Buffer.from(text.slice(2), 'hex').toString('base64')];
    const problem = `"${field}" must be \\x and pairs of hexadecimal digits, as PostgreSQL writes bytea`;
    if (BYTEA.test(unescapeCopy(text))) throw new GarbledLineError(`${problem}; ${DOUBLED_BACKSLASHES}`);
    throw new EventLineError(problem);
  }
  if (BYTEA.test(text)) throw new EventLineError(`"${field}" is binary; use --column ${field}Hex=NAME`);
  try {
    JSON.parse(json);
  } catch (error) {
    throw new EventLineError(
      `"${field}" is not JSON: ${(error as Error).message}; for text, use --column ${field}Text=NAME`,
    );
  }
  return [`${part}Text`, json];
}

/** Takes an array of JSON, or of PostgreSQL such as `{a,"b c"}`, and returns JSON. */
function tagsOf(text: string): string {
  const items = text.slice(1, -1).match(/"(?:\\[^]|[^"\\])*"|[^,"{}]+/g) ?? [];
  if (text === `{${items.join(',')}}`) {
    return JSON.stringify(items.map((item) => (item === 'NULL' ? null : item.replaceAll(/\\([^])|"/g, '$1'))));
  }
  try {
    return JSON.stringify(JSON.parse(text));
  } catch {
    throw new EventLineError('"tags" must be an array like {a,b} or ["a","b"]');
  }
}
