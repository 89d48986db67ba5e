// Erasing fields through each API: what readers get, what is refused, and who may learn what.
import { randomUUID } from 'node:crypto';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import { memoryDatabase } from '../../src/client/index.ts';
import type { GraveyarClient, Removal } from '../../src/client/index.ts';
import { limits } from '../../src/domain/limits.ts';
import { IN_OTHER_METADATA, otherSpellingOf, textStaysIn } from '../../src/domain/removal/erasure-advice.ts';
import { eraseMatchingMethod } from '../../src/grpc/native/erase-matching.ts';
import { systemClock } from '../../src/lib/clock.ts';
import type { EventPipeline } from '../../src/pipeline/event-pipeline.ts';
import { EraseMatchingRequest } from '../../src/wire/gen/graveyar/v1/event_store.ts';
import { livingStore } from '../support/cql/cql-subjects.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { startSecured } from '../support/security/secured-service.ts';
import { webOfTest } from '../support/web/web-of-test.ts';

const NAME = { reason: 'asked', fields: { data: ['name'] } };
const { reason } = NAME;
const ANN = { tag: 'customer:c1' };
const invoice = (customer: string, name: string) => ({
  type: 'issued',
  data: { customer, name, address: { street: `${name}'s street`, city: 'Ulm' }, cents: 100 },
  metadata: { ip: name },
  tags: [`customer:${customer}`, 'year:27'],
});
const paid = (customer: string) => ({ type: 'paid', data: { cents: 100 }, tags: [`customer:${customer}`] });
const namesIn = async (client: GraveyarClient, stream: string) =>
  (await client.readStream(stream).toArray()).map((one) => (one.json() as { name?: unknown } | undefined)?.name);

async function filled(client: GraveyarClient): Promise<GraveyarClient> {
  await client.append('invoice-1', [invoice('c1', 'Ann'), paid('c1')]);
  await client.append('invoice-2', [invoice('c2', 'Ben'), invoice('c1', 'Ann')]);
  return client;
}
const start = async () => filled((await serviceOfTest()).client());

describe.each(['memory', 'CQL'])('in %s', (engine) => {
  async function open(): Promise<GraveyarClient> {
    const cql = engine === 'CQL' ? await livingStore(memoryTables(), 'reclaims') : null;
    onTestFinished(() => cql?.close());
    return filled((await serviceOfTest(cql === null ? {} : { pipeline: cql.client as EventPipeline })).client());
  }

  it('takes the named fields at once, and leaves the rest to reads, searches and conditions', async () => {
    const client = await open();
    const fields = { data: ['name', 'address.street'], metadata: ['ip'], tags: ['customer:'] };
    expect(await client.eraseMatching(ANN, { reason, fields })).toMatchObject({ events: 3 });
    const [issued, payment] = await client.readStream('invoice-1').toArray();
    expect(issued?.text()).toBe('{"customer":"c1","name":null,"address":{"street":null,"city":"Ulm"},"cents":100}');
    expect(issued?.toJSON()).toMatchObject({
      type: 'issued',
      metadata: { ip: null },
      tags: ['year:27'],
      erased: false,
    });
    expect(issued?.erasedFields).toEqual({ ...fields, data: ['address.street', 'name'] });
    expect(payment?.erasedFields).toEqual({ data: [], metadata: [], tags: ['customer:'] });
    expect(await namesIn(client, 'invoice-2')).toEqual(['Ben', null]);

    const items = [{ data: { key: 'name', value: 'Ann' } }, { tags: ['customer:c1'] }];
    const kept = [{ data: { key: 'customer', value: 'c1' } }];
    const found = (some: object[]) => client.readAll({ filter: { kind: 'query', query: { items: some } } }).toArray();
    expect([(await found(items)).length, (await found(kept)).length]).toEqual([0, 2]);
    await client.append('free', [{ type: 't' }], { condition: { query: { items } } });
    const taken = client.append('taken', [{ type: 't' }], { condition: { query: { items: kept } } });
    await expect(taken).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED' });
  });

  it('adds erasures up, lets a whole one win, and keeps a repeated append a duplicate', async () => {
    const client = await open();
    const event = { ...invoice('c3', 'Cy'), id: randomUUID() };
    await client.append('invoice-3', [event]);
    await client.setStreamMetadata('invoice-3', { custom: { note: 'stays' } });
    const first = await client.eraseEvents('invoice-3', 'all', { ...NAME, erasureId: 'request 1' });
    expect(await client.append('invoice-3', [event])).toMatchObject({ duplicate: true });
    await client.append('invoice-3', [invoice('c3', 'Later')]);
    expect(await client.eraseEvents('invoice-3', 'all', { ...NAME, erasureId: 'request 1' })).toBe(first);
    await client.eraseEvents('invoice-3', [0], { reason, fields: { data: ['address'] }, erasureId: 'request 1' });
    await client.eraseMatching({ streamPrefix: 'invoice-2' }, NAME);
    const lost = async () => (await client.readStream('invoice-3').toArray()).map((one) => one.erasedFields?.data);
    expect(await lost()).toEqual([['address', 'name'], undefined]);
    expect(await namesIn(client, 'invoice-2')).toEqual([null, null]);
    expect((await client.streamMetadata('invoice-3')).metadata.custom).toEqual({ note: 'stays' });

    await client.eraseEvents('invoice-3', [0], { reason });
    await client.eraseEvents('invoice-3', [0], NAME);
    expect([await lost(), await namesIn(client, 'invoice-3')]).toEqual([
      [undefined, undefined],
      [undefined, 'Later'],
    ]);
  });
});

describe('no false success', () => {
  const ways = {
    tag: (client, options) => client.eraseMatching(ANN, options),
    value: (client, options) => client.eraseMatching({ data: { key: 'customer', value: 'c1' } }, options),
    prefix: (client, options) => client.eraseMatching({ streamPrefix: 'invoice-' }, options),
    revisions: (client, options) => client.eraseEvents('invoice-1', [[0, 1]], options),
    stream: (client, options) => client.eraseEvents('invoice-1', 'all', options),
  } satisfies Record<string, (client: GraveyarClient, options: { reason: string; fields: object }) => unknown>;

  it.each(Object.entries(ways))('refuses by %s a field that no event has, unless it is optional', async (_, erase) => {
    const client = await start();
    const mistyped = erase(client, { reason, fields: { data: ['name', 'data.phone'], tags: ['who:'] } });
    await expect(mistyped).rejects.toThrow(/"data.data.phone", "tags.who:", so nothing was erased.*instead of data.id/);
    expect(await namesIn(client, 'invoice-1')).toEqual(['Ann', undefined]);
    for (const _again of [1, 2]) await erase(client, { reason, fields: { data: ['name'], optional: { data: ['x'] } } });
    expect(await namesIn(client, 'invoice-1')).toEqual([null, undefined]);
  });

  it('refuses content that is not JSON before any page, and takes the call once that event is erased', async () => {
    const client = await start();
    await Promise.all(Array.from({ length: 600 }, (_, n) => client.append(`invoice-x${n}`, [invoice('c1', 'Ann')])));
    await client.append("invoice-z's", [{ type: 'scanned', data: 'Ann, as text', tags: [ANN.tag] }]);
    const advice = String.raw`graveyar stream erase 'invoice-z'\''s' --revisions 0`;
    for (const erase of [ways.tag, ways.prefix]) await expect(erase(client, NAME)).rejects.toThrow(advice);
    await expect(client.eraseEvents("invoice-z's", 'all', NAME)).rejects.toThrow(advice);
    expect((await client.eraseMatching(ANN, { ...NAME, dryRun: true })).warnings.join()).toContain(advice);
    expect(await client.readAll({ includeRemovals: true }).toArray()).toHaveLength(605);
    await client.eraseMatching(ANN, { reason, fields: { metadata: ['ip'] } });
    await client.eraseEvents("invoice-z's", [0], { reason });
    expect(await ways.tag(client, NAME)).toMatchObject({ events: 603 });
  });

  it('carries its check over pages that end after each batch', async () => {
    const service = await serviceOfTest();
    const client = await filled(service.client());
    await Promise.all(Array.from({ length: 300 }, (_, n) => client.append(`invoice-x${n}`, [paid('c1')])));
    await client.append('invoice-z', [{ type: 'noted', data: { phone: 1 }, tags: [ANN.tag] }]);
    let now = 0;
    const method = eraseMatchingMethod(service.pipeline, { ...systemClock, monotonicMillis: () => (now += 1e6) });
    const pagesOf = async (selector: object, data: string[], pageToken = ''): Promise<number[]> => {
      const fields = { data, metadata: [], tags: [], reason };
      const request = { selector: selector as never, fields, pageToken, reason: '', requestedBy: '', dryRun: false };
      const bytes = EraseMatchingRequest.encode(request).finish();
      const page = await method.run(method.read(bytes), AbortSignal.timeout(60_000), { admitted: null } as never);
      return [page.events, ...(page.nextPageToken === '' ? [] : await pagesOf(selector, data, page.nextPageToken))];
    };
    for (const selector of [
      { $case: 'tag', ...ANN },
      { $case: 'streamPrefix', streamPrefix: 'invoice-' },
    ]) {
      await expect(pagesOf(selector, ['name', 'phone', 'x'])).rejects.toThrow('to have "data.x", so');
      const pages = await pagesOf(selector, ['name', 'phone']);
      expect([pages[0], pages.reduce((sum, events) => sum + events)]).toEqual([0, 'tag' in selector ? 304 : 305]);
    }
  });

  it('counts the fields by type in a dry run, and says where the selected value stays', async () => {
    const client = await start();
    await client.setStreamMetadata('invoice-1', { custom: { customer: 'c1' } });
    const counts = (name: number, phone: number) => [
      { name: 'data.name', events: name },
      { name: 'data.phone', events: phone },
    ];
    const dry = await client.eraseMatching(ANN, { dryRun: true, fields: { data: ['name', 'phone'] } });
    expect(dry.types).toEqual([
      { type: 'issued', events: 2, fields: counts(2, 0) },
      { type: 'paid', events: 1, fields: counts(0, 0) },
    ]);
    expect(dry.warnings).toContainEqual(expect.stringMatching(/^the erasure will be refused: .*"data.phone"/));
    const byValue = { data: { key: 'customer', value: 'c1' } };
    const { warnings } = await client.eraseMatching(byValue, NAME);
    expect(warnings).toEqual(expect.arrayContaining([textStaysIn('data'), textStaysIn('tags'), IN_OTHER_METADATA]));
    const all = await client.eraseMatching(byValue, { reason, fields: { data: ['customer'], tags: ['customer:'] } });
    expect(all.warnings.join()).not.toContain('of selected events');
    expect(await client.eraseMatching(byValue, { reason, fields: { data: ['x'] } })).toMatchObject({ events: 0 });
  });

  it('finds fields in removed events by a tag, and asks for optional ones where it cannot look', async () => {
    const client = await start();
    for (const stream of ['invoice-1', 'invoice-2']) await client.deleteStream(stream);
    expect((await ways.tag(client, NAME)).streamIds).toEqual(['invoice-1', 'invoice-2']);
    for (const erase of [ways.prefix, ways.stream]) {
      await expect(erase(client, NAME)).rejects.toThrow('also needed if only removed events have the field');
      await erase(client, { reason, fields: { optional: { data: ['name'] } } });
    }
    await expect(client.eraseEvents('none', 'all', NAME)).rejects.toMatchObject({ code: 'STREAM_NOT_FOUND' });
  });

  it('never takes a mistake in the option for an erasure of whole events', async () => {
    const service = await serviceOfTest();
    const client = await filled(service.client());
    const many = (length: number) => ({ optional: { data: Array.from({ length }, (_, at) => `f${at}`) } });
    const long = (length: number) => ({ optional: { data: ['x'.repeat(length)] } });
    const wrong = [undefined, null, {}, [], ['name'], { data: [] }, { data: 'name' }, { data: [''] }, { date: ['x'] }];
    for (const fields of [...wrong, many(limits.erasureFields + 1), long(limits.searchKeyBytes + 1)]) {
      for (const erase of [ways.tag, ways.stream])
        await expect(erase(client, { reason, fields } as never)).rejects.toThrow(/^fields/);
    }
    for (const fields of [many(limits.erasureFields), long(limits.searchKeyBytes)])
      await ways.tag(client, { reason, fields });
    await expect(client.eraseStream('invoice-1', NAME)).rejects.toThrow('fields');
    await expect(ways.tag(client, { reason, fields: { tags: [ANN.tag] } })).rejects.toThrow('a shorter prefix');
    const { api } = await webOfTest(service);
    for (const fields of [null, NAME.fields]) {
      await expect(api.ok('POST /erasures', { ...ANN, reason, fields })).rejects.toThrow('fields');
      for (const [path, all] of [['erase-events', true], ['erase']] as const)
        await expect(api.ok(`POST /streams/invoice-1/${path}`, { all, reason, fields })).rejects.toThrow('fields');
    }
    expect(await namesIn(client, 'invoice-1')).toEqual(['Ann', undefined]);
  });
});

it('works over HTTP and in the command', async () => {
  const service = await serviceOfTest();
  const client = await filled(service.client());
  const { api } = await webOfTest(service);
  await api.ok('POST /streams/invoice-2/erase-events', { ranges: [{}], fields: { data: ['name'], reason } });
  const { events } = await api.ok<{ events: object[] }>('GET /streams/invoice-2/events');
  expect(events[0]).toMatchObject({ data: { name: null }, erasedFields: { data: ['name'] } });
  expect(events[1]).not.toHaveProperty('erasedFields');

  const run = (...words: string[]) => runInProcess([...words, '--address', service.address]);
  const selection = ['erase', '--tag', ANN.tag, '--field', 'data.name', '--optional-field', 'metadata.agent'];
  expect((await run(...selection, '--dry-run')).stdout).toContain(
    'issued: 2 events; data.name in 2, metadata.agent in 0',
  );
  expect((await run(...selection, '--reason', 'r', '--yes')).stdout).toMatch(
    /^erased: data.name, metadata.agent, where present, of 3 ev.*\nissued: 2 events; data.name in 2, metadata.agent in 0/,
  );
  const stream = ['stream', 'erase', 'invoice-1', '--reason', 'r', '--yes', '--field'];
  for (const wrong of [['name'], [''], ['data.cents', '--delete']])
    expect((await run(...stream, ...wrong)).code).toBe(2);
  expect((await run(...stream, 'tags.year:')).code).toBe(0);
  expect((await run('read', 'invoice-1')).stdout).toContain('(erased: data.name, tags.year:)');
  expect((await client.readAll().toArray()).filter(({ erased }) => erased)).toEqual([]);
});

it('tells a user nothing about the fields or types of streams without the rights', async () => {
  const { as } = await startSecured();
  const admin = await filled(as());
  await admin.append('invoice-secret', [{ type: 'scanned', data: 'text' }]);
  const userWith = async (name: string, streams: string) => {
    await admin.access.setRole(name, [{ actions: ['erase'], streams }]);
    await admin.access.setUser(name, { password: 'password 1', roles: [name] });
    return as({ username: name, password: 'password 1' });
  };
  const stranger = await userWith('stranger', 'other-*');
  const guess = stranger.eraseEvents('invoice-1', 'all', { reason, fields: { data: ['x'] } });
  await expect(guess).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  const eraser = await userWith('eraser', 'invoice-*');
  const dry = await eraser.eraseMatching({ streamPrefix: 'invoice-' }, { ...NAME, dryRun: true });
  expect(JSON.stringify(dry)).not.toMatch(/secret|issued/);
  await expect(eraser.eraseMatching({ streamPrefix: 'invoice-' }, NAME)).rejects.toThrow(
    'an event that you may not read',
  );
});

describe('an application', () => {
  const address = z.object({ street: z.string(), city: z.string() });
  const schemas = {
    issued: z.object({ name: z.string(), address, cents: z.number() }),
    paid: z.object({ cents: z.number() }),
  };
  const erasedAs = { issued: { name: '(erased)', 'address.street': '' } };
  const fields = { data: ['name', 'address.street'] };

  it('loads the invoice with a strict schema, and its snapshots lose the name', async () => {
    const client = await start();
    const handler = client.typedBy(schemas, { erasedAs }).commandHandler(
      {
        initialState: () => '',
        evolve: (name, event) => (event.type === 'issued' ? event.data.name : name),
        decide: () => ({ type: 'paid' as const, data: { cents: 1 } }),
      },
      { snapshots: { name: 'payer', version: 1, every: 1 } },
    );
    expect((await handler.handle('invoice-1', null)).state).toBe('Ann');
    const texts = async () => (await client.readAll({ includeSystem: true }).toArray()).map((one) => one.text()).join();
    await expect.poll(texts).toContain('"state":"Ann"');
    await client.eraseMatching(ANN, { reason, fields });
    expect(await texts()).not.toContain('Ann');
    expect((await handler.handle('invoice-1', null)).state).toBe('(erased)');
    expect(await namesIn(client, 'invoice-1')).toEqual([null, undefined, undefined, undefined]);
    const undeclared = client.typedBy(schemas).readStream('invoice-1').toArray();
    await expect(undeclared).rejects.toThrow('values for them in the option erasedAs: address.street, name');
  });

  it('has a live read model that equals a rebuilt one', async () => {
    const client = await start();
    type Row = { name: string; cents: number };
    const modelOf = (rows: Map<string, Row>) =>
      client.typedBy(schemas, { erasedAs }).readModel({
        name: 'invoices',
        database: memoryDatabase(rows),
        reset: () => rows.clear(),
        handle({ type, streamId, revision, data }) {
          if (type === 'issued') rows.set(`${revision}@${streamId}`, { name: data.name, cents: data.cents });
        },
        handleRemoval({ streamId, fromRevision, toRevision, fields: lost }: Removal) {
          for (let revision = fromRevision; revision <= toRevision; revision += 1) {
            const row = rows.get(`${revision}@${streamId}`);
            if (lost === undefined) rows.delete(`${revision}@${streamId}`);
            else if (row && lost.data.includes('name')) row.name = erasedAs.issued.name;
          }
        },
      });
    const [live, rebuilt] = [new Map<string, Row>(), new Map<string, Row>()];
    const model = modelOf(live);
    await model.run({ untilCaughtUp: true });
    await client.eraseMatching(ANN, { reason, fields });
    await client.eraseEvents('invoice-2', [0], { reason });
    for (const one of [model, modelOf(rebuilt)]) await one.run({ untilCaughtUp: true });
    expect([...live.values()]).toEqual([1, 2].map(() => ({ name: '(erased)', cents: 100 })));
    expect(live).toEqual(rebuilt);
  });
});

it.each([
  [{ Name: 'Ann' }, true],
  [JSON.stringify({ name: 'Ann' }), true],
  [{ product: { name: 'tea' }, Name: null }, false],
])('warns if an event keeps the field under a similar key: %j', async (data, warns) => {
  const client = await start();
  await client.append('other', [{ type: 't', data: Buffer.from(JSON.stringify(data)), tags: [ANN.tag] }]);
  const { warnings, types } = await client.eraseMatching(ANN, NAME);
  expect(warnings.includes(otherSpellingOf('data.name'))).toBe(warns);
  expect(types?.at(-1)).toEqual({ type: 't', events: 1, fields: [{ name: 'data.name', events: 0 }] });
});

it('blocks a projection whose script fails at an erased field, instead of dropping the event', async () => {
  const client = await start();
  const projections = client.serverProjections;
  const script = (name: string) =>
    `fromCategory('invoice').foreachStream().when({ $init: () => ({ cents: 0 }),
      issued(state, { data }) { state.cents += data.cents; state.name = ${name}.toUpperCase() } })`;
  const state = async () => (await projections.state('p', { partition: 'invoice-2', atLeast: 'end' })).state;
  await projections.create('p', script('data.name'));
  expect(await state()).toEqual({ cents: 200, name: 'ANN' });
  await client.eraseMatching(ANN, NAME);
  const blocked = { status: 'blocked', error: expect.stringContaining('accepts null') as unknown };
  await expect.poll(() => projections.get('p'), { timeout: 20_000 }).toMatchObject(blocked);
  await expect(state()).rejects.toHaveProperty('code', 'PROJECTION_NOT_READY');
  await projections.update('p', { script: script("(data.name ?? 'nobody')") });
  await expect.poll(state, { timeout: 20_000 }).toEqual({ cents: 200, name: 'NOBODY' });
});

it('lets a verification compare what an event has kept', async () => {
  const service = await serviceOfTest();
  const client = await filled(service.client());
  const run = (...words: string[]) => runInProcess([...words, '--address', service.address]);
  using folder = mkdtempDisposableSync(join(tmpdir(), 'graveyar-verify-'));
  const [before, after] = [join(folder.path, 'before.ndjson'), join(folder.path, 'after.ndjson')];
  await run('export', before);
  await client.eraseMatching(ANN, NAME);
  await run('export', after);
  const verify = async (file: string, ...[from, to]: string[]) => {
    writeFileSync(`${file}.json`, readFileSync(file, 'utf8').replace(from ?? '', to ?? ''));
    return (await run('import', `${file}.json`, '--verify')).code === 0;
  };
  expect([await verify(before), await verify(after)]).toEqual([true, true]);
  expect([await verify(before, '"ip":"Ann"', '"ip":"Al"'), await verify(after, '"cents":100', '"cents":999')]).toEqual([
    false,
    false,
  ]);
});

it('counts the erased fields of each imported event in the size of an append', async () => {
  const client = await start();
  const data = Array.from({ length: limits.importedErasedFields }, (_, at) =>
    `${at}`.padEnd(limits.searchKeyBytes, 'x'),
  );
  const erasedFields = { data, metadata: [], tags: [] };
  const most = Math.floor(limits.appendBytes / (JSON.stringify(erasedFields).length + 1));
  const importing = (length: number) => {
    const events = Array.from({ length }, () => ({ type: 't' }));
    return client.transaction([{ streamId: 'imported', events, erasedFields }], { sequence: true });
  };
  const tooMany = { streamId: 'imported', events: [{ type: 't' }], erasedFields: { ...erasedFields, tags: ['a'] } };
  await expect(client.transaction([tooMany], { sequence: true })).rejects.toThrow('1,024');
  await expect(importing(most + 1)).rejects.toThrow('are too large in total');
  expect(await importing(most)).toMatchObject([{ lastRevision: most - 1 }]);
});
