// Erased fields leave every copy and stay erased: files, archives, jobs, restores, undos, exports.
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { ERASED_REASON } from '../../../src/domain/removal/erased-part.ts';
import { INLINE_PAGE_BYTES } from '../../../src/storage/record/page.ts';
import { exported, filesIn, newFolder, rowsIn, rowsOf } from '../cli/import-export/parquet/exports.ts';
import { startLocal } from '../../support/cluster/local-servers.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { undoScene } from '../../support/restore/undo-scene.ts';

const [ann, ben] = [randomBytes(12).toString('hex'), randomBytes(12).toString('hex')];
const NAME = { reason: 'asked', fields: { data: ['name'], tags: ['name:'] } };
const invoice = (who: string, name: string) => ({
  type: 'issued',
  data: Buffer.from(`{"who":"${who}","name":"${name}","cents":9007199254740993}`),
  contentType: 'application/json',
  tags: [`who:${who}`, `name:${name}`],
});
const INVOICES = [invoice('ann', ann), invoice('ben', ben)];
const ERASED = ['{"who":"ann","name":null,"cents":9007199254740993}', ['who:ann'], { metadata: [], ...NAME.fields }];
const INTACT = [INVOICES[1]?.data.toString(), INVOICES[1]?.tags, undefined];
const contentOf = (client: GraveyarClient, stream = 'invoices') =>
  Array.fromAsync(client.readStream(stream), (one) => [one.text(), one.tags, one.erasedFields]);

it('leave the files, the archive, a parked reason and a projection, also of removed events', async () => {
  const server = await startLocal({}, (own) => ({ archiveTo: join(own.directory, 'archive') }));
  const client = server.client();
  const placesOf = (text: string) =>
    new Set(findMarkers(server.directory, [text]).map(({ file }) => file.split('/')[0]));
  for (const key of ['name', 'who']) await client.indexes.create(key, { data: key });
  const script = "fromCategory('order').foreachStream().when({ issued(s, e) { s[e.data.who] = e.data.name } })";
  await client.serverProjections.create('names', script);
  for (const stream of ['invoices', 'order-1', 'cart']) await client.append(stream, INVOICES);
  await client.deleteStream('cart');
  await client.groups.ensure('mail', { stream: 'invoices', settings: { retriesMax: 0 } });
  const worker = client.consume('mail', (event) => Promise.reject(new Error(event.text())));
  const reasons = () => Array.fromAsync(client.groups.parked('mail'), ({ reason }) => reason);
  await expect.poll(reasons).toContainEqual(expect.stringContaining(ann));
  await worker.stop();
  await client.serverProjections.state('names', { partition: 'order-1', atLeast: 'end' });
  await expect.poll(() => placesOf(ann)).toEqual(new Set(['archive', 'data']));

  await client.eraseMatching({ tag: 'who:ann' }, { ...NAME, wait: true });
  expect([placesOf(ann), placesOf(ben).size]).toEqual([new Set(), 2]);
  expect([await contentOf(client), (await reasons())[0]]).toEqual([[ERASED, INTACT], ERASED_REASON]);
  const state = async () => (await client.serverProjections.state('names', { partition: 'order-1' })).state;
  await expect.poll(state).toEqual({ ann: null, ben });
  const byIndex = client.readAll({
    filter: { kind: 'query', query: { items: [{ data: { key: 'who', value: 'ann' } }] } },
  });
  expect(await byIndex.toArray()).toHaveLength(2);
});

it('may make a page or a record outgrow its place, and stay pending over a restart', async () => {
  const server = await startLocal({});
  const client = server.client();
  const ones = (bytes: number) => ({
    type: 't',
    data: Array.from({ length: Math.floor(bytes / 8) }, () => ({ n: 1 })),
  });
  const streams = ['a', 'b', 'c', 'd'];
  await client.transaction(streams.map((streamId) => ({ streamId, events: [ones(800)] })));
  for (const bytes of [INLINE_PAGE_BYTES - 400, 2 * INLINE_PAGE_BYTES]) await client.append('a', [ones(bytes)]);
  let position = 0;
  for (const stream of streams)
    position = await client.eraseEvents(stream, 'all', { ...NAME, fields: { data: ['n'] } });
  const sound = async (): Promise<void> => {
    await server.stop();
    expect(await runInProcess(['check', join(server.directory, 'data')])).toMatchObject({ code: 0 });
    await server.start();
    const texts = await Array.fromAsync(client.readAll(), (one) => /^\[(\{"n":null\},?)+\]$/.test(one.text()));
    expect(texts).toEqual(Array.from({ length: 6 }, () => true));
  };
  await sound();
  await client.untilErased(position);
  await sound();
});

it('stay erased in a restore to an earlier moment, and in each undo', async () => {
  const { client, server, archive, run, mark, end, undo, extract, rebuild } = await undoScene();
  await client.append('invoices', INVOICES);
  const before = await mark();
  await client.deleteStream('invoices');
  expect(await undo()).toMatchObject({ code: 0 });
  // Only the copy is named. Its original is in the archive, under another revision.
  await client.eraseEvents('invoices', [2], NAME);
  expect(await end()).toBeGreaterThan(before);
  await client.deleteStream('invoices');
  expect(await undo()).toMatchObject({ code: 0, stderr: expect.stringContaining('only the fields') as string });
  expect([await contentOf(client), findMarkers(archive, [ann])]).toEqual([[ERASED, INTACT], []]);

  const dataDirectory = join(server.directory, 'restored');
  const words = ['backup', 'restore', '--from', archive, '--into', dataDirectory, '--to-position', `${before}`];
  expect(await run(words)).toMatchObject({ code: 0 });
  expect(await contentOf((await startLocal({ dataDirectory })).client())).toEqual([ERASED, INTACT]);

  await client.deleteStream('invoices');
  const { stdout: outdated } = await extract();
  await client.eraseMatching({ tag: 'who:ben' }, NAME);
  expect((await rebuild(outdated)).stderr).toContain('has an erasure that is newer than the extract');
  expect(await undo()).toMatchObject({ code: 0 });
  expect(JSON.stringify(await contentOf(client))).not.toContain(ben);
});

it('leave resumed exports and Parquet, and survive an import', async () => {
  const [server, target] = [await startLocal({}), await startLocal({})];
  const client = server.client();
  const at = ['--address', server.address];
  const [file, original, fresh] = ['file', 'original', 'fresh'].map((name) => join(server.directory, `${name}.ndjson`));
  const run = async (...words: (string | undefined)[]) => {
    const { code, stdout, stderr } = await runInProcess(words.map(String));
    expect(code, stderr).toBe(0);
    return stdout + stderr;
  };
  await client.append('invoices', INVOICES);
  const folder = await newFolder();
  await exported(folder, at);
  await run('export', file, ...at);
  writeFileSync(String(original), readFileSync(String(file)));
  await client.eraseMatching({ tag: 'who:ann' }, NAME);

  await run('export', file, '--resume', ...at);
  await run('export', fresh, ...at);
  expect(readFileSync(String(file), 'utf8')).toBe(readFileSync(String(fresh), 'utf8'));
  expect(await exported(folder, at)).toContain('1 event erased');
  expect([await rowsIn(folder), filesIn(folder).length]).toEqual([await rowsOf(client), 1]);
  await client.eraseMatching({ tag: 'who:ann' }, NAME);
  expect(await exported(folder, at)).not.toContain('rewrote');

  await run('import', original, ...at);
  expect(await run('import', original, '--verify', ...at)).toMatch(/1 event +erased/);
  for (const _ of [1, 2]) await run('import', file, '--address', target.address);
  for (const one of [client, target.client()]) expect(await contentOf(one)).toEqual([ERASED, INTACT]);
});
