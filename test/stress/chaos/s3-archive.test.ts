// A server that archives into a real S3 server: with wrong settings, and through an outage.
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ArchiveState } from '../../../src/client/index.ts';
import { startFaultProxy } from '../../support/backup/fault-proxy.ts';
import { S3_ENVIRONMENT, startS3 } from '../../support/backup/s3-server.ts';
import type { S3Server } from '../../support/backup/s3-server.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { cleanEnvironment, startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const EVENTS = [{ type: 't', data: { n: 1 } }];
let s3: S3Server;

beforeAll(async () => {
  s3 = await startS3();
});
afterAll(() => s3.stop());

interface Scene {
  readonly server: ServerProcess;
  readonly client: GraveyarClient;
  readonly archive: () => Promise<ArchiveState | null | undefined>;
}

async function serve(target: string, variables: Readonly<Record<string, string>> = {}): Promise<Scene> {
  const { path, remove } = await temporaryDirectory();
  const spawn = { env: cleanEnvironment({ ...S3_ENVIRONMENT, ...variables }) };
  const dataDirectory = join(path, 'data');
  // A new store would wait until its target answers.
  await (await startServerProcess({ dataDirectory, flags: [] })).stop();
  const server = await startServerProcess({ dataDirectory, flags: ['--archive-to', target], spawn });
  const client = new GraveyarClient(server.address);
  onTestFinished(async () => {
    client.close();
    await server.stop();
    await remove();
  });
  return { server, client, archive: async () => (await client.cluster.status()).archive };
}

it.for([
  { what: 'wrong credentials', bucket: 'backups', variables: { AWS_SECRET_ACCESS_KEY: 'wrong' }, text: /credentials/ },
  { what: 'a missing bucket', bucket: 'missing', variables: {}, text: /bucket/ },
])('reports $what in status and log, and takes appends', async ({ bucket, variables, text }) => {
  const { server, client, archive } = await serve(`s3://${bucket}/shop?endpoint=${s3.endpoint}`, variables);
  await client.append('s', EVENTS);
  await expect.poll(async () => (await archive())?.error ?? '').toMatch(text);
  expect(server.log.some(({ level, reason }) => level === 'error' && text.test(String(reason)))).toBe(true);
});

it('archives a stream that is deleted during an outage', async () => {
  const proxy = await startFaultProxy(s3.endpoint);
  onTestFinished(() => proxy.stop());
  const target = s3.newTarget(proxy.endpoint);
  const { client, archive } = await serve(target);
  await expect.poll(async () => (await archive())?.restorable ?? null).not.toBeNull();
  proxy.fault = () => 'refuse';
  await client.append('s', EVENTS);
  const [event] = await client.readStream('s').toArray();
  await client.deleteStream('s');
  await expect.poll(async () => (await archive())?.error ?? '').toContain('cannot archive');
  proxy.fault = () => null;
  await expect.poll(archive).toMatchObject({ error: null, oldestUnarchivedMillis: 0, lost: [] });
  const at = new Date(Math.floor((event?.createdAt ?? 0) / 1000)).toISOString();
  const extracted = await runInProcess(['backup', 'extract', 's', '--from', target, '--at', at], [], S3_ENVIRONMENT);
  expect(extracted.stdout, extracted.stderr).toContain('{"n":1}');
});
