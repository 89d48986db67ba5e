// This release continues the imports and exports of earlier ones, and serves the command of 0.8.0.
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { importInto } from '../../support/client/import-into.ts';
import { eventId } from '../../support/events.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { moving } from '../../support/kurrent/moving.ts';
import { MAIN, runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { whileServing } from '../../support/releases/run-release.ts';
import { forkedService } from '../../support/store/forked-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Has an ACL, a time, a skipped revision and an erased event, which old servers did not keep. */
const FILE = [
  { streamMetadata: { acl: { read: [] } } },
  { type: 't', revision: 5, createdAt: '2020-01-01T00:00:00Z', data: 1 },
  { type: 't', revision: 6, createdAt: '2020-01-01T00:00:00Z', erased: true },
]
  .map((line) => `${JSON.stringify({ stream: 's', ...line })}\n`)
  .join('');
const FLAGS = ['--keep-times', '--keep-revisions'];
const STORED = [5, 6].map((revision) => ({ revision, createdAt: Date.UTC(2020, 0) * 1000, erased: revision === 6 }));

async function newDirectory(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  return path;
}

function clientOf({ address }: { readonly address: string }): GraveyarClient {
  const client = new GraveyarClient(address, { discover: false });
  onTestFinished(() => client.close());
  return client;
}

it('stores the import of the command of 0.8.0', async () => {
  const target = await serviceOfTest();
  const { main } = checkOutRelease(LAST_RELEASE);
  const imported = await runGraveyar(['import', '-', '--address', target.address, ...FLAGS], { main, input: FILE });
  expect(imported).toMatchObject({ code: 0, stderr: '' });
  expect(await target.client().readStream('s').toArray()).toMatchObject(STORED);
});

it('reports an erased event that an old import has left unflagged, which 0.8.0 mends', async () => {
  const target = await serviceOfTest();
  const line = JSON.stringify({ stream: 's', type: 't', id: eventId(1), erased: true });
  // Release 0.7.0 erases such events after its last line, which it does not reach here.
  const run = (release: ReleaseName, input: string) =>
    runGraveyar(['import', '-', '--address', target.address], { main: checkOutRelease(release).main, input });
  const flags = () => Array.fromAsync(target.client().readStream('s'), ({ erased }) => erased);
  expect(await run('f37e2640', `${line}\ninvalid\n`)).toMatchObject({ code: 1 });
  expect(await flags()).toEqual([false]);
  const { code, stderr } = await importInto(target, line);
  expect([code, stderr]).toEqual([0, expect.stringContaining('erased in the file, but not in this store')]);
  expect(await run(LAST_RELEASE, line)).toMatchObject({ code: 0 });
  expect(await flags()).toEqual([true]);
});

it('imports into a server of 0.8.0', async () => {
  await whileServing(LAST_RELEASE, { dataDirectory: await newDirectory() }, async (server) => {
    expect(await importInto(server, FILE, ...FLAGS)).toMatchObject({ code: 0, stderr: '' });
    expect(await clientOf(server).readStream('s').toArray()).toMatchObject(STORED);
  });
});

it.each(['24eac4b2', 'f37e2640'] as const)('refuses to import into a server of %s', async (release) => {
  await whileServing(release, { dataDirectory: await newDirectory() }, async (server) => {
    const { client, run } = await moving({ address: server.address, client: () => clientOf(server) });
    const results = [await importInto(server, FILE), await importInto(server, FILE, '--rebuild'), await run()];
    for (const { code, stderr } of results)
      expect([code, stderr]).toEqual([9, expect.stringContaining('needs a server of 0.8.0')]);
    expect(await client.readAll({ includeSystem: true }).toArray()).toEqual([]);
  });
});

it.each(['f37e2640', LAST_RELEASE] as const)(
  'resumes an export of %s, unless a restore has lost its events',
  async (release) => {
    const [source, file] = [await forkedService(), `${await newDirectory()}/events`];
    const resume = async (main: string, { address }: { readonly address: string } = source): Promise<number | null> =>
      (await runGraveyar(['export', file, '--resume', '--address', address], { main })).code;
    const append = () => source.client().append('s', [{ type: 't' }]);
    for (let i = 0; i < 3; i++) await append();
    expect(await resume(checkOutRelease(release).main)).toBe(0);
    expect(await resume(MAIN, await forkedService(source, 1))).toBe(9);
    await append();
    expect(await resume(MAIN)).toBe(0);
    expect(readFileSync(file, 'utf8')).toBe((await runGraveyar(['export', '-', '--address', source.address])).stdout);
  },
);
