// DuckDB, pyarrow and polars read the Parquet exports of a real server and of its archive.
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import type { GraveyarClient } from '../../../../../src/client/index.ts';
import { MiB } from '../../../../../src/lib/sizes.ts';
import { codeBlocks } from '../../../docs/markdown.ts';
import { withServer } from '../../../../support/client/lived-store.ts';
import { eventually } from '../../../../support/eventually.ts';
import { serviceOfTest } from '../../../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../../../support/processes/in-process.ts';
import { parquetReaders } from '../../../../tooling/parquet-readers.ts';
import { ROOT } from '../../../../tooling/source-tree.ts';
import { exported, newFolder, rowsIn, rowsOf, WHY } from './exports.ts';

const env = { ...process.env, PYTHONPATH: await parquetReaders() };
const JSON_TEXTS = [
  '{"id":9007199254740993,"price":1.10}',
  ' {"a":1,\r\n"a":"é😀"}\n',
  '[1e999,-0,123456789012345678901234567890]',
  String.raw`"\ud83d\uDE00 \\ud800 \u0000"`,
  'null',
  '['.repeat(30_000) + ']'.repeat(30_000),
];
const OTHER_TEXTS = ['', ' ', '{"a":', '{} x', '\uFEFF{}', '"\0"', '"\\ud800"', '"\\uDC00"', '"\\ud800\\u0041"'];
const PAYLOADS = [...[...JSON_TEXTS, ...OTHER_TEXTS].map((text) => Buffer.from(text)), Buffer.of(0x22, 0xff, 0x22)];

/** Compares the rows of both readers with the store, and returns the answers to the queries. */
async function compare(cwd: string, client: GraveyarClient, ...queries: string[]): Promise<unknown> {
  const args = [`${import.meta.dirname}/read-folder.py`, ...queries];
  const { stdout } = await promisify(execFile)('python3', args, { cwd, env, maxBuffer: 64 * MiB });
  const { answers, ...rows } = JSON.parse(stdout) as Record<string, unknown>;
  const stored = await rowsOf(client);
  expect(rows).toEqual({ duckdb: stored, pyarrow: stored });
  return answers;
}

it('gives both readers the events of the store, from the server and its archive in turn', async () => {
  const cwd = await newFolder();
  const folder = `${cwd}/events`;
  await writeFile(`${cwd}/key`, 'ab'.repeat(32));
  await withServer(`${cwd}/data`, [], async (client, { address }) => {
    const live = ['--address', address];
    const target = [`${cwd}/archive`, '--key-file', `${cwd}/key`];
    const archive = ['--archive', ...target];
    const backUp = async (): Promise<void> => {
      expect(await runInProcess(['backup', 'create', '--to', ...target, ...live])).toMatchObject({ code: 0 });
    };
    await exported(folder, live);
    await compare(cwd, client);

    const some = (length: number) =>
      Array.from({ length }, (_, n) => ({ type: `t${n % 2}`, data: { n }, tags: ['x', '😀'].slice(n % 3) }));
    await client.append('aged', some(3));
    await client.append(
      '\uFEFFodd "😀"',
      PAYLOADS.map((data) => ({ type: 'odd', data, metadata: data, contentType: 'application/json' })),
    );
    // These tags fill more than one page of their column.
    const tags = Array.from({ length: 12 }, (_, n) => `${n}`.padEnd(256, '.'));
    await client.append(
      'many',
      some(1000).map((event, n) => ({ ...event, tags: tags.slice(n % 13) })),
    );
    for (const stream of ['erased', 'deleted', 'tombstoned', 'truncated', 'capped'])
      await client.append(stream, some(3));
    await backUp();
    await client.setStreamMetadata('aged', { maxAgeSeconds: 1 });
    await eventually('the events to expire', async () => (await client.readStream('aged').toArray()).length === 0);
    await client.setStreamMetadata('capped', { maxCount: 1 });
    await exported(folder, live);
    expect(await exported(folder, archive, 9)).toContain('wait for the next backup');

    await client.eraseEvents('erased', [1], WHY);
    await client.deleteStream('deleted');
    await client.append('deleted', some(2));
    await client.eraseStream('tombstoned', { ...WHY, tombstone: true });
    await client.setStreamMetadata('truncated', { truncateBefore: 2 });
    await backUp();
    expect(await exported(folder, archive)).toMatch(/4 events erased, 5 deleted\nexported 2 events/);
    await exported(folder, ['--archive', `${cwd}/archive`], 12);
    for (const flags of [
      [],
      ['--tag', 'x', '--from', '30'],
      ['--stream-prefix', 't', '--stream-prefix', 'e'],
      ['--type', 'odd', '--text', 'PRICE', '--metadata', 'id=9007199254740993', '--since', '2020-01-01'],
      ['--stream-prefix', 't', '--stream-prefix', 'e', '--stream-regex', 'ed$'],
    ]) {
      const [fromArchive, fromStore] = [await newFolder(), await newFolder()];
      await exported(fromArchive, [...archive, ...flags]);
      expect(await exported(fromStore, [...live, ...flags])).not.toContain('exported 0');
      expect(await rowsIn(fromArchive)).toEqual(await rowsIn(fromStore));
    }

    await client.append('large', [{ type: 'large', data: 'x'.repeat(16 * MiB - 100) }]);
    await exported(folder, live);
    await writeFile(`${folder}/.events.tmp`, 'PAR1');
    const answers = await compare(
      cwd,
      client,
      `SELECT max(data->>'id') a, max(metadata->>'id') b, count(metadata) c FROM 'events/*.parquet'`,
      `SELECT DISTINCT path_in_schema FROM parquet_metadata('events/*.parquet') WHERE stats_max_value NOTNULL ORDER BY 1`,
      `SELECT count(*) n FROM 'events/*.parquet' WHERE position BETWEEN 100 AND 199 AND created_at > '2020-01-01'`,
      `SELECT DISTINCT typeof(data) a, typeof(metadata) b FROM 'events/*.parquet'`,
    );
    expect(answers).toEqual([
      [['9007199254740993', '9007199254740993', `${JSON_TEXTS.length}`]],
      [['created_at'], ['position']],
      [['100']],
      [['JSON', 'JSON']],
    ]);
  });
});

it('answers the queries of the manual', async () => {
  const [service, cwd] = [await serviceOfTest(), await newFolder()];
  const client = service.client();
  const placed = (customer: string, total: number) => ({
    type: 'OrderPlaced',
    data: { customer, total },
    tags: [`customer:${customer}`],
  });
  await client.transaction([
    { streamId: 'order-1', events: [placed('7', 0.1), { type: 'OrderShipped' }] },
    { streamId: 'order-2', events: [placed('7', 0.2)] },
    { streamId: 'order-3', events: [{ type: 'OrderPlaced', data: Buffer.from('{') }] },
  ]);
  await exported(`${cwd}/events`, ['--address', service.address]);
  const blocks = codeBlocks(await readFile(`${ROOT}/docs/applications/sql.md`, 'utf8'));
  const polars = blocks.find(({ language }) => language === 'python')?.text ?? '';
  const { stdout } = await promisify(execFile)('python3', ['-c', polars], { cwd, env });
  expect(stdout).toBe("[(None, 1), ('7', 2)]\n");
  const queries = blocks.filter(({ language }) => language === 'sql').map(({ text }) => text);
  const day = (await client.readAll().toArray())[0]?.created.toISOString().slice(0, 10);
  const time: unknown = expect.stringContaining(`${day} `);
  expect(await compare(cwd, client, ...queries)).toEqual([
    [['7', '2', '0.30']],
    [
      [time, 'order-1', 'OrderPlaced', '{"customer":"7","total":0.1}'],
      [time, 'order-2', 'OrderPlaced', '{"customer":"7","total":0.2}'],
    ],
  ]);
});
