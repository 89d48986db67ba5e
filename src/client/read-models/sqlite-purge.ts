/**
 * Clears the text of deleted rows from the files of a SQLite database.
 *
 * `secure_delete` is not enough: it misses the copies that SQLite leaves when it moves rows between
 * pages, and whatever was deleted while it was off. Only a vacuum removes those.
 */
import { errorMessage } from '../../lib/error-message.ts';

/** The part of `DatabaseSync` that is used. */
export interface SqliteConnection {
  exec(sql: string): void;
  prepare(sql: string): { get(values: Record<string, string | number | null>): unknown };
}

export const SQLITE_BUSY = 5;

/**
 * A vacuum renumbers the rows of a table without an index, but handlers may have stored row ids.
 * These queries return the statements that give such tables an empty index, and that drop it.
 */
const ADD_INDEXES = `select group_concat(
    printf('create index main."graveyar_rowids_%w" on "%w" (0) where 0;', name, name), '')
  from pragma_table_list where schema = 'main' and type = 'table' and name not glob 'sqlite_*'
    and name not in (select tbl_name from sqlite_schema where type = 'index')`;
const DROP_INDEXES = `select group_concat(printf('drop index main."%w";', name), '')
  from sqlite_schema where type = 'index' and name glob 'graveyar_rowids_*'`;

const VIRTUAL_TABLES = `select json_group_array(json_array(name, sql)) from sqlite_schema
  where name in (select name from pragma_table_list where schema = 'main' and type = 'virtual')`;
const QUOTED_OR_COMMENT = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|\/\*.*?\*\//gsu;
/** SQLITE_IOERR, SQLITE_FULL and SQLITE_CANTOPEN. */
const FILE_CODES = [10, 13, 14];
const NEEDS_DIRECTORY =
  'a vacuum also needs a temporary directory with room for a copy of the database, which SQLITE_TMPDIR can name';

/**
 * Removes the words of deleted rows from the full-text indexes. FTS5 may keep them in the markers
 * of their deletion even after `optimize`, so its tables are rebuilt. That is not done from
 * external content, of which the application may have indexed only a part.
 */
export function clearFullText(connection: SqliteConnection, warn?: (cause: string) => void): void {
  for (const [name, definition] of JSON.parse(valueOf(connection, VIRTUAL_TABLES)) as [string, string][]) {
    const sql = withoutFreeText(definition);
    if (!/\busing\W+fts[345]\b/iu.test(sql)) continue;
    const table = (suffix = ''): string => `"${name.replaceAll('"', '""')}${suffix}"`;
    const secure = `select count(*) from main.${table('_config')} where k = 'secure-delete' and v = 1`;
    const hasMarkers = /using\W+fts5/iu.test(sql) && !/contentless_delete\s*=\W*1/iu.test(sql);
    const hasContent = !/[(,]\s*content\s*=/iu.test(sql);
    const command = hasMarkers && hasContent ? 'rebuild' : 'optimize';
    connection.exec(`insert into main.${table()} (${table()}) values ('${command}')`);
    if (hasMarkers && !hasContent && valueOf(connection, secure) === '0') {
      const advice = 'set its option "secure-delete" in reset, and rebuild the read model';
      warn?.(`the FTS5 table ${table()} has no content of its own, and so may keep erased words: ${advice}`);
    }
  }
}

/** Removes comments, and quoted text of more than a word. Both may hide or imitate an option. */
function withoutFreeText(sql: string): string {
  return sql.replaceAll(QUOTED_OR_COMMENT, (text) => (/^['"`[]\w*.$/u.test(text) ? text : ' '));
}

/** Rewrites the file, and keeps all row ids. It must run outside a transaction. */
export function vacuum(connection: SqliteConnection): void {
  const limit = valueOf(connection, 'pragma journal_size_limit');
  try {
    // In some modes, the rollback journal would otherwise stay, with all the old pages.
    connection.exec(`pragma journal_size_limit = 0; ${valueOf(connection, ADD_INDEXES)} vacuum`);
  } catch (cause) {
    throw FILE_CODES.includes(codeOf(cause))
      ? new Error(`${errorMessage(cause)}; ${NEEDS_DIRECTORY}`, { cause })
      : cause;
  } finally {
    connection.exec(`pragma journal_size_limit = ${limit}; ${valueOf(connection, DROP_INDEXES)}`);
  }
}

/** Empties the write-ahead log, if there is one. Throws SQLITE_BUSY while the log is in use. */
export function truncateLog(connection: SqliteConnection): void {
  if (valueOf(connection, 'pragma wal_checkpoint(truncate)') === '0') return;
  throw Object.assign(new Error('another connection is using the write-ahead log'), { errcode: SQLITE_BUSY });
}

/** Returns the first column of the first row as text, which is empty for null. */
export function valueOf(connection: SqliteConnection, sql: string): string {
  const row = connection.prepare(sql).get({}) as Record<string, string | number | null>;
  return String(Object.values(row)[0] ?? '');
}

/** Returns the primary result code of an error of SQLite; 0 for other errors. */
export function codeOf(error: unknown): number {
  return ((error as { errcode?: number }).errcode ?? 0) % 256;
}
