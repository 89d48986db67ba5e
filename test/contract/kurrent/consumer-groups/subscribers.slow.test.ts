// Where the clients of a persistent subscription are treated as KurrentDB treats them, and not as
// the consumers of our own API.
import { connect } from 'node:http2';
import { status as Code } from '@grpc/grpc-js';
import { expect, it, vi } from 'vitest';
import { ConsumingCall } from '../../../../src/grpc/native/consumer-groups/consuming-call.ts';
import { ConsumerGroups } from '../../../../src/jobs/consumer-groups/consumer-groups.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { eventually } from '../../../support/eventually.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { streamSettings } from '../../../support/kurrent/node-groups.ts';
import type { SdkGroups } from '../../../support/kurrent/node-groups.ts';
import { headers } from '../../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields, pathOf } from '../../../support/kurrent/sample-calls.ts';
import { collect, connectSdk, placed, sdk, securedSdk } from '../../../support/kurrent/subscribers.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';

async function scene(settings = {}) {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  const groups = new ConsumerGroups({ pipeline, store });
  const service = await compatibleService({ pipeline, groups });
  const client = connectSdk(service.address);
  await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 'start', ...settings }));
  return { service, groups, client, info: () => client.getPersistentSubscriptionToStreamInfo('s', 'g') };
}

/** Subscribes, and waits for this many events. */
async function subscribe(client: SdkGroups, count: number, bufferSize = 10) {
  const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g', { bufferSize });
  const collected = collect(consumer);
  await eventually('the events', () => collected.got.length === count);
  return { consumer, ...collected };
}

it('leaving raises the retry count, and only a refusal parks the event', async () => {
  const { client, info } = await scene({ maxRetryCount: 0 });
  await client.appendToStream('s', placed(1));
  for (const retryCount of [0, 1]) {
    const { consumer, got } = await subscribe(client, 1);
    expect(got).toMatchObject([{ retryCount }]);
    await consumer.unsubscribe();
  }
  await subscribe(client, 1);
  await client.updatePersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { maxRetryCount: 1 }));
  const { consumer, got } = await subscribe(client, 1);
  expect(got).toMatchObject([{ retryCount: 2 }]);
  await consumer.nack('retry', 'failed', ...got);
  await expect.poll(async () => (await info()).stats['parkedMessageCount']).toBe(1n);
});

it('a client that exits causes no error in the log, even if the cancellation comes late', async () => {
  const { service } = await scene();
  const session = connect(`http://${service.address}`).on('error', () => undefined);
  const path = pathOf('PersistentSubscriptions/Read');
  const call = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
  const join = encodeFields({ 1: { 1: { 3: 's' }, 2: 'g', 3: 1 } });
  call.on('error', () => undefined).write(Buffer.concat([Buffer.of(0, 0, 0, 0, join.length), join]));
  const client = service.client();
  const consumers = async (): Promise<number> => (await client.groups.get('s::g')).consumers.length;
  await eventually('the consumer', async () => (await consumers()) === 1);
  const calls = ConsumingCall.prototype as unknown as { readonly isCallerGone: boolean };
  using isGone = vi.spyOn(calls, 'isCallerGone', 'get').mockReturnValue(true);
  call.end();
  await eventually('the half-close', () => isGone.mock.calls.length > 0);
  session.destroy();
  await eventually('its end', async () => (await consumers()) === 0);
  expect(service.errors).toEqual([]);
});

it('a replay succeeds although the last consumer leaves meanwhile', async () => {
  const { client, groups } = await scene();
  await client.appendToStream('s', placed(1));
  const consumer = await groups.join('s::g', 'native');
  consumer.request(1);
  for (const { delivery } of await consumer.next()) consumer.refuse(delivery, { kind: 'park' }, 'too hard');
  await groups.flushParked('s::g');
  const has = (): boolean => {
    // The selection is the last step before the write.
    setImmediate(() => consumer.leave(true));
    return true;
  };
  const replayed = groups.unpark('s::g', { reason: 'replayed', ids: Object.assign(new Set<number>(), { has }) });
  expect(await replayed).toEqual({ replayed: 1, discarded: 0 });
});

it('a maximum count spares the events that a client waits for, and not its backlog', async () => {
  const { client, groups } = await scene();
  await client.setStreamMetadata('s', { maxCount: 1 });
  await client.appendToStream('s', placed(1));
  const { consumer, got } = await subscribe(client, 1, 3);
  await client.appendToStream('s', placed(4));
  await eventually('the awaited events', () => got.length === 3);
  await consumer.ack(...got);
  await eventually('the last event', () => got.length === 4);
  expect(got.map(({ event }) => event?.revision)).toEqual([0n, 1n, 2n, 4n]);
  await consumer.unsubscribe();

  const native = await groups.join('s::g', 'native');
  native.request(10);
  expect(await native.next()).toHaveLength(1);
  const next = native.next();
  await client.appendToStream('s', placed(3));
  expect(await next).toHaveLength(1);
  native.leave(true);
});

it.each([true, false])('GetInfo counts deliveries, with extra statistics: %s', async (extraStatistics) => {
  const { client, info } = await scene({ extraStatistics });
  await client.appendToStream('s', placed(2));
  const first = await subscribe(client, 2);
  await first.consumer.ack(...first.got.slice(0, 1));
  await expect.poll(async () => (await info()).stats['totalInFlightMessages']).toBe(1);
  const measured = (await info()).connections[0]?.['extraStatistics'] as Map<string, bigint> | undefined;
  expect([...(measured?.values() ?? [])].filter((millis) => millis > 0n)).toHaveLength(extraStatistics ? 14 : 0);
  await first.consumer.unsubscribe();
  await subscribe(client, 1);
  expect(await info()).toMatchObject({ stats: { totalItems: 3n }, connections: [{ totalItems: 1n }] });
});

it.each(['PersistentSubscriptions/RestartSubsystem', 'Operations/RestartPersistentSubscriptions'])(
  '%s drops the clients, and keeps the consumers of our own API',
  async (method) => {
    const { service, client, groups } = await scene();
    await client.appendToStream('s', placed(1));
    const { failures } = await subscribe(client, 1);
    const native = await groups.join('s::g', 'native');
    native.request(1);
    expect((await callMethod(service.raw().client, method, [encodeFields({})], headers({}))).code).toBe(Code.OK);
    expect(await native.next()).toMatchObject([{ attempt: 1 }]);
    await eventually('the drop', () => failures.length === 1);
    expect(failures).toMatchObject([{ type: 'persistent-subscription-dropped' }]);
    native.leave(true);
  },
);

it('a restart drops only the clients of groups that its caller administers', async () => {
  const { ownerOf } = await securedSdk();
  const [owner, other] = [await ownerOf('s'), await ownerOf('t')];
  await owner.appendToStream('s', placed(1));
  await owner.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 'start' }));
  await subscribe(owner, 1);
  for (const [client, connections] of [
    [other, 1],
    [owner, 0],
  ] as const) {
    await client.restartPersistentSubscriptionSubsystem();
    expect((await owner.getPersistentSubscriptionToStreamInfo('s', 'g')).connections).toHaveLength(connections);
  }
});

it('keeps the delay of a consumer group that it updates', async () => {
  const { service, client } = await scene();
  const { groups } = service.client();
  const [{ name } = { name: '' }] = await Array.fromAsync(groups.list());
  await groups.delete(name);
  await groups.create(name, { stream: 's', settings: { delayMillis: 60_000 } });
  await client.updatePersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { maxRetryCount: 3 }));
  expect((await groups.get(name)).settings).toMatchObject({ delayMillis: 60_000, retriesMax: 3 });
});
