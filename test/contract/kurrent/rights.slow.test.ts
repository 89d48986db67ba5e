// Every method of the compatible API, called by users with few rights; and the Users service.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { status as Code } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { RULES } from '../../../src/grpc/kurrent/rules.ts';
import {
  GetInfoResp,
  PersistentSubscriptionsService,
} from '../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { headers, login } from '../../support/kurrent/raw-streams.ts';
import { callMethod, callPath, encodeFields, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Called, Fields } from '../../support/kurrent/sample-calls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const OWNER = { username: 'owner', password: 'password 1' };
const CONSUMER = { username: 'consumer', password: 'password 1' };
const OPEN = /^(Gossip|ServerFeatures)/;

async function scene() {
  const service = await startSecured({ more: kurrentMethods });
  const admin = service.as();
  await admin.access.setRole('owner', [
    { actions: ['read', 'append', 'delete', 'group-admin', 'projection-admin'], streams: 'own-*' },
  ]);
  await admin.access.setRole('consumer', [{ actions: ['read', 'group-consume', 'projection-read'], streams: 'own-*' }]);
  for (const { username, password } of [OWNER, CONSUMER])
    await admin.access.setUser(username, { password, roles: [username] });
  const { client } = service.raw();
  const call = (
    user: typeof OWNER | null,
    method: string,
    requests = sampleCalls('own-1')[method] ?? [{}],
  ): Promise<Called> =>
    callMethod(client, method, requests.map(encodeFields), user === null ? headers({}) : login(user));
  return { service, admin, client, call };
}

it('the samples and the manual have every method, and all others are unimplemented', async () => {
  const methods = Object.keys(sampleCalls('s'));
  expect(methods).toHaveLength(Object.values(RULES).flatMap((rules) => Object.keys(rules)).length);
  const rows = [
    ...readFileSync(`${ROOT}/docs/applications/kurrentdb.md`, 'utf8').matchAll(/^\| `([A-Z]\w+)` +\|(.*)\|(.*)\|$/gm),
  ];
  const column = (at: number): string[] =>
    rows.flatMap((row) => (row[at]?.match(/\w+/g) ?? []).map((name) => `${row[1] ?? ''}/${name}`));
  expect(column(2).sort()).toEqual(methods.sort());
  const { call } = await scene();
  for (const method of column(3)) expect((await call(ADMIN, method)).code, method).toBe(Code.UNIMPLEMENTED);
});

it.each([
  ['an owner', 'own-1', OWNER, /^Streams|Persistent|Projections/],
  ['an owner', 'foreign-1', OWNER, /Restart/],
  ['a consumer', 'own-1', CONSUMER, /Read|GetInfo|List|Stat|Result/],
  ['a stranger', 'own-1', null, OPEN],
])('%s may call only some methods for %s', async (_, stream, user, allowed) => {
  const { call } = await scene();
  for (const [method, requests] of Object.entries(sampleCalls(stream))) {
    const { code, answers } = await call(user, method, requests);
    const outcome = Buffer.concat(answers).includes('AccessDenied') ? Code.PERMISSION_DENIED : code;
    const hidden = method.endsWith('List') ? Code.NOT_FOUND : Code.PERMISSION_DENIED;
    const refusal = user === null ? Code.PERMISSION_DENIED : hidden;
    expect(outcome, method).toBe(allowed.test(method) || OPEN.test(method) ? Code.OK : refusal);
    if (outcome !== Code.OK) expect((await call(ADMIN, method, requests)).code, method).toBe(Code.OK);
  }
});

it('a check needs the right to read its stream, whether or not its ACL is loaded', async () => {
  const { call } = await scene();
  for (const streams of [['foreign-1'], ['foreign-2', 'foreign-1']]) {
    const request: Fields = {
      1: { 3: { 1: 1, 2: 't' }, 5: 'own-1' },
      2: streams.map((stream) => ({ 1: { 1: stream, 2: 1 } })),
    };
    expect((await call(OWNER, 'StreamsService/AppendRecords', [request])).code).toBe(Code.PERMISSION_DENIED);
  }
});

it('an ACL hides events from readers and consumers of a category, whose user GetInfo shows', async () => {
  const { call, admin, client } = await scene();
  await admin.setStreamMetadata('own-secret', { acl: { read: ['admin'] } });
  for (const stream of ['own-secret', 'own-1']) await admin.append(stream, [{ type: 't' }]);
  const calls = sampleCalls('$ce-own');
  const read = Buffer.concat((await call(CONSUMER, 'Streams/Read', calls['Streams/Read'])).answers);
  expect([read.includes('own-1'), read.includes('own-secret')]).toEqual([true, false]);
  expect((await call(OWNER, 'PersistentSubscriptions/Create', calls['PersistentSubscriptions/Create'])).code).toBe(
    Code.OK,
  );
  const consumer = client.makeBidiStreamRequest(
    PersistentSubscriptionsService.read.path,
    encodeFields,
    String,
    login(CONSUMER),
  );
  consumer.write(calls['PersistentSubscriptions/Read']?.[0] ?? {});
  await once(consumer, 'readable');
  const { answers } = await call(OWNER, 'PersistentSubscriptions/GetInfo', calls['PersistentSubscriptions/GetInfo']);
  expect(GetInfoResp.decode(Buffer.concat(answers)).subscriptionInfo?.connections).toMatchObject([
    { username: 'consumer' },
  ]);
  // The hidden event is the older one.
  expect(await consumer.find((text: string) => /own-(secret|1)/.test(text))).toContain('own-1');
});

it('users are those of our own API', async () => {
  const { call, service } = await scene();
  const codes: Code[] = [];
  for (const method of [
    'Update',
    'ResetPassword',
    'Details',
    'Delete',
    'Create',
    'Create',
    'ChangePassword',
    'ResetPassword',
    'ChangePassword',
    'Update',
  ]) {
    codes.push((await call(ADMIN, `Users/${method}`)).code);
  }
  expect(codes.map((code) => Code[code]).join(' ')).toBe(
    'NOT_FOUND NOT_FOUND NOT_FOUND NOT_FOUND OK ALREADY_EXISTS UNAUTHENTICATED OK OK OK',
  );
  expect((await service.access.accounts.current(new AbortController().signal)).user('ann')?.roles).toEqual([
    'reader',
    'operator',
  ]);
  expect((await call(ADMIN, 'Users/Details')).answers).toEqual([
    encodeFields({ 1: { 1: 'ann', 2: 'ann', 3: ['reader', '$ops'] } }),
  ]);
  expect(await Array.fromAsync(service.as({ username: 'ann', password: 'password 3' }).readAll())).toEqual([]);
});

it('a user can be disabled and enabled', async () => {
  const { call } = await scene();
  const owner = [{ 1: { 1: 'owner' } }];
  expect((await call(ADMIN, 'Users/Disable')).code).toBe(Code.NOT_FOUND);
  await call(ADMIN, 'Users/Disable', owner);
  expect((await call(OWNER, 'Streams/Read')).code).toBe(Code.UNAUTHENTICATED);
  const details = encodeFields({ 1: { 1: 'owner', 2: 'owner', 3: 'owner', 5: 1 } });
  expect((await call(ADMIN, 'Users/Details', owner)).answers).toEqual([details]);
  await call(ADMIN, 'Users/Enable', owner);
  expect((await call(OWNER, 'Streams/Read')).code).toBe(Code.OK);
});

it('the other services of the announced version fail, and give no empty answer', async () => {
  const { client } = await scene();
  for (const path of [
    '/kurrentdb.protocol.v2.indexes.IndexesService/List',
    '/event_store.client.monitoring.Monitoring/Stats',
    '/arrow.flight.protocol.FlightService/GetFlightInfo',
  ]) {
    expect((await callPath(client, path, [Buffer.alloc(0)], login(ADMIN))).code).toBe(Code.UNIMPLEMENTED);
  }
});
