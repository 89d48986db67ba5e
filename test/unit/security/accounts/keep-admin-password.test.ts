// The leader keeps the password of the administrator equal to that of a file.
import { expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../../src/lib/clock.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { AccessControl } from '../../../../src/security/access-control.ts';
import { LOOK_MILLIS } from '../../../../src/security/accounts/admin-reset.ts';
import { keepAdminPassword } from '../../../../src/security/accounts/keep-admin-password.ts';
import { PasswordHasher } from '../../../../src/security/authentication/password-hasher.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';

const { signal } = new AbortController();

/** A store whose administrator has `password 1`, and a keeper that looks when the test says so. */
async function scene(password: string) {
  const pipeline = createPipeline(await MemoryStore.open());
  const hasher = new PasswordHasher([16, 1, 1]);
  const access = new AccessControl({ pipeline, clock: systemClock, logger: silentLogger, required: true, hasher });
  onTestFinished(async () => {
    access.stop();
    await pipeline.stop();
  });
  const { accounts } = access;
  for (const name of ['admin', 'ann']) {
    await accounts.setUser({ name, password: 'password 1', roles: ['admin'] }, null, signal);
  }
  const directory = await accounts.current(signal);
  const world = { password, leads: false, warnings: [] as unknown[] };
  let asleep = Promise.withResolvers<() => void>();
  const clock: Clock = {
    ...systemClock,
    setTimer: (millis, callback) => {
      if (millis === LOOK_MILLIS) asleep.resolve(callback);
      return () => undefined;
    },
  };
  const logger = { ...silentLogger, warn: (_: string, fields?: object) => world.warnings.push(fields) };
  const read = (): Promise<string> => Promise.resolve(world.password);
  void keepAdminPassword({ access, hasher, read, leads: () => world.leads, clock, logger });
  const look = async (): Promise<void> => {
    const wake = await asleep.promise;
    asleep = Promise.withResolvers();
    wake();
    await asleep.promise;
  };
  const has = (one: string): Promise<boolean> => hasher.verify(one, directory.user('admin')?.password ?? null);
  world.leads = true;
  return { accounts, directory, world, look, has };
}

it('replaces the password in the data, and follows the file', async () => {
  const { world, look, has } = await scene('password 2');
  await look();
  expect([await has('password 1'), await has('password 2')]).toEqual([false, true]);
  await look();
  world.password = 'password 3';
  await look();
  expect([await has('password 2'), await has('password 3')]).toEqual([false, true]);
});

it('appends nothing while the password is right, nor on a follower', async () => {
  const { directory, world, look } = await scene('password 1');
  const { version } = directory;
  await look();
  await look();
  Object.assign(world, { password: 'password 2', leads: false });
  await look();
  expect(directory.version).toBe(version);
});

it.each([
  ['another password', { password: 'password 2', roles: undefined }, ['admin']],
  ['the loss of the role', { password: undefined, roles: ['reader'] }, ['admin', 'reader']],
  ['the removal of the user', null, ['admin']],
])('undoes %s', async (_, change, roles) => {
  const { accounts, directory, look, has } = await scene('password 1');
  await look();
  await (change === null
    ? accounts.removeUser('admin', null, signal)
    : accounts.setUser({ name: 'admin', ...change }, null, signal));
  await look();
  expect([await has('password 1'), directory.user('admin')?.roles]).toEqual([true, roles]);
});

it('leaves a disabled administrator disabled, whom only a reset enables', async () => {
  const { accounts, directory, look, has } = await scene('password 2');
  await accounts.setDisabled({ name: 'admin', disabled: true }, null, signal);
  await look();
  expect([await has('password 2'), directory.enabledUser('admin')]).toEqual([true, null]);
  await accounts.resetAdmin({ name: 'admin', password: null }, () => undefined, signal);
  expect(directory.enabledUser('admin')).not.toBeNull();
});

it('keeps the last password while the file has a short one, and warns once', async () => {
  const { world, look, has } = await scene('1234567');
  await look();
  await look();
  expect(await has('password 1')).toBe(true);
  expect(world.warnings).toMatchObject([{ reason: expect.stringContaining('password') as unknown }]);
  world.password = '12345678';
  await look();
  expect(await has('12345678')).toBe(true);
});
