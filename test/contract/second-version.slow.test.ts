// What an application's second version needs of the server: filters, checks and versions.
import { describe, expect, it, onTestFinished } from 'vitest';
import { memoryDatabase } from '../../src/client/index.ts';
import type { GraveyarClient, NewEvent } from '../../src/client/index.ts';
import { limits } from '../../src/domain/limits.ts';
import type { EventPipeline } from '../../src/pipeline/event-pipeline.ts';
import { livingStore } from '../support/cql/cql-subjects.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { startSecured } from '../support/security/secured-service.ts';

const SOON = { timeout: 20_000 };
const invoices = (...types: string[]) => ({ kind: 'search', streamPrefix: 'invoice-', types }) as const;
const of = (...types: string[]): NewEvent[] => types.map((type) => ({ type }));
const nameOf = ({ streamId, type }: { streamId: string; type: string }) => `${streamId} ${type}`;
const start = async () => (await serviceOfTest()).client();

function consume(client: GraveyarClient, group: string, failing = '') {
  const seen: string[] = [];
  const worker = client.consume(group, (event) => {
    if (nameOf(event) === failing) throw new Error('failing');
    seen.push(nameOf(event));
  });
  onTestFinished(() => worker.stop());
  return seen;
}

describe('a filter of streams and types', () => {
  const fill = async (client: GraveyarClient, n: number) => {
    await client.append(`credit-${n}`, of('issued'));
    await client.append(`invoice-${n}`, of('paid', 'issued'));
  };

  it('selects stored and new events, in every reader', async () => {
    const client = await start();
    await fill(client, 1);
    const filter = invoices('issued');
    const rows: string[] = [];
    const model = client.typed().readModel({
      name: 'm',
      database: memoryDatabase(rows),
      filter,
      reset: () => 0,
      handle: (event) => rows.push(nameOf(event)),
      handleRemoval: ({ streamId }) => rows.push(`${streamId} removed`),
    });
    const stop = new AbortController();
    const running = model.run({ signal: stop.signal });
    await client.groups.ensure('g', { filter });
    // A consumer group without the prefix must not share the subscription.
    await client.groups.ensure('all', { filter: { kind: 'search', types: ['issued'] } });
    const [seen, all] = [consume(client, 'g'), consume(client, 'all')];
    await expect.poll(() => [seen.length, all.length], SOON).toEqual([1, 2]);
    await fill(client, 2);
    const expected = ['invoice-1 issued', 'invoice-2 issued'];
    await expect.poll(() => [seen, all.length], SOON).toEqual([expected, 4]);
    const { source } = await client.groups.get('g');
    expect(source).toMatchObject({ filter: { kind: 'query', streamPrefix: 'invoice-' } });
    expect(await Array.fromAsync(client.readAll('filter' in source ? source : {}), nameOf)).toEqual(expected);
    await client.eraseEvents('credit-1', 'all', { reason: 'asked' });
    await model.until(await client.eraseEvents('invoice-1', 'all', { reason: 'asked' }));
    expect(rows).toEqual([...expected, 'invoice-1 removed']);
    stop.abort();
    await running;
  });

  it('needs rights only on its streams, and the command can name it', async () => {
    const service = await startSecured();
    const admin = service.as();
    await admin.access.setRole('billing', [
      { actions: ['read', 'group-admin', 'group-consume'], streams: 'invoice-*' },
    ]);
    await admin.access.setUser('billing', { password: 'correct horse', roles: ['billing'] });
    const { groups } = service.as({ username: 'billing', password: 'correct horse' });
    await groups.ensure('g', { filter: invoices('issued') });
    await groups.ensure('g', { filter: invoices('issued', 'paid') });
    const wider = groups.ensure('h', { filter: { kind: 'search', types: ['issued'] } });
    await expect(wider).rejects.toHaveProperty('code', 'PERMISSION_DENIED');

    const { address } = await serviceOfTest();
    const run = (...words: string[]) => runInProcess(['groups', ...words, '--address', address]);
    expect(await run('create', 'g', '--stream-prefix', 'invoice-', '--type', 'issued')).toMatchObject({ code: 0 });
    expect((await run('show', 'g')).stdout).toContain('issued in invoice-*');
    expect((await run('create', 'h', '--stream-prefix', 'a', '--stream-prefix', 'b', '--type', 't')).code).not.toBe(0);
  });

  it('refuses the other conditions of a search', async () => {
    const client = await start();
    const filter = { ...invoices('issued'), text: 'a' };
    await expect(client.groups.create('g', { filter })).rejects.toThrow('filter.text');
  });
});

it('lets a consumer group gain a type, with its progress and its parked events', async () => {
  const client = await start();
  const ensure = (...types: string[]) =>
    client.groups.ensure('g', { filter: invoices(...types), settings: { retriesMax: 0 } });
  await client.append('invoice-1', of('paid', 'issued'));
  await client.append('invoice-2', of('issued'));
  await ensure('issued');
  const seen = consume(client, 'g', 'invoice-2 issued');
  await expect.poll(() => client.groups.get('g'), SOON).toMatchObject({ parked: 1, lagEvents: 0 });
  await ensure('paid', 'issued');
  await ensure('issued');
  await client.append('invoice-1', of('paid', 'voided', 'issued'));
  await expect.poll(() => seen, SOON).toEqual(['invoice-1 issued', 'invoice-1 paid', 'invoice-1 issued']);
  expect(await client.groups.get('g')).toMatchObject({ parked: 1 });
  await expect(ensure('voided')).rejects.toThrow('except by adding event types');
  // A release that follows one that was rolled back lacks the type of that one.
  await ensure('issued', 'voided');
  await client.append('invoice-1', of('paid', 'voided'));
  await expect.poll(() => seen.slice(3), SOON).toEqual(['invoice-1 paid', 'invoice-1 voided']);
  const otherStreams = client.groups.ensure('g', { filter: { ...invoices('paid', 'issued', 'x'), streamPrefix: 'i' } });
  await expect(otherStreams).rejects.toHaveProperty('code', 'GROUP_EXISTS');
});

describe.each(['memory', 'CQL'])('a check in %s', (engine) => {
  async function open(): Promise<GraveyarClient> {
    const cql = engine === 'CQL' ? await livingStore(memoryTables(), 'reclaims') : null;
    onTestFinished(() => cql?.close());
    return (await serviceOfTest(cql === null ? {} : { pipeline: cql.client as EventPipeline })).client();
  }

  it('fails the transaction once the stream has changed, but not its repetition', async () => {
    const client = await open();
    await client.append('plan', of('defined'));
    const checks = [
      { streamId: 'plan', expectedVersion: 0 },
      { streamId: 'none', expectedVersion: 'no-stream' },
    ] as const;
    const parts = [{ streamId: 'invoice', events: [{ type: 'issued', id: crypto.randomUUID() }] }];
    expect(await client.transaction(parts, { checks })).toMatchObject([{ lastRevision: 0 }]);
    await client.append('plan', of('changed'));
    expect(await client.transaction(parts, { checks })).toMatchObject([{ duplicate: true }]);
    const refusal = { code: 'WRONG_EXPECTED_VERSION', streamId: 'plan', actualRevision: 1 };
    await expect(client.transaction([{ streamId: 'invoice', events: of('paid') }], { checks })).rejects.toMatchObject(
      refusal,
    );
    await expect(client.transaction([], { checks, deletions: [{ streamId: 'invoice' }] })).rejects.toMatchObject(
      refusal,
    );
    expect(await Array.fromAsync(client.readAll(), nameOf)).toEqual(['plan defined', 'invoice issued', 'plan changed']);
  });
});

it('refuses checks that demand nothing, are too many, or come from another store', async () => {
  const client = await start();
  const parts = [{ streamId: 's', events: of('t') }];
  const some = (length: number) =>
    Array.from({ length }, (_, at) => ({ streamId: `c${at}`, expectedVersion: 'no-stream' as const }));
  await client.transaction(parts, { checks: some(limits.streamsPerTransaction) });
  await expect(client.transaction(parts, { checks: some(limits.streamsPerTransaction + 1) })).rejects.toThrow('100');
  await expect(client.transaction([], { checks: some(1) })).rejects.toHaveProperty('code', 'INVALID_ARGUMENT');
  await expect(client.transaction(parts, { checks: [{ streamId: 'c' } as never] })).rejects.toThrow('demands nothing');
  await expect(client.transaction([{ streamId: 's', events: [], expectedVersion: 0 }])).rejects.toThrow(
    'the option checks',
  );
  const system = client.transaction(parts, { checks: [{ streamId: '$users', expectedVersion: 0 }] });
  await expect(system).rejects.toHaveProperty('code', 'INVALID_ARGUMENT');
});

describe('a version of a projection', () => {
  const script = (step: number) =>
    `fromStream('s').when({\n$init: () => ({ n: 0 }), $any(state) { state.n += ${step} } })`;

  it('wins over lower ones in any order, and resets only on request', async () => {
    const client = await start();
    const projections = client.serverProjections;
    const deploy = (version: number, reset = false) => projections.ensure('p', script(version), { version, reset });
    const total = async () => (await projections.state('p', { atLeast: 'end' })).state;
    await client.append('s', of('t'));
    await Promise.all([deploy(1), deploy(1)]);
    expect(await total()).toEqual({ n: 1 });
    expect(await Promise.all([deploy(10), deploy(2), deploy(1, true)])).toEqual([10, 10, 10]);
    await client.append('s', of('t'));
    expect(await total()).toEqual({ n: 11 });
    await deploy(100, true);
    expect(await total()).toEqual({ n: 200 });
    const { version } = await projections.get('p');
    await deploy(100, true);
    expect(await projections.get('p')).toMatchObject({ version, deployedVersion: 100, handledEvents: 2 });
  });

  it('refuses another script without a higher version, and keeps an edit by hand', async () => {
    const { serverProjections: projections } = await start();
    await projections.create('p', script(1));
    await projections.ensure('p', script(2), { version: 2 });
    await expect(projections.ensure('p', script(3), { version: 2 })).rejects.toThrow('raise the version');
    await expect(projections.update('p', { script: script(1) })).rejects.toThrow('this update has none');
    await expect(projections.ensure('p', 'nonsense(', { version: 3 })).rejects.toHaveProperty(
      'code',
      'INVALID_ARGUMENT',
    );
    await projections.update('p', {});
    await projections.replace('p', (await projections.get('p')).etag, { script: script(7) });
    await projections.ensure('p', script(2).replace('\n', '\r\n'), { version: 2 });
    expect(await projections.get('p')).toMatchObject({ script: script(7), deployedVersion: 2 });
  });
});

it('says why a deadline waits in a store that awaits an import, until an application appends', async () => {
  const client = (await startSecured({}, {}, { awaitsImport: true })).as();
  const old = { streamId: 'invoice-1', events: of('issued'), createdAt: Date.UTC(2020) * 1000 };
  await client.transaction([old], { sequence: true });
  await client.groups.ensure('g', { settings: { delayMillis: 1000 } });
  expect((await client.groups.get('g')).stall?.message).toContain('awaits an import');
  await client.append('plan', of('defined'));
  expect(await client.groups.get('g')).toMatchObject({ stall: null });
});
