// Filters with several look-aheads work through KurrentDB's API, and only there.
import { expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { allSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkDelivery, SdkGroups } from '../../support/kurrent/node-groups.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
const EVENTS = ['Swarmed', 'Bees.Mark', 'Bees.Marked', 'Fed'].map((type) => ({ type }));

it.each([
  ['^(?!\\$)(?!Bees\\.Mark$).+', 'Swarmed Bees.Marked Fed'],
  ['^(?!\\$)((?!Mark).)*$', 'Swarmed Fed'],
  ['^(?!\\$|Bees)', 'Swarmed Fed'],
])('a persistent subscription with %s gets %s', async (regex, expected) => {
  const { address, client: ownClient } = await compatibleService();
  const [client, own] = [sdkClient(sdk, address) as SdkGroups, ownClient()];
  await own.append('hive-1', EVENTS);
  const filter = sdk.eventTypeFilter({ regex });
  await client.createPersistentSubscriptionToAll('g', allSettings(sdk, { startFrom: 'start' }), { filter });

  const types: unknown[] = [];
  const consumer = client.subscribeToPersistentSubscriptionToAll('g');
  consumer.on('data', ({ event }: SdkDelivery) => void types.push(event?.type));
  await eventually('the last event', () => types.includes('Fed'));
  await consumer.unsubscribe();
  expect(types.join(' ')).toBe(expected);
});

it('our own API refuses them', async () => {
  const own = (await compatibleService()).client();
  const filter = { kind: 'type-regex', pattern: '^(?!a)(?!b)' } as const;
  await expect(own.readAll({ filter }).toArray()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  await expect(own.groups.create('g', { filter })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});
