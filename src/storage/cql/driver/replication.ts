/**
 * Notices that the replication of a keyspace has changed. A new replica is empty until a repair, so
 * a majority can lack acknowledged writes.
 *
 * No server can see a repair. So a row of the table `control` records the replication for which the
 * keyspace is known to be complete, and the operator updates it with `cql init`. A change is no
 * reason to refuse, because releases up to 0.7.0 accepted it, and the repair may be over.
 */
import { isDeepStrictEqual } from 'node:util';
import { textIn } from './columns.ts';
import type { CqlConnection } from './cql-connection.ts';

const ROW = '$replication';
const READ = 'SELECT claim FROM control WHERE store = ?';

/** The options of a keyspace: its class, and its numbers of replicas. */
type Replication = Readonly<Record<string, string>>;

/**
 * Compares the replication with the record, and lets the session read from all replicas if a
 * majority is not enough. Returns what the operator must do, or null. Writes nothing.
 */
export async function followReplication(session: CqlConnection): Promise<string | null> {
  const [present, [row]] = await Promise.all([replicationOf(session), session.readExpected(READ, [ROW])]);
  // The record may be hidden while a replica is down, so the session stays as it is.
  if (row === undefined) return null;
  const recorded = JSON.parse(textIn(row, 'claim')) as Replication;
  const [before, now] = [replicasIn(session, recorded), replicasIn(session, present)];
  const canMiss = now > before && majorityOf(before) + majorityOf(now) <= now;
  session.readFromAllReplicas(canMiss);
  if (isDeepStrictEqual(recorded, present)) return null;
  const risk = canMiss
    ? 'a majority of the replicas can lack acknowledged events, so reads ask all replicas, and can be wrong if a replica does not answer'
    : 'replicas can lack acknowledged events';
  return `the replication of the keyspace ${session.keyspace} has changed from ${describe(recorded)} to ${describe(present)}; until a repair, ${risk}: run a full repair of the keyspace on every node, and only then run "graveyar cql init"`;
}

/** Records the present replication, unless the keyspace has a record. */
export async function recordFirstReplication(session: CqlConnection): Promise<void> {
  if ((await session.readExpected(READ, [ROW])).length > 0) return;
  const params = [ROW, JSON.stringify(await replicationOf(session))];
  await session.swap([{ query: 'INSERT INTO control (store, claim) VALUES (?, ?) IF NOT EXISTS', params }]);
}

/** Records that the keyspace is repaired. Returns whether its replication had changed. */
export async function acceptReplication(session: CqlConnection): Promise<boolean> {
  await recordFirstReplication(session);
  if ((await followReplication(session)) === null) return false;
  const params = [JSON.stringify(await replicationOf(session)), ROW];
  return (await session.swap([{ query: 'UPDATE control SET claim = ? WHERE store = ? IF EXISTS', params }])).applied;
}

async function replicationOf(session: CqlConnection): Promise<Replication> {
  const query = 'SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?';
  const [row] = await session.read(query, [session.keyspace]);
  return { ...(row?.['replication'] as Replication | undefined) };
}

/** The number of replicas of which the session asks a majority. */
function replicasIn({ consistency, datacenter }: CqlConnection, replication: Replication): number {
  const local = consistency === 'local-quorum' ? replication[datacenter] : undefined;
  const counts = local === undefined ? Object.values(replication) : [local];
  return counts.reduce((sum, count) => sum + (Number.parseInt(count, 10) || 0), 0);
}

function majorityOf(replicas: number): number {
  return Math.floor(replicas / 2) + 1;
}

function describe(replication: Replication): string {
  const options = Object.entries(replication).filter(([name]) => name !== 'class');
  return `{${options.map(([name, value]) => `${name}: ${value}`).join(', ')}}`;
}
