// Every route of the HTTP API on a follower of a real cluster, with a worker thread, TLS and users.
// The client checks each answer against the OpenAPI description that the server serves.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { openApiJson } from '../../../src/web/api/openapi.ts';
import { ROUTES } from '../../../src/web/api/routes.ts';
import { eventually } from '../../support/eventually.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { ADMIN } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ApiClient, basic } from '../../support/web/api-client.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { webhookFlags } from '../../support/webhooks/webhook-life.ts';

const ORDER = { events: [{ type: 'order-placed', data: { total: 10 } }] };

async function useStreams(api: ApiClient): Promise<void> {
  await api.ok('POST /streams/a/events', ORDER);
  await api.ok('POST /transactions', { appends: ['b', 'c'].map((streamId) => ({ streamId, ...ORDER })) });
  expect(await api.ok('GET /streams?prefix=b')).toMatchObject({ streams: [{ streamId: 'b' }] });
  expect(await api.ok('GET /streams/a/revision?time=2020-01-01T00:00:00Z')).toEqual({ revision: 0 });
  expect(await api.ok('GET /events/count?stream=a&limit=1')).toMatchObject({ count: 1 });
  expect(await api.ok('GET /event-types?stream=a&limit=1')).toMatchObject({ events: [{ streamId: 'a' }] });
  expect(await api.ok('GET /events/lookup?event=0@a')).toMatchObject({ events: [{ streamId: 'a' }] });
  const metadata = { maxCount: 5, acl: { read: ['ann'], write: [] }, custom: '{"n":12345678901234567890}' };
  await api.ok('PUT /streams/a/metadata', { metadata, expectedVersion: 'no-stream' });
  expect(await api.ok('GET /streams/a/metadata')).toEqual({ metadata, revision: 0, deleted: false });
  await api.ok('POST /streams/a/erase-events', { ranges: [{ from: 0, to: 0 }], reason: 'asked' });
  expect(await api.ok('GET /streams/a/events')).toMatchObject({ events: [{ erased: true }] });
  const { position } = await api.ok<{ position: number }>('POST /streams/b/erase', { reason: 'asked' });
  expect((await api.ok(`GET /erasures/${position}`))['members']).toHaveLength(3);
  expect(await api.ok('POST /erasures', { streamPrefix: 'c', reason: 'asked' })).toMatchObject({ streamIds: ['c'] });
  await api.ok('DELETE /streams/c');
  expect(await api.ok('GET /events')).toMatchObject({ events: [{ streamId: 'a' }] });
  await api.live('/streams/a/live');
}

async function useAccounts(api: ApiClient): Promise<void> {
  expect(await api.failure('PATCH /roles/orders', { expectedVersion: 'none' })).toMatch(/^400 .*grants: are missing/);
  await api.ok('PATCH /roles/orders', { expectedVersion: 'none', withoutGrants: true });
  expect(await api.failure('PATCH /users/ann', { expectedVersion: 'none', disabled: true })).toMatch(
    /^400 .*there is no user/,
  );
  await api.ok('PATCH /users/ann', { expectedVersion: 'none' });
  expect(await api.failure('PATCH /users/ann', { expectedVersion: 'none' })).toMatch(/^409 WRONG_EXPECTED_VERSION/);
  expect(await api.failure('PATCH /users/ann', { expectedVersion: 'none', remove: true, roles: [] })).toMatch(
    /^400.*remove/,
  );
  await api.ok('PUT /roles/orders', { grants: [{ actions: ['read'], streams: 'orders-*' }] });
  await api.ok('PUT /users/ann', { password: 'first password', roles: ['orders'] });
  await api.ok('POST /password', { name: 'ann', currentPassword: 'first password', newPassword: 'second password' });
  expect((await api.ok('GET /users'))['users']).toContainEqual(
    expect.objectContaining({ name: 'ann', roles: ['orders'], hasPassword: true }),
  );
  expect((await api.send('GET /roles')).text).toContain('orders-*');
  const { secret, token } = await api.ok<{ secret: string; token: { id: string } }>('POST /tokens', { user: 'ann' });
  const ann = api.with({ authorization: `Bearer ${secret}` });
  expect(await ann.ok('GET /me')).toMatchObject({ user: 'ann', by: 'token', grants: [{ streams: 'orders-*' }] });
  expect(await ann.failure('POST /streams/orders-1/events', ORDER)).toMatch(/^403 PERMISSION_DENIED/);
  await api.ok('PUT /default-acl', {
    stream: '$settings',
    document: '{"$userStreamAcl":{"$r":"auditors","$w":[],"$d":[],"$mr":[],"$mw":[]}}',
  });
  expect((await api.send('GET /roles')).text).toContain('auditors');
  await api.ok('DELETE /default-acl');
  expect((await api.send('GET /roles')).text).not.toContain('auditors');
  expect(await api.ok('GET /tokens')).toEqual({ tokens: [token] });
  await api.ok('POST /users/ann/disable');
  await expect.poll(() => ann.failure('GET /me')).toMatch(/^401.*is disabled/);
  await api.ok('POST /users/ann/enable');
  const until = await ann.live('/streams/orders-1/live');
  for (const path of [`tokens/${token.id}`, 'users/ann', 'roles/orders']) await api.ok(`DELETE /${path}`);
  expect((await until('failure')).at(-1)?.data).toContain('no longer valid');
  await eventually('the audit', async () => (await api.send('GET /audit')).text.includes('RemoveRole'));
}

/** The stream stays empty, so nothing is pushed. */
async function useWebhooks(api: ApiClient): Promise<void> {
  const webhook = { url: 'http://127.0.0.1:1', secret: SECRET };
  await api.ok('POST /webhooks', { group: { name: 'hook', source: { streamId: 'empty' } }, webhook });
  await api.ok('PATCH /groups/hook/webhook', { webhook: { batchMax: 5 } });
  expect(await api.ok('GET /groups')).toMatchObject({ groups: [{ webhook: { batchMax: 5, owner: 'admin' } }] });
  await api.ok('DELETE /groups/hook/webhook');
  expect((await api.send('GET /groups/hook')).text).not.toContain('batchMax');
  await api.ok('DELETE /groups/hook');
}

/** The consumer group `g` has two parked events, and keeps them. */
async function steer(api: ApiClient): Promise<void> {
  const summary = await api.ok('GET /groups/g/parked/search?stream=d&summary=true');
  expect(summary).toMatchObject({ reasons: [{ reason: 'no stock', count: 2 }] });
  for (const none of [{ filter: { type: 'other' } }, { selection: { ids: [] } }]) {
    expect(await api.ok('POST /groups/g/parked/unpark', { ...none, discard: true })).toMatchObject({ discarded: 0 });
  }
  await api.ok('POST /groups/g/stop');
  expect(await api.ok('GET /groups/g')).toMatchObject({ group: { stopped: true } });
  expect(await api.ok('POST /groups/g/seek', { end: true })).toMatchObject({ after: 1, parkedKept: 2 });
  await api.ok('POST /groups/g/start');

  const filterOf = (...types: string[]) => ({ filter: { query: { items: [{ types }] } } });
  await api.ok('POST /groups', { name: 'growing', source: { all: filterOf('a') } });
  await api.ok('POST /groups/growing/types', filterOf('a', 'b'));
  expect(await api.ok('GET /groups/growing')).toMatchObject({ group: { source: { all: filterOf('a', 'b') } } });
  await api.ok('DELETE /groups/growing');
}

async function useIndexes(api: ApiClient): Promise<void> {
  await api.ok('POST /indexes', { name: 'total', data: 'total', types: ['placed'] });
  expect(await api.failure('POST /indexes', { name: 'none', data: 'total', types: [] })).toMatch(/^400 .*types/);
  await api.ok('PATCH /indexes/category', { on: false });
  const { indexes, member } = await api.ok<{ indexes: object[]; member: string }>('GET /indexes');
  expect(indexes).toMatchObject([
    { state: 'off' },
    { source: 'event-id' },
    {},
    { paths: ['total'], types: ['placed'] },
  ]);
  expect(member).not.toBe('');
  expect(await api.ok('DELETE /indexes/total')).toEqual({ existed: true });
}

async function useProjections(api: ApiClient): Promise<void> {
  const script = (handler: string): string => `fromStream('f').when({ $init: () => 0, $any: ${handler} })`;
  const { lastPosition } = await api.ok<{ lastPosition: number }>('POST /streams/f/events', ORDER);
  await api.ok('POST /projections', { name: 'p', script: script('() => missing') });
  await api.ok('POST /projections/p/skip', { position: lastPosition });
  await api.ok('POST /projections/p/stop');
  await api.ok('PATCH /projections/p', { script: script('(sum, event) => sum + event.data.total') });
  expect(await api.ok('GET /projections/p')).toMatchObject({ projection: { status: 'stopped', version: 1 } });
  const { projection } = await api.ok<{ projection: { etag: string; script: string } }>('GET /projections/p');
  expect(await api.ok('POST /projections/p/try', { script: projection.script })).toMatchObject({
    steps: [{ position: lastPosition, state: '10' }],
    outcome: 'complete',
  });
  const { etag } = projection;
  await api.ok('PUT /projections/p', { etag, emit: true });
  expect(await api.failure('PUT /projections/p', { etag, emit: false })).toMatch(/^409 PROJECTION_CHANGED/);
  await api.ok('POST /projections/p/reset');
  await api.ok('POST /projections/p/start');
  expect(await api.ok(`GET /projections/p/state?atLeast=${lastPosition}`)).toMatchObject({ state: 10 });
  expect(await api.ok('GET /projections/p/partitions')).toEqual({ partitions: [''], nextPageToken: '' });
  expect(await api.ok('GET /projections')).toMatchObject({ projections: [{ name: 'p', status: 'running' }] });
  for (const version of [2, 1]) {
    const deployed = await api.ok('POST /projections/p/ensure', { script: projection.script, version });
    expect(deployed).toEqual({ deployedVersion: 2 });
  }
  await api.ok('DELETE /projections/p');
}

it('serves every route on a follower, and live events go on at another member when the leader dies', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await runInProcess([
    'certs',
    'create',
    join(path, 'certs'),
    ...[1, 2, 3].flatMap((at) => ['--member', `node-${at}`]),
  ]);
  const read = (name: string): Buffer => readFileSync(join(path, 'certs/admin', name));
  const tls = { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') };
  const flags = ['--workers', '1', '--audit-retention', '1h', ...webhookFlags(path)];
  const cluster = await startCluster(path, 3, {
    flags: (name) => ['--tls-directory', join(path, 'certs', name), ...flags],
    environment: {
      // The follower must stay one until the leader is killed, also on a busy machine.
      GRAVEYAR_ELECTION_TIMEOUT: '3s',
      GRAVEYAR_AUTHENTICATION: 'true',
      GRAVEYAR_ADMIN_PASSWORD: ADMIN.password,
    },
    client: { tls, credentials: ADMIN },
  });
  onTestFinished(() => cluster.stop());
  const apiOf = async ({ process }: ClusterNode): Promise<ApiClient> =>
    new ApiClient(String((await process?.serving)?.['page']), tls).with(basic(ADMIN));
  const leader = await cluster.leader();
  const follower = defined(
    cluster.nodes.find((node) => node !== leader),
    'a follower',
  );
  const api = await apiOf(follower);
  await eventually('the follower', async () => (await fetch(`${follower.process?.metricsUrl ?? ''}/readyz`)).ok);
  expect((await api.send('GET /openapi.json')).text.trim()).toBe(openApiJson());
  await useStreams(api);
  await useAccounts(api);
  await useWebhooks(api);
  await useProjections(api);
  await useIndexes(api);
  const signedIn = { authorization: `Bearer ${(await api.ok<{ secret: string }>('POST /sign-in')).secret}` };
  for (const node of cluster.nodes) await (await apiOf(node)).with(signedIn).ok('GET /me');
  await api.with(signedIn).ok('POST /sign-out');
  await eventually('the sign-out', async () => (await api.with(signedIn).send('GET /me')).status === 401);

  await api.ok('POST /groups', { name: 'g', source: { streamId: 'd' }, settings: { strategy: 'round-robin' } });
  await api.ok('PATCH /groups/g', { settings: { retriesMax: 0 } });
  await api.ok('POST /streams/d/events', { events: [...ORDER.events, ...ORDER.events] });
  const stopping = new AbortController();
  const worker = cluster
    .client()
    .consume('g', () => Promise.reject(new Error('no stock')), { signal: stopping.signal });
  await eventually('parked events', async () => (await api.send('GET /groups/g')).text.includes('"parked":2'));
  stopping.abort();
  await worker.finished;
  await steer(api);
  for (const action of ['replay', 'discard']) {
    for (const selection of [{ ids: [] }, { ids: [], before: '2200-01-01T00:00:00Z' }]) {
      expect(await api.ok(`POST /groups/g/parked/${action}`, { selection })).toEqual({ count: 0 });
      expect(await api.failure(`POST /groups/none/parked/${action}`, { selection })).toMatch(/^404/);
    }
  }
  expect(await api.ok('GET /streams/d/events/1/fates')).toMatchObject({ fates: [{ reason: 'no stock' }] });
  const parked = await api.ok<{ events: { id: number }[] }>('GET /groups/g/parked?pageSize=1');
  expect(parked).toMatchObject({ events: [{ reason: 'no stock', event: ORDER.events[0] }], more: true });
  expect(await api.ok('POST /groups/g/parked/replay', { selection: { ids: [parked.events[0]?.id] } })).toEqual({
    count: 1,
  });
  expect(await api.ok('POST /groups/g/parked/discard', { selection: { all: true } })).toEqual({ count: 1 });
  expect(await api.ok('GET /groups')).toMatchObject({
    groups: [{ settings: { strategy: 'round-robin', retriesMax: 0 } }],
  });
  await api.ok('DELETE /groups/g');

  expect(await api.ok('GET /cluster')).toMatchObject({ state: { role: 'follower' } });
  expect((await api.ok('GET /cluster/members'))['members']).toHaveLength(3);
  expect(await api.ok('GET /cluster/clients')).toMatchObject({ warnings: [] });
  expect(await api.ok('GET /server')).toMatchObject({
    name: follower.name,
    certificates: [{ for: 'clients' }, { for: 'members' }],
  });
  expect(await api.ok('GET /alerts')).toEqual({ alerts: [] });
  await eventually('a sample', async () => (await api.ok<{ time: number[] }>('GET /history')).time.length > 0);

  const { id = '' } = (await (await (await apiOf(leader)).live('/events/live?end'))('caughtUp')).at(-1) ?? {};
  await leader.kill();
  const again = { events: [{ type: 'late', id: '00000000-0000-4000-8000-000000000001' }] };
  await eventually('a new leader', async () => (await api.send('POST /streams/e/events', again)).status === 200);
  const until = await api.with({ 'last-event-id': id }).live('/events/live?end');
  expect((await until('message')).at(-1)?.data).toContain('"type":"late"');
  expect([...ApiClient.succeeded].sort()).toEqual(ROUTES.map(({ verb, path }) => `${verb} ${path}`).sort());
  await follower.stop();
  expect((await until('failure')).at(-1)?.data).toContain('NOT_SERVING');
});
