/**
 * Reads a table with a header: CSV, or the text format of COPY. Each row becomes a JSON object of
 * texts and nulls. Memory is bounded by a chunk and the longest row.
 */
import { isUtf8 } from 'node:buffer';
import { CsvError, parse } from 'csv-parse';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { EventLineError } from '../event-line.ts';
import { SAVED_RESULTS } from './columns.ts';
import type { Columns, InputOptions } from './columns.ts';
import { DOUBLED_BACKSLASHES, GarbledLineError, unescapeCopy } from './copy-text.ts';
import { spaceFilter, trimEnd } from './csv-spaces.ts';
import { LINE_BYTES_MAX } from './line-source.ts';
import type { LineBatch } from './line-source.ts';
import { TotalsRow } from './totals-row.ts';

/** The cells are in Latin-1, so that invalid UTF-8 is found and not replaced. */
type Row = readonly (string | null)[];

/** A title may have this many rows above the header. */
const TITLE_ROWS_MAX = 20;
const NO_HEADER = 'a header must name the columns, with only a title above it; in PostgreSQL, export with HEADER';
const QUOTES = 'a value with a quote must be enclosed in quotes, and its own quotes must be doubled';
const MAY_BE_CUT =
  'the last row has no line end; if the input was cut off, its last value is incomplete, and a second import does not correct it';
const TRIM = '--trim removes the spaces around cells';
const MYSQL =
  'may come from MySQL or MariaDB, whose NULL is imported as text, and whose \\0 followed by digits is imported as a different byte; if so, export json_object(…) with --batch --raw';
const PADDED = /^[ \t]|[ \t]$/;
const QUOTE = 0x22;
const END_OF_COPY = '\\.';

/**
 * `head` is the beginning of the source. `declared` is the delimiter, if the first line names it.
 * Throws where the rows can no longer be told apart.
 */
export async function* readTable(
  source: AsyncIterable<Uint8Array>,
  { head, declared }: { readonly head: string; readonly declared: string | undefined },
  options: InputOptions,
): AsyncGenerator<LineBatch, void, undefined> {
  const isCopy = options.format === 'copy-text';
  const delimiter = declared ?? delimiterOf(head, options.columns);
  const mayBeCopy = delimiter === '\t' && (options.format ?? declared) === undefined;
  const table = new Table(options, mayBeCopy, declared !== undefined);
  const rows: Row[] = [];
  let hasQuotes = false;
  let isPadded = false;
  const { trim = false } = options;
  const filter = trim ? spaceFilter(delimiter, !isCopy) : null;
  const parser = parse({
    delimiter,
    encoding: 'latin1',
    quote: isCopy ? null : '"',
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true,
    max_record_size: LINE_BYTES_MAX,
    cast: (value, { quoting }) => {
      if (quoting) return value;
      const cell = trim ? trimEnd(value) : value;
      isPadded ||= !isCopy && PADDED.test(cell);
      // PostgreSQL writes NULL as nothing, and an empty text as two quotes.
      return cell === (isCopy ? '\\N' : '') ? null : cell;
    },
    // The stream would drop the rows before an error.
    on_record: (row) => {
      rows.push(row);
      if (isPadded) table.padded.add(row);
      isPadded = false;
      return null;
    },
  });
  // The callbacks below get the same error.
  parser.on('error', () => undefined);
  let bytesRead = 0;
  let endsWithinRow = false;
  function* taken(error: unknown): Generator<LineBatch, void, undefined> {
    yield table.take(rows.splice(0), bytesRead);
    if (!(error instanceof Error)) return;
    const isLong = error instanceof CsvError && error.code === 'CSV_MAX_RECORD_SIZE';
    const problem = isLong
      ? `longer than ${LINE_BYTES_MAX} bytes`
      : `not valid CSV: ${QUOTES}${trim ? '' : `; ${TRIM}`}`;
    const cause = mayBeCopy ? new GarbledLineError(`${problem}; ${DOUBLED_BACKSLASHES}`) : new EventLineError(problem);
    throw new CommandFailure(`line ${table.line}: ${cause.message}`, EXIT.failed, { cause });
  }
  for await (const chunk of source) {
    const hasMark = bytesRead === 0 && Buffer.from('\ufeff').equals(chunk.subarray(0, 3));
    bytesRead += chunk.length;
    hasQuotes ||= chunk.includes(QUOTE);
    if (chunk.length > 0) endsWithinRow = !Buffer.from('\r\n').includes(chunk.at(-1) ?? 0);
    const bytes = chunk.subarray(hasMark ? 3 : 0);
    yield* taken(await new Promise((resolve) => void parser.write(filter?.(bytes) ?? bytes, resolve)));
  }
  yield* taken(await new Promise((resolve) => void parser.end((error?: unknown) => resolve(error))));
  table.end();
  // CSV with other delimiters than tabs is common and may have backslashes, so it is not refused.
  if (options.format === undefined && !hasQuotes && typeof table.escapedAt === 'number') {
    yield {
      lines: [],
      bytesRead,
      note: `escapes are stored as they are written, as in line ${table.escapedAt}: ${DOUBLED_BACKSLASHES}`,
    };
  }
  for (const note of table.notes()) yield { lines: [], bytesRead, note };
  // PostgreSQL ends every row, but valid CSV need not, so this is no reason to refuse the row.
  if (endsWithinRow) yield { lines: [], bytesRead, note: MAY_BE_CUT };
}

/** Returns the first delimiter of the header, because a title above it may have another one. */
function delimiterOf(head: string, columns: Columns): string {
  const firstIn = (text: string): string | undefined => /[,;\t|]/.exec(text.replaceAll(/"[^"]*"/g, ''))?.[0];
  const namesIn = (line: string): string[] =>
    line.split(firstIn(line) ?? '\n').map((name) => name.replaceAll('"', '').trim());
  const lines = head.split(/[\r\n]+/);
  const at = lines.findIndex((line) => columns.isHeader(namesIn(line)));
  return firstIn(at > 0 ? (lines[at] ?? '') : head) ?? ',';
}

/** PostgreSQL writes NULL as `\N`, and never writes an octal escape. */
function isLikeMysql(row: Row, text: string): boolean {
  return row.includes('NULL') || /\\0[0-7]/.test(text.replaceAll('\\\\', ''));
}

class Table {
  readonly #options: InputOptions;
  readonly #mayBeCopy: boolean;
  /** Whether the next row is the line that names the delimiter. */
  #skipsRow: boolean;
  #header: readonly string[] | null = null;
  /** The rows before the header. */
  readonly #title: { readonly line: number; readonly names: readonly string[] }[] = [];
  #hasPaddedHeader = false;
  readonly #totals = new TotalsRow();
  #paddedAt: number | null = null;
  #mysqlAt: number | null = null;
  /** The rows in which a cell without quotes has spaces around it. */
  readonly padded = new WeakSet<Row>();
  /** The line on which the next row begins. */
  line = 1;
  /** The first line with an escape of COPY. False after a backslash that COPY would not write. */
  escapedAt: number | null | false = null;

  constructor(options: InputOptions, mayBeCopy: boolean, skipsRow: boolean) {
    this.#skipsRow = skipsRow;
    this.#options = options;
    this.#mayBeCopy = mayBeCopy;
  }

  /** Yields what the rows so far may hold against the user's intention. */
  *notes(): Generator<string, void, undefined> {
    if (this.#options.columns.isSavedResults) yield SAVED_RESULTS;
    const [title] = this.#title;
    if (title !== undefined)
      yield `${counted(this.#title.length, 'row')} above the header, from line ${title.line} on, counted as a title`;
    if (this.#paddedAt !== null) {
      const again = 'rows that are already imported are not corrected, and may be appended again';
      yield `values keep the spaces around them, as in line ${this.#paddedAt}; ${TRIM}, but ${again}`;
    }
    if (this.#mysqlAt !== null) yield `line ${this.#mysqlAt} ${MYSQL}`;
    const { line } = this.#totals;
    if (line !== null) yield `line ${line} looks like a row of totals, but is read as an event`;
  }

  take(rows: readonly Row[], bytesRead: number): LineBatch {
    const numbers: number[] = [];
    const problems = new Map<number, EventLineError>();
    const lines = rows.map((row, at) => {
      const { line } = this;
      numbers.push(line);
      const all = row.join(' ');
      if (all.includes('\\') && all !== END_OF_COPY) {
        const isEscaped = !all.replaceAll(/\\[bfnrtvN\\]/g, '').includes('\\');
        this.escapedAt = isEscaped && (this.escapedAt ?? this.line);
      }
      this.line += all.split('\n').length;
      if (/^[ \t]*$/.test(all) || all === END_OF_COPY) return '';
      if (this.#header !== null && this.padded.has(row)) this.#paddedAt ??= line;
      if (this.#options.format === 'copy-text' && isLikeMysql(row, all)) this.#mysqlAt ??= line;
      if (this.#header !== null) this.#totals.take(row, line);
      try {
        return this.#convert(row.map(this.#decode), line, this.padded.has(row));
      } catch (error) {
        if (!(error instanceof EventLineError)) throw error;
        if (this.#header === null) throw new CommandFailure(`line ${line}: ${error.message}`);
        problems.set(at, error);
        return '';
      }
    });
    return { lines, numbers, problems, bytesRead, cells: 'text' };
  }

  /** Throws if no row was the header. */
  end(): void {
    if (this.#header === null) this.#refuseTitle();
  }

  /** The widest row is most likely meant as the header, so the error names what that row lacks. */
  #refuseTitle(): void {
    const [widest] = this.#title.toSorted((a, b) => b.names.length - a.names.length);
    try {
      if (widest !== undefined) this.#options.columns.checkHeader(widest.names, `; ${NO_HEADER}`);
    } catch (error) {
      throw error instanceof EventLineError ? new CommandFailure(`line ${widest?.line}: ${error.message}`) : error;
    }
  }

  #takeHeader(cells: Row, line: number, isPadded: boolean): void {
    const { columns } = this.#options;
    const all = cells.map((name) => name ?? '');
    const names = all.map((name) => name.trim()).filter(Boolean);
    if (!columns.isHeader(names)) {
      if (this.#title.push({ line, names }) > TITLE_ROWS_MAX) this.#refuseTitle();
      return;
    }
    // A row that fills all columns is no title, but an event whose header has been sorted away.
    if (this.#title.some((row) => row.names.length >= Math.max(2, names.length))) this.#refuseTitle();
    columns.checkHeader(names, '');
    this.#header = all;
    // With --data-from, values keep their spaces, and get a note.
    this.#hasPaddedHeader = isPadded && !columns.keepsAll;
  }

  #convert(cells: Row, line: number, isPadded: boolean): string {
    if (this.#skipsRow) {
      this.#skipsRow = false;
      return '';
    }
    const header = this.#header;
    if (header === null) {
      this.#takeHeader(cells, line, isPadded);
      return '';
    }
    // If the header has such spaces too, they may be the file's layout, or a part of the value.
    if (isPadded && this.#hasPaddedHeader)
      throw new EventLineError(
        `a value has spaces around it: ${TRIM}; to keep the spaces, remove the spaces around the column names in the header`,
      );
    // Spreadsheets add empty cells. In the text format, such a cell follows an escaped delimiter.
    const hasMore = cells.slice(header.length).some((cell) => Boolean(cell) || this.#options.format === 'copy-text');
    const hasFewer = cells.length <= header.findLastIndex(Boolean) && !this.#options.columns.allowsShortRows;
    if (hasFewer || hasMore) {
      const advice = hasFewer ? '; if the file leaves out empty cells at the end, use --allow-short-rows' : '';
      throw new EventLineError(
        `the row has ${counted(cells.length, 'column')}, but the header has ${header.length}${advice}`,
      );
    }
    if (header.every((name, at) => name === (cells[at] ?? ''))) throw new EventLineError('the row repeats the header');
    const members = header.map((name, at) => [name, cells[at] ?? null]).filter((member) => member.some(Boolean));
    // An object would reorder columns that are named by numbers, and merge those without a name.
    return `{${members.map((member) => member.map((text) => JSON.stringify(text)).join(':')).join(',')}}`;
  }

  readonly #decode = (cell: string | null): string | null => {
    if (cell === null) return null;
    // A cell that has a quote and has passed the parser was written as CSV.
    if (this.#mayBeCopy && cell.includes('\\') && !cell.includes('"')) {
      throw new GarbledLineError(`${DOUBLED_BACKSLASHES}; otherwise add --format csv`);
    }
    const bytes = Buffer.from(this.#options.format === 'copy-text' ? unescapeCopy(cell) : cell, 'latin1');
    if (!isUtf8(bytes)) throw new EventLineError('not valid UTF-8; save the file in that encoding');
    return bytes.toString();
  };
}
