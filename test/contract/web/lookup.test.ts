// Looking up which events still exist. The matrix of methods and roles covers the rights.
import { expect, it, vi } from 'vitest';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const lookUp = (...names: string[]): string => `GET /events/lookup?${names.map((name) => `event=${name}`).join('&')}`;

it('returns the events that exist, in the order of the request and without payloads', async () => {
  const { api } = await webOfTest(await serviceOfTest());
  const event = { type: 't', data: 'secret', metadata: { by: 'secret' } };
  for (const stream of ['a@b', 'cut', 'deleted', 'ended']) {
    await api.ok(`POST /streams/${stream}/events`, { events: [event, event] });
  }
  await api.ok('POST /streams/a@b/erase-events', { ranges: [{ from: 1, to: 1 }], reason: 'asked for' });
  await api.ok('PUT /streams/cut/metadata', { metadata: { maxCount: 1 } });
  await api.ok('DELETE /streams/deleted');
  await api.ok('DELETE /streams/ended?tombstone=true');
  const answer = await api.ok(lookUp('0@none', '1@cut', '0@cut', '0@deleted', '0@ended', '0@a@b', '1@a@b', '9@a@b'));
  expect(answer['events']).toMatchObject([
    { streamId: 'cut', revision: 1, erased: false },
    { streamId: 'a@b', revision: 0, erased: false },
    { streamId: 'a@b', revision: 1, erased: true },
  ]);
  expect(JSON.stringify(answer)).not.toContain('secret');

  const most = Array<string>(100).fill('1@cut');
  expect((await api.ok(lookUp(...most)))['events']).toHaveLength(100);
  for (const names of [[], [...most, '1@cut'], ['cut'], ['-1@cut'], ['1@'], ['9007199254740992@cut']]) {
    expect((await api.send(lookUp(...names))).status, names.join()).toBe(400);
  }
});

it('reads consecutive revisions together, in any order and across removed ones', async () => {
  const service = await serviceOfTest();
  const { api } = await webOfTest(service);
  // The events of a run need several messages.
  const events = Array.from({ length: 60 }, () => ({ type: 't', data: 'x'.repeat(50_000) }));
  for (const stream of ['a', 'b']) await api.ok(`POST /streams/${stream}/events`, { events });
  await api.ok('PUT /streams/b/metadata', { metadata: { maxCount: 50 } });
  const down = (stream: string, last: number, count: number): string[] =>
    Array.from({ length: count }, (_, n) => `${last - n}@${stream}`);
  const reads = vi.spyOn(service.pipeline, 'readStream');
  const answer = await api.ok(lookUp('11@b', ...down('a', 61, 51), '3@a', ...down('b', 10, 4), '11@a', '14@b'));
  const found = answer['events'] as { streamId: string; revision: number }[];
  const names = found.map(({ streamId, revision }) => `${revision}@${streamId}`);
  expect(names).toEqual(['11@b', ...down('a', 59, 49), '3@a', '10@b', '11@a', '14@b']);
  expect(reads.mock.calls.map(([{ consistency }]) => consistency.kind)).toEqual([
    'linearizable',
    ...Array<string>(3).fill('local'),
  ]);
});
