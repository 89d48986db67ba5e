// The fates of an event over HTTP: which consumer groups are listed, and what cannot be known.
import { expect, it, onTestFinished } from 'vitest';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import type { ApiClient } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const OWNER = { username: 'owner', password: 'password 1' };
const OWN = { all: { filter: { streamPrefix: 'own-' } } };

async function states(api: ApiClient, stream: string, query = ''): Promise<Record<string, string>> {
  const line = `GET /streams/${stream}/events/0/fates${query}`;
  const { fates } = await api.ok<{ fates: { group: string; state: string }[] }>(line);
  return Object.fromEntries(fates.map(({ group, state }) => [group, state]));
}

it('tells the fates that the caller may see, and says what it cannot know', async () => {
  const service = await startSecured();
  const client = service.as();
  const { api } = await webOfTest(service);
  const [admin, owner] = [api.with(basic(ADMIN)), api.with(basic(OWNER))];
  await client.access.setRole('owner', [{ actions: ['read', 'group-admin'], streams: 'own-*' }]);
  await client.access.setUser('owner', { password: OWNER.password, roles: ['owner'] });
  await client.setStreamMetadata('own-hidden', { acl: { read: [] } });
  for (const stream of ['own-hidden', 'own-1']) await client.append(stream, [{ type: 't', tags: ['a'] }]);
  await owner.ok('POST /groups', { name: 'own', source: OWN });
  await owner.ok('POST /groups', { name: 'late', source: OWN, end: true });
  await admin.ok('POST /groups', { name: 'other', source: { streamId: 'other' } });
  const query = { items: [{ tags: ['a'] }] };
  await admin.ok('POST /groups', { name: 'tagged', source: { all: { filter: { query } } } });
  expect(await states(owner, 'own-1')).toEqual({ late: 'before-start', own: 'waiting' });
  expect(await states(admin, 'own-1', '?after=late&pageSize=1')).toEqual({ other: 'not-selected' });
  expect(await admin.ok('GET /streams/own-1/events/0/fates?pageSize=3')).toMatchObject({ more: true });
  expect(await admin.ok('GET /streams/own-1/events/0/fates?pageSize=4')).toMatchObject({ more: false });
  for (const stream of ['own-hidden', 'missing', '$users']) {
    expect(await owner.failure(`GET /streams/${stream}/events/0/fates`)).toMatch(/^403/);
  }
  expect(await owner.failure('GET /streams/own-2/events/0/fates')).toMatch(/^404 STREAM_NOT_FOUND/);
  expect(await owner.failure('GET /streams/own-1/events/1/fates')).toMatch(/^400 .*not appended yet/);

  for (const name of ['own', 'tagged']) {
    const worker = client.consume(name, () => undefined);
    onTestFinished(() => worker.stop());
  }
  await expect.poll(() => states(admin, 'own-1')).toMatchObject({ own: 'handled', tagged: 'handled' });
  expect(await states(admin, 'own-hidden')).toMatchObject({ own: 'not-selected' });
  await client.setStreamMetadata('own-hidden', { acl: {} });
  expect(await states(owner, 'own-hidden')).toMatchObject({ own: 'unknown' });
  await admin.ok('POST /streams/own-1/erase-events', { all: true, reason: 'asked' });
  expect(await states(admin, 'own-1')).toMatchObject({ tagged: 'unknown', other: 'not-selected' });
});
