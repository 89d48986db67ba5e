// Persistent subscriptions of the published SDKs for Node, over our consumer groups.
import { beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { allSettings, streamSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkConsumer, SdkDelivery, SdkGroups } from '../../support/kurrent/node-groups.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import type { Sdk } from '../../support/kurrent/node-sdk.ts';
import { NODE_PACKAGES } from '../../tooling/kurrent/node-packages.ts';

/** What a consumer gets: calls `handle` for each delivery. */
interface Consumed {
  readonly deliveries: SdkDelivery[];
  readonly failures: unknown[];
}

function consume(consumer: SdkConsumer, handle: (delivery: SdkDelivery) => unknown = () => undefined): Consumed {
  const consumed: Consumed = { deliveries: [], failures: [] };
  const deliver = (delivery: SdkDelivery): void => {
    consumed.deliveries.push(delivery);
    handle(delivery);
  };
  const fail = (error: unknown): void => void consumed.failures.push(error);
  consumer.on('data', deliver);
  consumer.on('error', fail);
  return consumed;
}

const revisions = ({ deliveries }: Consumed): number[] => deliveries.map(({ event }) => Number(event?.revision));

describe.each(NODE_PACKAGES)('%s', (name) => {
  let sdk: Sdk;
  beforeAll(async () => {
    sdk = await loadSdk(name);
  });

  const connect = async (): Promise<SdkGroups> => sdkClient(sdk, (await compatibleService()).address) as SdkGroups;
  const events = (count: number): unknown =>
    Array.from({ length: count }, (_, number) => sdk.jsonEvent({ type: 'Placed', data: { number } }));
  const failure = (work: Promise<unknown>): Promise<unknown> =>
    work.then(
      () => 'success',
      (error: unknown) => error,
    );

  it('deliver events until they are acknowledged, at most as many as the client wants', async () => {
    const client = await connect();
    await client.appendToStream('s', events(3));
    await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 1n }));
    const first = client.subscribeToPersistentSubscriptionToStream('s', 'g', { bufferSize: 1 });
    const held = consume(first);
    await eventually('an event', () => held.deliveries.length === 1);
    await client.appendToStream('s', events(1));
    expect(revisions(held)).toEqual([1]);
    await first.ack(...held.deliveries);
    await eventually('the next event', () => held.deliveries.length === 2);
    await first.unsubscribe();
    const second = client.subscribeToPersistentSubscriptionToStream('s', 'g');
    const rest = consume(second, (delivery) => second.ack(delivery));
    await eventually('the other events', () => rest.deliveries.length === 2);
    expect(revisions(rest)).toEqual([2, 3]);
    await second.unsubscribe();
  });

  it.each([0, 1])('begin at a revision that a stream of %i events does not have yet', async (count) => {
    const client = await connect();
    if (count > 0) await client.appendToStream('s', events(count));
    await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 4n }));
    expect((await client.getPersistentSubscriptionToStreamInfo('s', 'g')).settings).toMatchObject({ startFrom: 4n });
    const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g');
    const consumed = consume(consumer);
    await new Promise((resolve) => consumer.on('confirmation', resolve));
    for (const more of [2 - count, 3, 1]) await client.appendToStream('s', events(more));
    await eventually('the last event', () => revisions(consumed).includes(5));
    expect(revisions(consumed)).toEqual([4, 5]);
    await consumer.unsubscribe();
  });

  it('cannot begin at a position that the store has not reached', async () => {
    const client = await connect();
    const startFrom = { commit: 9n, prepare: 9n };
    const creations = [
      client.createPersistentSubscriptionToAll('g', allSettings(sdk, { startFrom })),
      client.createPersistentSubscriptionToStream('$ce-s', 'g', streamSettings(sdk, { startFrom: 9n })),
    ];
    for (const failed of await Promise.all(creations.map(failure))) expect(String(failed)).toContain('beyond the end');
  });

  it.each(['DispatchToSingle', 'RoundRobin'])(
    '%s: a refused or overdue event comes before the next one',
    async (consumerStrategyName) => {
      const client = await connect();
      await client.appendToStream('s', events(2));
      const settings = { startFrom: 'start', messageTimeout: 1, consumerStrategyName };
      await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, settings));
      const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g', { bufferSize: 1 });
      const consumed = consume(consumer, (one) => one.retryCount === 0 && consumer.nack('retry', '', one));
      await eventually('three deliveries', () => consumed.deliveries.length >= 3);
      expect(revisions(consumed).slice(0, 3)).toEqual([0, 0, 0]);
      await consumer.unsubscribe();
    },
  );

  it('retry, park, skip and replay events', async () => {
    const client = await connect();
    await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 'start' }));
    const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g');
    const seen: string[] = [];
    let replaying = false;
    const consumed = consume(consumer, (delivery) => {
      const revision = Number(delivery.event?.revision);
      seen.push(`${revision} ${delivery.retryCount}`);
      if (replaying || (revision === 0 && delivery.retryCount > 0)) return consumer.ack(delivery);
      return consumer.nack(['retry', 'park', 'skip'][revision] ?? '', 'because', delivery);
    });
    await client.appendToStream('s', events(3));
    await eventually('a second attempt', () => seen.length === 4);
    expect(seen.sort()).toEqual(['0 0', '0 1', '1 0', '2 0']);
    const parked = async (): Promise<number> =>
      Number((await client.getPersistentSubscriptionToStreamInfo('s', 'g')).stats['parkedMessageCount']);
    await eventually('a parked event', async () => (await parked()) === 1);
    replaying = true;
    await client.replayParkedMessagesToStream('s', 'g');
    await eventually('the replayed event', () => seen.length === 5);
    expect(Number(consumed.deliveries.at(-1)?.event?.revision)).toBe(1);
    expect(await parked()).toBe(0);
    await consumer.unsubscribe();
  });

  it('deliver the events of the whole store that match a filter', async () => {
    const client = await connect();
    await client.appendToStream('other-1', events(1));
    const filter = sdk.streamNameFilter({ prefixes: ['order-'] });
    await client.createPersistentSubscriptionToAll('g', allSettings(sdk, { startFrom: 'start' }), { filter });
    const consumer = client.subscribeToPersistentSubscriptionToAll('g');
    const consumed = consume(consumer, (delivery) => consumer.ack(delivery));
    await client.appendToStream('order-1', events(2));
    await eventually('events', () => consumed.deliveries.length === 2);
    expect(consumed.deliveries.map(({ event }) => event?.streamId)).toEqual(['order-1', 'order-1']);
    await consumer.unsubscribe();
    const info = await client.getPersistentSubscriptionToAllInfo('g');
    expect(info).toMatchObject({ eventSource: '$all', groupName: 'g', settings: { startFrom: 'start' } });
    await client.deletePersistentSubscriptionToAll('g');
    expect(await failure(client.deletePersistentSubscriptionToAll('g'))).toMatchObject({
      type: 'persistent-subscription-does-not-exist',
    });
  });

  it('show their settings and connections, and change', async () => {
    const client = await connect();
    const settings = { startFrom: 7n, maxRetryCount: 3, messageTimeout: 12_345, consumerStrategyName: 'Pinned' };
    await client.appendToStream('s', events(8));
    await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, settings));
    await client.createPersistentSubscriptionToStream('s', 'h', streamSettings(sdk));
    expect(await failure(client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk)))).toMatchObject({
      type: 'persistent-subscription-exists',
      streamName: 's',
      groupName: 'g',
    });
    const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g', { bufferSize: 5 });
    const held = consume(consumer);
    await eventually('an event', () => held.deliveries.length === 1);
    const info = await client.getPersistentSubscriptionToStreamInfo('s', 'g');
    expect(info).toMatchObject({ eventSource: 's', groupName: 'g', settings });
    expect(info.connections).toMatchObject([{ availableSlots: 4, inFlightMessages: 1 }]);
    const all = await client.listAllPersistentSubscriptions();
    expect(all.map(({ groupName }) => groupName)).toEqual(['g', 'h']);
    expect(await client.listPersistentSubscriptionsToStream('s')).toHaveLength(2);
    await client.updatePersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { ...settings, maxRetryCount: 4 }));
    await eventually('the end of the subscription', () => held.failures.length === 1);
    expect(held.failures).toMatchObject([{ type: 'persistent-subscription-dropped' }]);
    const changed = await client.getPersistentSubscriptionToStreamInfo('s', 'g');
    expect(changed.settings).toMatchObject({ ...settings, maxRetryCount: 4 });
    await client.deletePersistentSubscriptionToStream('s', 'g');
    const missing = consume(client.subscribeToPersistentSubscriptionToStream('s', 'g'));
    await eventually('a refusal', () => missing.failures.length === 1);
    expect(missing.failures).toMatchObject([{ type: 'persistent-subscription-does-not-exist' }]);
    await client.restartPersistentSubscriptionSubsystem();
  });

  it('are limited in their subscribers', async () => {
    const client = await connect();
    const settings = streamSettings(sdk, { maxSubscriberCount: 1 });
    await client.createPersistentSubscriptionToStream('s', 'g', settings);
    const first = client.subscribeToPersistentSubscriptionToStream('s', 'g');
    let confirmed = false;
    first.on('confirmation', () => void (confirmed = true));
    const held = consume(first);
    await eventually('a confirmation', () => confirmed);
    const second = consume(client.subscribeToPersistentSubscriptionToStream('s', 'g'));
    await eventually('a refusal', () => second.failures.length === 1);
    expect(second.failures).toMatchObject([{ type: 'maximum-subscribers-reached' }]);
    expect(held.failures).toEqual([]);
    await first.unsubscribe();
  });

  it('are the consumer groups of our own SDK', async () => {
    const service = await compatibleService();
    const client = sdkClient(sdk, service.address) as SdkGroups;
    await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 'start' }));
    const own = service.client();
    await own.groups.create('mailer', { stream: 's' });
    const names = [];
    for await (const group of own.groups.list()) names.push(group.name);
    expect(names).toEqual(['mailer', 's::g']);
    await client.appendToStream('s', events(1));
    const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'mailer');
    const consumed = consume(consumer);
    await eventually('an event', () => consumed.deliveries.length === 1);
    await consumer.nack('park', 'not now', ...consumed.deliveries);
    const parked = (): Promise<unknown[]> => Array.fromAsync(own.groups.parked('mailer'));
    await eventually('a parked event', async () => (await parked()).length === 1);
    expect(await parked()).toMatchObject([{ reason: 'not now' }]);
    expect(await own.groups.replay('mailer')).toBe(1);
    await eventually('the replayed event', () => consumed.deliveries.length === 2);
    await consumer.unsubscribe();
  });
});
