// The first administrator is created once, and exists in memory until there is a cluster.
import { expect, it, onTestFinished } from 'vitest';
import type { Clock } from '../../../../src/lib/clock.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { AccessControl } from '../../../../src/security/access-control.ts';
import { PasswordHasher } from '../../../../src/security/authentication/password-hasher.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { systemClock } from '../../../../src/lib/clock.ts';

const { signal } = new AbortController();

function open(
  pipeline: ComposedPipeline,
  adminPassword: string,
  logger = silentLogger,
  joins = false,
  clock: Clock = systemClock,
): AccessControl {
  const hasher = new PasswordHasher([16, 1, 1]);
  const options = { pipeline, clock, logger, required: true, hasher };
  const access = new AccessControl({ ...options, adminPassword, joins });
  onTestFinished(() => access.stop());
  return access;
}

/** Whether the administrator can sign in with this password. */
async function signsIn(access: AccessControl, password: string): Promise<boolean> {
  const authorization = `Basic ${Buffer.from(`admin:${password}`).toString('base64')}`;
  try {
    await access.authenticate({ authorization, address: password, certificateNames: () => [] });
    return true;
  } catch {
    return false;
  }
}

it('is created only if there was never a user', async () => {
  const pipeline = createPipeline(await MemoryStore.open());
  onTestFinished(() => pipeline.stop());
  const first = open(pipeline, 'password 1');
  await expect.poll(() => signsIn(first, 'password 1')).toBe(true);
  first.stop();

  const second = open(pipeline, 'password 2');
  await second.accounts.current(signal);
  expect(await signsIn(second, 'password 1')).toBe(true);
  expect(await signsIn(second, 'password 2')).toBe(false);
  await second.accounts.setUser({ name: 'ann', password: 'password 4', roles: ['admin'] }, null, signal);
  await second.accounts.removeUser('admin', null, signal);
  second.stop();

  const third = open(pipeline, 'password 3');
  expect((await third.accounts.current(signal)).users).toMatchObject([{ name: 'ann' }]);
  expect(await signsIn(third, 'password 3')).toBe(false);
});

it.each([
  ['reader', 1],
  ['admin', 0],
])('is not created when there is a user with the role %s; warnings: %i', async (role, count) => {
  const pipeline = createPipeline(await MemoryStore.open());
  onTestFinished(() => pipeline.stop());
  const options = { pipeline, clock: systemClock, logger: silentLogger, required: false };
  const before = new AccessControl(options);
  await before.accounts.setUser({ name: 'ann', password: undefined, roles: [role] }, null, signal);
  before.stop();

  const warnings: string[] = [];
  const access = open(pipeline, 'password 1', { ...silentLogger, warn: (message) => warnings.push(message) });
  expect(await signsIn(access, 'password 1')).toBe(false);
  expect(warnings).toHaveLength(count);
  expect(warnings.join('')).toMatch(count === 0 ? /^$/ : /^no user has the role admin/);
});

/** Without a cluster, a refusal first waits five seconds for one. This clock shortens that wait. */
const hasty: Clock = { ...systemClock, setTimer: (millis, callback) => systemClock.setTimer(millis / 10, callback) };

/** A pipeline over a store that belongs to no cluster until `isMember` says so. */
async function withoutCluster(isMember: () => boolean): Promise<ComposedPipeline> {
  const waiting = new Proxy(await MemoryStore.open(), {
    get: (target, name) => {
      if (name === 'identity' && !isMember()) return null;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
  const pipeline = createPipeline(waiting);
  onTestFinished(() => pipeline.stop());
  return pipeline;
}

it('is nobody on a member that joins a cluster, where the password may have been changed', async () => {
  const joining = open(await withoutCluster(() => false), 'password 1', silentLogger, true, hasty);
  // It starts later, so the other one has had its time.
  const waiting = open(await withoutCluster(() => false), 'password 1', silentLogger, false, hasty);
  await expect.poll(() => signsIn(waiting, 'password 1')).toBe(true);
  expect(await signsIn(joining, 'password 1')).toBe(false);
});

it('can bootstrap a cluster, and is nobody in a cluster that has users', async () => {
  let isMember = false;
  const pipeline = await withoutCluster(() => isMember);
  const access = open(pipeline, 'password 1', silentLogger, false, hasty);
  await expect.poll(() => signsIn(access, 'password 1')).toBe(true);
  const change = { name: 'ann', password: undefined, roles: ['admin'] };
  await access.accounts.setUser(change, null, signal);
  isMember = true;
  expect(await signsIn(access, 'password 1')).toBe(false);
});
