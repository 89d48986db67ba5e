// Every kind of call of the SDK, each as the only thing that its client does. All clients are given
// only the leader's address, and must go on after that member is killed.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Endpoints } from '../../../../src/client/connection/endpoints.ts';
import { emmettEventStore } from '../../../../src/client/emmett/index.ts';
import { GraveyarClient, sqliteDatabase, StreamNotFoundError } from '../../../../src/client/index.ts';
import { account, moved } from '../../../support/client/accounts.ts';
import type { Moved } from '../../../support/client/accounts.ts';
import { eventually } from '../../../support/eventually.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { within } from '../../../support/within.ts';

const ADMIN = { username: 'admin', password: 'correct horse' };
const EVENTS = [moved(1)];
const WHY = { reason: 'test' };
const PATIENCE_MILLIS = 60_000;
const ended = new AbortController();
const { signal } = ended;

/** Makes the call once, or waits until an open call has got the event of `news` at `position`. */
type Step = (position: number) => Promise<unknown>;

/** The name of each kind begins with the member of the client that it uses. */
const KINDS: Record<string, (client: GraveyarClient) => Step> = {
  append: (client) => () => client.append('a', EVENTS),
  'append on a shared call': (client) => () => Promise.all(['a', 'b', 'c'].map((id) => client.append(id, EVENTS))),
  'append through Emmett': (client) => () => emmettEventStore(client).appendToStream('emmett', EVENTS),
  transaction: (client) => () => client.transaction([{ streamId: 'a', events: EVENTS }]),
  session: (client) => {
    const session = client.session();
    return () => session.append('a', EVENTS);
  },
  readStream: (client) => () => client.readStream('news').toArray(),
  'readStream without events': (client) => () => client.readStream('news', { from: 100 }).toArray(),
  'readStream that fails': (client) => () =>
    expect(client.readStream('missing').toArray()).rejects.toThrow(StreamNotFoundError),
  readAll: (client) => () => client.readAll().toArray(),
  countEvents: (client) => () => client.countEvents(),
  listEventTypes: (client) => () => client.listEventTypes().next(),
  listStreams: (client) => () => client.listStreams().next(),
  listStreamsPage: (client) => () => client.listStreamsPage(),
  streamMetadata: (client) => () => client.streamMetadata('news'),
  setStreamMetadata: (client) => () => client.setStreamMetadata('a', { maxCount: 100 }),
  deleteStream: (client) => () => client.deleteStream('doomed'),
  eraseEvents: (client) => () => client.eraseEvents('doomed', 'all', WHY),
  eraseMatching: (client) => () => client.eraseMatching({ streamPrefix: 'doomed' }, WHY),
  eraseStream: (client) => () => client.eraseStream('doomed', WHY),
  groups: (client) => () => client.groups.get('consume'),
  serverProjections: (client) => () => client.serverProjections.list(),
  indexes: (client) => () => client.indexes.switch('category', true),
  access: (client) => () => client.access.setRole('nobody', []),
  cluster: (client) => () => client.cluster.status(),
  subscribe: (client) => {
    const events = client.subscribe({ stream: 'news' })[Symbol.asyncIterator]();
    return (position) => expect(events.next()).resolves.toMatchObject({ value: { position } });
  },
  consume: (client) => {
    const handled = new Set<number>();
    const worker = client.consume('consume', ({ position }) => handled.add(position));
    onTestFinished(() => worker.stop());
    return (position) => eventually('the event to be handled', () => handled.has(position));
  },
  deliveries: (client) => {
    const deliveries = client.deliveries('deliveries');
    return (position) =>
      eventually('the delivery', async () => {
        const delivery = await deliveries.next();
        delivery?.acknowledge();
        return delivery?.event.position === position;
      });
  },
  'typed commands': (client) => {
    const accounts = client.typed<Moved>().commandHandler(account);
    return () => accounts.handle('account', [1]);
  },
  'typed projection': (client) => {
    const database = sqliteDatabase(new DatabaseSync(':memory:'));
    const nothing = (): void => undefined;
    const projection = client
      .typed<Moved>()
      .readModel({ name: 'p', version: 1, database, reset: nothing, handle: nothing });
    const running = projection.run({ signal });
    onTestFinished(async () => {
      ended.abort();
      await running;
    });
    return (position) => projection.until(position);
  },
};

/** These members make no call, or only calls of the kinds above. */
const WITHOUT_OWN_CALLS = ['constructor', 'close', 'traceEvent', 'typedBy', 'untilErased'];

it('has a kind of call for every member of the client', () => {
  using client = new GraveyarClient('127.0.0.1:1');
  const members = [...Object.keys(client), ...Object.getOwnPropertyNames(GraveyarClient.prototype)];
  const covered = Object.keys(KINDS).map((name) => name.split(' ')[0]);
  expect(new Set([...covered, ...WITHOUT_OWN_CALLS])).toEqual(new Set(members));
});

it('fails over with every kind of call', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'password'), ADMIN.password);
  const flags = ['--authentication', '--admin-password-file', join(path, 'password')];
  const cluster = await startCluster(path, 3, { flags, client: { credentials: ADMIN, discover: false } });
  onTestFinished(() => cluster.stop());
  const writer = cluster.client();
  await writer.append('doomed', EVENTS);
  for (const group of ['consume', 'deliveries']) await writer.groups.create(group, { stream: 'news' });
  const leader = await cluster.leader();

  const learn = vi.spyOn(Endpoints.prototype, 'learn');
  onTestFinished(() => learn.mockRestore());
  const steps = Object.entries(KINDS).map(([name, begin]) => {
    return { name, step: begin(cluster.client({ discover: true }, [leader])) };
  });
  const failures = async (): Promise<string[]> => {
    const { lastPosition } = await writer.append('news', EVENTS);
    const outcomes = steps.map(({ name, step }) =>
      within(PATIENCE_MILLIS, name, step(lastPosition)).then(
        () => [],
        (error: unknown) => [`${name}: ${String(error)}`],
      ),
    );
    return (await Promise.all(outcomes)).flat();
  };

  expect(await failures()).toEqual([]);
  await expect.poll(() => new Set(learn.mock.contexts).size).toBe(steps.length);
  await leader.kill();
  expect(await failures()).toEqual([]);
});
