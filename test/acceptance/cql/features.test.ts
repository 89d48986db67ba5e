// What the server builds on a store works on a real database too: at a follower, and after the
// leader was killed.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { GraveyarClient, Search } from '../../../src/client/index.ts';
import { exported, newFolder, rowsIn, rowsOf, WHY } from '../cli/import-export/parquet/exports.ts';
import { graveyar, serve, untilLeading } from '../../support/cql/keyspace-servers.ts';
import type { KeyspaceServer } from '../../support/cql/keyspace-servers.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { add, collected, collecting } from '../../support/projections/scripts.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { take } from '../../support/releases/run-release.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { webhookFlags } from '../../support/webhooks/webhook-life.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';

const OLD = checkOutRelease('057f8db3').main;
const ADMIN = { username: 'admin', password: 'correct horse' };

const database = new TestDatabase();

/** Starts a leader and a follower with authentication. `client` talks only to the follower. */
async function twoServers(...flags: string[]) {
  const keyspace = await database.newKeyspace();
  const passwordFile = `${await newFolder()}/password`;
  writeFileSync(passwordFile, ADMIN.password, { mode: 0o600 });
  const all = [...keyspace.flags, '--authentication', '--admin-password-file', passwordFile, ...flags];
  const start = (): Promise<KeyspaceServer> => serve(MAIN, all, { credentials: ADMIN });
  const leader = await start();
  await untilLeading(leader);
  const follower = await start();
  const failOver = async (): Promise<void> => {
    leader.kill('SIGKILL');
    await untilLeading(follower);
  };
  return { keyspace, leader, follower, client: follower.client, start, failOver };
}

function found(client: GraveyarClient, search: Omit<Search, 'kind'>): Promise<string[]> {
  return Array.fromAsync(client.readAll({ filter: { kind: 'search', ...search } }), ({ streamId }) => streamId);
}

it('searches stored and live events, but no erased content', async () => {
  const { client, failOver } = await twoServers();
  const live = take(client.subscribe({ filter: { kind: 'search', text: 'müller' } }), 2);
  await client.append('booking', [{ type: 'made', data: { guest: 'Müller' }, metadata: { trip: 17 } }]);
  await client.append('charge', [{ type: 'declined', metadata: { trip: 17 } }]);
  await failOver();
  // An event of this size lies in the table `chunks`.
  await client.append('letter', [{ type: 'sent', data: `${'x'.repeat(300_000)} Müller` }]);
  expect(await live).toMatchObject([{ streamId: 'booking' }, { streamId: 'letter' }]);
  expect(await found(client, { metadata: { key: 'trip', value: '17' } })).toEqual(['booking', 'charge']);
  await client.untilErased(await client.eraseEvents('booking', 'all', WHY));
  expect(await found(client, { text: 'müller' })).toEqual(['letter']);
});

it('builds indexes under two leaders, erases their entries, and keeps 0.3.0 out', { timeout: 900_000 }, async () => {
  const { keyspace, follower, client, failOver } = await twoServers();
  /** Appends more events than the leader keeps out of the stored index. Returns the id of one. */
  const fill = async (stream: string): Promise<string> => {
    const id = randomUUID();
    await client.append(stream, [{ id, type: 't', data: { customer: 'ann' }, metadata: { correlationId: 'trip' } }]);
    const others = Array.from({ length: 1499 }, (_, customer) => ({ type: 't', data: { customer } }));
    await client.append('other-1', others);
    return id;
  };
  const indexes = async () => (await client.indexes.list()).indexes;
  const customers = async () => (await indexes()).find(({ name }) => name === 'customer');
  const ann = { data: { key: 'customer', value: 'ann' } };
  const expectFound = async (eventId: string, streams: string[]): Promise<void> => {
    const events = 1500 * streams.length;
    await expect.poll(async () => (await indexes()).filter(({ end }) => end < events)).toEqual([]);
    await expect.poll(customers).toMatchObject({ state: 'ready', entries: events });
    for (const search of [ann, { correlationId: 'trip' }, { streamPrefix: 'order-' }]) {
      expect(await found(client, search)).toEqual(streams);
    }
    expect(await found(client, { eventId })).toEqual(streams.slice(-1));
  };

  const first = await fill('order-1');
  for (const name of ['category', 'event-id', 'correlation']) await client.indexes.switch(name, true);
  await client.indexes.create('customer', { data: 'customer' });
  await expectFound(first, ['order-1']);
  await expect(graveyar(OLD, 'cql', 'check', ...keyspace.flags)).rejects.toThrow('start the newer version');
  await failOver();
  await expectFound(await fill('order-2'), ['order-1', 'order-2']);

  await client.untilErased(await client.eraseEvents('order-1', 'all', WHY));
  expect(await found(client, ann)).toEqual(['order-2']);
  await expect.poll(customers).toMatchObject({ entries: 2999 });
  await follower.stop();
  expect(await graveyar(MAIN, 'check', keyspace.url)).toContain('is sound');
});

it('a projection emits each event once, and a webhook pushes them in order', async () => {
  const { client, failOver } = await twoServers(...webhookFlags(await newFolder()));
  const receiver = await startReceiver();
  const script = collecting('fromStream("in")', 'emit("out", "T" + e.data.v, {})');
  await client.serverProjections.create('copy', script, { emit: true });
  await client.groups.create('crm', { stream: 'out', webhook: { url: receiver.url, secret: SECRET } });
  await add(client, 'in', 1, 2);
  await receiver.got(2);
  await add(client, 'in', 3);
  await failOver();
  await add(client, 'in', 4);
  expect(await collected(client, 'copy')).toEqual([1, 2, 3, 4]);
  const emitted = ['T1', 'T2', 'T3', 'T4'];
  expect(await Array.fromAsync(client.readStream('out'), ({ type }) => type)).toEqual(emitted);
  // A new leader pushes again what followed the last checkpoint.
  await expect.poll(() => [...new Set(receiver.types())]).toEqual(emitted);
});

it('exports Parquet from an archive that two leaders have written', async () => {
  const [archive, folder] = [await newFolder(), await newFolder()];
  const { client, failOver } = await twoServers('--archive-to', archive);
  const event = { type: 'named', data: { name: 'Zoë' }, metadata: { by: 'web' }, tags: ['user:7'] };
  const changeAndCompare = async (revision: number): Promise<void> => {
    await client.append('user-7', [event, event, { type: 'pictured', data: Buffer.alloc(300_000, 255) }]);
    // An erasure is complete only when the archive has it, and all events before it.
    await client.untilErased(await client.eraseEvents('user-7', [revision], WHY));
    await exported(folder, ['--archive', archive]);
    expect(await rowsIn(folder)).toEqual(await rowsOf(client));
  };
  await changeAndCompare(0);
  await failOver();
  await changeAndCompare(2);
});

/** Reads a stream at one server. No other server learns of the read. */
async function leaveEntry({ client }: KeyspaceServer, name: string): Promise<void> {
  await expect(client.readStream(`read-${name}`).toArray()).rejects.toThrow('does not exist');
}

async function entries({ client }: KeyspaceServer): Promise<string[]> {
  const texts = await Array.fromAsync(client.readStream('$audit'), (event) => JSON.stringify(event.json()));
  return texts.flatMap((text) => /(?<=read-)\w+/.exec(text) ?? []).sort();
}

const AUDIT = ['--audit', 'everything', '--audit-retention', '1d'];

it('$audit has each entry of all servers once, also of a server that has stopped', async () => {
  const { leader, follower, start, failOver } = await twoServers(...AUDIT);
  const third = await start();
  await leaveEntry(leader, 'leader');
  await leaveEntry(follower, 'follower');
  await leaveEntry(third, 'stopped');
  await third.stop();
  await expect.poll(() => entries(leader)).toEqual(['follower', 'leader', 'stopped']);
  await leaveEntry(follower, 'unsent');
  await failOver();
  await expect.poll(() => entries(follower)).toEqual(['follower', 'leader', 'stopped', 'unsent']);
});
