/**
 * The read model of the suite in PostgreSQL. Run as a program, it projects into it until it is
 * killed: `postgres-list.ts URL ADDRESSES [POSITION]`. It freezes itself at that position.
 */
import pg from 'pg';
import { GraveyarClient, postgresDatabase } from '../../../src/client/index.ts';
import type { ReadModel } from '../../../src/client/index.ts';
import type { ListDatabase } from './suite.ts';

export function postgresList(pool: pg.Pool): ListDatabase<pg.PoolClient> {
  const select = 'select position from list order by number';
  return {
    open: () => postgresDatabase(pool),
    reset: (tx) => tx.query('drop table if exists list; create table list (number serial, position integer)'),
    add: (tx, position) => tx.query('insert into list (position) values ($1)', [position]),
    list: async () => (await pool.query<{ position: number }>(select)).rows.map(({ position }) => position),
  };
}

export function listReadModel(client: GraveyarClient, pool: pg.Pool, freezeAt = -1): ReadModel {
  const { reset, add } = postgresList(pool);
  const database = postgresDatabase(pool);
  return client.typed().readModel({
    name: 'list',
    database,
    reset,
    async handle({ position }, tx) {
      await add(tx, position);
      if (position === freezeAt) process.kill(process.pid, 'SIGSTOP');
    },
    batchSize: 50,
    takeOverMillis: 500,
  });
}

if (import.meta.main) {
  const [connectionString = '', addresses = '', freezeAt = -1] = process.argv.slice(2);
  await listReadModel(
    new GraveyarClient(addresses.split(',')),
    new pg.Pool({ connectionString }),
    Number(freezeAt),
  ).run();
}
