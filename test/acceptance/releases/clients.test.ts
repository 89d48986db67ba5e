// The SDK and the command of the last release work with our server, and ours with its server.
import { writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as today from '../../../src/client/index.ts';
import type { GraveyarClient, RecordedEvent } from '../../../src/client/index.ts';
import { MAIN, runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../support/processes/server-process.ts';
import { add, collected, collecting, inStatus } from '../../support/projections/scripts.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { sdkOf, take } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(directory.remove);

const RELEASED = { name: '0.8.0', sdk: await sdkOf(LAST_RELEASE), main: checkOutRelease(LAST_RELEASE).main };
const TODAY = { name: 'today', sdk: today, main: MAIN };
const ABC = [{ type: 'a' }, { type: 'b' }, { type: 'c' }];
const types = (events: readonly RecordedEvent[]): string => events.map(({ type }) => type).join('');
/** A value that plain JavaScript can pass. */
const untyped = (value: unknown): never => value as never;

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
  ['null as start and filter', following({ after: null, filter: null }), 'a'],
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
  { program: RELEASED, serving: TODAY },
  { program: TODAY, serving: RELEASED },
])('programs of $program.name with a server of $serving.name', ({ program: { sdk, main, name: version }, serving }) => {
  const folder = `${directory.path}/${version}`;
  let server: ServerProcess;
  let client: GraveyarClient;
  beforeAll(async () => {
    server = await startServerProcess({ dataDirectory: `${folder}/data`, main: serving.main });
    client = new sdk.GraveyarClient(server.address, { onWarning: () => undefined });
  });
  afterAll(async () => {
    client.close();
    await server.stop();
  });

  async function run(line: string, input = '', { address } = server): Promise<CommandResult> {
    const args = line.split(' ').map((word) => word.replace('FOLDER', folder));
    const result = await runGraveyar([...args, '--address', address], { main, input });
    expect(result, line).toMatchObject({ code: 0 });
    return result;
  }

  /** Consumes `count` events of a consumer group, and returns their types. */
  async function consumed(group: string, count: number): Promise<string> {
    const handled: RecordedEvent[] = [];
    const worker = client.consume(group, (event) => void handled.push(event));
    await expect.poll(() => handled).toHaveLength(count);
    await worker.stop();
    return types(handled);
  }

  it('append, read, list, subscribe, and get their errors', async () => {
    const stream = 'sdk';
    const query = { items: [{ types: [], tags: [stream] }] };
    const { lastPosition } = await client.append(stream, ABC, { expectedVersion: 'no-stream' });
    const part = { streamId: stream, events: [{ type: 'd', tags: [stream] }] };
    await client.transaction([part], { condition: { query, afterPosition: lastPosition } });
    await client.append(stream, [{ type: 'e' }], { expectedVersion: 3 });

    expect(types(await client.readStream(stream, { direction: 'backwards' }).toArray())).toBe('edcba');
    expect(types(await client.readAll({ filter: { kind: 'query', query } }).toArray())).toBe('d');
    expect(
      types(await take(client.subscribe({ stream, after: 2 }, version === 'today' ? { store: 'any' } : {}), 2)),
    ).toBe('de');
    expect(await Array.fromAsync(client.listStreams({ prefix: stream }))).toMatchObject([{ lastRevision: 4 }]);
    await expect(client.append(stream, ABC, { expectedVersion: 0 })).rejects.toThrow(sdk.WrongExpectedVersionError);
    await expect(client.transaction([part], { condition: { query } })).rejects.toThrow(sdk.AppendConditionFailedError);
    await expect(client.readStream('missing').toArray()).rejects.toThrow(sdk.StreamNotFoundError);
    await expect(client.append('', ABC)).rejects.toThrow(sdk.InvalidArgumentError);
  });

  if (version === 'today')
    it('append with a condition', async () => {
      const options = { condition: { query: { items: [{ types: ['taken'] }] } } };
      await client.append('first', [{ type: 'taken' }], options);
      await expect(client.append('second', ABC, options)).rejects.toThrow(sdk.AppendConditionFailedError);
    });

  if (version === 'today')
    it('discard all parked events only if they say so', async () => {
      const name = 'everything';
      await client.append(name, ABC);
      await client.groups.create(name, { stream: name, settings: { retriesMax: 0 } });
      const failing = client.consume(name, () => Promise.reject(new Error('down')));
      await expect.poll(() => client.groups.get(name)).toMatchObject({ parked: 3 });
      await failing.stop();
      await expect(client.groups.discard(name)).rejects.toThrow('selection: is empty');
      expect(await client.groups.discard(name, { all: true })).toBe(3);
    });

  it('send many requests in sessions and shared calls', async () => {
    const streams = Array.from({ length: 20 }, (_, at) => `many-${at}`);
    await using session = client.session();
    // The SDK of 0.8.0 sends lists only after the first answer.
    for (const type of 'ab') await Promise.all(streams.map((stream) => session.append(stream, [{ type }])));
    await Promise.all(streams.map((stream) => client.append(stream, [{ type: 'c' }])));
    await Promise.all(streams.map((streamId) => client.transaction([{ streamId, events: [{ type: 'd' }] }])));
    const read = await Promise.all(streams.map(async (stream) => types(await client.readStream(stream).toArray())));
    expect(read).toEqual(streams.map(() => 'abcd'));
  });

  it('see the cluster and its clients, and manage users', async () => {
    expect(await client.cluster.status()).toMatchObject({
      members: [{ role: 'leader', caughtUp: true, healthy: true }],
    });
    expect((await client.cluster.clients()).clients).not.toEqual([]);
    const { clusterId, memberId } = await client.cluster.status();
    await client.cluster.bootstrap(clusterId ?? '', memberId);
    await client.access.setUser('ann', { roles: ['admin'], password: 'correct horse' });
    expect(await client.access.users()).toMatchObject([{ name: 'ann' }]);
  });

  it('limit, erase and delete, and tell read models of it', async () => {
    const stream = 'life';
    await client.append(stream, [...ABC, { type: 'd', tags: ['person:7'] }]);
    const removals: unknown[] = [];
    const model = client.typed().readModel({
      name: stream,
      database: sdk.memoryDatabase(null),
      reset: () => undefined,
      handle: () => undefined,
      handleRemoval: (removal) => void removals.push(removal),
    });
    await client.setStreamMetadata(stream, { maxCount: 3, forgetRemovedIds: true });
    expect((await client.streamMetadata(stream)).metadata).toMatchObject({ forgetRemovedIds: true });
    await client.eraseEvents(stream, [1], { reason: 'request 12' });
    const erased = await client.eraseMatching({ tag: 'person:7' }, { reason: 'request 13' });
    expect(erased).toMatchObject({ events: 1, streamIds: [stream] });
    const waiting = client.untilErased(erased.position);
    if (serving === TODAY) expect(await waiting).toMatchObject({ done: true });
    else await expect(waiting).rejects.toThrow('a release before 0.9.0');
    expect((await client.readStream(stream).toArray()).map((event) => event.erased)).toEqual([true, false, true]);
    const { warnings } = await client.eraseMatching({ tag: 'nobody' }, { dryRun: true });
    expect(warnings.filter((warning) => warning.startsWith('no event matches'))).toHaveLength(1);
    await client.deleteStream(stream, { tombstone: true });
    await expect(client.append(stream, ABC)).rejects.toThrow(sdk.StreamTombstonedError);
    await model.run({ untilCaughtUp: true });
    expect(removals).toContainEqual(expect.objectContaining({ streamId: stream, kind: 'erased' }));
  });

  it('search, count, and use indexes and fields in conditions', async () => {
    await add(client, 'search', 1, 2, 'three');
    await client.indexes.create('v', { data: 'v' });
    await expect
      .poll(async () => (await client.indexes.list()).indexes)
      .toContainEqual(expect.objectContaining({ name: 'v', state: 'ready' }));
    const filter = { kind: 'search', stream: 'search', where: { data: 'v', op: '>', value: 1 } } as const;
    expect(await client.readAll({ filter }).toArray()).toMatchObject([{ revision: 1 }]);
    expect(await take(client.subscribe({ filter }), 1)).toMatchObject([{ revision: 1 }]);
    expect(await client.countEvents({ filter })).toBe(1);
    expect(types(await Array.fromAsync(client.listEventTypes({ filter })))).toBe('added');
    const condition = { query: { items: [{ types: ['added'], data: { key: 'v', value: 'three' } }] } };
    const refused = client.transaction([{ streamId: 'search', events: ABC }], { condition });
    await expect(refused).rejects.toThrow(sdk.AppendConditionFailedError);
    const { stdout, stderr } = await run('read --stream search --where v>1 --count');
    expect([stdout, stderr]).toEqual(['1\n', expect.stringContaining('A comparison skipped 1 value')]);
  });

  it('delay, stop and seek consumer groups', async () => {
    const name = 'late';
    await client.append(name, ABC);
    await client.groups.ensure(name, { stream: name, settings: { delayMillis: 3_600_000 } });
    expect(await client.groups.get(name)).toMatchObject({ settings: { delayMillis: 3_600_000 }, lagEvents: 0 });
    await client.groups.update(name, { delayMillis: 1 });
    expect(await consumed(name, 3)).toBe('abc');
    await client.groups.stop(name);
    await client.groups.seek(name, { after: 0 });
    await client.groups.start(name);
    expect(await consumed(name, 2)).toBe('bc');
    expect(await client.groups.deleteWithCheckpoint(name)).toMatchObject({ settledUntil: 2 });
    await client.groups.create(name, { stream: name });
    await expect(client.groups.update(name, { delayMillis: 1 })).rejects.toThrow('cannot be added');
  });

  it('list, count, replay and discard parked events', async () => {
    const name = 'parked';
    const { groups } = client;
    await client.append(name, [...ABC, { type: 'd' }, { type: 'e' }]);
    await groups.create(name, { stream: name, settings: { retriesMax: 0, parkedPolicy: 'continue' } });
    const failing = client.consume(name, () => Promise.reject(new Error('down')));
    await expect.poll(() => groups.get(name)).toMatchObject({ parked: 5 });
    await failing.stop();
    const parked = await Array.fromAsync(groups.parked(name));
    const idsOf = (type: string): number[] => parked.filter(({ event }) => event?.type === type).map(({ id }) => id);
    expect(parked).toHaveLength(5);
    expect(await Array.fromAsync(groups.parked(name, { type: 'b' }))).toMatchObject([{ event: { type: 'b' } }]);
    expect(await groups.parkedSummary(name)).toMatchObject([{ count: 5 }]);
    expect(await groups.discard(name, { ids: idsOf('a') })).toBe(1);
    expect(await groups.discard(name, { type: 'b' })).toBe(1);
    expect(await groups.replay(name, { type: 'c' })).toBe(1);
    expect(await groups.replay(name, { ids: idsOf('d') })).toBe(1);
    expect((await run(`groups replay ${name}`)).stdout).toContain('1');
    expect(await consumed(name, 3)).toBe('cde');
  });

  it("run projections under KurrentDB's rules, import their states, and try them from a fault", async () => {
    const projections = client.serverProjections;
    const script = collecting('fromStream("in")', 'if (e.data.v === 3) throw new Error("three");');
    const position = await add(client, 'in', 1);
    await projections.create('p', script, { kurrentRules: true, stopped: true });
    const states = [{ partition: '', state: '{"all":[7]}', result: '' }];
    await projections.update('p', {
      emitFrom: position + 1,
      imported: { states, results: [], resumeAt: position + 1 },
    });
    await projections.start('p');
    await add(client, 'in', 2);
    expect(await collected(client, 'p')).toEqual([7, 2]);
    await add(client, 'in', 3);
    const { etag, kurrentRules } = await inStatus(client, 'p', 'faulted');
    expect(kurrentRules).toBe(true);
    const mended = collecting('fromStream("in")');
    const trial = await projections.try('p', mended, { kurrentRules, resume: true });
    expect(JSON.stringify(trial.steps)).toContain('[7,2,3]');
    await projections.replace('p', etag, { script: mended });
    expect(await Array.fromAsync(projections.partitions('p'))).toEqual(['']);
  });

  it.each(USES)('pass %s', async (name, use, result) => {
    const stream = `$${name}`;
    const { lastPosition } = await client.append(stream, [...ABC.slice(0, 2), { type: 'c', tags: [stream] }]);
    expect(await use(client, stream, lastPosition)).toBe(result);
  });

  it.each(['dns:///', 'dns:', 'ipv4:'])('pass the scheme %s, and null for their times', async (scheme) => {
    const options = untyped({ deadlineMillis: null, firstBackoffMillis: null, longestBackoffMillis: null });
    using other = new sdk.GraveyarClient(scheme + server.address, options);
    expect(await other.cluster.members()).toHaveLength(1);
  });

  it('append, read, export, erase and back up with the command', async () => {
    await run('append cli --type placed --data {"n":1}');
    await run('import -', JSON.stringify({ stream: 'cli', type: 'paid', tags: ['payer'] }));
    const { stdout: lines } = await run('read cli --json');
    expect(lines).toMatch(/^.*"placed".*\n.*"paid".*\n$/);
    expect((await run('tail cli --from-start --limit 2 --json')).stdout).toBe(lines);
    expect((await run('export - --stream-prefix cli')).stdout).toBe(lines);
    expect((await run('streams --prefix cli')).stdout).toContain('cli');
    expect((await run('cluster status')).stdout).toContain('leader');
    // A wait fails with an older server.
    const wait = serving === TODAY ? ' --wait' : '';
    expect((await run(`erase --tag payer --reason request --yes${wait}`)).stdout).toContain('erased: 1 event');
    await run('export FOLDER/parquet --format parquet');
    await run('backup create --to FOLDER/backup');
  });

  it('import with kept times, with an ACL that comes after its events, and with erased events', async () => {
    const target = await startServerProcess({ dataDirectory: `${folder}/imported`, main: serving.main });
    onTestFinished(async () => {
      await target.stop();
    });
    const day = (at: number): string => `2020-01-0${at}T00:00:00Z`;
    const lines = [
      { stream: 'a', type: '1', createdAt: day(1) },
      { stream: 'b', type: '2', createdAt: day(2), erased: true },
      { stream: 'a', type: '3', createdAt: day(3) },
      { stream: 'a', streamMetadata: { acl: { read: ['ann'] } } },
    ];
    await writeFile(`${folder}/events.jsonl`, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    for (const flag of ['', '', ' --verify']) await run(`import FOLDER/events.jsonl --keep-times${flag}`, '', target);

    using reader = new sdk.GraveyarClient(target.address);
    const events = await reader.readAll().toArray();
    expect(events.map(({ type, createdAt, erased }) => [type, createdAt / 1000, erased])).toEqual(
      [1, 2, 3].map((at) => [`${at}`, Date.parse(day(at)), at === 2]),
    );
    // The ACL was set before the first event, so the stream was never open. Its line set it again.
    expect(events[0]?.position).toBe(1);
    expect(await reader.streamMetadata('a')).toMatchObject({ revision: 1, metadata: { acl: { read: ['ann'] } } });
  });
});
