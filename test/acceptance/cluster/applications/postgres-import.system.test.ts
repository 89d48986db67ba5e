// The commands of "Move from PostgreSQL", from a real PostgreSQL to three members with
// authentication and an archive.
import { execFile } from 'node:child_process';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { importInto } from '../../../support/client/import-into.ts';
import { eventually } from '../../../support/eventually.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { poolOf, startPostgres } from '../../../support/processes/postgres.ts';
import { cleanEnvironment, MAIN, startServerProcess } from '../../../support/processes/server-process.ts';
import { ADMIN } from '../../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const PAGE =
  readFileSync(new URL('../../../../docs/operating/copying.md', import.meta.url), 'utf8')
    .split(/^## /m)
    .find((section) => section.startsWith('Move from PostgreSQL\n')) ?? '';
/** The rows are stored in another order. */
const TABLES = String.raw`
  create table history as select n, md5((n * n % 11)::text)::uuid as stream, 'tÿpe;' || n % 3 as type,
    gen_random_uuid() as id, timestamptz '2020-01-01Z' + n * interval '1 day 1 microsecond' as time,
    case when n % 7 > 0 then (E'{"n":\r\n' || 9007199254740993 + n || ',"t":"a\nb \"😀 \\"}')::json end as data,
    jsonb_build_object('dotnetType', 'T') as metadata from generate_series(0, 199) n order by md5(n::text);
  create table events as select 9007199254740993 + n as id, stream as stream_id, type as event_type, data as payload,
    metadata, time at time zone 'UTC' as created_at, sha256(uuid_send(id)) as bytes, E'a\n\t"\\N' as remark,
    n as version from history order by md5(n::text)`;

const directory = await temporaryDirectory();
chmodSync(directory.path, 0o755);
const postgres = await startPostgres(directory.path);
const pool = poolOf(postgres.address, 1);
afterAll(() => pool.end().then(postgres.end).then(directory.remove));
await pool.query(TABLES);

const rowsOf = async (text: string): Promise<unknown[][]> => (await pool.query({ text, rowMode: 'array' })).rows;
const history = await rowsOf(`select stream, type, coalesce(data::text, ''), metadata,
  (extract(epoch from time) * 1000000)::bigint from history order by n`);

const contentOf = (client: GraveyarClient): Promise<unknown[][]> =>
  Array.fromAsync(client.readAll(), (event) => {
    const metadata: unknown = JSON.parse(Buffer.from(event.metadata).toString());
    return [event.streamId, event.type, event.text(), metadata, String(event.createdAt)];
  });

async function shell(commands: string, variables: Record<string, string> = {}): Promise<string> {
  const [PGHOST = '', PGPORT = ''] = postgres.address.split(':');
  const env = cleanEnvironment({ PGHOST, PGPORT, PGUSER: 'postgres', PGTZ: 'Asia/Kolkata', ...variables });
  const script = `graveyar() { "${process.execPath}" "${MAIN}" "$@"; }\n${commands}`;
  return (await promisify(execFile)('bash', ['-ec', script], { cwd: directory.path, env })).stdout;
}

it('moves every row, also through a failover, and the history can be read and restored by time', async () => {
  const at = (name: string): string => join(directory.path, name);
  writeFileSync(at('password'), ADMIN.password);
  const flags = ['--await-import', '--authentication', '--admin-password-file', at('password')];
  flags.push('--archive-to', at('archive'), '--audit', 'appends', '--audit-retention', '1h');
  const cluster = await startCluster(directory.path, 3, { flags, client: { credentials: ADMIN } });
  onTestFinished(() => cluster.stop());
  const GRAVEYAR_ADDRESS = cluster.nodes.map(({ address }) => address).join();
  const variables = { GRAVEYAR_ADDRESS, GRAVEYAR_USERNAME: ADMIN.username, GRAVEYAR_PASSWORD: ADMIN.password };
  const [, commands = ''] = /```sh\n([^`]*)```/.exec(PAGE) ?? [];
  expect(await shell(commands, variables)).toContain('200 events equal\nfound no difference');
  const client = cluster.client();
  expect(await contentOf(client)).toEqual(history);

  const leader = await cluster.leader();
  const createdAt = '2021-01-01T00:00:00Z';
  const numbers = Array.from({ length: 3000 }, (_, n) => n);
  function* input(): Generator<Buffer> {
    for (const data of numbers) {
      if (data === 2020) leader.process?.kill('SIGKILL');
      yield Buffer.from(`${JSON.stringify({ stream: `s${data % 9}`, type: 't', data, createdAt })}\n`);
    }
  }
  expect(await runInProcess(['import', '-', '--keep-times'], input(), variables)).toMatchObject({ code: 0 });
  const later = await client.readAll({ from: new Date(createdAt) }).toArray();
  expect(later.map((event) => Number(event.text()))).toEqual(numbers);
  const verified = await runInProcess(['import', '-', '--keep-times', '--verify', '--all-streams'], input(), variables);
  expect(verified.stdout).toContain('3,000 events equal\n  6 streams only in the store');

  const before = Date.now() - 60_000;
  await client.append('live', [{ type: 't' }]);
  expect(await client.readAll({ from: new Date(before) }).toArray()).toHaveLength(1);

  const restore = [
    'backup',
    'restore',
    '--from',
    at('archive'),
    '--into',
    at('restored'),
    '--to-time',
    '2020-01-10 12:00Z',
  ];
  // The archive follows the store with a delay.
  await expect.poll(() => runInProcess(restore)).toMatchObject({ code: 0 });
  const restored = await startServerProcess({ dataDirectory: at('restored'), flags: ['--authentication'] });
  onTestFinished(() => restored.kill('SIGKILL'));
  using reader = new GraveyarClient(restored.address, { credentials: ADMIN });
  expect(await contentOf(reader)).toEqual(history.slice(0, 10));
});

it('finds the highest row number only after the open transactions have ended', async () => {
  const [, command = ''] = /^ +(psql .*lock table.*)$/m.exec(PAGE) ?? [];
  const writers = poolOf(postgres.address, 1);
  onTestFinished(() => writers.end());
  await pool.query('create schema switch; create table switch.events (id int); insert into switch.events values (2)');
  await writers.query('begin; insert into switch.events values (1), (3)');
  const highest = shell(command, { PGOPTIONS: '-c search_path=switch' });
  await eventually(
    'the command to wait',
    async () => (await rowsOf('select from pg_locks where not granted')).length > 0,
  );
  await writers.query('commit');
  expect(await highest).toBe('3\n');
});

it('reads every format of the page exactly, with text and binary columns too', async () => {
  const formats = Array.from(PAGE.matchAll(/^\| `(psql.*?)` *\| *(?:`(.*)`)?/gm), (match) => match.slice(1));
  expect(formats).toHaveLength(5);
  for (const [command = '', more] of [...formats, ['psql -X --csv -c "table events order by id"']]) {
    const file = await shell(command);
    const imported = async (...columns: string[]): Promise<GraveyarClient> => {
      const target = await serviceOfTest();
      const flags = ['stream=stream_id', 'type=event_type', 'createdAt=created_at', ...columns].map(
        (one) => `--column=${one}`,
      );
      flags.push('--ignore-other-columns', '--keep-times', '--time-zone=UTC', ...(more?.split(' ') ?? []));
      const { code, stderr } = await importInto(target, file, ...flags);
      expect(code, `${command}: ${stderr}`).toBe(0);
      return target.client();
    };
    expect(await contentOf(await imported('data=payload'))).toEqual(history);
    const events = await (await imported('dataText=remark', 'metadataHex=bytes')).readAll().toArray();
    const expected = await rowsOf('select remark, bytes from events order by id');
    expect(events.map((event) => [event.text(), Buffer.from(event.metadata)])).toEqual(expected);
    if (more !== undefined) {
      const flags = ['--column=stream=stream_id', '--column=type=event_type', '--ignore-other-columns'];
      expect((await importInto(await serviceOfTest(), file, ...flags)).stderr).toContain(more);
    }
  }
});
