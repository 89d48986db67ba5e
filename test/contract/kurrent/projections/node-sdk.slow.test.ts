// The Projections service, through the published Node SDK.
import { expect, it } from 'vitest';
import type { KurrentDBClient } from '@kurrent/kurrentdb-client';
import { SYSTEM_SCRIPTS } from '../../../../src/jobs/projections/sandbox/system-scripts.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { loadSdk, sdkClient } from '../../../support/kurrent/node-sdk.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
const SOON = { timeout: 30_000, interval: 10 };

async function scene() {
  const service = await compatibleService();
  const client = sdkClient(sdk, service.address) as unknown as KurrentDBClient;
  const read = (stream: string) =>
    Array.fromAsync(client.readStream(stream, { resolveLinkTos: true }), ({ event }) => event);
  return { own: service.client(), client, read };
}

it('a projection runs from its creation to its deletion', async () => {
  const { own, client, read } = await scene();
  const sum = (amount: string) => `fromCategory('buyer').foreachStream()
    .when({ $init: () => 0, sold: (sum, e) => sum + ${amount} }).transformBy((sum) => ({ sum })).outputState()`;
  const links = `fromStream('till').when({ sold(s, e) { linkTo('buyer-' + e.data.to, e) } })`;
  await client.createProjection('by buyer', links, { emitEnabled: true, trackEmittedStreams: true });
  await client.createProjection('sum', sum('e.data.price.cents'));
  await expect(client.createProjection('sum', links)).rejects.toThrow(/UNKNOWN.*received Conflict instead/);
  const ann = { partition: 'buyer-ann' };
  expect(await client.getProjectionState('sum', ann)).toEqual({});

  await own.append(
    'till',
    [{ cents: 5 }, null].map((price) => ({ type: 'sold', data: { to: 'ann', price } })),
  );
  const status = () => client.getProjectionStatus('sum');
  await expect
    .poll(status, SOON)
    .toMatchObject({ projectionStatus: 'Faulted (Enabled)', eventsProcessedAfterRestart: 1n });
  expect((await status()).stateReason).toMatch(/buyer-ann.*line 2/);
  expect((await status()).progress).toBeLessThan(100);
  await client.updateProjection('sum', sum('(e.data.price?.cents ?? 1)'));
  await expect.poll(status, SOON).toMatchObject({ projectionStatus: 'Running', version: 1n, progress: 100 });
  expect([await client.getProjectionState('sum', ann), await client.getProjectionResult('sum', ann)]).toEqual([
    6,
    { sum: 6 },
  ]);
  for (const stream of ['$projections-sum-buyer-ann-result', '$projections-sum-result']) {
    expect(await read(stream)).toMatchObject([5, 6].map((sum) => ({ type: 'Result', data: { sum } })));
  }
  expect(await read('$projections-by buyer-emittedstreams')).toMatchObject([{ type: '$StreamTracked' }]);

  await client.disableProjection('sum');
  await client.resetProjection('sum');
  await expect.poll(status, SOON).toMatchObject({ projectionStatus: 'Stopped', eventsProcessedAfterRestart: 0n });
  await client.enableProjection('sum');
  await expect.poll(() => client.getProjectionState('sum', ann), SOON).toBe(6);
  expect(await read('$projections-sum-result')).toHaveLength(2);

  await expect(client.deleteProjection('by buyer')).rejects.toThrow('disable the projection "by buyer" first');
  const statusOfLinks = async () => (await client.getProjectionStatus('by buyer')).status;
  await client.abortProjection('by buyer');
  expect(await statusOfLinks()).toBe('Aborted/Stopped');
  await own.serverProjections.start('by buyer');
  await own.serverProjections.stop('by buyer');
  expect(await statusOfLinks()).toBe('Stopped');
  await client.abortProjection('by buyer');
  await client.deleteProjection('by buyer', { deleteEmittedStreams: true });
  await expect
    .poll(() => client.getProjectionStatus('by buyer').catch((error: unknown) => error), SOON)
    .toMatchObject({ type: 'not-found' });
  await expect(read('buyer-ann')).rejects.toMatchObject({ type: 'stream-not-found' });
});

it("a projection gets KurrentDB's rules, shows its warnings, and its results can be limited", async () => {
  const { own, client, read } = await scene();
  await client.createProjection('laps', '');
  expect((await client.getProjectionStatus('laps')).stateReason).toContain('warning: the script has no source');
  await client.updateProjection(
    'laps',
    'fromStream("lap").when({ $init: () => 0, run: (n) => n + 1 }).filterBy((n) => n < 2)',
  );
  await own.append(
    'lap',
    [1, 2, 3].map(() => ({ type: 'run', data: {} })),
  );
  await own.serverProjections.state('laps', { atLeast: 'end' });
  expect(await client.getProjectionResult('laps')).toEqual({});
  await client.setStreamMetadata('$projections-laps-result', { maxCount: 1 });
  expect(await read('$projections-laps-result')).toMatchObject([{ type: 'ResultRemoved' }]);
});

it('system projections run, or can be switched on', async () => {
  const { own, client, read } = await scene();
  const named = async (status: string) =>
    (await client.listProjections())
      .filter(({ projectionStatus }) => projectionStatus === status)
      .map(({ name }) => name);
  expect(await named('Running')).toEqual(['$by_category', '$by_event_type']);
  await expect(client.disableProjection('$by_category')).rejects.toThrow('cannot be stopped');
  await own.append(
    'a-1',
    ['\n', 'c'].map(($correlationId) => ({ type: 't', metadata: { $correlationId } })),
  );
  await own.append('b', [{ type: 't' }]);
  await Promise.all(
    ['$by_category', '$streams', ...(await named('Stopped'))].map((name) => client.enableProjection(name)),
  );
  const linked = async (stream: string) =>
    (await read(stream)).map((event) => `${String(event?.revision)}@${String(event?.streamId)}`);
  await expect.poll(() => Promise.all(['$bc-c', '$streams'].map(linked)), SOON).toEqual([['1@a-1'], ['0@a-1', '0@b']]);
  await own.serverProjections.state('$stream_by_category', { atLeast: 'end' });
  expect(
    (await read('$category-a')).map((event) => [event?.type, Buffer.from(event?.data as Uint8Array).toString()]),
  ).toEqual([['$@', 'a-1']]);
  await own.setStreamMetadata('b', { maxCount: 9 });
  expect((await client.getProjectionStatus('$stream_by_category')).stateReason).toBe('');
  expect(await named('Running')).toHaveLength(5);
});

it('a $stream_by_category of an earlier release goes on with links, and its readers are warned', async () => {
  const { own, client, read } = await scene();
  const name = '$stream_by_category';
  await own.serverProjections.create(name, SYSTEM_SCRIPTS.get(name) ?? '', { emit: true, stopped: true });
  await client.enableProjection(name);
  await own.append('a-1', [{ type: 't' }]);
  await own.serverProjections.state(name, { atLeast: 'end' });
  expect(await read('$category-a')).toMatchObject([{ streamId: 'a-1', type: 't' }]);
  await client.createProjection('reader', 'fromStream("$category-a")');
  expect((await client.getProjectionStatus('reader')).stateReason).toContain('contains links to the first event');
});

it("a state of text is shown as the JSON that it has, under KurrentDB's rules", async () => {
  const { own, client } = await scene();
  const script = 'fromStream("in").when({ $any: (s, e) => JSON.stringify(e.data) })';
  await own.append('in', [{ type: 't', data: { n: 1 } }]);
  await client.createProjection('theirs', script);
  await own.serverProjections.create('ours', script);
  const shown = async (name: string) => [
    (await own.serverProjections.state(name, { atLeast: 'end' })).state,
    await client.getProjectionState(name),
    await client.getProjectionResult(name),
  ];
  expect(await shown('theirs')).toEqual(['{"n":1}', { n: 1 }, { n: 1 }]);
  expect(await shown('ours')).toEqual(['{"n":1}', '{"n":1}', '{"n":1}']);
});

it('a state with more than 1,000 levels is refused with its depth', async () => {
  const { own, client } = await scene();
  await own.append('in', [{ type: 't' }]);
  const stateOf = async (depth: number) => {
    const nest = `let state = {}; for (let n = 1; n < ${depth}; n++) state = { state }; return state`;
    await own.serverProjections.create(`p${depth}`, `fromStream('in').when({ $any() { ${nest} } })`);
    await own.serverProjections.stateJson(`p${depth}`, { atLeast: 'end' });
    return client.getProjectionState(`p${depth}`).catch(String);
  };
  expect(JSON.stringify(await stateOf(1000)).split('{')).toHaveLength(1001);
  expect(await stateOf(1001)).toContain('the state of this projection has 1001 levels');
});
