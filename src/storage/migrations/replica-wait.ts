/**
 * Limits how long the database waits for a silent replica before it reads from another replica.
 *
 * By default, it waits as long as the slowest hundredth of its recent reads took. A failing replica
 * raises that time to seconds (CASSANDRA-14293). Then reads stall on every node, and the leader
 * loses its lease. No client can avoid that, so the tables get a fixed time.
 */
import { isStoreError } from '../../domain/errors.ts';
import type { CqlConnection } from '../cql/driver/cql-connection.ts';
import { REPLICA_WAIT } from '../cql/driver/schema.ts';

/** The tables that running servers read. */
const TABLES = ['control', 'log', 'chunks', 'state', 'nodes'];
/** The default, as Cassandra and ScyllaDB print it. Any other value is the operator's choice. */
const DEFAULT_WAIT = /^99(\.0+)?(p|PERCENTILE)$/;

type Reader = Pick<CqlConnection, 'keyspace' | 'read'>;

/** Sets the option on tables of older releases. Calls `refused` if the database rejects that. */
export async function limitReplicaWait(session: CqlConnection, refused: (reason: string) => void): Promise<void> {
  try {
    for (const table of await tablesWithDefault(session))
      await session.define(`ALTER TABLE ${table} WITH ${REPLICA_WAIT}`);
  } catch (error) {
    if (!isStoreError(error)) throw error;
    refused(`cannot set ${REPLICA_WAIT}: ${error.message}`);
  }
}

/** Returns one warning if tables lack the option. */
export async function replicaWaitWarnings(session: Reader): Promise<string[]> {
  const tables = await tablesWithDefault(session);
  if (tables.length === 0) return [];
  return [
    `the loss of one database node can pause the store for more than 10 s, because tables have the default speculative_retry (${tables.join(', ')}): run "graveyar cql init" again as a user who may alter tables; servers can keep running`,
  ];
}

async function tablesWithDefault(session: Reader): Promise<string[]> {
  const query = 'SELECT table_name, speculative_retry FROM system_schema.tables WHERE keyspace_name = ?';
  const rows = await session.read(query, [session.keyspace]);
  const waits = new Map(rows.map((row) => [row['table_name'], row['speculative_retry']]));
  return TABLES.filter((table) => DEFAULT_WAIT.test(String(waits.get(table))));
}
