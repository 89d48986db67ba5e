/**
 * The tables of one store in a CQL database: the statements behind the ports.
 */
import { FIRST_LEVEL } from '../../../domain/feature-level.ts';
import type { ControlTable, CqlTables, NodeRecord, StoreRecord } from '../control-table.ts';
import { LAYOUTS } from '../keys/layout.ts';
import type { Layout } from '../state-table.ts';
import type { CqlConnection, Row, Statement } from './cql-connection.ts';
import { numberIn, textIn } from './columns.ts';
import { databaseLog } from './database-log.ts';
import { databaseState } from './database-state.ts';
import { readNodes } from './read-range.ts';
import { followReplication } from './replication.ts';
import { FIELDS_VERSION, INDEXED_VERSION, SCHEMA_VERSION, schemaVersion } from './schema.ts';

/** How long a node is listed after its last beat, in seconds. */
const NODE_SECONDS = 30;
const NODE_COLUMNS = 'id, name, endpoint, beat';
const FORMAT = 'INSERT INTO format (id, version) VALUES (?, ?)';

/** Returns the tables of the store with this name. `schema` comes from `layoutSchema`. */
export function databaseTables(
  session: CqlConnection,
  store: string,
  schema: Layout['schema'] = SCHEMA_VERSION,
): CqlTables {
  return {
    log: databaseLog(session, store),
    state: databaseState(session, store, LAYOUTS[schema]),
    // A busy leader must not lose its lease.
    control: databaseControl(session.withOwnQueues(), store),
    followReplication: () => followReplication(session),
  };
}

function databaseControl(session: CqlConnection, store: string): ControlTable {
  // The number of events that a node shows is kept in the column `beat` of a second partition,
  // because servers may not add a column. That row is written first and read last, so every listed
  // node has one, unless its release is too old. Its column `endpoint` has the feature level.
  const shownIn = `${store}/shown`;
  return {
    async read() {
      const query = 'SELECT cluster_id, lineage, epoch, claim, leader FROM control WHERE store = ?';
      const [row] = await session.readExpected(query, [store]);
      return row === undefined ? null : recordIn(row);
    },

    async create({ clusterId, lineage, epoch, claim, leader }) {
      const query =
        'INSERT INTO control (store, cluster_id, lineage, epoch, claim, leader) VALUES (?, ?, ?, ?, ?, ?) IF NOT EXISTS';
      const params = [store, clusterId, lineage, BigInt(epoch), claim, BigInt(leader)];
      const { applied, row } = await session.swap([{ query, params }]);
      return applied ? { applied } : { applied, found: row === null ? null : recordIn(row) };
    },

    async claim(expected, { epoch, claim, leader }) {
      const query = 'UPDATE control SET epoch = ?, claim = ?, leader = ? WHERE store = ? IF epoch = ?';
      const params = [BigInt(epoch), claim, BigInt(leader), store, BigInt(expected)];
      const { applied, row } = await session.swap([{ query, params }]);
      if (applied) return { applied };
      const isKnown = row !== null && (row['epoch'] ?? null) !== null;
      return { applied, found: isKnown ? { epoch: numberIn(row, 'epoch') } : null };
    },

    async beat(node) {
      const report = { ...node, endpoint: String(node.level) };
      await session.write([beatOf(shownIn, report, node.shown, 2 * NODE_SECONDS)]);
      await session.write([beatOf(store, node, node.beat, NODE_SECONDS)]);
    },

    async nodes() {
      const rows = await readNodes(session, store, NODE_COLUMNS);
      const reports = await readNodes(session, shownIn, NODE_COLUMNS);
      const shown = new Map(reports.map((row) => [numberIn(row, 'id'), numberIn(row, 'beat')]));
      const levels = new Map(reports.map((row) => [numberIn(row, 'id'), levelIn(row)]));
      return rows.map((row) => {
        const id = numberIn(row, 'id');
        const name = textIn(row, 'name');
        const endpoint = textIn(row, 'endpoint');
        return {
          id,
          name,
          endpoint,
          beat: numberIn(row, 'beat'),
          shown: shown.get(id) ?? 0,
          level: levels.get(id) ?? FIRST_LEVEL,
        };
      });
    },

    async excludeOlder(reason) {
      const version =
        reason === undefined ? SCHEMA_VERSION : { indexes: INDEXED_VERSION, fields: FIELDS_VERSION }[reason];
      if (((await schemaVersion(session)) ?? 0) >= version) return;
      // A keyspace without a row for its layout has the layout of schema 2. See `schema.ts`.
      await session.write([{ query: FORMAT, params: [0, version] }]);
    },
  };
}

/** Only the node itself writes its row, so its beat serves as the stamp. */
function beatOf(store: string, { id, name, endpoint, beat }: NodeRecord, value: number, seconds: number): Statement {
  const query = `INSERT INTO nodes (store, id, name, endpoint, beat) VALUES (?, ?, ?, ?, ?) USING TTL ${seconds} AND TIMESTAMP ?`;
  return { query, params: [store, BigInt(id), name, endpoint, BigInt(value), BigInt(beat)] };
}

function levelIn(report: Row): number | undefined {
  const text = textIn(report, 'endpoint');
  return /^\d+$/.test(text) ? Number(text) : undefined;
}

function recordIn(row: Row): StoreRecord {
  return {
    clusterId: textIn(row, 'cluster_id'),
    lineage: textIn(row, 'lineage'),
    epoch: numberIn(row, 'epoch'),
    claim: textIn(row, 'claim'),
    leader: numberIn(row, 'leader'),
  };
}
