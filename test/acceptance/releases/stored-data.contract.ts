// The server of a release writes a store with every feature that it had, and ours opens it.
// Our commands restore and continue its archives.
import { randomBytes, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { Filter } from '../../../src/client/index.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, RELEASES } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { plain, sdkOf, take, whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(() => directory.remove());

const FIRST = { id: randomUUID(), type: 'placed', data: { n: 1 }, metadata: { by: 'Zoë' }, tags: ['seat:7', 'a\0b'] };
const QUERY = { items: [{ types: [], tags: ['seat:7'] }] };
const FILTERS: readonly Filter[] = [
  { kind: 'stream-prefix', prefix: 'order-' },
  { kind: 'type-prefix', prefix: 'pa' },
  { kind: 'type-regex', pattern: 'ed$' },
  { kind: 'stream-regex', pattern: '^ü' },
  { kind: 'query', query: QUERY },
];
const ANN = { username: 'ann', password: 'correct horse' };

async function writeEvents(client: GraveyarClient): Promise<void> {
  const { firstPosition } = await client.append('order-1', [FIRST, { type: 'paid', data: 'text' }], {
    expectedVersion: 'no-stream',
  });
  await client.append('über/😀', [{ type: 'scanned', data: Buffer.alloc(100_000, 7), contentType: 'image/png' }]);
  const parts = ['order-2', 'order-3'].map((streamId) => ({
    streamId,
    events: [{ type: 'placed', tags: ['seat:8'] }],
  }));
  await client.transaction(parts, { condition: { query: QUERY, afterPosition: firstPosition } });
  const session = client.session();
  const ticks = Array.from({ length: 20 }, (_, n) => ({ type: 'tick', data: n }));
  await Promise.all(Array.from({ length: 50 }, (_, n) => session.append(`clock-${n % 7}`, ticks)));
  await session.close();
}

async function eventsSeenBy(client: GraveyarClient): Promise<unknown> {
  const streams = await Array.fromAsync(client.listStreams());
  const [, middle] = await client.readStream('clock-3', { limit: 2 }).toArray();
  return {
    streams,
    forwards: await plain(client.readAll()),
    backwards: await plain(client.readAll({ direction: 'backwards' })),
    since: await plain(client.readAll({ from: { createdAt: middle?.createdAt ?? 0 } })),
    byStream: await Promise.all(streams.map(({ streamId }) => plain(client.readStream(streamId)))),
    filtered: await Promise.all(FILTERS.map((filter) => plain(client.readAll({ filter })))),
  };
}

/** What release 0e67bb42 added. Returns the secret of a token. */
async function writeState(client: GraveyarClient): Promise<string> {
  await client.setStreamMetadata('clock-0', { maxCount: 5, custom: { owner: 'ann' } });
  await client.setStreamMetadata('clock-1', { maxAgeSeconds: 86_400, truncateBefore: 30 });
  await client.setStreamMetadata('clock-2', { acl: { read: ['bob'] } });
  await client.deleteStream('clock-4');
  await client.deleteStream('clock-5', { tombstone: true });
  await client.eraseEvents('clock-6', [[3, 25]], { reason: 'request 12' });
  await client.groups.create('mailer', { stream: 'order-1' });
  for await (const delivery of client.deliveries('mailer')) {
    delivery.refuse({ action: 'park', reason: 'no address' });
    break;
  }
  await expect.poll(async () => (await Array.fromAsync(client.groups.parked('mailer'))).length).toBe(1);
  await client.access.setRole('clocks', [{ actions: ['read'], streams: 'clock-*' }]);
  await client.access.setUser('ann', { roles: ['clocks'], password: ANN.password });
  return (await client.access.createToken('ann')).secret;
}

async function stateSeenBy(client: GraveyarClient): Promise<object> {
  const parked = await Array.fromAsync(client.groups.parked('mailer'));
  const metadata = await Promise.all([0, 1, 2, 4].map((n) => client.streamMetadata(`clock-${n}`)));
  return {
    metadata,
    system: await plain(client.readAll({ includeSystem: true, filter: { kind: 'stream-regex', pattern: '^\\$[^g]' } })),
    settings: (await client.groups.get('mailer')).settings,
    parked: parked.map(({ id, reason }) => ({ id, reason })),
    users: await client.access.users(),
    roles: (await client.access.roles()).filter(({ name }) => name === 'clocks'),
    tokens: await client.access.tokens(),
  };
}

async function opensWhole(release: ReleaseName): Promise<void> {
  const dataDirectory = `${directory.path}/${release}`;
  const hasState = release !== '5c81a1b';
  const { GraveyarClient: OldClient } = await sdkOf(release);
  const before = await whileServing(release, { dataDirectory }, async ({ address }) => {
    using client = new OldClient(address);
    await writeEvents(client);
    const token = hasState ? await writeState(client) : '';
    return { token, events: await eventsSeenBy(client), state: hasState ? await stateSeenBy(client) : {} };
  });
  expect(await runGraveyar(['check', dataDirectory])).toMatchObject({ code: 0 });

  await whileServing(null, { dataDirectory }, async ({ address }) => {
    using client = new GraveyarClient(address);
    expect(await eventsSeenBy(client)).toEqual(before.events);
    if (hasState) expect(await stateSeenBy(client)).toMatchObject(before.state);
    if (hasState) await expect(client.append('clock-5', [FIRST])).rejects.toMatchObject({ code: 'STREAM_TOMBSTONED' });
    await expect(client.append('order-1', [FIRST])).resolves.toMatchObject({ duplicate: true, firstPosition: 0 });
    const conflicting = client.transaction([{ streamId: 'x', events: [FIRST] }], { condition: { query: QUERY } });
    await expect(conflicting).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED' });
    await client.append('order-1', [{ type: 'sent' }], { expectedVersion: 1 });
    const followed = await take(client.subscribe({ stream: 'order-1' }), 3);
    expect(followed.map(({ type }) => type)).toEqual(['placed', 'paid', 'sent']);
  });
  expect(await runGraveyar(['check', dataDirectory])).toMatchObject({ code: 0 });
  if (!hasState) return;

  await whileServing(null, { dataDirectory, flags: ['--authentication'] }, async ({ address }) => {
    for (const credentials of [ANN, { token: before.token }]) {
      using client = new GraveyarClient(address, { credentials });
      const listed = await Array.fromAsync(client.listStreams());
      expect(listed.map(({ streamId }) => streamId)).toEqual(['clock-0', 'clock-1', 'clock-3', 'clock-6']);
    }
  });
}

async function backup(...args: string[]): Promise<void> {
  const { code, stderr } = await runInProcess(['backup', ...args]);
  expect(code, stderr).toBe(0);
}

/** Verifies and restores an archive, and returns what the restored store has. */
async function restoredFrom(from: string[]): Promise<{ events: unknown; users: unknown }> {
  const dataDirectory = `${directory.path}/${randomUUID()}`;
  await backup('verify', '--from', ...from);
  await backup('restore', '--into', dataDirectory, '--from', ...from);
  return whileServing(null, { dataDirectory }, async ({ address }) => {
    using client = new GraveyarClient(address);
    return await contentOf(client);
  });
}

async function contentOf(client: GraveyarClient): ReturnType<typeof restoredFrom> {
  // Releases before 0.9.0 list no versions.
  const users = (await client.access.users()).map((user) => ({ ...user, version: undefined }));
  return { events: await eventsSeenBy(client), users };
}

async function appendAndArchive(client: GraveyarClient): Promise<void> {
  const { lastPosition } = await client.append('order-1', [{ type: 'noted' }]);
  await expect
    .poll(async () => (await client.cluster.status()).archive?.archivedEvents ?? 0)
    .toBeGreaterThan(lastPosition);
}

async function restoresWhole(release: ReleaseName): Promise<void> {
  const path = `${directory.path}/archived-${release}`;
  writeFileSync(`${path}.key`, randomBytes(32).toString('base64'));
  const continuous = [`${path}-continuous`];
  const periodic = [`${path}-periodic`, '--key-file', `${path}.key`];
  const server = { dataDirectory: path, flags: ['--archive-to', ...continuous] };
  const before = await whileServing(release, server, async ({ address }) => {
    using client = new GraveyarClient(address);
    using old = new (await sdkOf(release)).GraveyarClient(address);
    await writeEvents(old);
    await writeState(old);
    await appendAndArchive(client);
    const created = await runGraveyar(
      ['backup', 'create', '--address', address, '--to', ...periodic],
      checkOutRelease(release),
    );
    expect(created).toMatchObject({ code: 0 });
    return await contentOf(client);
  });
  for (const archive of [continuous, periodic]) expect(await restoredFrom(archive)).toEqual(before);

  const after = await whileServing(null, server, async ({ address }) => {
    using client = new GraveyarClient(address);
    await appendAndArchive(client);
    await backup('create', '--address', address, '--to', ...periodic);
    return await contentOf(client);
  });
  for (const archive of [continuous, periodic]) expect(await restoredFrom(archive)).toEqual(after);
}

/** Defines the tests for these releases. The first two releases had no archives. */
export function storedDataContract(releases: readonly ReleaseName[]): void {
  it.each(releases)('a store of %s opens whole', opensWhole);
  const withArchives = releases.filter((release) => RELEASES.indexOf(release) >= 2);
  it.each(withArchives)('the archives of %s are restored whole, and continued', restoresWhole);
}
