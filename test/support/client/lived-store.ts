/**
 * A store with everything that a copy must keep, and what clients can learn from it.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';
import { startServerProcess } from '../processes/server-process.ts';
import type { ServerProcess } from '../processes/server-process.ts';

const FIRST = { id: '00000000-0000-4000-8000-000000000001', type: 'first' };
const SMALL_LOG = ['--segment-size', '1MiB'];
const CREDENTIALS = { username: 'keeper', password: 'a long enough password' };

/** Runs a server for as long as `work` takes. With `--authentication`, the client is a user. */
export async function withServer<T>(
  dataDirectory: string,
  flags: readonly string[],
  work: (client: GraveyarClient, server: ServerProcess) => Promise<T>,
): Promise<T> {
  const server = await startServerProcess({ dataDirectory, flags: [...SMALL_LOG, ...flags] });
  const user = flags.includes('--authentication') ? { credentials: CREDENTIALS } : {};
  const client = new GraveyarClient(server.address, { deadlineMillis: 60_000, discover: false, ...user });
  try {
    await eventually('the server to be ready', async () => (await fetch(`${server.metricsUrl}/readyz`)).ok);
    return await work(client, server);
  } finally {
    client.close();
    await server.stop();
  }
}

/** Appends, truncates, deletes, tombstones and erases, and adds a user and a consumer group. */
export async function live(client: GraveyarClient): Promise<void> {
  const some = (length: number) =>
    Array.from({ length }, (_, n) => ({ type: 'counted', data: { n }, metadata: { by: 'test' }, tags: [`n${n % 3}`] }));
  await client.access.setUser(CREDENTIALS.username, { password: CREDENTIALS.password, roles: ['admin'] });
  await client.append('truncated', [FIRST]);
  for (const name of ['truncated', 'deleted', 'tombstoned']) await client.append(name, some(3000));
  await client.transaction(['truncated', 'erased', 'kept'].map((streamId) => ({ streamId, events: some(3) })));
  await client.append('kept', [{ type: 'large', data: { text: 'x'.repeat(600_000) } }]);
  await client.groups.create('mailer', { after: 'end' });
  await client.setStreamMetadata('truncated', { truncateBefore: 3002, custom: { colour: 'green' } });
  await client.deleteStream('deleted');
  await client.deleteStream('tombstoned', { tombstone: true });
  await client.eraseEvents('erased', [1], { reason: 'a test' });
}

/** What clients see of a store after {@link live}. Changes nothing in it. */
export async function seenBy(client: GraveyarClient): Promise<unknown> {
  const read = (events: AsyncIterable<{ readonly data: Uint8Array }>): Promise<unknown> =>
    Array.fromAsync(events, (event) => ({ ...event, data: Buffer.from(event.data).toString() }));
  return {
    all: await read(client.readAll()),
    streams: await Array.fromAsync(client.listStreams(), ({ streamId }) => read(client.readStream(streamId))),
    metadata: [await client.streamMetadata('truncated'), await client.streamMetadata('deleted')],
    repeated: (await client.append('truncated', [FIRST])).firstPosition,
    tombstoned: await client.append('tombstoned', [FIRST]).catch(String),
    users: await client.access.users(),
    groups: await Array.fromAsync(client.groups.list(), ({ name, settings }) => ({ name, settings })),
  };
}
