// Filters with several look-aheads work through KurrentDB's API, and only there.
import { expect, it } from 'vitest';
import type { Append } from '../../../src/domain/append.ts';
import { LEVEL_0_5 } from '../../../src/domain/feature-level.ts';
import { featuresOfGroups } from '../../../src/jobs/consumer-groups/group-directory.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { allSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkDelivery, SdkGroups } from '../../support/kurrent/node-groups.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
const EVENTS = ['Swarmed', 'Bees.Mark', 'Bees.Marked', 'Fed'].map((type) => ({ type }));

it.each([
  ['^(?!\\$)(?!Bees\\.Mark$).+', 'Swarmed Bees.Marked Fed', true],
  ['^(?!\\$)((?!Mark).)*$', 'Swarmed Fed', true],
  ['^(?!\\$|Bees)', 'Swarmed Fed', false],
])('a persistent subscription with %s gets %s', async (regex, expected, isNew) => {
  const { address, pipeline, client: ownClient } = await compatibleService();
  const [client, own] = [sdkClient(sdk, address) as SdkGroups, ownClient()];
  await own.append('hive-1', EVENTS);
  const levels: Append['level'][] = [];
  const append = pipeline.append.bind(pipeline);
  pipeline.append = (request, ...more) => {
    levels.push(request.level);
    return append(request, ...more);
  };
  const filter = sdk.eventTypeFilter({ regex });
  await client.createPersistentSubscriptionToAll('g', allSettings(sdk, { startFrom: 'start' }), { filter });
  expect(levels.includes(LEVEL_0_5)).toBe(isNew);
  const features = await featuresOfGroups(pipeline, new AbortController().signal);
  expect(features.includes('look-aheads in filters of persistent subscriptions')).toBe(isNew);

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
