// Projections into a real PostgreSQL, also while projectors and the leader are killed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import pg from 'pg';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { postgresDatabase } from '../../../src/client/index.ts';
import { startPostgres } from '../../support/processes/postgres.ts';
import { eventually } from '../../support/eventually.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { listProjection, postgresList } from '../../support/read-models/postgres-list.ts';
import { projectionSuite } from '../../support/read-models/suite.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PROJECTOR = new URL('../../support/read-models/postgres-list.ts', import.meta.url).pathname;
const directory = await temporaryDirectory();
chmodSync(directory.path, 0o755);
const server = await startPostgres(directory.path);
afterAll(() => server.end().then(directory.remove));
let databases = 0;

async function newDatabase(): Promise<{ url: string; pool: pg.Pool }> {
  const url = `postgres://postgres@${server.address}/`;
  const admin = new pg.Pool({ connectionString: `${url}postgres` });
  await admin.query(`create database model${++databases}`).finally(() => admin.end());
  const pool = new pg.Pool({ connectionString: `${url}model${databases}` });
  onTestFinished(() => pool.end());
  return { url: `${url}model${databases}`, pool };
}

describe('a projection in PostgreSQL', () => {
  projectionSuite(async () => postgresList((await newDatabase()).pool));

  it('fails a transaction whose connection is lost, or whose error a handler has swallowed', async () => {
    const database = postgresDatabase((await newDatabase()).pool);
    const checkpoint = { position: 2 ** 53 - 1, store: null, claim: null };
    for (const sql of ['select pg_terminate_backend(pg_backend_pid())', 'no statement']) {
      const work = database.transaction('n', (_, tx) =>
        tx.query(sql).then(
          () => checkpoint,
          () => checkpoint,
        ),
      );
      await expect(work).rejects.toThrow();
    }
    expect(await database.checkpoint('n')).toBeNull();
    await database.transaction('n', () => Promise.resolve(checkpoint));
    expect(await database.checkpoint('n')).toEqual(checkpoint);
  });

  it('applies each event once while projectors and the leader are killed', async () => {
    const { url, pool } = await newDatabase();
    const data = await temporaryDirectory();
    const cluster = await startCluster(data.path);
    onTestFinished(() => cluster.stop().then(data.remove));
    const client = cluster.client({ deadlineMillis: 120_000 });
    const startProjector = () => {
      const child = spawn(process.execPath, [PROJECTOR, url, cluster.nodes.map(({ address }) => address).join()], {
        stdio: 'inherit',
      });
      onTestFinished(() => void child.kill('SIGKILL'));
      return child;
    };
    const appended: number[] = [];
    const append = async (): Promise<void> => {
      const { firstPosition } = await client.append(
        'in',
        Array.from({ length: 200 }, () => ({ type: 't' })),
      );
      appended.push(...Array.from({ length: 200 }, (_, at) => firstPosition + at));
    };
    const isWriting = "select 1 from pg_stat_activity where state <> 'idle' and query like 'insert into list%'";
    for (let round = 0; round < 4; round++) {
      const projectors = [startProjector(), startProjector()];
      await listProjection(client, pool).until(appended.at(-1) ?? 0);
      await append();
      await eventually(
        'a batch',
        async () =>
          (await pool.query(isWriting)).rows.length > 0 || (await listProjection(client, pool).lag()).positions === 0,
      );
      if (round % 2 === 1) {
        const leader = await cluster.leader();
        await leader.kill();
        await append();
        await listProjection(client, pool).until(appended.at(-199) ?? 0);
        await leader.start();
      }
      expect(projectors.map(({ exitCode }) => exitCode)).toEqual([null, null]);
      await Promise.all(projectors.map((child) => (child.kill('SIGKILL'), once(child, 'exit'))));
    }
    startProjector();
    await listProjection(client, pool).until(appended.at(-1) ?? 0);
    expect(await postgresList(pool).list()).toEqual(appended);
  });
});
