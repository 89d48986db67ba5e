// Read models in a real PostgreSQL.
import { spawn } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient, postgresDatabase } from '../../../../src/client/index.ts';
import { startTestStore } from '../../../../src/testing/index.ts';
import { ROOT } from '../../../tooling/source-tree.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { importFromManual } from '../../../support/read-models/manual.ts';
import type { Example, Service } from '../../../support/read-models/manual.ts';
import { runCli } from '../../../support/run-cli.ts';
import { startPostgres } from '../../../support/processes/postgres.ts';
import { eventually } from '../../../support/eventually.ts';
import { listReadModel, postgresList } from '../../../support/read-models/postgres-list.ts';
import { readModelSuite } from '../../../support/read-models/suite.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const INSTANCE = fileURLToPath(new URL('../../../support/read-models/postgres-list.ts', import.meta.url));
const directory = await temporaryDirectory();
chmodSync(directory.path, 0o755);
const server = await startPostgres(directory.path);
afterAll(() => server.end().then(directory.remove));
let databases = 0;

async function newDatabase(address = server.address): Promise<{ url: string; pool: pg.Pool }> {
  const url = `postgres://postgres@${address}/`;
  const admin = new pg.Pool({ connectionString: `${url}postgres` });
  await admin.query(`create database model${++databases}`).finally(() => admin.end());
  const pool = new pg.Pool({ connectionString: `${url}model${databases}` });
  onTestFinished(() => pool.end());
  return { url: `${url}model${databases}`, pool };
}

/** A store with five events, a database, and the options of a read model that lists the events. */
async function scene() {
  const { url, pool } = await newDatabase();
  const store = await startTestStore();
  onTestFinished(store.stop);
  const warnings: string[] = [];
  const client = new GraveyarClient(store.address, {
    deadlineMillis: 60_000,
    onWarning: (message) => warnings.push(message),
  });
  onTestFinished(() => client.close());
  await client.append(
    'in',
    Array.from({ length: 5 }, () => ({ type: 't' })),
  );
  const { reset, add, list } = postgresList(pool);
  const handle = ({ position }: { position: number }, tx: pg.PoolClient) => add(tx, position);
  const options = { name: 'list', database: postgresDatabase(pool), reset, handle };
  return { url, pool, address: store.address, client, warnings, options, list };
}

const ONCE = { untilCaughtUp: true };

describe('a read model in PostgreSQL', () => {
  readModelSuite(async () => postgresList((await newDatabase()).pool));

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
      await expect(work).rejects.toThrow(/connection|ECONNRESET|EPIPE|transaction is aborted/i);
    }
    expect(await database.checkpoint('n')).toBeNull();
    await database.transaction('n', () => Promise.resolve(checkpoint));
    expect(await database.checkpoint('n')).toEqual(checkpoint);
  });

  it('creates the table of checkpoints again', async () => {
    const { pool, client, options, list } = await scene();
    const readModel = client.typed().readModel(options);
    for (const first of [() => readModel.run(ONCE), () => readModel.rebuild(), () => readModel.lag()]) {
      await pool.query('drop schema public cascade; create schema public');
      await first();
      await readModel.run(ONCE);
      expect(await list()).toEqual([0, 1, 2, 3, 4]);
    }
  });

  it.each<[string, (tx: pg.PoolClient) => Promise<unknown>]>([
    ['hides its error', (tx) => tx.query('no statement').catch(() => 0)],
    ['has too few values', (tx) => tx.query('select $1::int, $2::int', [1])],
    [
      'fails at the commit',
      (tx) => tx.query('create table late (n int unique initially deferred); insert into late values (1), (1)'),
    ],
  ])('blames the right event if its handler %s', async (_, fail) => {
    const { client, options, list } = await scene();
    const handle: typeof options.handle = (event, tx) => (event.position === 2 ? fail(tx) : options.handle(event, tx));
    await expect(
      client
        .typed()
        .readModel({ ...options, handle })
        .run(),
    ).rejects.toThrow('failed at event 2');
    expect(await list()).toEqual([0, 1]);
    await client
      .typed()
      .readModel({ ...options, handle, version: 1, skip: () => 0 })
      .run(ONCE);
    expect(await list()).toEqual([0, 1, 3, 4]);
  });

  it.each([
    ['right', 'set local role pg_monitor; select from graveyar_checkpoints', 'permission denied'],
    ['table', 'select from gone', 'does not exist'],
    ['function', 'select gone()', 'does not exist'],
    ['type', 'select null::gone', 'does not exist'],
    ['unique index', 'insert into list values (1) on conflict (number) do nothing', 'no unique or exclusion'],
    ['column', 'select gone from graveyar_checkpoints', 'does not exist'],
  ])('skips no event for a missing %s', async (_, sql, message) => {
    const { client, options, list } = await scene();
    const handle: typeof options.handle = (event, tx) =>
      event.position < 2 ? options.handle(event, tx) : tx.query(sql);
    const events = client.typed();
    await expect(events.readModel({ ...options, handle, skip: () => 0 }).run(ONCE)).rejects.toThrow(message);
    await events.readModel(options).run(ONCE);
    expect(await list()).toEqual([0, 1, 2, 3, 4]);
  });

  it('skips no event whose connection is lost, and gives up on a database that does not exist', async () => {
    const { url, client, options, list } = await scene();
    let losses = 0;
    const handle: typeof options.handle = async (event, tx) => {
      if (event.position === 2 && ++losses <= 3)
        await tx.query('select pg_terminate_backend(pg_backend_pid())').catch(() => 0);
      return options.handle(event, tx);
    };
    await client
      .typed()
      .readModel({ ...options, handle, skip: () => 0 })
      .run(ONCE);
    expect(await list()).toEqual([0, 1, 2, 3, 4]);
    const database = postgresDatabase(new pg.Pool({ connectionString: `${url}x` }));
    await expect(
      client
        .typed()
        .readModel({ ...options, database })
        .run(),
    ).rejects.toThrow('does not exist');
  });

  it('stands by without a lock while a handler of the active instance waits', async () => {
    const { pool, client, warnings, options, list } = await scene();
    const begun = Promise.withResolvers<null>();
    const mayEnd = Promise.withResolvers<null>();
    const handle: typeof options.handle = (event, tx) => (
      begun.resolve(null),
      mayEnd.promise.then(() => options.handle(event, tx))
    );
    const active = client
      .typed()
      .readModel({ ...options, handle })
      .run(ONCE);
    await begun.promise;
    let attempts = 0;
    const database: typeof options.database = {
      ...options.database,
      transaction: (...args) => (attempts++, options.database.transaction(...args)),
    };
    const stop = new AbortController();
    const standby = client
      .typed()
      .readModel({ ...options, database, takeOverMillis: 2_500 })
      .run({ signal: stop.signal });
    await eventually('two attempts to take over to have failed', () => attempts > 2);
    expect((await pool.query("select distinct pid from pg_locks where locktype = 'advisory'")).rows).toHaveLength(1);
    stop.abort();
    await standby;
    mayEnd.resolve(null);
    await active;
    expect([await list(), warnings]).toEqual([[0, 1, 2, 3, 4], []]);
  });

  it('takes over from a process that is frozen within a transaction, which later goes on', async () => {
    const { url, pool, address, client, list } = await scene();
    const child = spawn(process.execPath, [INSTANCE, url, address, '0'], { stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    await eventually('the freeze', () => readFileSync(`/proc/${child.pid}/status`, 'utf8').includes('(stopped)'));
    // PostgreSQL itself would end the session after 60 s.
    await listReadModel(client, pool).run({ ...ONCE, signal: AbortSignal.timeout(30_000) });
    child.kill('SIGCONT');
    await listReadModel(client, pool).until((await client.append('in', [{ type: 't' }])).lastPosition);
    expect(await list()).toEqual([0, 1, 2, 3, 4, 5]);
  });
});

describe('the manual', () => {
  interface Levels {
    startLevels(
      client: GraveyarClient,
      pool: pg.Pool,
      signal: AbortSignal,
    ): Promise<{ running: Promise<void>; list(): Promise<unknown> }>;
  }

  it('switches to a new version while both answer completely', async () => {
    const { client, pool } = await scene();
    const stop = new AbortController();
    const start = async (changes: Record<string, string>) =>
      ((await importFromManual('examples/levels.ts', 'levels.ts', changes)) as Levels).startLevels(
        client,
        pool,
        stop.signal,
      );
    const add = () => client.append('stock-tea', [{ type: 'stock-changed', data: { by: 2 } }]);
    await add();
    const versions = [await start({}), await start({ 'version = 1': 'version = 2', 'data.by]': 'data.by * 10]' })];
    const lists = () => Promise.all(versions.map((one) => one.list()));
    expect(await lists()).toMatchObject([[{ level: 2 }], [{ level: 20 }]]);
    await add();
    await expect.poll(lists).toMatchObject([[{ level: 4 }], [{ level: 40 }]]);
    stop.abort();
    await Promise.all(versions.map(({ running }) => running));
  });

  it('takes its application through a rolling update, a dead database, a restore and an erasure', async () => {
    // After a crash, PostgreSQL syncs every file, and the shared server has ten thousand.
    const home = await temporaryDirectory();
    chmodSync(home.path, 0o755);
    let postgres = await startPostgres(home.path);
    onTestFinished(() => postgres.end().then(home.remove));
    const { pool } = await newDatabase(postgres.address);
    const data = await temporaryDirectory();
    const flags = ['--port', String((await freePorts(1))[0])];
    let store = await startServerProcess({ dataDirectory: `${data.path}/first`, flags });
    onTestFinished(() => store.stop().then(data.remove));
    const warnings: string[] = [];
    using client = new GraveyarClient(store.address, {
      deadlineMillis: 60_000,
      onWarning: (message) => warnings.push(message),
    });
    const start = async (changes: Record<string, string>) =>
      ((await importFromManual('example.md', 'service.ts', changes)) as Example).startService(client, pool, () => 0);
    const open = (service: Service, id: string) => service.handle({ action: 'open', id, email: `${id}@x` });
    const backup = async (...args: string[]) =>
      expect(await runCli(ROOT, ['backup', ...args])).toMatchObject({ code: 0 });

    const old = await start({});
    await open(old, 'a');
    await using updated = await start({ 'version: 1': 'version: 2', 'data.email]': 'data.email.toUpperCase()]' });
    const listed = async () =>
      (await Promise.all(['a', 'b', 'c', 'd', 'e'].map((id) => updated.emailOf(id)))).filter(Boolean).join();
    await open(updated, 'b');
    await open(old, 'c');
    expect(await listed()).toBe('A@X,B@X,C@X');
    await old[Symbol.asyncDispose]();
    await backup('create', '--address', store.address, '--to', `${data.path}/archive`);

    await postgres.end();
    const opening = open(updated, 'd');
    await eventually('a failed attempt', () => warnings.some((message) => message.includes('ECONNREFUSED')));
    postgres = await startPostgres(home.path, 'select 1', Number(postgres.address.split(':')[1]));
    await opening;
    expect(await listed()).toBe('A@X,B@X,C@X,D@X');

    await store.stop();
    await backup('restore', '--from', `${data.path}/archive`, '--into', `${data.path}/restored`);
    store = await startServerProcess({ dataDirectory: `${data.path}/restored`, flags });
    await expect.poll(listed).toBe('A@X,B@X,C@X');
    await client.eraseStream('account-b', { reason: 'asked' });
    await open(updated, 'e');
    expect(await listed()).toBe('A@X,C@X,E@X');
  });
});
