// A read model in a real PostgreSQL, while its instances and the leader are killed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { startPostgres } from '../../../support/processes/postgres.ts';
import { eventually } from '../../../support/eventually.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import { listReadModel, postgresList } from '../../../support/read-models/postgres-list.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const INSTANCE = fileURLToPath(new URL('../../../support/read-models/postgres-list.ts', import.meta.url));

it('applies each event once while instances and the leader are killed', async () => {
  const directory = await temporaryDirectory();
  chmodSync(directory.path, 0o755);
  const server = await startPostgres(directory.path);
  onTestFinished(() => server.end().then(directory.remove));
  const url = `postgres://postgres@${server.address}/postgres`;
  const pool = new pg.Pool({ connectionString: url });
  onTestFinished(() => pool.end());
  const data = await temporaryDirectory();
  const cluster = await startCluster(data.path);
  onTestFinished(() => cluster.stop().then(data.remove));
  const client = cluster.client({ deadlineMillis: 120_000 });
  const startInstance = () => {
    const child = spawn(process.execPath, [INSTANCE, url, cluster.nodes.map(({ address }) => address).join()], {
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
    const instances = [startInstance(), startInstance()];
    await listReadModel(client, pool).until(appended.at(-1) ?? 0);
    await append();
    await eventually(
      'a batch',
      async () =>
        (await pool.query(isWriting)).rows.length > 0 || (await listReadModel(client, pool).lag()).positions === 0,
    );
    if (round % 2 === 1) {
      const leader = await cluster.leader();
      await leader.kill();
      await append();
      await listReadModel(client, pool).until(appended.at(-199) ?? 0);
      await leader.start();
    }
    expect(instances.map(({ exitCode }) => exitCode)).toEqual([null, null]);
    await Promise.all(instances.map((child) => (child.kill('SIGKILL'), once(child, 'exit'))));
  }
  startInstance();
  await listReadModel(client, pool).until(appended.at(-1) ?? 0);
  expect(await postgresList(pool).list()).toEqual(appended);
});
