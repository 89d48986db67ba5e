// `groups.ensure`, as the instances of an application call it when they start.
import { expect, it } from 'vitest';
import { GroupExistsError } from '../../../src/client/index.ts';
import type { Filter } from '../../../src/client/index.ts';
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
  expect((await groups.get('g')).settings).toEqual({ ...DEFAULT_GROUP_SETTINGS, inFlightMax: 7 });
  for await (const { event } of store.client.deliveries('g')) {
    expect(event.type).toBe('waiting');
    break;
  }
});
