// Which error a refused call or append gets. The SDK for .NET has an exception for each.
import { status as Code } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { BatchAppendResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { eventId } from '../../support/events.ts';
import { headers, login } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const PROPERTIES = [
  { 1: 'type', 2: 't' },
  { 1: 'content-type', 2: 'application/octet-stream' },
];
const eventOf = (n: number, bytes = 0): Fields => ({ 1: { 2: eventId(n) }, 2: PROPERTIES, 4: 'x'.repeat(bytes) });

async function scene() {
  const service = await startSecured({ more: kurrentMethods });
  const { client } = service.raw();
  const call = (method: string, requests: Fields[], metadata = login(ADMIN)) =>
    callMethod(client, method, requests.map(encodeFields), metadata);
  return { service, call };
}

it('missing credentials are denied, and wrong credentials are unauthenticated', async () => {
  const { call } = await scene();
  const { code, details, metadata } = await call('Streams/Delete', [{}], headers({}));
  expect([code, ...metadata.get('exception')]).toEqual([Code.PERMISSION_DENIED, 'access-denied']);
  expect(details).toContain('has no credentials');
  for (const method of ['Streams/Delete', 'StreamsService/AppendRecords'])
    expect((await call(method, [{}], login({ ...ADMIN, password: 'wrong' }))).code).toBe(Code.UNAUTHENTICATED);
});

it('rights are checked before a name with $ is refused', async () => {
  const { call, service } = await scene();
  const ann = { username: 'ann', password: 'password 1' };
  await service.as().access.setRole('appender', [{ actions: ['append'], streams: '$own' }]);
  await service.as().access.setUser('ann', { password: ann.password, roles: ['appender'] });
  for (const [user, stream, permitted] of [
    [ann, '$other', /^$/],
    [ann, '$users', /^$/],
    [ann, '$$$settings', /^$/],
    [ann, '$own', /Append/],
    [ADMIN, '$other', /./],
    [ADMIN, '$users', /./],
    [ADMIN, '$all', /^$/],
  ] as const) {
    for (const [method, requests] of Object.entries(sampleCalls(stream))) {
      if (!/^Streams(?!\/Read)/.test(method)) continue;
      const { code, answers } = await call(method, requests, login(user));
      const result = answers[0] && BatchAppendResp.decode(answers[0]).result;
      const expected = permitted.test(method) ? Code.INVALID_ARGUMENT : Code.PERMISSION_DENIED;
      expect(result?.$case === 'error' ? result.error.code : code, `${method} ${stream}`).toBe(expected);
    }
  }
});

it.each([
  ['success', 2, limits.eventsPerAppend / 2, 0],
  ['MaximumAppendSizeExceeded', 1, limits.eventsPerAppend + 1, 0],
  ['MaximumAppendSizeExceeded', limits.requestBytes / MiB + 1, 1, MiB],
])('BatchAppend answers %s for %i messages of %i events, and goes on', async (outcome, count, length, bytes) => {
  const { call } = await scene();
  const begin = (n: number): Fields => ({ 1: { 2: eventId(n) }, 2: { 1: { 3: `s${n}` }, 4: {} } });
  const large = Array.from({ length: count }, (_, at) => ({
    ...begin(1),
    3: Array.from({ length }, (__, n) => eventOf(at * length + n, bytes)),
  }));
  const requests = [begin(2), ...large, { ...begin(1), 4: 1 }, { ...begin(2), 3: eventOf(0), 4: 1 }];
  const { code, answers } = await call('Streams/BatchAppend', requests);
  const outcomes = answers.map((answer) => {
    const { result, streamIdentifier } = BatchAppendResp.decode(answer);
    const kind = result?.$case === 'error' ? result.error.details[0]?.typeUrl.split('.').at(-1) : result?.$case;
    return [String(streamIdentifier?.streamName), kind] as const;
  });
  expect([code, Object.fromEntries(outcomes)]).toEqual([Code.OK, { s1: outcome, s2: 'success' }]);
});
