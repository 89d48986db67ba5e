/**
 * The rows that build a read model: a table with the sum of each stream.
 */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { PoolClient } from 'pg';
import { poolOf } from '../../support/processes/postgres.ts';
import type { Row } from './row.ts';

type Weighed = { readonly type: string; readonly data: { readonly grams: number } };

const filter = { kind: 'stream-prefix', prefix: 'parcel-' } as const;
const create = (table: string): string => `create table ${table} (id text primary key, grams integer)`;
const upsert = (table: string, rows: string): string =>
  `insert into ${table} ${rows} on conflict (id) do update set grams = ${table}.grams + excluded.grams`;
const SUMS = 'select id, sum(grams) from unnest($1::text[], $2::integer[]) as event (id, grams) group by id';

/** `postgres` returns the address of a running server. */
export function readModelRows(postgres: () => Promise<string>): Row[] {
  const inSqlite: Row['prepare'] = ({ subject: { sdk, library, directory }, events, id }) => {
    const model = sdk.typed<Weighed>().readModel({
      name: id,
      version: 1,
      filter,
      database: library.sqliteDatabase(new DatabaseSync(join(directory, `${id}.db`))),
      reset: (tx) => tx.exec(create(id)),
      handle: ({ streamId, data }, tx) => tx.prepare(upsert(id, 'values (?, ?)')).run(streamId, data?.grams ?? 0),
    });
    return [events, () => model.run({ untilCaughtUp: true })];
  };
  const inPostgres =
    (wantsBatches: boolean): Row['prepare'] =>
    async ({ subject: { sdk, library, isRelease }, events, id }) => {
      const pool = poolOf(await postgres(), 4);
      const database = library.postgresDatabase<PoolClient>(pool);
      const shared = { name: id, version: 1, filter, database, reset: (tx: PoolClient) => tx.query(create(id)) };
      // A release without `handleBatch` does the same job in the only way that it has.
      const model =
        wantsBatches && !isRelease
          ? sdk.typed<Weighed>().readModel({
              ...shared,
              handleBatch: (batch, tx) =>
                tx.query(upsert(id, SUMS), [
                  batch.map(({ streamId }) => streamId),
                  batch.map(({ data }) => data?.grams ?? 0),
                ]),
            })
          : sdk.typed<Weighed>().readModel({
              ...shared,
              handle: ({ streamId, data }, tx) => tx.query(upsert(id, 'values ($1, $2)'), [streamId, data?.grams ?? 0]),
            });
      return [events, () => model.run({ untilCaughtUp: true }).finally(() => pool.end())];
    };
  return [
    { name: 'read model, SQLite', unit: 'event', store: 'filled', prepare: inSqlite },
    { name: 'read model, PostgreSQL', unit: 'event', store: 'filled', prepare: inPostgres(false) },
    { name: 'read model, PostgreSQL, batches', unit: 'event', store: 'filled', prepare: inPostgres(true) },
  ];
}
