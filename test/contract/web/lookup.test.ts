// Looking up which events still exist. The matrix of methods and roles covers the rights.
import { expect, it } from 'vitest';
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
