// Release 5c81a1b let applications use any name that begins with `$`. Their events stay theirs.
import { cp, readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { copyStore } from '../../../src/tools/copy/copy-store.ts';
import { openCqlTarget } from '../../../src/tools/copy/cql-target.ts';
import { openDirectorySource } from '../../../src/tools/copy/directory-source.ts';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { plain, sdkOf, take, whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PASSWORD = 'correct horse';
const ADMIN = { credentials: { username: 'admin', password: PASSWORD } };
const WRITTEN: readonly (readonly [string, NewEvent])[] = [
  ['orders', { type: 'placed' }],
  ['orders', { type: 'paid' }],
  ['$cash', { type: 'paid' }],
  ['$users', { type: '$user', data: { name: 'mallory', roles: ['admin'] } }],
  ['$roles', { type: '$role', data: { name: 'cook', grants: [] } }],
  ['$groups', { type: 'created', data: { name: 'choir', source: { kind: 'stream', streamId: 'orders' } } }],
  ['$erasures', { type: 'requested', data: { streamId: 'orders', ranges: [[0, 1]], reason: 'r' } }],
  ['$$orders', { type: 'noted' }],
  ['$$orders', { type: '$metadata', data: { $maxCount: 1, $acl: { $r: [] } } }],
];
const NAMES = [...new Set(WRITTEN.map(([name]) => name))].sort();
const RESERVED = NAMES.filter((name) => name !== 'orders' && name !== '$cash');

const directory = await temporaryDirectory();
const at = (name: string): string => `${directory.path}/${name}`;
const secured = ['--authentication', '--admin-password-file', at('password')];
let written: unknown[];

beforeAll(async () => {
  await writeFile(at('password'), PASSWORD);
  const { GraveyarClient: OldClient } = await sdkOf('5c81a1b');
  written = await whileServing('5c81a1b', { dataDirectory: at('old') }, async ({ address }) => {
    using client = new OldClient(address);
    for (const [stream, event] of WRITTEN) await client.append(stream, [event]);
    return await plain(client.readAll());
  });
});
afterAll(() => directory.remove());

async function expectWhole({ address, log }: ServerProcess, options = {}): Promise<void> {
  using client = new GraveyarClient(address, { ...options, discover: false });
  expect(await plain(client.readAll())).toEqual(written);
  expect(await plain(client.readAll({ direction: 'backwards' }))).toEqual(written.toReversed());
  expect((await take(client.subscribe({}), WRITTEN.length)).map(({ streamId }) => streamId)).toEqual(
    WRITTEN.map(([name]) => name),
  );
  const listed = await Array.fromAsync(client.listStreams({ pageSize: 2 }));
  expect(listed.map(({ streamId }) => streamId)).toEqual(NAMES);
  expect(await plain(client.readStream('$$orders', { limit: 2 }))).toEqual(written.slice(-2));
  expect((await plain(client.readStream('$$orders', { direction: 'backwards' }))).at(-1)).toEqual(written.at(-2));
  expect(log.filter(({ level }) => level === 'error')).toEqual([]);
}

it('are read whole after the upgrade, named in the log, and not taken for state of the store', async () => {
  await cp(at('old'), at('direct'), { recursive: true });
  const [port = '', peerPort = '', otherPort = '', otherPeerPort = ''] = (await freePorts(4)).map(String);
  const flags = [...secured, '--name', 'a', '--port', port, '--peer-port', peerPort];
  await whileServing(null, { dataDirectory: at('direct'), flags }, async (server) => {
    await expect.poll(() => server.log.map(({ message }) => message)).toContain('created the first administrator');
    await expect
      .poll(() => server.log.find((line) => 'streams' in line))
      .toMatchObject({ level: 'warn', streams: RESERVED });
    using client = new GraveyarClient(server.address, ADMIN);
    expect((await client.access.users()).map(({ name }) => name)).toEqual(['admin']);
    expect((await client.access.roles()).map(({ name }) => name)).not.toContain('cook');
    expect(await Array.fromAsync(client.groups.list())).toEqual([]);
    expect(JSON.stringify(await client.streamMetadata('orders'))).not.toMatch(/"maxCount":1|"read":\[/);
    await expect(client.append('$users', [{ type: 'x' }])).rejects.toThrow('reserved for system streams');

    // The store's own events now follow the application's, in the same streams.
    await client.groups.create('choir', { stream: 'orders' });
    await client.setStreamMetadata('orders', { maxCount: 10 });
    await client.setStreamMetadata('orders', { maxCount: 20 });
    await client.access.setRole('till', [{ actions: ['read'], streams: '$*' }]);
    await client.access.setUser('till', { roles: ['till'], password: PASSWORD });
    await expectWhole(server, ADMIN);
    using till = new GraveyarClient(server.address, { credentials: { username: 'till', password: PASSWORD } });
    const visible = await till.readAll({ includeSystem: true }).toArray();
    expect(visible.map(({ streamId }) => streamId)).toEqual(['$cash']);

    await writeFile(at('token'), (await client.cluster.invite()).token);
    const join = ['--join', `127.0.0.1:${peerPort}`, '--join-token-file', at('token')];
    const other = ['--authentication', '--name', 'b', '--port', otherPort, '--peer-port', otherPeerPort, ...join];
    await whileServing(null, { dataDirectory: at('joined'), flags: other }, (joined) => expectWhole(joined, ADMIN));
  });
  expect(await runGraveyar(['check', at('direct')])).toMatchObject({ code: 0 });
});

it('are read and listed after a copy to a CQL database', async () => {
  await cp(at('old'), at('source'), { recursive: true });
  await whileServing(null, { dataDirectory: at('source') }, () => Promise.resolve());
  const [tables, clock, { signal }] = [memoryTables(), new ManualClock(), new AbortController()];
  const parts = { ask: (ask) => ask(), retries: { clock, random: () => 0 } } satisfies Parameters<
    typeof openCqlTarget
  >[1];
  const options = { partial: false, keepsIdentity: true, events: null, signal, onProgress: () => undefined };
  const source = await openDirectorySource(at('source'));
  await copyStore(source, (purpose) => openCqlTarget(tables, parts, purpose), options).finally(() => source.close());
  const { store } = await openCqlStore(tables, { node: { id: 1, name: 'node-1', endpoint: '' }, clock });
  onTestFinished(() => store.close());
  await store.grant(signal);
  const appends = (await Array.fromAsync(store.readAll(0, 'forwards'))).flat();
  expect(appends.map(({ streamId, isSystem }) => [streamId, isSystem])).toEqual(WRITTEN.map(([name]) => [name, false]));
  expect((await store.listStreams('', null, 100)).map(({ streamId }) => streamId)).toEqual(NAMES);
  expect(await store.metadata('orders')).toBeNull();
});

describe('after release 0e67bb42 and a copy', () => {
  it('are exported; those with free names are imported, appended to and limited', async () => {
    await cp(at('old'), at('between'), { recursive: true });
    await whileServing('0e67bb42', { dataDirectory: at('between') }, async ({ address }) => {
      using client = new GraveyarClient(address);
      await client.groups.create('mailer', { stream: 'orders' });
    });
    expect(await runGraveyar(['copy', '--from', at('between'), '--to', at('copy')])).toMatchObject({ code: 0 });
    const exported = await whileServing(null, { dataDirectory: at('copy') }, async (server) => {
      await expectWhole(server);
      using client = new GraveyarClient(server.address);
      const command = ['export', at('events'), '--address', server.address];
      expect((await runGraveyar(command)).stderr).toMatch(/rename them .* "\$users"/);
      await client.append('$cash', [{ type: 'counted' }], { expectedVersion: 0 });
      expect(await runGraveyar([...command, '--resume'])).toMatchObject({ code: 0 });
      return (await readFile(at('events'), 'utf8')).trim().split('\n');
    });
    const nameOf = (line: string): string => (JSON.parse(line) as { stream: string }).stream;
    expect(exported.map(nameOf)).toEqual([...WRITTEN.map(([name]) => name), '$cash']);

    const input = exported.filter((line) => !RESERVED.includes(nameOf(line))).join('\n');
    const typesOfCash = async ({ address }: ServerProcess): Promise<string[]> => {
      using client = new GraveyarClient(address);
      const events = await client.readAll({ filter: { kind: 'stream-prefix', prefix: '$' } }).toArray();
      return events.map(({ type }) => type);
    };
    await whileServing(null, { dataDirectory: at('imported') }, async (server) => {
      expect(await runGraveyar(['import', '-', '--address', server.address], { input })).toMatchObject({ code: 0 });
      expect(await typesOfCash(server)).toEqual(['paid', 'counted']);
      using client = new GraveyarClient(server.address);
      await client.setStreamMetadata('$cash', { maxCount: 1 });
    });
    expect(await whileServing(null, { dataDirectory: at('imported') }, typesOfCash)).toEqual(['counted']);
  });
});
