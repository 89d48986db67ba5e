// An archive on Microsoft's emulator. The proxy gives the answers that only Azure itself has.
import { inspect } from 'node:util';
import { ContainerSASPermissions } from '@azure/storage-blob';
import { describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { formatEventTime } from '../../../src/lib/text/event-time.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { AZURE_ENVIRONMENT, startAzurite } from '../../support/backup/azurite.ts';
import type { ScriptedAnswer } from '../../support/backup/fault-proxy.ts';
import { dataIn, storedIn } from '../../support/backup/histories.ts';
import { nth } from '../../support/nth.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { cleanEnvironment, startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { lived, objectStoreContract, useObjectStore } from './object-store.contract.ts';

const azurite = await startAzurite();
const subject = await useObjectStore(azurite, AZURE_ENVIRONMENT);
const { proxy, target, archiveAt } = subject;
objectStoreContract(subject);

async function sas(rights: string, millis = 3_600_000) {
  const options = { permissions: ContainerSASPermissions.parse(rights), expiresOn: new Date(Date.now() + millis) };
  return { AZURE_STORAGE_SAS_TOKEN: new URL(await azurite.container.generateSasUrl(options)).search };
}

const page = (blobs: string, marker = ''): ScriptedAnswer => [
  200,
  `<EnumerationResults><Blobs>${blobs}</Blobs><NextMarker>${marker}</NextMarker></EnumerationResults>`,
];

it('takes the events of a server, and restores a point in time without what was erased later', async () => {
  const [url, { path, remove }] = [azurite.newTarget(), await temporaryDirectory()];
  onTestFinished(remove);
  const serve = async (name: string, env: Record<string, string>) => {
    const options = { flags: ['--archive-to', url], spawn: { env: cleanEnvironment(env) } };
    const server = await startServerProcess({ dataDirectory: `${path}/${name}`, ...options });
    onTestFinished(async () => {
      await server.stop();
    });
    return server.address;
  };
  const address = await serve('first', AZURE_ENVIRONMENT);
  using client = new GraveyarClient(address);
  for (const name of ['ann', 'bob']) await client.append(name, [{ type: 'joined', data: { name } }]);
  const { createdAt } = nth(await client.readStream('bob').toArray(), 0);
  const time = formatEventTime(createdAt);
  // A deletion in the same millisecond would belong to that point in time.
  await expect.poll(() => Date.now() * 1000).toBeGreaterThan(createdAt);
  await client.deleteStream('bob');
  const run = (...args: string[]) => runInProcess(args, [], AZURE_ENVIRONMENT);
  const erased = await run(
    'erase',
    '--stream-prefix',
    'ann',
    '--reason',
    'request',
    '--yes',
    '--wait',
    '--address',
    address,
  );
  const restore = await run('backup', 'restore', '--from', url, '--into', `${path}/second`, '--to-time', time);
  expect([erased, restore], erased.stderr + restore.stderr).toMatchObject([{ code: 0 }, { code: 0 }]);

  using restored = new GraveyarClient(await serve('second', {}));
  const events = await Promise.all(['ann', 'bob'].map((name) => restored.readStream(name).toArray()));
  expect(events.flat().map(({ data }) => Buffer.from(data).toString())).toEqual(['', '{"name":"bob"}']);
  await expect.poll(async () => (await restored.cluster.status()).archive?.error).toContain('no credentials for Azure');
});

describe('a listing', () => {
  it('goes on after empty and full pages', async () => {
    const opened = await target(azurite.newTarget(proxy.endpoint));
    for (let n = 0; n < 260; n++) await opened.write(`x/${n}`, Buffer.from('x'));
    // The emulator goes on with the first name behind the marker.
    const markers = ['!', '!!'];
    proxy.fault = () => (markers.length > 0 ? page('', markers.shift()) : null);
    expect(new Set((await opened.list('x')).files.map(({ name }) => name)).size).toBe(260);
  });

  it.each<[ScriptedAnswer]>([[page('', 'same')], [[200, '<html><p>Sign in</p></html>']]])(
    'fails if each answer is %j',
    async (answer) => {
      proxy.fault = () => answer;
      await expect((await target(azurite.newTarget(proxy.endpoint))).list('')).rejects.toThrow('may be from a proxy');
    },
  );
});

describe('an erasure', () => {
  async function warningsWith(environment: Record<string, string>): Promise<string> {
    const archive = await archiveAt(azurite.newTarget(proxy.endpoint), { environment });
    await appendRecords(archive, lived().source());
    const prefix = archive.target.url.replace('azure://shop/backups/', '');
    for await (const { name } of azurite.container.listBlobsFlat({ prefix })) {
      await azurite.container.getBlobClient(name).createSnapshot();
    }
    const { warnings } = await carryOutErasures(archive);
    expect(dataIn(await storedIn(archive))).toEqual(['a:0', 'b:1', 'a:5']);
    return warnings.join();
  }

  it('removes snapshots too, and needs only the token of a container to find no old copies', async () => {
    expect(await warningsWith(AZURE_ENVIRONMENT)).toBe('');
    expect(await warningsWith(await sas('rwdl'))).toBe('');
  });

  // The emulator keeps neither deleted blobs nor versions, and its soft delete is off.
  it.each([
    ['deleted', '<Deleted>true</Deleted>', /^soft delete/],
    ['snapshots', '<Deleted>true</Deleted><Snapshot>2026-01-01T00:00:00Z</Snapshot>', /^soft delete/],
    ['versions', '<VersionId>2026-01-01T00:00:00Z</VersionId>', /^the blobs have versions/],
    ['deleted', '<Deleted>true</Deleted><VersionId>2026-01-01T00:00:00Z</VersionId>', /soft delete.*have versions/],
  ])('warns of what a later page of a listing with %s has: %s', async (include, facts, warning) => {
    const last = page(`<Blob><Name>a</Name>${facts}<Properties/></Blob>`);
    proxy.fault = (_, path) => {
      if (!new RegExp(`include=[^&]*${include}`).test(path)) return null;
      return path.includes('marker=') ? last : page('', 'next');
    };
    expect(await warningsWith(AZURE_ENVIRONMENT)).toMatch(warning);
  });

  it('warns if it cannot look for old copies', async () => {
    const refusal: ScriptedAnswer = [400, '<Error><Message>not here</Message></Error>', 'InvalidQueryParameterValue'];
    proxy.fault = (_, path) => (path.includes('include=') ? refusal : null);
    expect(await warningsWith(AZURE_ENVIRONMENT)).toMatch(/^cannot tell .* soft delete or versioning .*not here/);
  });
});

it('takes a connection string, and no proxy that is not turned on', async () => {
  const { AZURE_STORAGE_SAS_TOKEN: token } = await sas('rwdl');
  for (const credential of [`AccountKey=${AZURE_ENVIRONMENT.AZURE_STORAGE_KEY}`, `SharedAccessSignature=${token}`]) {
    const text = `BlobEndpoint=${azurite.endpoint}/shop/;${credential};\r\n`;
    const environment = { AZURE_STORAGE_CONNECTION_STRING: text, HTTP_PROXY: proxy.endpoint };
    proxy.fault = () => 'refuse';
    expect(await (await target(azurite.newTarget(), { environment })).read('a')).toBeNull();
  }
});

it.each([
  ['check', 'backups', { AZURE_STORAGE_KEY: btoa('wrong') }],
  ['valid until', 'backups', await sas('rwdl', -1000)],
  ['may list, read, write and delete', 'backups', await sas('r')],
  ['create the container', 'missing', AZURE_ENVIRONMENT],
])('advises "%s" when it is refused, and shows no secret (%#)', async (advice, container, environment) => {
  const opened = await target(azurite.newTarget().replace('backups', container), { environment });
  for (const call of [() => opened.list(''), () => opened.remove('a')]) {
    const error = inspect(await call().catch((thrown: unknown) => thrown), { depth: 9 });
    expect(error).toContain(advice);
    expect(error).not.toMatch(/sig=|UNAVAILABLE/);
  }
});

it.each<[ScriptedAnswer, RegExp]>([
  [[409, '<Error><Message>archived</Message></Error>', 'BlobArchived'], /rehydrate/],
  [[404, '<html>No route to /a?sig=secret</html>'], /status 404 and is not Azure's/],
  [
    [
      403,
      '<Error><AuthenticationErrorDetail>Signature not valid in the specified time frame: Start</AuthenticationErrorDetail></Error>',
      'AuthenticationFailed',
    ],
    /time frame\); check AZURE_STORAGE_KEY/,
  ],
])('explains the answer %j', async (answer, message) => {
  proxy.fault = () => answer;
  await expect((await target(azurite.newTarget(proxy.endpoint))).read('a')).rejects.toThrow(message);
});
