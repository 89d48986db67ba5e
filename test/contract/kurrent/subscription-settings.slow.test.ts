// Each setting of a persistent subscription is accepted, takes effect, and reads back as given.
import { expect, it } from 'vitest';
import { readUpdate, redefinition } from '../../../src/grpc/kurrent/consumer-groups/group-requests.ts';
import { Positions } from '../../../src/grpc/kurrent/values/position.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import { settingsInEffect } from '../../../src/jobs/consumer-groups/state/tuning.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { streamSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkDelivery, SdkGroupInfo, SdkGroups } from '../../support/kurrent/node-groups.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { encodeFields } from '../../support/kurrent/sample-calls.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
type Settings = Readonly<Record<string, unknown>>;

async function scene(stream = 's') {
  const service = await compatibleService();
  const client = sdkClient(sdk, service.address) as SdkGroups;
  const own = service.client();
  return {
    client,
    own,
    append: (streamId: string, count: number) =>
      own.append(
        streamId,
        Array.from({ length: count }, () => ({ type: 't' })),
      ),
    create: (settings: Settings = {}) =>
      client.createPersistentSubscriptionToStream(stream, 'g', streamSettings(sdk, settings)),
    update: (settings: Settings = {}) =>
      client.updatePersistentSubscriptionToStream(stream, 'g', streamSettings(sdk, settings)),
    info: (): Promise<SdkGroupInfo> => client.getPersistentSubscriptionToStreamInfo(stream, 'g'),
    /** Acknowledges all that it gets. */
    consume: () => {
      const consumer = client.subscribeToPersistentSubscriptionToStream(stream, 'g');
      const [revisions, failures]: [number[], unknown[]] = [[], []];
      consumer.on('error', (error: unknown) => void failures.push(error));
      consumer.on('data', (delivery: SdkDelivery) => {
        revisions.push(Number(delivery.event?.revision));
        void consumer.ack(delivery);
      });
      return { revisions, failures, stop: () => consumer.unsubscribe() };
    },
  };
}

it('the start moves until the subscription has begun', async () => {
  const { own, append, create, update, info, consume } = await scene();
  await append('s', 5);
  await create({ startFrom: 'end' });
  for (const [startFrom, lagEvents] of [[5n, 0] as const, ['start', 5] as const, [3n, 2] as const]) {
    await update({ startFrom });
    expect((await info()).settings).toMatchObject({ startFrom });
    expect(await own.groups.get('s::g')).toMatchObject({ lagEvents });
  }
  const { revisions, stop } = consume();
  await eventually('two events', () => revisions.length === 2);
  expect(revisions).toEqual([3, 4]);
  for (const startFrom of ['start', 1n]) {
    await update({ startFrom });
    expect((await info()).settings).toMatchObject({ startFrom });
  }
  await stop();
  // The default of the SDK, which must not skip events.
  await update({ maxRetryCount: 3 });
  expect((await info()).settings).toMatchObject({ startFrom: 'end', maxRetryCount: 3 });
});

it('the start that SDKs send by default skips no backlog before the first delivery', async () => {
  const { own, append, create, update, info } = await scene();
  await append('s', 5);
  await create({ startFrom: 'start' });
  await update();
  await update({ maxRetryCount: 3 });
  expect((await info()).settings).toMatchObject({ startFrom: 'end', maxRetryCount: 3 });
  expect(await own.groups.get('s::g')).toMatchObject({ lagEvents: 5 });
});

it('the same start "end" again skips no event', async () => {
  const { own, append, create, update } = await scene();
  await create();
  await append('s', 2);
  await update({ maxRetryCount: 3 });
  expect(await own.groups.get('s::g')).toMatchObject({ lagEvents: 2 });
});

it('the start that the SDK for Go sends by default moves nothing', async () => {
  const request = encodeFields({ 1: { 4: { 1: { 3: 's' }, 3: {} }, 2: 'g', 3: { 11: 20, 12: 500 } } });
  const source = { kind: 'stream', streamId: 's' } as const;
  const definition = { name: 's::g', id: '', source, settings: DEFAULT_GROUP_SETTINGS, startsAfter: 7 };
  const from = (userAgent: string) => redefinition(readUpdate(request), userAgent, new Positions([]));
  for (const hasBegun of [false, true])
    expect((await from('grpc-go/1.71.0'))(definition, hasBegun).start).toBeUndefined();
  expect((await from('grpc-node-js/1.14.0'))(definition, false).start).toEqual({ kind: 'beginning' });
});

it('position 0 is the same start as the beginning', async () => {
  const request = encodeFields({ 1: { 5: { 1: {} }, 2: 'g', 3: { 11: 20, 12: 500 } } });
  const source = { kind: 'all', filter: null, includeSystem: true } as const;
  const definition = { name: '$all::g', id: '', source, settings: DEFAULT_GROUP_SETTINGS };
  expect(readUpdate(request).first).toMatchObject({ commit: 0 });
  expect((await redefinition(readUpdate(request), null, new Positions([])))(definition, true).start).toBeUndefined();
});

it('the status says why a subscription cannot go on', async () => {
  const { client, append, create, info, consume } = await scene();
  await append('s', 1);
  await create({ startFrom: 'start' });
  expect(await info()).toMatchObject({ status: 'Live' });
  await client.tombstoneStream('s');
  const { failures } = consume();
  await eventually('a refusal', () => failures.length === 1);
  expect(JSON.stringify(await info(), ['status'])).toContain('Stalled (source): its events cannot be read');
});

it('an update that changes nothing, or is refused, drops no consumer', async () => {
  const { own, append, create, update, consume } = await scene();
  await create({ startFrom: 'start' });
  const { revisions, failures, stop } = consume();
  await append('s', 1);
  await eventually('an event', () => revisions.length === 1);
  await update({ startFrom: 'start' });
  await update();
  await own.groups.update('s::g', { retriesMax: 10 });
  await update({ startFrom: 9n });
  await expect(own.groups.update('s::g', { strategy: 'by-tag' })).rejects.toMatchObject({
    field: 'settings.tag_prefix',
  });
  await append('s', 1);
  await eventually('the next event', () => revisions.length === 2);
  expect(failures).toEqual([]);
  await stop();
});

it('any value is accepted, and reads back as it was given', async () => {
  const { create, update, info } = await scene();
  await create({ extraStatistics: true, maxRetryCount: 1_001 });
  const created = { extraStatistics: true, maxRetryCount: 1_001, maxSubscriberCount: 'unbounded' };
  expect((await info()).settings).toMatchObject(created);
  const names = ['messageTimeout', 'maxRetryCount', 'checkPointAfter', 'checkPointLowerBound', 'checkPointUpperBound'];
  for (const value of [-1, 0, 1, 2 ** 31 - 2, 2 ** 31 - 1]) {
    const given = {
      ...Object.fromEntries(names.map((name) => [name, value])),
      maxSubscriberCount: value || 'unbounded',
      liveBufferSize: value,
      historyBufferSize: value,
      readBatchSize: value - 1,
    };
    await update(given);
    expect((await info()).settings).toMatchObject(given);
  }
});

it('an event is parked only after all of more than 1,000 retries', async () => {
  const { client, own, append, create } = await scene();
  await create({ maxRetryCount: 1_002 });
  await append('s', 1);
  const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g');
  consumer.on('data', (delivery: SdkDelivery) => void consumer.nack('retry', 'not yet', delivery));
  await eventually('the parked event', async () => (await own.groups.get('s::g')).parked === 1);
  expect(await Array.fromAsync(own.groups.parked('s::g'))).toMatchObject([{ attempts: 1_003 }]);
  await consumer.unsubscribe();
});

it('a subscription without a subscriber limit takes more than 100', async () => {
  const { own, create, consume } = await scene();
  await create();
  const consumers = Array.from({ length: 101 }, consume);
  await eventually('all consumers', async () => (await own.groups.get('s::g')).consumers.length === 101);
  await Promise.all(consumers.map(({ stop }) => stop()));
});

it('our own API shows values beyond its ranges, and keeps each until it is changed', async () => {
  const { own, create, info } = await scene();
  const given = { maxRetryCount: 5_000, messageTimeout: 7_200_000, maxSubscriberCount: 'unbounded' };
  await create(given);
  const { settings } = await own.groups.get('s::g');
  expect(settings).toMatchObject({ retriesMax: 5_000, acknowledgeMillis: 7_200_000, consumersMax: 1_000 });
  await own.groups.update('s::g', { ...settings, tagPrefix: 'for-later:' });
  expect((await info()).settings).toMatchObject(given);
  await own.groups.update('s::g', { retriesMax: 1_000, consumersMax: 100 });
  expect((await info()).settings).toMatchObject({ ...given, maxRetryCount: 1_000, maxSubscriberCount: 100 });
});

it('a program that creates its subscription at each start learns that it exists, whatever its settings', async () => {
  const { create } = await scene();
  await create();
  for (const settings of [{ maxRetryCount: 1_001 }, { extraStatistics: true }]) {
    await expect(create(settings)).rejects.toMatchObject({ type: 'persistent-subscription-exists' });
  }
});

it('large values are stored as earlier releases store them, and yield to a change by one of these', async () => {
  const stored = { maxRetryCount: 5_000, extraStatistics: true, liveBufferSize: 20_000, startFrom: '0' };
  const source = { kind: 'stream', streamId: 's' } as const;
  const settings = { ...DEFAULT_GROUP_SETTINGS, retriesMax: 1_000 };
  const definition = { name: 's::g', id: '', source, settings, annotation: JSON.stringify(stored) };
  const update = async (retries: number) => {
    const given = { 3: 1, 5: retries, 8: 7, 10: 20_000, 11: 20, 12: 500 };
    const request = encodeFields({ 1: { 4: { 1: { 3: 's' }, 3: {} }, 2: 'g', 3: given } });
    return (await redefinition(readUpdate(request), null, new Positions([])))(definition, true);
  };
  expect((await update(5_000)).settings).toMatchObject({ retriesMax: 1_000, checkpointEvents: 7 });
  expect(settingsInEffect(definition).retriesMax).toBe(5_000);
  expect(settingsInEffect({ ...definition, settings: { ...settings, retriesMax: 3 } }).retriesMax).toBe(3);
});

it('the info shows the buffers, the checkpoint counts and the strategy', async () => {
  const { own, create, update, info } = await scene();
  const given = { liveBufferSize: 7, readBatchSize: 3, checkPointLowerBound: 5 };
  await create({ ...given, consumerStrategyName: 'PinnedByCorrelation' });
  expect((await info()).settings).toMatchObject({ ...given, consumerStrategyName: 'PinnedByCorrelation' });
  expect((await own.groups.get('s::g')).settings).toMatchObject({ strategy: 'by-tag', tagPrefix: '$correlationId' });
  await update({ ...given, checkPointUpperBound: 2 });
  expect((await info()).settings).toMatchObject({ checkPointLowerBound: 5, consumerStrategyName: 'RoundRobin' });
  expect((await own.groups.get('s::g')).settings).toMatchObject({ tagPrefix: '' });
});

it('a consumer group of our own API shows its start, and keeps the settings that clients have no word for', async () => {
  const { client, own, append, update, info } = await scene();
  await append('s', 3);
  await own.groups.create('g', { stream: 's', after: 1, settings: { firstRetryMillis: 7, parkedPolicy: 'hold' } });
  await own.groups.create('all');
  expect((await client.getPersistentSubscriptionToAllInfo('all')).settings).toMatchObject({ startFrom: 'start' });
  const { settings: before } = await own.groups.get('g');
  const { settings } = await info();
  expect(settings).toMatchObject({ startFrom: 2n });
  await update({ ...settings, maxRetryCount: 3 });
  expect((await own.groups.get('g')).settings).toEqual({ ...before, retriesMax: 3 });
});

it('other categories are no backlog', async () => {
  const { append, create, info, consume } = await scene('$ce-order');
  const backlog = async (): Promise<number> => {
    const { stats } = await info();
    return Number(stats['lastKnownEventRevision']) - Number(stats['lastCheckpointedEventRevision']);
  };
  await append('order-1', 3);
  await create({ startFrom: 'start' });
  const { stop } = consume();
  await eventually('no backlog', async () => (await backlog()) === 0);
  await stop();
  await append('sensor-1', 50);
  expect(await backlog()).toBe(0);
  await append('order-1', 2);
  await append('sensor-1', 50);
  expect(await backlog()).toBe(2);
});
