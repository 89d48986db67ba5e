/**
 * The tables in a keyspace, which may have several stores. `control` and `log` are only written
 * with conditions, `chunks` too; the others never are.
 */
import { isStoreError, StoreError } from '../../../domain/errors.ts';
import type { Layout } from '../state-table.ts';
import type { CqlConnection } from './cql-connection.ts';
import { numberIn } from './columns.ts';
import { isScylla } from './is-scylla.ts';
import { UnfitDatabase } from './unfit-database.ts';

/**
 * The version increases with every change that older code cannot use. Row 0 of `format` stores it.
 * Row 1 has the version that created the keyspace, which decides its layout for good: see
 * `keys/layout.ts`. Version 2 wrote no such row, and version 1 was never released.
 */
export const SCHEMA_VERSION = 3;
/** Row 0 gets this version with the first index. The tables and their layout stay the same. */
export const INDEXED_VERSION = 4;
/** Likewise, with the first erased field. */
export const FIELDS_VERSION = 5;
const OLDEST_VERSION = 2;

/** How long a read waits for a silent replica. Healthy replicas answer sooner. */
export const REPLICA_WAIT = "speculative_retry = '50ms'";
/** ScyllaDB's default dictionary would keep content that no erasure reaches. */
const NO_DICTIONARY = "compression = {'sstable_compression': 'LZ4Compressor'}";

const TABLES = [
  `CREATE TABLE IF NOT EXISTS control (
    store text PRIMARY KEY, cluster_id text, lineage text, epoch bigint, claim text, leader bigint)`,
  `CREATE TABLE IF NOT EXISTS log (
    store text, bucket bigint, pos bigint,
    epoch bigint STATIC, start bigint STATIC, next bigint STATIC, mark blob STATIC,
    grp uuid, size int, data blob, PRIMARY KEY ((store, bucket), pos))`,
  `CREATE TABLE IF NOT EXISTS chunks (
    store text, pos bigint, grp uuid, n int, data blob, PRIMARY KEY ((store, pos, grp, n)))`,
  `CREATE TABLE IF NOT EXISTS state (
    store text, part blob, row blob, value blob, PRIMARY KEY ((store, part), row))`,
  'CREATE TABLE IF NOT EXISTS format (id int PRIMARY KEY, version int)',
];

/**
 * Every start of a server leaves a row that expires. By default, all reads of the partition would
 * scan its tombstone for ten days. It needs no grace period: its older versions have expired too.
 * The other tables need theirs, or deleted rows would come back from a replica that was down.
 */
const NODES = `CREATE TABLE IF NOT EXISTS nodes (
  store text, id bigint, name text, endpoint text, beat bigint, PRIMARY KEY (store, id))
  WITH gc_grace_seconds = 60`;
/** By default, ScyllaDB ignores the grace period, and keeps tombstones until a repair. */
const BY_GRACE_PERIOD = " AND tombstone_gc = {'mode': 'timeout'}";

/**
 * Creates a keyspace unless it exists. For a start: the operator of a database may want other
 * options. `datacenter` and `keyspace` must have no quotes. Rejects with UnfitDatabase if fewer
 * than `replicas` servers answer: the keyspace might never have a quorum.
 */
export async function createKeyspace(
  system: CqlConnection,
  keyspace: string,
  datacenter: string,
  replicas: number,
): Promise<void> {
  const { size } = await system.readEach('SELECT key FROM system.local');
  if (size < replicas) {
    throw new UnfitDatabase(
      `--create-keyspace ${replicas} needs ${replicas} database servers in ${datacenter}, but only ${size} answered: start more, or ask for fewer replicas`,
    );
  }
  const replication = `{'class': 'NetworkTopologyStrategy', '${datacenter.replaceAll("'", "''")}': ${replicas}}`;
  const create = `CREATE KEYSPACE IF NOT EXISTS ${keyspace} WITH replication = ${replication}`;
  if (!(await isScylla(system))) return system.define(create);
  // Before 2025.4, ScyllaDB has no conditional writes on tablets, and a keyspace cannot give up
  // tablets later.
  await system.define(`${create} AND tablets = {'enabled': false}`).catch((error: unknown) => {
    // The database enforces tablets, or is too old to know them.
    if (isStoreError(error) && error.message.includes('tablets')) return system.define(create);
    throw error;
  });
}

/**
 * Creates the tables that do not exist. One process at a time may do so. Rejects like
 * {@link schemaVersion}, in which case it changes nothing.
 */
export async function createTables(session: CqlConnection): Promise<void> {
  if ((await schemaVersion(session)) !== null) return;
  const scylla = await isScylla(session);
  const options = scylla ? `${REPLICA_WAIT} AND ${NO_DICTIONARY}` : REPLICA_WAIT;
  for (const query of TABLES) await session.define(`${query} WITH ${options}`);
  await session.define(`${NODES} AND ${REPLICA_WAIT}${scylla ? BY_GRACE_PERIOD : ''}`);
  // Row 0 is written last, because it says that the rest of the schema exists.
  for (const id of [1, 0]) {
    await session.write([{ query: 'INSERT INTO format (id, version) VALUES (?, ?)', params: [id, SCHEMA_VERSION] }]);
  }
}

/** Returns the schema whose layout the keyspace has. The tables must exist. */
export async function layoutSchema(session: Pick<CqlConnection, 'readExpected'>): Promise<Layout['schema']> {
  const rows = await session.readExpected('SELECT version FROM format WHERE id = 1', []);
  return rows.length === 0 ? OLDEST_VERSION : SCHEMA_VERSION;
}

/**
 * The version of the tables; null: there are none. Rejects with STORAGE_FORMAT_TOO_NEW, and with
 * UnfitDatabase if they are older.
 */
export async function schemaVersion(
  session: Pick<CqlConnection, 'keyspace' | 'read' | 'readExpected'>,
): Promise<number | null> {
  const query = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ? AND table_name = 'format'";
  if ((await session.read(query, [session.keyspace])).length === 0) return null;
  const [row] = await session.readExpected('SELECT version FROM format WHERE id = 0', []);
  const found = row === undefined ? null : numberIn(row, 'version');
  if (found === null || (found >= OLDEST_VERSION && found <= FIELDS_VERSION)) return found;
  const { keyspace } = session;
  if (found < SCHEMA_VERSION) {
    throw new UnfitDatabase(
      `the tables in the keyspace ${keyspace} have version ${found}, but this version of graveyar needs ${OLDEST_VERSION} or later: copy the store to a data directory with the version that made them, and from there to a new keyspace`,
    );
  }
  const message = `the tables in the keyspace ${keyspace} have version ${found}, but this version of graveyar uses only up to ${FIELDS_VERSION}: start the newer version that made them`;
  throw new StoreError('STORAGE_FORMAT_TOO_NEW', message, { path: keyspace, found, supported: FIELDS_VERSION });
}
