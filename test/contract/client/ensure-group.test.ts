// `groups.ensure`, as the instances of an application call it when they start.
import { expect, it } from 'vitest';
import { GroupExistsError } from '../../../src/client/index.ts';
import type { Filter, GroupSettings } from '../../../src/client/index.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import { startTestStore } from '../../../src/testing/index.ts';

const tagged = (...tags: string[]): Filter => ({ kind: 'query', query: { items: [{ types: [], tags }] } });

it('creates a group once, then replaces its settings, and keeps its progress and its source', async () => {
  await using store = await startTestStore();
  const { groups } = store.client;
  const first = { filter: tagged('a', 'b'), settings: { strategy: 'by-tag', tagPrefix: 'a', retriesMax: 1 } } as const;
  await Promise.all([1, 2, 3].map(() => groups.ensure('g', first)));
  expect((await groups.get('g')).settings).toMatchObject(first.settings);
  await store.client.append('s', [{ type: 'waiting', tags: ['a', 'b'] }]);
  await groups.ensure('g', { filter: tagged('b', 'a'), after: 'end', settings: { inFlightMax: 7 } });
  for (const other of [{}, { stream: 's' }, { filter: tagged('a') }, { ...first, includeSystem: true }]) {
    await expect(groups.ensure('g', other)).rejects.toThrow(GroupExistsError);
  }
  expect((await groups.get('g')).settings).toEqual({ ...DEFAULT_GROUP_SETTINGS, parkedPolicy: 'hold', inFlightMax: 7 });
  for await (const { event } of store.client.deliveries('g')) {
    expect(event.type).toBe('waiting');
    break;
  }
});

it('changes the parked policy only if it is named, or the strategy has no order', async () => {
  await using store = await startTestStore();
  const { groups } = store.client;
  const policyAfter = async (settings: Partial<GroupSettings>): Promise<string> => {
    await groups.ensure('g', { settings });
    return (await groups.get('g')).settings.parkedPolicy;
  };
  expect(await policyAfter({ parkedPolicy: 'continue' })).toBe('continue');
  expect(await policyAfter({ retriesMax: 1 })).toBe('continue');
  expect(await policyAfter({ parkedPolicy: 'hold' })).toBe('hold');
  expect(await policyAfter({})).toBe('hold');
  expect(await policyAfter({ strategy: 'round-robin' })).toBe('continue');
  await groups.create('unordered', { settings: { strategy: 'single' } });
  expect((await groups.get('unordered')).settings.parkedPolicy).toBe('continue');
});

it('creates a group in which no event overtakes a parked one', async () => {
  await using store = await startTestStore();
  const { client } = store;
  await client.groups.ensure('g', { settings: { retriesMax: 0 } });
  await client.append('customer-1', [{ type: 'Oslo' }, { type: 'Rome' }]);
  const handled: string[] = [];
  let isDown = true;
  const worker = client.consume('g', ({ type }) => {
    if (isDown && type === 'Oslo') throw new Error('the database is down');
    handled.push(type);
  });
  await expect.poll(async () => (await client.groups.get('g')).parked).toBe(2);
  isDown = false;
  await client.groups.replay('g');
  await expect.poll(() => handled).toEqual(['Oslo', 'Rome']);
  await worker.stop();
});
