// Imports and exports between this release and 0.7.0.
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import { importInto } from '../support/client/import-into.ts';
import { eventually } from '../support/eventually.ts';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import { MAIN, runGraveyar } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { whileServing } from '../support/releases/run-release.ts';
import { forkedService } from '../support/store/forked-service.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const RELEASE = 'f37e2640';
const ERASED = '{"stream":"s","type":"t","data":1}\n{"stream":"s","type":"t","erased":true}\n';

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

it('erases imported events afterwards on a server of 0.7.0, and names their stream', async () => {
  await whileServing(RELEASE, { dataDirectory: await newDirectory() }, async (server) => {
    const { code, stderr } = await importInto(server, ERASED);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/erased events as ordinary ones.*"s"/)]);
    expect(await clientOf(server).readStream('s').toArray()).toMatchObject([{ erased: false }, { erased: true }]);
  });
});

it('replicates an event that arrives erased to members of 0.7.0', async () => {
  const directory = await temporaryDirectory();
  // Only the test may change the leader, also on a busy machine.
  const environment = { GRAVEYAR_ELECTION_TIMEOUT: '3s' };
  const cluster = await startCluster(directory.path, 3, { main: checkOutRelease(RELEASE).main, environment });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const old = await cluster.leader();
  const upgraded = nth(
    cluster.nodes.filter((node) => node !== old),
    0,
  );
  await upgraded.stop();
  upgraded.main = MAIN;
  await upgraded.start();
  await clientOf(upgraded).append('other', [{ type: 't' }]);
  await clientOf(old).cluster.transferLeadership((await clientOf(upgraded).cluster.status()).memberId);
  await eventually('the new leader', async () => (await cluster.leader()) === upgraded);
  expect(await importInto(upgraded, ERASED)).toMatchObject({ code: 0, stderr: '' });
  expect(await clientOf(old).readStream('s').toArray()).toMatchObject([{ erased: false }, { erased: true }]);
  await old.stop();
  const checked = await runGraveyar(['check', old.dataDirectory], { main: old.main });
  expect(checked).toMatchObject({ code: 0 });
});

it('sets an ACL first on a server of 0.7.0, or names its stream if the times are kept', async () => {
  const linesOf = (stream: string): string =>
    [{ streamMetadata: { acl: { read: [] } } }, { type: 't', createdAt: '2020-01-01T00:00:00Z' }]
      .map((line) => JSON.stringify({ stream, ...line }))
      .join('\n');
  await whileServing(RELEASE, { dataDirectory: await newDirectory() }, async (server) => {
    for (const flags of [['--dry-run'], []]) {
      const { code, stderr } = await importInto(server, linesOf('old'), '--keep-times', ...flags);
      expect([code, stderr]).toEqual([0, expect.stringMatching(/before .* ACL.*"old"/)]);
    }
    expect((await importInto(server, linesOf('new'))).stderr).not.toContain('ACL');
    expect(await clientOf(server).streamMetadata('new')).toMatchObject({
      revision: 1,
      metadata: { acl: { read: [] } },
    });
  });
});

it('resumes an export of 0.7.0, which can resume it again, unless a restore has lost its events', async () => {
  const [source, file] = [await forkedService(), `${await newDirectory()}/events`];
  const resume = async (main: string, { address }: { readonly address: string } = source): Promise<number | null> =>
    (await runGraveyar(['export', file, '--resume', '--address', address], { main })).code;
  const old = checkOutRelease(RELEASE).main;
  const append = () => source.client().append('s', [{ type: 't' }]);
  for (let i = 0; i < 3; i++) await append();
  expect(await resume(old)).toBe(0);
  expect(await resume(MAIN, await forkedService(source, 1))).toBe(9);
  for (const main of [MAIN, old]) {
    await append();
    expect(await resume(main)).toBe(0);
  }
  expect(readFileSync(file, 'utf8')).toBe((await runGraveyar(['export', '-', '--address', source.address])).stdout);
});
