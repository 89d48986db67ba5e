// Searches over HTTP. Answers are checked against the OpenAPI description.
import { expect, it } from 'vitest';
import type { StoreIdentity } from '../../../src/client/index.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { eventId } from '../../support/events.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import type { ApiClient } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

interface Page {
  readonly events: readonly { readonly position: number }[];
  readonly next?: number;
  readonly store: StoreIdentity;
}

/** Returns the positions in each page. */
async function pages(api: ApiClient, query: string, resumption = ''): Promise<number[][]> {
  const { events, next, store } = await api.ok<Page>(`GET /events?${query}${resumption}`);
  const positions = events.map(({ position }) => position);
  if (next === undefined) return [positions];
  const from = `&fromPosition=${next}&store.clusterId=${store.clusterId}&store.lineage=${store.lineage}`;
  return [positions, ...(await pages(api, query, from))];
}

it('combines all parameters, in pages and in live events', async () => {
  const service = await serviceOfTest();
  const { api } = await webOfTest(service);
  const client = service.client();
  await client.append('order-4711', [{ type: 'placed', tags: ['vip'], metadata: { $correlationId: 'c' } }]);
  await client.append('pay-1', [{ type: 'failed', data: { order: 4711, by: 'Müller' }, metadata: { c_id: 'c' } }]);
  await client.append('pay-10', [{ id: eventId(7), type: 'placed' }]);
  for (const [query, expected] of [
    ['text=4711', [0, 1]],
    ['text=4711&text=M%C3%9CLLER', [1]],
    [`text=${eventId(7)}`, [2]],
    [`eventId=${eventId(7)}`, [2]],
    ['metadataKey=%24correlationId&metadataKey=c_id&metadataValue=c', [0, 1]],
    ['dataKey=order&dataValue=4711&metadataKey=c_id&metadataValue=c', [1]],
    ['dataKey=c_id&dataValue=c', []],
    ['correlationId=C', [0]],
    ['metadataKey=c_id&metadataValue=C', []],
    ['streamPrefix=pay&type=placed', [2]],
    ['streamRegex=1$&typePrefix=p&typeRegex=d$&tag=vip', [0]],
    ['stream=pay-1&since=2020-01-01T00:00:00Z', [1]],
    ['before=2020-01-01T00:00:00Z', []],
  ] as const) {
    expect((await pages(api, `${query}&limit=1&direction=backwards`)).flat(), query).toEqual(expected.toReversed());
    const live = await (await api.live(`/events/live?${query}`))('caughtUp');
    expect(live.filter(({ event }) => event === 'message').map(({ id }) => Number.parseInt(id, 10))).toEqual(expected);
  }
  expect(await api.ok('GET /events?text=4711&limit=1')).toMatchObject({ next: 1, examined: 1, remaining: 2 });
  expect(await api.ok('GET /events?type=none')).toEqual({ events: [] });
  expect(await api.ok('GET /events?type=none&searchMillis=9000')).toMatchObject({ examined: 3, remaining: 0 });
  expect(await api.failure('GET /events?text=a&fromPosition=1&store.clusterId=x&store.lineage=y')).toMatch(
    'STORE_CHANGED',
  );
  expect(await api.failure('GET /events?stream=a&stream=b')).toMatch(/^400 .*streamId/);
  const group = { name: 'g', source: { all: { filter: { search: { conditions: [{ text: 'a' }] } } } } };
  expect(await api.failure('POST /groups', group)).toMatch('search: is possible only in reads and subscriptions');
});

it('ends a page by time or by size, and the next page misses nothing', async () => {
  const service = await serviceOfTest();
  const { api } = await webOfTest(service);
  const events = Array.from({ length: 40 }, (_, n) => ({ type: 't', data: `${'x'.repeat(0.3 * MiB)}<${n}>` }));
  await service.client().append('s', events);
  const timed = await pages(api, 'text=x%3C39&searchMillis=1');
  expect([timed[0], timed.flat()]).toEqual([[], [39]]);
  const sized = await pages(api, 'text=x');
  expect([sized.length, sized.flat()]).toEqual([2, [...events.keys()]]);
});
