// Erasing by selection: what it reaches, what it leaves, who may do it, and a crash at each step.
import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { EraseSelector, GraveyarClient } from '../../src/client/index.ts';
import { decodeErasure, erasureEvent, mergeRanges } from '../../src/domain/removal/erasure.ts';
import { StoreError } from '../../src/domain/errors.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { eraseMatchingMethod } from '../../src/grpc/native/erase-matching.ts';
import { deletionOf } from '../../src/grpc/native/metadata-request.ts';
import type { EventPipeline } from '../../src/pipeline/event-pipeline.ts';
import { EraseMatchingRequest } from '../../src/wire/gen/graveyar/v1/event_store.ts';
import { account } from '../support/client/accounts.ts';
import type { Moved } from '../support/client/accounts.ts';
import { livingStore } from '../support/cql/cql-subjects.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { startSecured } from '../support/security/secured-service.ts';
import { webOfTest } from '../support/web/web-of-test.ts';

const WHY = { reason: 'asked' };
const eventOf = (name: string) => ({ type: 't', data: { who: { name } }, metadata: { name }, tags: [name] });
const ANN = eventOf('ann');
const BEN = eventOf('ben');

/** The erased ranges of each stream of the application, such as `0-1,3-3`. */
async function erasedIn(client: GraveyarClient): Promise<Record<string, string>> {
  const all = await client.readAll({ includeSystem: true }).toArray();
  const erasures = all.flatMap(({ streamId, data }) => (streamId === '$erasures' ? (decodeErasure(data) ?? []) : []));
  const entries = Array.from(
    Map.groupBy(
      erasures.filter(({ streamId }) => !streamId.startsWith('$')),
      ({ streamId }) => streamId,
    ),
    ([id, own]) =>
      [
        id,
        mergeRanges(own.flatMap(({ ranges }) => ranges))
          .map((range) => range.join('-'))
          .join(),
      ] as const,
  );
  return Object.fromEntries(entries);
}

/** Runs `hook` before each further append of the pipeline. */
function beforeAppends(pipeline: EventPipeline, hook: (count: number) => unknown): void {
  const append = pipeline.append.bind(pipeline);
  let count = 0;
  pipeline.append = async (...call) => {
    await hook((count += 1));
    return append(...call);
  };
}

describe.each(['memory', 'CQL'])('a selection in %s', (engine) => {
  async function filled(): Promise<GraveyarClient> {
    const cql = engine === 'CQL' ? await livingStore(memoryTables(), 'reclaims') : null;
    onTestFinished(() => cql?.close());
    const client = (await serviceOfTest(cql === null ? {} : { pipeline: cql.client as EventPipeline })).client();
    const streams = ['a-cut', 'a-deleted', 'a-closed', 'a-revived', 'a-emptied', 'b'];
    await client.transaction(streams.map((streamId) => ({ streamId, events: [BEN, BEN, ANN, BEN] })));
    await Promise.all([
      client.setStreamMetadata('a-cut', { truncateBefore: 1 }),
      client.setStreamMetadata('a-emptied', { truncateBefore: 4 }),
      client.setStreamMetadata('a-unused', { maxCount: 1 }),
      client.deleteStream('a-deleted'),
      client.deleteStream('a-closed', { tombstone: true }),
      client.deleteStream('a-revived').then(() => client.append('a-revived', [BEN, ANN])),
    ]);
    await cql?.reclaim?.();
    return client;
  }

  // The CQL store has reclaimed its removed events, so no search can find them.
  const removed = engine === 'CQL' ? {} : { 'a-deleted': '2-2', 'a-closed': '2-2', 'a-emptied': '2-2' };
  const ofAnn = { 'a-cut': '0-0,2-2', 'a-revived': '0-3,5-5', ...removed };
  const ofTenant = { 'a-cut': '0-3', 'a-deleted': '0-3', 'a-closed': '0-3', 'a-revived': '0-5', 'a-emptied': '0-3' };
  it.each<[EraseSelector, number, object]>([
    [{ tag: 'ann' }, 3, { ...ofAnn, b: '2-2' }],
    [{ data: { key: 'who.name', value: 'ann' }, within: 'a-' }, 2, ofAnn],
    [{ metadata: { key: 'name', value: 'ann' }, within: 'b' }, 1, { b: '2-2' }],
    [{ streamPrefix: 'a-' }, 5, ofTenant],
    [{ streamPrefix: '$' }, 0, {}],
  ])('erases %j with the removed events, as its dry run says', async (selector, events, ranges) => {
    const client = await filled();
    const dry = await client.eraseMatching(selector, { dryRun: true });
    expect(dry.warnings.join()).toContain('no longer count in conditions');
    expect(dry.streamIds.toSorted()).toEqual(Object.keys(ranges).sort());
    expect([dry.events, dry.position, await erasedIn(client)]).toEqual([events, null, {}]);
    const erased = await client.eraseMatching(selector, WHY);
    expect(erased).toMatchObject({ events, streamIds: dry.streamIds, appendedMeanwhile: false });
    expect(await erasedIn(client)).toEqual(ranges);
    const none = await client.eraseMatching({ tag: 'nobody' }, WHY);
    // Reclaimed events need an erasure of their own, which clears the files.
    expect([none.events, none.position === erased.position]).toEqual([0, engine !== 'CQL']);
    expect(await client.eraseMatching(selector, { dryRun: true })).toMatchObject({ events: 0 });
  });

  const rules = { maxCount: 9, forgetRemovedIds: true, acl: { read: ['staff'] } };
  it.each<[string, (client: GraveyarClient, stream: string) => Promise<unknown>]>([
    ['all events', (client, stream) => client.eraseEvents(stream, 'all', WHY)],
    ['the stream', (client, stream) => client.eraseStream(stream, WHY)],
    ['a prefix', (client, streamPrefix) => client.eraseMatching({ streamPrefix }, WHY)],
    [
      'its value',
      (client, within) => client.eraseMatching({ metadata: { key: 'who.name', value: 'ann' }, within }, WHY),
    ],
  ])('erases custom metadata with %s, whether or not the stream has events', async (_, erase) => {
    const client = await filled();
    for (const stream of ['b', 'no-events']) {
      await client.setStreamMetadata(stream, { ...rules, custom: ANN.data });
      await erase(client, stream);
      expect((await client.streamMetadata(stream)).metadata).toEqual(rules);
    }
    await client.deleteStream('b');
    expect((await client.streamMetadata('b')).metadata).toEqual(rules);
  });

  it('keeps the metadata that was set after the first attempt of a repeated erasure', async () => {
    const client = await filled();
    for (const stream of ['b', 'a-cut']) {
      const erase = () => client.eraseEvents(stream, 'all', { ...WHY, erasureId: 'once' });
      const position = await erase();
      await client.setStreamMetadata(stream, { custom: BEN.data });
      expect([await erase(), (await client.streamMetadata(stream)).metadata.custom]).toEqual([position, BEN.data]);
    }
  });
});

it('misses nothing when it is repeated after a crash before any of its appends', async () => {
  let crashAt = 0;
  for (let hasCrashed = true; hasCrashed;) {
    const step = (crashAt += 1);
    const service = await serviceOfTest();
    const client = service.client();
    await client.append('a', [BEN, BEN, ...Array.from({ length: 2002 }, (_, n) => (n % 2 === 0 ? ANN : BEN))]);
    await client.setStreamMetadata('a', { truncateBefore: 1 });
    await client.append('b', [ANN]);
    const last = { id: '', revision: 0, position: 0 };
    await client.append('snapshot:h:b', [{ type: '$snapshot', data: { version: 1, first: last, last, state: 'ann' } }]);
    let isDown = true;
    beforeAppends(service.pipeline, (count) => {
      if (isDown && count >= step) throw new StoreError('INVALID_ARGUMENT', 'crashed', { field: '' });
    });
    hasCrashed = (await client.eraseMatching({ tag: 'ann' }, WHY).catch(() => null)) === null;
    isDown = false;
    await client.eraseMatching({ tag: 'ann' }, WHY);
    expect(await client.readAll({ filter: { kind: 'search', text: 'ann' } }).toArray(), `step ${step}`).toEqual([]);
    expect((await erasedIn(client))['a']).toBe(Array.from({ length: 1002 }, (_, n) => `${2 * n}-${2 * n}`).join());
  }
  expect(crashAt).toBeGreaterThan(5);
}, 120_000);

describe.each([
  ['--tag', { $case: 'tag', tag: 'ann' }],
  ['--stream-prefix', { $case: 'streamPrefix', streamPrefix: 'ann' }],
] as const)('with %s', (flag, selector) => {
  it('says that a match was appended during the last erasure', async () => {
    const { client, pipeline, address } = await serviceOfTest();
    const run = (...more: string[]) => runInProcess(['erase', flag, 'ann', '--address', address, ...more]);
    await client().append('ann-1', [ANN]);
    beforeAppends(pipeline, (count) => count === 1 && client().append('ann-2', [ANN]));
    expect((await run('--dry-run')).stdout).toContain('ann-1\ndry run: would erase 1 event in 1 stream');
    expect((await run('--reason', 'r')).stderr).toContain('Use --yes');
    expect((await run('--reason', 'r', '--yes', '--tag', 'ben')).stderr).toContain('exactly one');
    const { code, stderr } = await run('--reason', 'r', '--yes');
    expect([code, stderr]).toEqual([1, expect.stringContaining('appended meanwhile')]);
    expect(await run('--reason', 'r', '--yes')).toMatchObject({ code: 0 });
    expect(await erasedIn(client())).toEqual({ 'ann-1': '0-0', 'ann-2': '0-0' });
  });

  it('goes on from page to page, and takes no token of another request', async () => {
    const { client: connect, pipeline } = await serviceOfTest();
    const client = connect({ deadlineMillis: 120_000 });
    await Promise.all(Array.from({ length: 600 }, (_, n) => client.append(`ann-${n}`, [ANN])));
    const { read, run } = eraseMatchingMethod(pipeline, systemClock);
    const page = (dryRun: boolean, pageToken: string) => {
      const message = EraseMatchingRequest.encode({ ...WHY, selector, requestedBy: '', dryRun, pageToken }).finish();
      return run(read(message), new AbortController().signal, { admitted: null } as never);
    };
    await expect(page(false, (await page(true, '')).nextPageToken)).rejects.toThrow('page_token');
    await expect(page(false, 'x')).rejects.toThrow('page_token');
    const counts: number[] = [];
    const own = { [selector.$case]: 'ann' } as EraseSelector;
    await client.eraseMatching(own, { ...WHY, onProgress: ({ events }) => counts.push(events) });
    expect([counts.length > 1, counts.at(-1), Object.keys(await erasedIn(client)).length]).toEqual([true, 600, 600]);
  });
});

it.each([true, false])('counts no erased event of a stream that takes several pages (dry run: %s)', async (dryRun) => {
  const { client: connect, pipeline } = await serviceOfTest();
  const client = connect();
  for (const streamId of ['a-1', 'a-3']) await client.append(streamId, [ANN, BEN]);
  const large = Array.from({ length: 10 }, () => ({ type: 't', data: new Uint8Array(20_000) }));
  for (let appends = 0; appends < 20; appends++) await client.append('a-2', large);
  await client.eraseEvents('a-1', [0], WHY);
  await client.eraseEvents('a-2', [0, [190, 198]], WHY);
  let now = 0;
  const { read, run } = eraseMatchingMethod(pipeline, { ...systemClock, monotonicMillis: () => (now += 1000) });
  const selector = { $case: 'streamPrefix', streamPrefix: 'a-' } as const;
  const counts: number[] = [];
  let pageToken = '';
  do {
    const message = EraseMatchingRequest.encode({ ...WHY, selector, requestedBy: '', dryRun, pageToken }).finish();
    const page = await run(read(message), new AbortController().signal, { admitted: null } as never);
    counts.push(page.events);
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  expect(counts.filter((count) => count > 0)).toEqual([1, 192]);
  expect(await client.eraseMatching({ streamPrefix: 'a-' }, { dryRun: true })).toMatchObject({
    events: dryRun ? 193 : 0,
  });
});

it('erases only the metadata of a tombstoned stream that never had events', async () => {
  const client = (await serviceOfTest()).client();
  await client.deleteStream('a', { tombstone: true });
  expect(await client.eraseMatching({ streamPrefix: 'a' }, WHY)).toMatchObject({ events: 0, position: 1 });
});

it('lets no deletion copy custom metadata whose erasure is decided but not applied', async () => {
  const service = await serviceOfTest();
  const client = service.client();
  await client.append('a', [ANN]);
  await client.setStreamMetadata('a', { maxCount: 9, custom: ANN.data });
  const expectedVersion = { kind: 'any' } as const;
  const erasure = { streamId: '$$a', ranges: null, ...WHY };
  const events = [erasureEvent(randomUUID(), { requestedBy: '' })];
  const deletion = deletionOf({ streamId: 'a', expectedVersion, tombstone: false, id: '' }, '');
  const { signal } = new AbortController();
  await Promise.all(
    [{ streamId: '$erasures', events, expectedVersion, erasure }, deletion].map((part) =>
      service.pipeline.append({ streams: [part], condition: null }, signal),
    ),
  );
  expect(await client.streamMetadata('a')).toEqual({ metadata: { maxCount: 9 }, revision: 1, deleted: true });
});

it("drops the cached states of the client's command handlers", async () => {
  const client = (await serviceOfTest()).client();
  const decider = { ...account, evolveErased: (state: Parameters<typeof account.evolve>[0]) => [...state, 0] };
  const accounts = client.typed<Moved>().commandHandler(decider, { cache: { streamsMax: 1 } });
  await accounts.handle('a', [7]);
  await client.eraseMatching({ streamPrefix: 'a' }, WHY);
  expect((await accounts.handle('a', [2])).state).toEqual([0, 2]);
});

it('refuses what could erase more than is meant', async () => {
  const client = (await serviceOfTest()).client();
  await client.append('a', [ANN]);
  const refused: [object, object, string][] = [
    [{}, WHY, 'selector: is empty'],
    [{ within: 'a' }, WHY, 'selector: is empty'],
    [{ tag: '' }, WHY, 'tag: must not be empty'],
    [{ tag: 'x'.repeat(257) }, WHY, 'tag: is longer'],
    [{ streamPrefix: '' }, WHY, 'must not be empty'],
    [{ data: { key: 'a', value: '' } }, WHY, 'data.value'],
    [{ streamPrefix: 'a', tag: undefined }, WHY, 'has tag and streamPrefix'],
    [{ streamPrefix: 'a', within: 'ab' }, WHY, 'within'],
    [{ tag: 'ann', within: '' }, WHY, 'within'],
    [{ tag: 'ann', within: undefined }, WHY, 'within'],
    [{ tag: 'ann' }, { ...WHY, dryrun: true }, 'dryrun'],
    [{ tag: 'ann' }, {}, 'reason'],
  ];
  for (const [selector, options, message] of refused) {
    await expect(client.eraseMatching(selector as EraseSelector, options)).rejects.toThrow(message);
  }
  const { warnings } = await client.eraseMatching({ data: { key: '$.who.name', value: 'ann' } }, WHY);
  expect(warnings.join()).toContain('JSONPath');
  const none = await client.eraseMatching({ tag: 'x'.repeat(256) }, { ...WHY, wait: true });
  expect(none).toMatchObject({ events: 0, position: null });
});

it('checks the rights for the whole scope first, and then passes over no hidden event', async () => {
  const service = await startSecured();
  const admin = service.as();
  for (const stream of ['a-open', 'a-hidden', 'b']) await admin.append(stream, [ANN]);
  for (const stream of ['a-hidden', 'a-gone']) await admin.setStreamMetadata(stream, { acl: { read: [] } });
  await admin.setStreamMetadata('b-gone', { custom: ANN.data });
  for (const stream of ['a-gone', 'b-gone']) await admin.append(stream, [ANN]).then(() => admin.deleteStream(stream));
  const grant = (...actions: string[]) => admin.access.setRole('own', [{ actions, streams: 'a-*' }]);
  await grant('read', 'erase');
  await admin.access.setUser('own', { password: 'long password', roles: ['own'] });
  const client = service.as({ username: 'own', password: 'long password' });
  for (const tag of ['ann', 'nobody']) {
    await expect(client.eraseMatching({ tag }, WHY)).rejects.toThrow(/erase.*all streams/);
    await expect(client.eraseMatching({ tag, within: 'a-' }, { dryRun: true })).rejects.toThrow(/backup.*ACLs/);
  }
  await expect(client.eraseMatching({ streamPrefix: 'a' }, WHY)).rejects.toThrow(/erase.*all streams/);
  const dry = await client.eraseMatching({ streamPrefix: 'a-' }, { dryRun: true });
  expect(dry).toMatchObject({ events: 2, streamIds: ['a-open'] });
  await grant('backup', 'erase');
  const byValue = await client.eraseMatching(
    { data: { key: 'who.name', value: 'ann' }, within: 'a-' },
    { dryRun: true },
  );
  expect(byValue.streamIds).toEqual(['a-open', 'a-hidden', 'a-gone']);
  await client.eraseMatching({ tag: 'ann', within: 'a-' }, WHY);
  expect(await erasedIn(admin)).toEqual({ 'a-open': '0-0', 'a-hidden': '0-0', 'a-gone': '0-0' });
  expect(service.audit).toContainEqual(expect.objectContaining({ target: 'a-*', outcome: 'ok' }));
  expect(JSON.stringify(service.audit)).not.toMatch(/\bann\b/);
});

it('refuses a scope of null over HTTP, which would select all tenants', async () => {
  const service = await serviceOfTest();
  const { api } = await webOfTest(service);
  await service.client().append('a', [ANN]);
  await expect(api.ok('POST /erasures', { tag: 'ann', within: null, ...WHY })).rejects.toThrow('within: is null');
  expect(await api.ok('POST /erasures', { tag: 'ann', ...WHY })).toMatchObject({ events: 1 });
});

it.each<[EraseSelector, object, string[]]>([
  [{ tag: 'person:ann' }, {}, ['a stream id']],
  [{ data: { key: 'who.name', value: 'ann' } }, { reason: 'ANN asked' }, ['a stream id', 'the reason']],
  [{ tag: 'ben' }, { requestedBy: 'ben' }, ["the requester's name"]],
  [{ streamPrefix: 'user-Ann' }, {}, ['a stream id']],
  [{ tag: 'ben' }, {}, []],
])('says where the text of %j stays, with %j', async (selector, options, places) => {
  const client = (await serviceOfTest()).client();
  await client.append('user-Ann', [{ ...ANN, tags: ['person:ann'] }, BEN]);
  for (const dryRun of [true, false]) {
    const { warnings } = await client.eraseMatching(selector, { ...WHY, ...options, dryRun });
    expect(warnings.flatMap((warning) => /stays in (.*?),/.exec(warning)?.[1] ?? [])).toEqual(places);
    expect(warnings.join()).not.toMatch(/\b(?:ann|ben)\b/i);
  }
});

it.each<[EraseSelector, number, string | undefined]>([
  [{ data: { key: 'name', value: 'ann' } }, 0, 'data'],
  [{ metadata: { key: 'name', value: 'ann' } }, 0, 'metadata'],
  [{ tag: 'ann' }, 1, undefined],
])('says whether %j skips content that is not JSON', async (selector, count, part) => {
  const client = (await serviceOfTest()).client();
  await client.append('a', [{ ...ANN, data: '{"name":"ann", ', metadata: 'name=ann' }]);
  for (const dryRun of [true, false]) {
    const { events, warnings } = await client.eraseMatching(selector, { ...WHY, dryRun });
    expect([events, /whose (\w+) is not a JSON object/.exec(warnings.join())?.[1]]).toEqual([count, part]);
  }
});

it('says that its count may be too low after an answer was lost', async () => {
  const { client, pipeline } = await serviceOfTest();
  await client().append('a', [ANN, BEN]);
  const append = pipeline.append.bind(pipeline);
  pipeline.append = async (...call) => {
    pipeline.append = append;
    await append(...call);
    throw new StoreError('OUTCOME_UNKNOWN', 'the answer was lost', { reason: 'lost' });
  };
  const lost = await client().eraseMatching({ tag: 'ann' }, WHY);
  expect([lost.events, await erasedIn(client())]).toEqual([0, { a: '0-0' }]);
  expect(lost.warnings.join()).toContain('may have erased more');
  expect((await client().eraseMatching({ tag: 'ben' }, WHY)).warnings.join()).not.toContain('may have erased more');
});

it('keeps the warnings of earlier pages', async () => {
  const client = (await serviceOfTest()).client({ deadlineMillis: 120_000 });
  await client.append('user-ann', [ANN]);
  await Promise.all(Array.from({ length: 520 }, (_, n) => client.append(`order-${n}`, [ANN])));
  const { warnings } = await client.eraseMatching({ tag: 'ann' }, { dryRun: true });
  expect(warnings.join()).toContain('stays in a stream id');
});

it('warns when the command has matched nothing', async () => {
  const { client, address } = await serviceOfTest();
  await client().append('a-1', [ANN]);
  const run = (prefix: string) =>
    runInProcess(['erase', '--stream-prefix', prefix, '--reason', 'r', '--yes', '--address', address]);
  expect((await run('a-*')).stderr).toContain('no wildcards');
  expect((await run('a-')).stderr).not.toContain('no wildcards');
});
