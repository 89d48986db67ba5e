/**
 * Keeps the content of events out of ScyllaDB's compression dictionaries. From 2025.4 on, ScyllaDB
 * by default trains a dictionary on the rows of each large table, and copies it into every new file
 * of that table. No erasure reaches it.
 */
import { isStoreError } from '../../domain/errors.ts';
import type { CqlConnection } from '../cql/driver/cql-connection.ts';

/** The tables that have the content of events, or hashes of it. */
const TABLES = ['log', 'chunks', 'state'];
/** Without this part, the name of a compressor means the same algorithm without a dictionary. */
const WITH_DICTIONARY = 'WithDicts';

type Reader = Pick<CqlConnection, 'keyspace' | 'read'>;

/** Alters the tables of older releases. Warns of what may remain, or that the database refuses. */
export async function disableDictionaries(session: CqlConnection, warn: (message: string) => void): Promise<void> {
  try {
    for (const { table, options } of await tablesWithDictionary(session)) {
      await session.define(`ALTER TABLE ${table} WITH compression = ${options.replace(WITH_DICTIONARY, '')}`);
      warn(
        `the table ${table} no longer uses a compression dictionary, but a dictionary that is already trained stays in system.dicts, and can keep erased content: if the table has ever reached 1 GiB, copy the store to a new keyspace, and drop the old keyspace`,
      );
    }
  } catch (error) {
    if (!isStoreError(error)) throw error;
    warn(`cannot turn off compression dictionaries: ${error.message}`);
  }
}

/** Returns one warning if tables use dictionaries. */
export async function dictionaryWarnings(session: Reader): Promise<string[]> {
  const tables = (await tablesWithDictionary(session)).map(({ table }) => table);
  if (tables.length === 0) return [];
  return [
    `erased content can stay in the database, because tables use compression dictionaries (${tables.join(', ')}): run "graveyar cql init" again as a user who may alter tables; servers can keep running`,
  ];
}

/** `options` is the table's compression as a map literal of CQL. */
async function tablesWithDictionary(session: Reader): Promise<{ table: string; options: string }[]> {
  const query = 'SELECT table_name, compression FROM system_schema.tables WHERE keyspace_name = ?';
  const rows = await session.read(query, [session.keyspace]);
  return TABLES.flatMap((table) => {
    const compression = rows.find((row) => row['table_name'] === table)?.['compression'];
    const options = JSON.stringify(compression ?? {}).replaceAll('"', "'");
    return options.includes(WITH_DICTIONARY) ? [{ table, options }] : [];
  });
}
