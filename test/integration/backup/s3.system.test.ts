// An archive on a real S3 server, behind a proxy that injects faults and ignores conditions.
import { PutBucketVersioningCommand, CreateBucketCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { afterAll, afterEach, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { appendRecords } from '../../../src/transfer/backup/append-records.ts';
import type { Archive } from '../../../src/transfer/backup/archive.ts';
import { openOrCreateArchive } from '../../../src/transfer/backup/open-archive.ts';
import { readArchive } from '../../../src/transfer/backup/read-archive.ts';
import { openTarget } from '../../../src/transfer/backup/targets/open-target.ts';
import type { BackupTarget, TargetOptions } from '../../../src/transfer/backup/targets/target.ts';
import { carryOutErasures } from '../../../src/transfer/backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../../src/transfer/backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../../src/transfer/backup/maintenance/prune-archive.ts';
import { verifyArchive } from '../../../src/transfer/backup/maintenance/verify-archive.ts';
import { exported, newFolder, rowsIn } from '../../cli/import-export/parquet/exports.ts';
import { dataIn, History, itemsOf, KEY, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { S3_FAULTS, startS3Proxy } from '../../support/backup/s3-proxy.ts';
import { S3_ENVIRONMENT, startS3 } from '../../support/backup/s3-server.ts';
import { runInProcess } from '../../support/processes/in-process.ts';

const s3 = await startS3();
const proxy = await startS3Proxy(s3.endpoint);
afterEach(() => {
  proxy.fault = () => null;
});
afterAll(async () => {
  await proxy.stop();
  await s3.stop();
});

async function target(url: string, options: Partial<TargetOptions> = {}): Promise<BackupTarget> {
  const { signal } = new AbortController();
  const opened = await openTarget(url, { clock: systemClock, signal, environment: S3_ENVIRONMENT, ...options });
  onTestFinished(() => {
    opened.close();
  });
  return opened;
}

async function archiveAt(url: string, options: Partial<TargetOptions> = {}): Promise<Archive> {
  return openOrCreateArchive(await target(url, options), SHOP, KEY);
}

const lived = (): History => new History().append('a', 'b').append('c').delete('b').erase('c').append('a');

it.each(S3_FAULTS.filter((fault) => fault !== 'hang'))(
  'survives it if each request meets "%s" first',
  async (fault) => {
    const met = new Set<string>();
    proxy.fault = (method, path) => {
      if (met.delete(method + path)) return null;
      met.add(method + path);
      return fault;
    };
    const archive = await archiveAt(s3.newTarget(proxy.endpoint));
    await appendRecords(archive, lived().source(), { fileBytes: 200 });
    expect(await pruneArchive(archive, { before: 9 * SECOND })).toMatchObject({ position: 6, warnings: [] });
    expect(dataIn(await storedIn(archive))).toEqual(['a:0', 'a:5']);
    expect(await verifyArchive(archive)).toMatchObject({ events: 6, problems: [], notes: [] });
  },
);

it('gives up a request that hangs, and erases what arrives after all', async () => {
  const url = s3.newTarget();
  const history = new History().append('a').append('b');
  const [first, second] = [await archiveAt(url), await archiveAt(url.replace(s3.endpoint, proxy.endpoint))];
  const hurried = await target(url.replace(s3.endpoint, proxy.endpoint), { requestMillis: 50 });
  proxy.fault = () => 'hang';
  await expect(hurried.list('')).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringContaining('no answer in 50 ms') as string,
  });
  const held = Promise.withResolvers<'hang'>();
  proxy.fault = () => {
    proxy.fault = () => null;
    held.resolve('hang');
    return 'hang';
  };
  const late = appendRecords(second, history.source());
  await held.promise;
  await appendRecords(first, new History().append('a').append('b').erase('a').source());
  await carryOutErasures(first);
  await proxy.release();
  await late;
  expect(dataIn(await storedIn(first))).toContain('a:0');
  await carryOutErasures(first);
  expect(dataIn(await storedIn(first))).toEqual(['b:1']);
});

it('stays whole with two writers that also merge', async () => {
  const [url, history] = [s3.newTarget(proxy.endpoint), new History()];
  const writers = await Promise.all([archiveAt(url), archiveAt(url)]);
  const write = async (archive: Archive, i: number): Promise<void> => {
    for (let round = 0; round < 12; round += 1) {
      await appendRecords(archive, history.append('a').append('b').source(), { fileBytes: 150 * i });
      await mergeFiles(archive, 1000);
    }
  };
  await Promise.all(writers.map(write));
  const archive = await archiveAt(url);
  expect(dataIn(await itemsOf(readArchive(archive)))).toEqual(dataIn(history.items));
  expect((await verifyArchive(archive)).problems).toEqual([]);
});

it('loses nothing while the target is away', async () => {
  const archive = await archiveAt(s3.newTarget(proxy.endpoint));
  proxy.fault = () => 'refuse';
  await expect(appendRecords(archive, lived().source())).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  proxy.fault = () => null;
  expect(await appendRecords(archive, lived().source())).toMatchObject({ events: 6 });
});

it('is exported to Parquet, with the erasures that its files still lack', async () => {
  const [url, folder] = [s3.newTarget(), await newFolder()];
  await appendRecords(await openOrCreateArchive(await target(url), SHOP, null), lived().source());
  await exported(folder, ['--archive', url], 0, S3_ENVIRONMENT);
  const rows = (await rowsIn(folder)).map((row) => [row[0], row.includes(true)]);
  expect(rows).toEqual([
    [0, false],
    [2, true],
    [5, false],
  ]);
});

it('lists more than one page, under a prefix with any characters', async () => {
  const prefix = 'ä b+c&d';
  for (let from = 0; from < 1020; from += 20) {
    const keys = Array.from({ length: 20 }, (_, i) => `${prefix}/x/${from + i}`);
    await Promise.all(keys.map((Key) => s3.client.send(new PutObjectCommand({ Bucket: s3.bucket, Key, Body: 'x' }))));
  }
  const opened = await target(`s3://${s3.bucket}/${prefix}?endpoint=${s3.endpoint}`);
  expect(await opened.list('')).toEqual({ files: [], folders: ['x'] });
  expect(new Set((await opened.list('x')).files.map(({ name }) => Number(name))).size).toBe(1020);
});

it('warns where versioning keeps erased content', async () => {
  const Bucket = 'versioned';
  await s3.client.send(new CreateBucketCommand({ Bucket }));
  await s3.client.send(new PutBucketVersioningCommand({ Bucket, VersioningConfiguration: { Status: 'Enabled' } }));
  const archive = await archiveAt(`s3://${Bucket}?endpoint=${s3.endpoint}`);
  await appendRecords(archive, lived().source());
  expect((await carryOutErasures(archive)).warnings).toEqual([
    expect.stringContaining('has versioning or object lock'),
  ]);
  expect(dataIn(await storedIn(archive))).toEqual(['a:0', 'b:1', 'a:5']);
});

it.each([
  ['a wrong secret', 'backups', { AWS_SECRET_ACCESS_KEY: 'wrong' }, 12, 'the credentials were refused'],
  ['an unknown access key', 'backups', { AWS_ACCESS_KEY_ID: 'nobody' }, 12, 'the credentials were refused'],
  ['a missing bucket', 'no-such-bucket', {}, 2, 'the bucket no-such-bucket does not exist'],
])('explains %s, and writes nothing', async (_, bucket, variables, code, text) => {
  const methods = new Set<string>();
  proxy.fault = (method) => (methods.add(method), null);
  const [url, environment] = [`s3://${bucket}/x?endpoint=${proxy.endpoint}`, { ...S3_ENVIRONMENT, ...variables }];
  await expect(archiveAt(url, { environment })).rejects.toThrow(text);
  const listed = await runInProcess(['backup', 'list', '--from', url], [], environment);
  expect(listed).toMatchObject({ code, stderr: expect.stringContaining(text) as string });
  expect([...methods]).toEqual(['GET']);
});
