// Sign-in tokens: who gets one, and every way in which one ends. Also the audit of polled reads.
import { expect, it } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { encodeChange } from '../../../src/security/access-events.ts';
import { SIGN_IN_MILLIS, SIGN_INS_MAX } from '../../../src/security/accounts/sign-in.ts';
import { POLLING } from '../../../src/lib/page-headers.ts';
import { ANY } from '../../support/events.ts';
import { ADMIN, fastHasher, startSecured } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import type { ApiClient } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const { signal } = new AbortController();
const ANN = { username: 'ann', password: 'password 1' };

async function scene() {
  const time = { micros: systemClock.nowMicros() };
  const clock = { ...systemClock, nowMicros: () => time.micros };
  const service = await startSecured({}, { clock, auditScope: 'everything' });
  const { api } = await webOfTest(service);
  const admin = api.with(basic(ADMIN));
  await admin.ok('PUT /users/ann', { password: ANN.password, roles: ['reader'] });
  const stored = async (): Promise<number> => (await service.access.accounts.current(signal)).tokens.length;
  return { service, time, admin, ann: api.with(basic(ANN)), stored };
}

async function signIn(api: ApiClient): Promise<ApiClient> {
  return api.with({ authorization: `Bearer ${(await api.ok<{ secret: string }>('POST /sign-in')).secret}` });
}

const works = async (api: ApiClient): Promise<boolean> => (await api.send('GET /me')).status === 200;

it('has the current rights of its user, and ends with its own sign-out or after 12 hours', async () => {
  const { admin, ann, time } = await scene();
  const [one, other] = [await signIn(ann), await signIn(ann)];
  await admin.ok('PUT /users/ann', { roles: ['writer'] });
  expect(await one.ok('GET /me')).toMatchObject({ user: 'ann', roles: ['writer'] });
  expect(await admin.ok('GET /tokens')).toEqual({ tokens: [] });
  expect(await one.failure('POST /sign-in')).toMatch(/^400 .*cannot be exchanged/);
  for (const line of ['POST /sign-in', 'POST /sign-out']) {
    expect(await one.with({ origin: 'https://other.example' }).failure(line)).toMatch(/^403/);
  }
  await one.ok('POST /sign-out');
  expect(await works(one)).toBe(false);
  time.micros += SIGN_IN_MILLIS * 1000 - 1;
  expect(await works(other)).toBe(true);
  time.micros += 1;
  expect(await works(other)).toBe(false);
});

it.each([
  ['POST /password', { name: 'ann', currentPassword: ANN.password, newPassword: ANN.password }],
  ['PUT /users/ann', { password: 'password 2' }],
  ['DELETE /users/ann', undefined],
])('is revoked by %s, so that members of older releases end it too', async (line, body) => {
  const { admin, ann, stored } = await scene();
  const [own, foreign] = [await signIn(ann), await signIn(admin)];
  await admin.ok(line, body);
  expect([await works(own), await works(foreign), await stored()]).toEqual([false, true, 1]);
});

it('ends when a leader of an older release changes the password, and revokes nothing', async () => {
  const { service, ann, stored } = await scene();
  const signedIn = await signIn(ann);
  const value = { name: 'ann', roles: [], password: await fastHasher().hash('password 2') };
  const streams = [{ streamId: '$users', events: [encodeChange({ kind: 'user', value }, null)], expectedVersion: ANY }];
  await service.pipeline.append({ streams, condition: null }, signal);
  expect([await stored(), await works(signedIn)]).toEqual([1, false]);
});

it('never outlives the token behind it, which a sign-out leaves alone', async () => {
  const { admin, stored } = await scene();
  type Created = { secret: string; token: { id: string; expiresAt: string } };
  const { secret, token } = await admin.ok<Created>('POST /tokens', { user: 'ann', validMillis: 60_000 });
  const parent = admin.with({ authorization: `Bearer ${secret}` });
  await parent.ok('POST /sign-out');
  expect(await parent.ok('POST /sign-in')).toMatchObject({ expiresAt: token.expiresAt });
  const signedIn = await signIn(parent);
  expect(await works(signedIn)).toBe(true);
  await admin.ok(`DELETE /tokens/${token.id}`);
  expect([await works(signedIn), await stored()]).toEqual([false, 0]);
});

it('ends the oldest sign-in of a user who has too many', async () => {
  const { ann, stored } = await scene();
  const oldest = await signIn(ann);
  for (let count = 1; count < SIGN_INS_MAX; count++) await signIn(ann);
  expect(await works(oldest)).toBe(true);
  await signIn(ann);
  expect([await works(oldest), await stored()]).toEqual([false, SIGN_INS_MAX]);
});

it('audits the first of equal polled reads and counts the others, but merges nothing else', async () => {
  const { service, admin } = await scene();
  const page = admin.with({ [POLLING]: 'true' });
  const count = (name: string): number =>
    service.audit.reduce((sum, line) => sum + (String(line['method']).endsWith(name) ? Number(line['count']) : 0), 0);
  for (let n = 0; n < 3; n++) {
    await page.ok(`POST /streams/s${n}/events`, { events: [{ type: 't' }] });
    await page.ok(`GET /events/lookup?event=0@s${n}`);
    await page.ok('GET /streams/s0/events');
    await admin.ok('GET /streams');
  }
  await service.access.trail.flush();
  expect(['ReadStream', 'AppendEvent', 'ListStreams'].map(count)).toEqual([2, 3, 3]);
  service.access.stop();
  expect(count('ReadStream')).toBe(6);
});
