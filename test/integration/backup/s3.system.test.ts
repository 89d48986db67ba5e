// An archive on a real S3 server.
import { PutBucketVersioningCommand, CreateBucketCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { expect, it } from 'vitest';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { dataIn, storedIn } from '../../support/backup/histories.ts';
import { S3_ENVIRONMENT, startS3 } from '../../support/backup/s3-server.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { lived, objectStoreContract, useObjectStore } from './object-store.contract.ts';

const s3 = await startS3();
const subject = await useObjectStore(s3, S3_ENVIRONMENT);
const { proxy, target, archiveAt } = subject;
objectStoreContract(subject);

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
