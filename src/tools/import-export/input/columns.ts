/**
 * Turns a row of a table into a line of our own format. Values pass as text, so no number or
 * whitespace changes. It does no I/O.
 *
 * Invariant: ids are derived from the result, or from `idText`. So for a row, that never changes.
 */
import { RESULT_COLUMNS } from '../../../domain/query/result-columns.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { parseObject, rawChildren } from '../../../lib/text/raw-members.ts';
import { EventLineError, parseLineObject } from '../event-line.ts';
import { derivedId } from '../line-ids.ts';
import { DOUBLED_BACKSLASHES, GarbledLineError, unescapeCopy } from './copy-text.ts';
import { nestedValue } from './nested-value.ts';
import { TagColumn } from './tag-column.ts';
import type { TimeFormat } from './time-format.ts';

/** What the user has said about the input. */
export interface InputOptions {
  readonly format?: 'csv' | 'copy-text';
  readonly timeFormat?: TimeFormat;
  /** The path of the array that holds the events, in a JSON object. */
  readonly array?: string;
  /** Whether to remove the spaces around the cells of CSV. */
  readonly trim?: boolean;
  readonly columns: Columns;
}

/** The flags that describe a table, as commander passes them. */
export interface ColumnFlags {
  /** Each mapping is `field=column`. */
  readonly column?: readonly string[];
  readonly ignoreOtherColumns?: boolean;
  readonly ignoreRevisions?: boolean;
  readonly allowShortRows?: boolean;
  readonly dataFrom?: 'others' | 'row';
  /** The type of all events, for a table without such a column. */
  readonly type?: string;
  readonly addStreamPrefix?: string;
  readonly tagColumn?: readonly string[];
}

/** The index of a column, and the whole path if the value is nested there. */
interface Location {
  readonly at: number;
  readonly path?: string;
}

/** Where a row has its fields. */
interface Layout {
  readonly fields: ReadonlyMap<string, Location>;
  readonly revision: Location | undefined;
  /** The tag columns that the row has. */
  readonly tags: ReadonlyMap<TagColumn, Location>;
  /** The indexes of the columns that a field takes as a whole. */
  readonly taken: ReadonlySet<number>;
}

const PAYLOADS = ['data', 'metadata'].flatMap((name) => [name, `${name}Text`, `${name}Base64`, `${name}Hex`]);
const FIELDS = [
  'stream',
  'type',
  'id',
  'createdAt',
  ...PAYLOADS,
  'contentType',
  'tags',
  'erased',
  'erasedFields',
  'revision',
];
/** Every event needs these fields, and no erasure removes them. */
const NAMES = ['stream', 'type'];
/** An export writes these columns, so a table may have them although no field takes them. */
const IGNORED = ['revision', 'position', 'linkTarget'];
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** Released imports have derived ids from these spellings, so they must not count as UUIDs. */
const OTHER_UUID = /^(\\x|0x|\{|urn:uuid:)?[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}\}?$/i;
const BYTEA = /^\\x[\da-f]*$/i;
const HEX = /^(?:\\x|0x)?([\da-f]*)$/i;

/** The flags that make the input a table, as text for a message. */
export const TABLE_FLAGS = '--column, --data-from or --ignore-other-columns';
export const SAVED_RESULTS =
  'the web page has saved this CSV for spreadsheets, which changes some values; save the search as JSON Lines, and import that';

/** The error for a row of the page's CSV. No repetition of the import can get past that row. */
export class SavedResultsError extends EventLineError {
  constructor(cause: EventLineError) {
    super(`${SAVED_RESULTS} (${cause.message})`, { cause });
  }
}

const isEmpty = (raw: string): boolean => raw === 'null' || raw === '""';
const objectOrText = (text: string): string => JSON.stringify(parseObject(text) ?? text);
const quoted = (text: string): string => JSON.stringify(text);
/**
 * Returns the part of an event that a field fills. For example, `dataText` and `dataBase64` both
 * fill `data`.
 */
const partOf = (field: string): string => field.replace(/Text|Base64|Hex/, '');

export class Columns {
  /** Whether the user has said that the input is a table. */
  readonly isGiven: boolean;
  /** Whether the columns that no field takes go into the data, so that none can be overlooked. */
  readonly keepsAll: boolean;
  /** The user must allow short rows, because a footer or a row that was cut off looks the same. */
  readonly allowsShortRows: boolean;
  readonly streamPrefix: string;
  readonly tagColumns: readonly TagColumn[];
  /** Whether the user has said which column has the revisions. */
  readonly mapsRevision: boolean;
  /** The revision of the last row. It is no part of the line, because that would change the ids. */
  revision: number | undefined;
  /** The last line with the spaces around the header's names, if its data has such keys. */
  idText: string | undefined;
  /** The columns that were left out, as text for a message. */
  ignored = '';
  /** Whether a payload was a JSON string that itself holds a JSON object. */
  hasJsonInText = false;
  /** Whether a stream id or a type looks like JSON. */
  hasJsonAsName = false;
  /** Whether an id was a UUID in a spelling that is read as text. */
  hasOtherUuids = false;
  /** By field of a payload: whether all its values were integers. */
  readonly hasOnlyIntegers = new Map<string, boolean>();
  /** Whether the header is that of the web page's CSV. */
  isSavedResults = false;
  /** By field: the name of its column. */
  readonly #mapped = new Map<string, string>();
  readonly #flags: ColumnFlags;
  /** The last layout, because all rows of a table have the same columns. */
  #last: (Layout & { readonly key: string }) | null = null;

  /** Throws a usage error. */
  constructor(flags: ColumnFlags) {
    const { column: mappings = [], ignoreOtherColumns, dataFrom, type, addStreamPrefix, tagColumn } = flags;
    this.isGiven =
      mappings.length > 0 || (ignoreOtherColumns ?? dataFrom ?? type ?? addStreamPrefix ?? tagColumn) !== undefined;
    this.streamPrefix = addStreamPrefix ?? '';
    this.tagColumns = (tagColumn ?? []).map((mapping) => new TagColumn(mapping));
    this.keepsAll = dataFrom !== undefined;
    this.allowsShortRows = flags.allowShortRows === true;
    this.#flags = flags;
    for (const mapping of mappings) {
      const [, field = '', column = ''] = /^(\w+)=(.+)$/.exec(mapping) ?? [];
      if (!FIELDS.includes(field) || (this.#mapped.get(field) ?? column) !== column) {
        const rule = `write field=column, once for each field; the fields are ${FIELDS.join(', ')}`;
        throw new CommandFailure(`--column ${mapping}: ${rule}`, EXIT.usage);
      }
      if (this.#isSetByFlag(field)) {
        const flag = field === 'type' ? '--type' : '--data-from';
        throw new CommandFailure(`--column ${mapping}: ${flag} already fills this field`, EXIT.usage);
      }
      this.#mapped.set(field, column);
    }
    this.mapsRevision = this.#mapped.has('revision');
  }

  /** Whether the header of CSV has shown that no revision will be read. */
  get lacksRevisions(): boolean {
    return this.#flags.ignoreRevisions === true || (this.#last !== null && this.#last.revision === undefined);
  }

  /** Whether a row of CSV names all the columns that the fields need. */
  isHeader(names: readonly string[]): boolean {
    try {
      this.#fieldsOf(names, '');
      return true;
    } catch (error) {
      if (error instanceof EventLineError) return false;
      throw error;
    }
  }

  /** Checks the header of CSV. Throws EventLineError, with `hint` if a column is missing. */
  checkHeader(names: readonly string[], hint: string): void {
    this.isSavedResults = RESULT_COLUMNS.every((name) => names.includes(name));
    const { tags } = this.#explaining(() => this.#layoutOf(names, hint));
    // Unlike a header, a row of JSON may leave out a column without a value.
    const missing = this.tagColumns.find((one) => !tags.has(one));
    if (missing !== undefined) throw noColumn(missing.column, names, `correct --tag-column${hint}`);
  }

  #layoutOf(names: readonly string[], hint = ''): Layout {
    const key = names.join('\0');
    if (this.#last?.key === key) return this.#last;
    const fields = this.#fieldsOf(names, hint);
    const revision = fields.get('revision');
    fields.delete('revision');
    const tags = new Map<TagColumn, Location>();
    for (const one of this.tagColumns) {
      const location = locationOf(names, one.column);
      if (location !== null) tags.set(one, location);
    }
    const locations = [...fields.values(), ...tags.values()];
    const taken = wholeColumns([...fields.values()]);
    const stored = wholeColumns(locations.concat(revision ?? []));
    const { keepsAll } = this;
    const used = keepsAll ? names : locations.map(({ at }) => names[at] ?? '');
    const twice = used.find((name) => names.indexOf(name) !== names.lastIndexOf(name));
    if (twice !== undefined) throw new EventLineError(`two columns are named ${quoted(twice)}`);
    const others = names.filter((name, at) => !keepsAll && !stored.has(at) && !IGNORED.includes(name));
    if (others.length > 0 && this.#flags.ignoreOtherColumns !== true) {
      throw new EventLineError(`no event field is mapped to ${others.map(quoted).join(', ')}; use ${TABLE_FLAGS}`);
    }
    if (others.length > 0) this.ignored = others.map(quoted).join(', ');
    this.#last = { key, fields, revision, tags, taken };
    return this.#last;
  }

  /** `row` is a JSON object. With `isText`, its values come from CSV. Throws EventLineError. */
  toLine(row: string, isText: boolean): string {
    return this.#explaining(() => this.#toLine(row, isText));
  }

  #explaining<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw this.isSavedResults && error instanceof EventLineError ? new SavedResultsError(error) : error;
    }
  }

  #toLine(row: string, isText: boolean): string {
    if (!isText) parseLineObject(row);
    const { dataFrom, type } = this.#flags;
    const cells = rawChildren(row, Infinity);
    const given = cells.map(([name]) => JSON.parse(name ?? '') as string);
    const names = isText ? given.map((name) => name.trim()) : given;
    const { fields, revision, tags, taken } = this.#layoutOf(names);
    this.revision = revision && this.#revisionOf(cells[revision.at]?.[1] ?? 'null', revision);
    const members = new Map<string, string>(type === undefined ? [] : [['type', quoted(type)]]);
    const isKept = ([, raw]: (typeof cells)[number], at: number): boolean =>
      (dataFrom === 'row' || !taken.has(at)) && !(isText && isEmpty(raw));
    const dataOf = (all: typeof cells): string =>
      `{${all
        .filter(isKept)
        .map((cell) => cell.join(':'))
        .join(',')}}`;
    const hasSpaces = names.some((name, at) => name !== given[at]);
    const trimmed: typeof cells = hasSpaces ? cells.map(([, raw], at) => [quoted(names[at] ?? ''), raw]) : cells;
    if (dataFrom !== undefined) this.#add(members, 'data', dataOf(trimmed), false);
    for (const [field, { at, path }] of fields) {
      const cell = cells[at]?.[1] ?? 'null';
      if (path === undefined) this.#add(members, field, cell, isText);
      else if (!isEmpty(cell)) this.#add(members, field, nestedValue(cell, path), false);
    }
    const added = [...tags].flatMap(([column, { at, path = '' }]) =>
      column.tagsOf(nestedValue(cells[at]?.[1] ?? 'null', path, 'null')),
    );
    if (added.length > 0) {
      const own: unknown = JSON.parse(members.get('tags') ?? '[]');
      members.set('tags', JSON.stringify([...new Set([own ?? [], added].flat())]));
    }
    const line = textOf(members);
    if (dataFrom !== undefined && hasSpaces) this.idText = textOf(members.set('dataText', quoted(dataOf(cells))));
    return line;
  }

  #revisionOf(cell: string, { path = '' }: Location): number | undefined {
    if (this.#flags.ignoreRevisions === true || isEmpty(cell)) return undefined;
    const raw = nestedValue(cell, path);
    // A data frame writes 12 as 12.0 if its column has an empty cell.
    const [, digits] = /^"? *(-?\d{1,15})(?:\.0+)? *"?$/.exec(raw.normalize('NFKC')) ?? [];
    if (digits !== undefined) return Number(digits);
    if (this.mapsRevision && !isEmpty(raw))
      throw new EventLineError('"revision" must be an integer of at most 15 digits');
    return undefined;
  }

  #isSetByFlag(field: string): boolean {
    const { dataFrom, type } = this.#flags;
    return field === 'type' ? type !== undefined : partOf(field) === 'data' && dataFrom !== undefined;
  }

  #fieldsOf(names: readonly string[], hint: string): Map<string, Location> {
    const find = (name: string): number => indexOf(names, name);
    const taken = [...this.#mapped].flatMap(([field, column]) => (field === 'revision' ? [] : find(column)));
    const filled = [...this.#mapped.keys()].map(partOf);
    if (this.tagColumns.some(({ column }) => column.toLowerCase() === 'tags')) filled.push('tags');
    // In a file that was not made for us, a column such as "id" or "tags" has its own meaning.
    const byName = (this.keepsAll ? NAMES : FIELDS).filter(
      (field) => !taken.includes(find(field)) && !filled.includes(partOf(field)),
    );
    const fields = new Map<string, Location>();
    for (const field of FIELDS.filter((one) => !this.#isSetByFlag(one))) {
      const column = this.#mapped.get(field);
      const location = column !== undefined || byName.includes(field) ? locationOf(names, column ?? field) : null;
      if (location !== null) fields.set(field, location);
      else if (column !== undefined || NAMES.includes(field)) {
        const advice = `name it with --column ${field}=NAME${field === 'type' ? ', or give --type' : ''}${hint}`;
        throw noColumn(column ?? field, names, advice);
      }
    }
    return fields;
  }

  #add(members: Map<string, string>, field: string, raw: string, isText: boolean): void {
    // Some tools quote every cell, also an empty one.
    if (raw === 'null' || (raw === '""' && (isText || field === 'id') && partOf(field) === field)) return;
    const text = raw.startsWith('"') ? (JSON.parse(raw) as string) : raw;
    if (NAMES.includes(field)) this.#checkName(field, raw);
    if (field === 'id') {
      const isUuid = UUID.test(text);
      this.hasOtherUuids ||= !isUuid && OTHER_UUID.test(text);
      members.set(field, quoted(isUuid ? text : derivedId(`id\n${members.get('stream') ?? ''}\n${text}`)));
    } else if (field === 'tags') members.set(field, tagsOf(text));
    else if (field === 'stream' && text !== '') members.set(field, quoted(this.streamPrefix + text));
    else if (field === 'erased') members.set(field, String(/^t(rue)?$/i.test(text)));
    else if (field === 'erasedFields') members.set(field, objectOrText(text));
    else if (!PAYLOADS.includes(field)) members.set(field, quoted(text));
    else this.#addPayload(members, field, text, isText ? text : raw);
  }

  #addPayload(members: Map<string, string>, field: string, text: string, json: string): void {
    const [form, value] = payloadOf(field, text, json);
    this.hasJsonInText ||= field === partOf(field) && text !== json && parseObject(text) !== null;
    if (this.hasOnlyIntegers.get(field) !== false) this.hasOnlyIntegers.set(field, /^\d+$/.test(text));
    if (members.has(form)) throw new EventLineError(`two columns have a value for "${partOf(field)}"`);
    members.set(form, quoted(value));
    if (field === 'data') members.set('contentType', '"application/json"');
  }

  /** An array may be a composite key, and a text may be meant as it is, so both get only a note. */
  #checkName(field: string, raw: string): void {
    this.hasJsonAsName ||= /^(\[|"[[{]+\\")/.test(raw);
    if (!raw.startsWith('{')) return;
    const example = `--column ${field}=${this.#mapped.get(field) ?? field}.KEY`;
    throw new EventLineError(`"${field}" must be text or a number, but is an object; choose a key with ${example}`);
  }
}

function textOf(members: ReadonlyMap<string, string>): string {
  return `{${Array.from(members, ([field, value]) => `"${field}":${value}`).join(',')}}`;
}

function indexOf(names: readonly string[], name: string): number {
  // PostgreSQL turns unquoted names into lower case.
  const lower = name.toLowerCase();
  if (names.includes(name)) return names.indexOf(name);
  const at = names.findIndex((one) => one.toLowerCase() === lower);
  // The names of a header lose the spaces around them.
  return at < 0 && name !== name.trim() ? indexOf(names, name.trim()) : at;
}

function locationOf(names: readonly string[], column: string): Location | null {
  const at = indexOf(names, column);
  if (at >= 0) return { at };
  const outer = indexOf(names, column.split('.')[0] ?? '');
  return outer >= 0 ? { at: outer, path: column } : null;
}

function wholeColumns(locations: readonly Location[]): ReadonlySet<number> {
  return new Set(locations.flatMap(({ at, path }) => (path === undefined ? at : [])));
}

function noColumn(column: string, names: readonly string[], advice: string): EventLineError {
  return new EventLineError(`no column "${column}" among ${names.map(quoted).join(', ').slice(0, 500)}; ${advice}`);
}

/** JSON becomes text too, which keeps the whitespace around it. */
function payloadOf(field: string, text: string, json: string): readonly [form: string, value: string] {
  const part = partOf(field);
  if (field.endsWith('Text')) return [field, text];
  // PostgreSQL breaks base64 into lines.
  if (field.endsWith('Base64')) return [field, text.replaceAll(/\r?\n/g, '')];
  if (field.endsWith('Hex')) {
    const [, digits] = HEX.exec(text) ?? [];
    if (digits !== undefined && digits.length % 2 === 0)
      return [`${part}Base64`, Buffer.from(digits, 'hex').toString('base64')];
    const problem = `"${field}" must be pairs of hexadecimal digits, which may follow \\x or 0x`;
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
    throw new EventLineError('"tags" must be an array like {a,b} or ["a","b"]; for plain values, use --tag-column');
  }
}
