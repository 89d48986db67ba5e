// A read model whose versions have tables of their own, so that an update needs no downtime.
// See ../read-models.md, "Change a read model".
import { postgresDatabase } from 'graveyar-client';
import type { GraveyarClient } from 'graveyar-client';
import type { Pool } from 'pg';

const version = 1;
const table = `levels_v${version}`;

export async function startLevels(client: GraveyarClient, pool: Pool, signal: AbortSignal) {
  const levels = client.typed<{ type: 'stock-changed'; data: { by: number } }>().readModel({
    name: table,
    version,
    database: postgresDatabase(pool),
    filter: { kind: 'stream-prefix', prefix: 'stock-' },
    reset: (tx) => tx.query(`drop table if exists ${table}; create table ${table} (item text primary key, level int)`),
    async handle({ type, streamId, data }, tx) {
      if (type !== 'stock-changed') return;
      const sql = `insert into ${table} values ($1, $2) on conflict (item) do update set level = ${table}.level + $2`;
      await tx.query(sql, [streamId, data.by]);
    },
  });
  await levels.run({ signal, untilCaughtUp: true });
  return {
    running: levels.run({ signal }),
    list: async () => (await pool.query(`select item, level from ${table} order by item`)).rows,
  };
}
