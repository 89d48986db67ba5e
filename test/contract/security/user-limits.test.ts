// What one user may use at once and per second, and how the SDK learns when to try again.
import { expect, it } from 'vitest';
import { OverloadedError } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { NO_USER_LIMITS, UserLimits } from '../../../src/security/user-limits.ts';
import type { UserLimit } from '../../../src/security/user-limits.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';

const EVENT = { type: 't' };
/** For busy machines. */
const PATIENCE = { timeout: 20_000 };

interface Scene extends SecuredService {
  readonly clock: ManualClock;
  readonly refused: UserLimit[];
}

/** A server with one limit, whose time the test advances. */
async function withLimit(name: UserLimit, limit: number): Promise<Scene> {
  const clock = new ManualClock();
  const refused: UserLimit[] = [];
  const limits = new UserLimits({ ...NO_USER_LIMITS, [name]: limit }, clock, (one) => void refused.push(one));
  return { ...(await startSecured({}, { limits })), clock, refused };
}

/** The error of an append that is not repeated. */
async function refusalOf(client: GraveyarClient): Promise<OverloadedError> {
  await using session = client.session();
  const failure = await session.append('s', [EVENT]).catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(OverloadedError);
  return failure as OverloadedError;
}

it('limits the appends of a user per second, and not those of others', async () => {
  const { as, clock, refused } = await withLimit('appendsPerSecond', 1);
  const admin = as();
  await admin.access.setUser('ann', { password: 'password 1', roles: ['writer'] });
  await admin.append('s', [EVENT]);
  const { queue, limit, retryAfterMillis } = await refusalOf(admin);
  expect([queue, limit]).toEqual(['appends per second of user "admin"', 1]);
  expect(refused).toEqual(['appendsPerSecond']);
  await as({ username: 'ann', password: 'password 1' }).append('s', [EVENT]);
  clock.advance(retryAfterMillis ?? 0);
  await admin.append('s', [EVENT]);
});

it('counts the requests over a limit in the audit log', async () => {
  const { as, audit } = await withLimit('appendsPerSecond', 1);
  await as().append('s', [EVENT]);
  await refusalOf(as());
  const line = { user: 'admin', by: 'password', address: '127.0.0.1', outcome: 'limited', refusals: 1 };
  await expect.poll(() => audit, PATIENCE).toEqual([line]);
});

it('limits the bytes that a user appends per second, but not the size of one append', async () => {
  const { as, clock } = await withLimit('appendBytesPerSecond', 1_024);
  const admin = as();
  await admin.append('s', [{ ...EVENT, data: Buffer.alloc(10_240) }]);
  const { limit, retryAfterMillis } = await refusalOf(admin);
  expect(limit).toBe(1_024);
  expect(retryAfterMillis).toBeGreaterThan(9_000);
  clock.advance(retryAfterMillis ?? 0);
  await admin.append('s', [EVENT]);
});

it('limits the calls of a user at once', async () => {
  const { as, refused } = await withLimit('calls', 1);
  const admin = as();
  const ended = new AbortController();
  const messages = admin.subscribe({}, { signal: ended.signal }).messages();
  await messages.next();
  const page = admin.listStreamsPage();
  await expect.poll(() => refused, PATIENCE).toContain('calls');
  ended.abort();
  await page;
});

it('limits the connections of a user, until they close', async () => {
  const { as, refused } = await withLimit('connections', 1);
  const [first, second] = [as(), as()];
  await first.listStreamsPage();
  await first.listStreamsPage();
  expect(refused).toEqual([]);
  const page = second.listStreamsPage();
  await expect.poll(() => refused, PATIENCE).toContain('connections');
  first.close();
  await page;
});

it.each(['calls', 'connections'] as const)('lets an administrator at the limit of %s revoke access', async (name) => {
  const { as, refused } = await withLimit(name, 1);
  const ended = new AbortController();
  await as().subscribe({}, { signal: ended.signal }).messages().next();
  const { access } = as();
  await access.setUser('ann', { roles: ['writer'] });
  await access.revokeToken((await access.createToken('ann')).id);
  expect(await access.tokens()).toEqual([]);
  await access.removeUser('ann');
  expect(refused).toEqual([]);
  ended.abort();
});
