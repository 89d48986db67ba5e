// Programs written against a release: with its SDK or ours, and with its CLI, against our server.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as today from '../../src/client/index.ts';
import type { GraveyarClient, RecordedEvent } from '../../src/client/index.ts';
import { runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import type { ServerProcess } from '../support/processes/server-process.ts';
import { importInto } from '../support/client/import-into.ts';
import { checkOutRelease, RELEASES } from '../support/releases/checkout.ts';
import { sdkOf, take } from '../support/releases/run-release.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const directory = await temporaryDirectory();
let server: ServerProcess;
beforeAll(async () => {
  server = await startServerProcess({ dataDirectory: `${directory.path}/data` });
});
afterAll(async () => {
  await server.stop();
  await directory.remove();
});

const ABC = [{ type: 'a' }, { type: 'b' }, { type: 'c' }];
const types = (events: readonly RecordedEvent[]): string => events.map(({ type }) => type).join('');
/** A value that plain JavaScript can pass. */
const untyped = (value: unknown): never => value as never;

describe.each(RELEASES)('the SDK of %s', (release) => {
  it('appends, reads, lists, subscribes, and gets its errors', async () => {
    const sdk = await sdkOf(release);
    using client = new sdk.GraveyarClient(server.address);
    const stream = `sdk-${release}`;
    const query = { items: [{ types: [], tags: [stream] }] };
    const { lastPosition } = await client.append(stream, ABC, { expectedVersion: 'no-stream' });
    const part = { streamId: stream, events: [{ type: 'd', tags: [stream] }] };
    await client.transaction([part], { condition: { query, afterPosition: lastPosition } });
    const session = client.session();
    await session.append(stream, [{ type: 'e' }], { expectedVersion: 3 });
    await session.close();

    expect(types(await client.readStream(stream, { direction: 'backwards' }).toArray())).toBe('edcba');
    expect(await client.readStream(stream, { from: 10, limit: 10 }).toArray()).toEqual([]);
    expect(types(await client.readAll({ filter: { kind: 'query', query } }).toArray())).toBe('d');
    expect(types(await take(client.subscribe({ stream, after: 2 }), 2))).toBe('de');
    expect(await Array.fromAsync(client.listStreams({ prefix: stream }))).toMatchObject([{ lastRevision: 4 }]);
    expect(await client.cluster.status()).toMatchObject({ members: [{ role: 'leader' }] });
    await expect(client.append(stream, ABC, { expectedVersion: 0 })).rejects.toThrow(sdk.WrongExpectedVersionError);
    await expect(client.transaction([part], { condition: { query } })).rejects.toThrow(sdk.AppendConditionFailedError);
    await expect(client.readStream('missing').toArray()).rejects.toThrow(sdk.StreamNotFoundError);
    await expect(client.append('', ABC)).rejects.toThrow(sdk.InvalidArgumentError);
  });
});

it.each(RELEASES.slice(1))('the SDK of %s consumes, limits, erases, deletes and manages users', async (release) => {
  const life = `life-${release}`;
  using client = new (await sdkOf(release)).GraveyarClient(server.address);
  await client.append(life, ABC);
  await client.groups.create(life, { stream: life });
  const handled: RecordedEvent[] = [];
  const stopped = new AbortController();
  const worker = client.consume(life, (event) => void handled.push(event), { signal: stopped.signal });
  await expect.poll(() => types(handled)).toBe('abc');
  stopped.abort();
  await worker.finished;
  await client.setStreamMetadata(life, { maxCount: 2 });
  await client.eraseEvents(life, [1], { reason: 'request 12' });
  expect((await client.readStream(life).toArray()).map(({ erased }) => erased)).toEqual([true, false]);
  await client.deleteStream(life, { tombstone: true });
  await expect(client.append(life, ABC)).rejects.toMatchObject({ name: 'StreamTombstonedError' });
  await client.access.setUser('ann', { roles: ['admin'], password: 'correct horse' });
  expect(await client.access.users()).toMatchObject([{ name: 'ann' }]);
});

/** Gets a stream with the events a, b and c, of which c has the stream's name as its tag. */
type Use = (client: GraveyarClient, stream: string, lastPosition: number) => Promise<string>;
const appending =
  (event: object, options: object = {}): Use =>
  async (client, stream) => {
    await client.append(stream, [{ type: 'd', data: 1, ...event }], options);
    const [last] = await client.readStream(stream, { from: 3 }).toArray();
    return `${last?.contentType} ${last?.tags.join()}`;
  };
const reading =
  (options: object): Use =>
  async (client, stream) =>
    types(await client.readStream(stream, options).toArray());
const querying =
  (item: (tag: string) => object): Use =>
  async (client, stream) =>
    types(await client.readAll({ filter: { kind: 'query', query: { items: [untyped(item(stream))] } } }).toArray());
const following =
  (target: object): Use =>
  async (client, stream) =>
    types(await take(client.subscribe({ stream, ...target }), 1));
const listing =
  (options: object): Use =>
  async (client, prefix) =>
    `${(await client.listStreamsPage({ prefix, ...options })).streams.length > 0}`;
const inSession =
  (options: object): Use =>
  async (client, stream) => {
    const session = client.session(options);
    const { firstRevision } = await session.append(stream, ABC);
    await session.close();
    return `${firstRevision}`;
  };

const USES: readonly (readonly [name: string, use: Use, result: string])[] = [
  ['null as id and content type', appending({ id: null, contentType: null }), 'application/json '],
  ['a Set of tags', appending({ tags: new Set(['x', 'y']) }), 'application/json x,y'],
  ['digits as expected version', appending({}, { expectedVersion: '2' }), 'application/json '],
  ['a bigint as expected version', appending({}, { expectedVersion: 2n }), 'application/json '],
  ['a page beyond the end', reading({ from: 10, limit: 10 }), ''],
  ['the page before the first event', reading({ from: -1, direction: 'backwards' }), ''],
  ['digits as revision and limit', reading({ from: '1', limit: '1', direction: null }), 'b'],
  [
    'a bigint as revision and position',
    (client, stream, last) =>
      reading({ from: 1n, consistency: { atLeastPosition: BigInt(last) } })(client, stream, last),
    'bc',
  ],
  ['Sets in a query', querying((tag) => ({ types: new Set(['c']), tags: new Set([tag]) })), 'c'],
  ['own keys in a query', querying((tag) => ({ tags: [tag], label: 'seat', tagCount: 1 })), 'c'],
  ['null as start and filter', following({ after: null, filter: null }), 'a'],
  ['own keys in a target', following({ after: 0, name: 'mailer', position: 7 }), 'b'],
  ['the page size 0', listing({ pageSize: 0 }), 'true'],
  ['null in a listing', listing({ prefix: null, pageSize: null, pageToken: null }), 'true'],
  ['an unlimited session', inSession({ window: Infinity, queue: Infinity }), '3'],
  ['null in a session', inSession({ window: null, queue: null }), '3'],
  [
    'null as filter',
    async (client, _, from) => types(await client.readAll({ from, filter: untyped(null) }).toArray()),
    'c',
  ],
  [
    'digits as position of a condition',
    async (client, streamId, position) => {
      const condition = { query: { items: [{ types: [], tags: [streamId] }] }, afterPosition: untyped(`${position}`) };
      return `${(await client.transaction([{ streamId, events: ABC }], { condition })).length}`;
    },
    '1',
  ],
];

describe.each([
  ['5c81a1b', await sdkOf('5c81a1b')],
  ['today', today],
])('the SDK of %s accepts', (version, sdk) => {
  it.each(USES)('%s', async (name, use, result) => {
    using client = new sdk.GraveyarClient(server.address);
    const stream = `$${version} ${name}`;
    const { lastPosition } = await client.append(stream, [...ABC.slice(0, 2), { type: 'c', tags: [stream] }]);
    expect(await use(client, stream, lastPosition)).toBe(result);
  });

  it.each(['dns:///', 'dns:', 'ipv4:'])('the scheme %s, and null for its times', async (scheme) => {
    const options = untyped({ deadlineMillis: null, firstBackoffMillis: null, longestBackoffMillis: null });
    using client = new sdk.GraveyarClient(scheme + server.address, options);
    expect(await client.cluster.members()).toHaveLength(1);
  });
});

it.each(RELEASES)('the CLI of %s works', async (release) => {
  const { main } = checkOutRelease(release);
  const stream = `cli-${release}`;
  const run = async (args: readonly string[], input = ''): Promise<string> => {
    const result = await runGraveyar([...args, '--address', server.address], { main, input });
    expect(result, args.join(' ')).toMatchObject({ code: 0 });
    return result.stdout;
  };
  await run(['append', stream, '--type', 'placed', '--data', '{"n":1}']);
  await run(['import', '-'], JSON.stringify({ stream, type: 'paid' }));
  const lines = await run(['read', stream, '--json']);
  expect(lines).toMatch(/^.*"placed".*\n.*"paid".*\n$/);
  expect(await run(['read', stream, '--json', '--from', '10'])).toBe('');
  expect(await run(['tail', stream, '--from-start', '--limit', '2', '--json'])).toBe(lines);
  expect(await run(['export', '-', '--stream-prefix', stream])).toBe(lines);
  expect(await run(['streams', '--prefix', stream])).toContain(stream);
  expect(await run(['cluster', 'status'])).toContain('leader');
});

it.each(RELEASES)('imports, transactions and reads of this version work with a server of %s', async (release) => {
  const { main } = checkOutRelease(release);
  const older = await startServerProcess({ dataDirectory: `${directory.path}/${release}`, main });
  onTestFinished(async () => {
    await older.stop();
  });
  using client = new today.GraveyarClient(older.address);
  const rows = ['a,1', 'b,2', 'a,3', 'a,4'].map((row, at) => `${row},2020-01-0${at + 1} 00:00Z`);
  const table = ['stream,type,createdAt', ...rows].join('\n');
  // The first release ignores times.
  const keepsTimes = release !== RELEASES[0];
  expect((await importInto(older, table, '--keep-times')).code).toBe(keepsTimes ? 0 : 1);
  for (const name of ['-', 'second']) await importInto(older, table, '--name', name);
  const imported = await client.readAll().toArray();
  expect([types(imported), imported[3]?.createdAt === Date.UTC(2020, 0, 4) * 1000]).toEqual(['12341234', keepsTimes]);
  const streams = Array.from({ length: 10 }, (_, at) => `s-${at}`);
  await Promise.all(streams.map((streamId) => client.transaction([{ streamId, events: ABC }])));
  const read = await Promise.all(streams.map(async (stream) => types(await client.readStream(stream).toArray())));
  expect(read).toEqual(streams.map(() => 'abc'));
  const erasing = client
    .eraseMatching({ streamPrefix: 'b' }, { reason: 'r' })
    .then(({ events }) => `${events}`, String);
  expect(await erasing).toMatch(
    RELEASES.indexOf(release) >= RELEASES.indexOf('5e7bbda1') ? /^2$/ : 'needs 0.5.0 or later',
  );
  const canSearch = RELEASES.indexOf(release) >= RELEASES.indexOf('057f8db3');
  const filter = { kind: 'search', streamPrefix: 's-', text: 'a' } as const;
  for (const events of [client.readAll({ filter }), client.subscribe({ filter })]) {
    const found = await take(events, 1).then(types, String);
    expect(found).toMatch(canSearch ? /^a$/ : 'filter: is a search, which this server does not know');
  }
  // Release 0.4.0 knows the rest.
  if (RELEASES.indexOf(release) >= RELEASES.indexOf('d5dd0d9f')) return;
  const byData = { ...filter, data: { key: 'n', value: 1 } };
  for (const events of [client.readAll({ filter: byData }), client.subscribe({ filter: byData })]) {
    await expect(take(events, 1)).rejects.toThrow('this server does not know');
  }
  await expect(client.indexes.list()).rejects.toThrow(/indexes need 0\.4\.0.*asked \S+:\d+/);
});
