// The clock of a single server jumps, and returns. No token may be lost, or keep a wrong expiry.
import { expect, it } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { CheckedClock } from '../../../src/lib/checked-clock.ts';
import { SIGN_IN_MILLIS, SIGN_INS_MAX } from '../../../src/security/accounts/sign-in.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const DAY_MILLIS = 86_400_000;
const { signal } = new AbortController();

async function start() {
  let ahead = 0;
  const system = { ...systemClock, nowMicros: () => systemClock.nowMicros() + ahead * DAY_MILLIS * 1000 };
  const clock = new CheckedClock(system, silentLogger);
  const { as, access } = await startSecured({}, { clock });
  const { accounts } = access;
  const directory = await accounts.current(signal);
  const proof = directory.user('admin')?.password?.salt ?? '';
  const caller = { user: 'admin', by: 'password', proof, expiresAt: Infinity } as Parameters<typeof accounts.signIn>[0];
  return {
    as,
    directory,
    setClock: (to: number): void => {
      ahead = to;
      clock.nowMicros();
    },
    create: (valid: number, user = 'admin') =>
      accounts.createToken({ user, description: '', validMillis: valid * DAY_MILLIS }, null, signal),
    signIn: () => accounts.signIn(caller, signal),
    hoursLeft: (id: string) => Math.round(((directory.token(id)?.expiresAt ?? 0) / 1000 - Date.now()) / 3_600_000),
  };
}

it.each([20, 60])('a clock that is %d days ahead refuses tokens, and deletes none', async (days) => {
  const { as, setClock, create, signIn } = await start();
  await as().access.setUser('billing', { roles: ['admin'] });
  const tokens = [await create(10, 'billing'), await create(10), await signIn()];
  const use = (token: string) => as({ token }).access.users();
  setClock(days);
  await create(10);
  await signIn();
  for (const { secret } of tokens) await expect(use(secret)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  setClock(0);
  for (const { secret } of tokens) expect(await use(secret)).toHaveLength(2);
});

it('expired tokens make room for new ones, the earliest first', async () => {
  const { directory, setClock, create } = await start();
  const [late, early] = [await create(3), await create(1)];
  while (directory.tokens.length < limits.tokensPerUser) await create(2);
  expect(directory.token(early.token.id)).not.toBeNull();
  setClock(5);
  await create(1);
  expect(directory.tokens).toHaveLength(limits.tokensPerUser);
  expect([directory.token(late.token.id), directory.token(early.token.id)]).toEqual([late.token, null]);
});

it('expired sign-ins make room for new ones', async () => {
  const { directory, setClock, signIn } = await start();
  for (let day = 1; day <= SIGN_INS_MAX + 1; day += 1) {
    setClock(day);
    await signIn();
    expect(directory.tokens).toHaveLength(Math.min(day, SIGN_INS_MAX));
  }
});

it.each([60, -60])('a token that was issued %d days off gets its true expiry', async (days) => {
  const { setClock, create, hoursLeft } = await start();
  setClock(days);
  const { token } = await create(10);
  setClock(0);
  await eventually('the correction', () => hoursLeft(token.id) === 240);
});

it('a correction shortens a sign-in, and brings back no revoked token', async () => {
  const { as, directory, setClock, create, signIn, hoursLeft } = await start();
  setClock(60);
  const [revoked, { token }] = [await create(10), await signIn()];
  await as().access.revokeToken(revoked.token.id);
  setClock(0);
  await eventually('the correction', () => hoursLeft(token.id) === SIGN_IN_MILLIS / 3_600_000);
  expect(directory.tokens.map(({ id }) => id)).toEqual([token.id]);
});
