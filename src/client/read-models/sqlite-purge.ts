/**
 * Clears the text of deleted rows from the files of a SQLite database.
 *
 * `secure_delete` is not enough: it misses the copies that SQLite leaves when it moves rows between
 * pages, and whatever was deleted while it was off. Only a vacuum removes those.
 */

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

/** A full-text index keeps the words of deleted rows until these statements merge its segments. */
const MERGE_FULL_TEXT = `select group_concat(
    printf('insert into main."%w" ("%w") values (''optimize'');', name, name), '')
  from pragma_table_list where schema = 'main' and type = 'virtual' and name in (
    select name from sqlite_schema where lower(sql) glob '*using*fts[345][^a-z]*')`;

/** Rewrites the file, and keeps all row ids. It must run outside a transaction. */
export function vacuum(connection: SqliteConnection): void {
  connection.exec(valueOf(connection, MERGE_FULL_TEXT));
  const limit = valueOf(connection, 'pragma journal_size_limit');
  try {
    // In some modes, the rollback journal would otherwise stay, with all the old pages.
    connection.exec(`pragma journal_size_limit = 0; ${valueOf(connection, ADD_INDEXES)} vacuum`);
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
function valueOf(connection: SqliteConnection, sql: string): string {
  const row = connection.prepare(sql).get({}) as Record<string, string | number | null>;
  return String(Object.values(row)[0] ?? '');
}
