// A change of a user or a role takes effect only at the version that its caller has seen.
import { expect, it } from 'vitest';
import type { AccessClient, VersionOptions } from '../../../src/client/index.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const READ = [{ actions: ['read'], streams: 'a' }];
const CHANGES: Record<string, (access: AccessClient, options: VersionOptions) => Promise<void>> = {
  setUser: (access, options) => access.setUser('x', { password: 'password 1', ...options }),
  disableUser: (access, options) => access.disableUser('x', options),
  enableUser: (access, options) => access.enableUser('x', options),
  removeUser: (access, options) => access.removeUser('x', options),
  setRole: (access, options) => access.setRole('x', READ, options),
  removeRole: (access, options) => access.removeRole('x', options),
};

it.each(Object.entries(CHANGES))('%s needs the current version', async (method, change) => {
  const { access } = (await startSecured()).as();
  const isUser = method.endsWith('User');
  const set = (): Promise<void> => (isUser ? access.setUser('x') : access.setRole('x', []));
  const listed = async () => (isUser ? await access.users() : await access.roles()).find(({ name }) => name === 'x');
  await set();
  const first = await listed();
  // The new one has the same content, but is another.
  await (isUser ? access.removeUser('x') : access.removeRole('x'));
  await set();
  const second = await listed();
  for (const expectedVersion of [first?.version, 'none'])
    await expect(change(access, { expectedVersion })).rejects.toHaveProperty('code', 'WRONG_EXPECTED_VERSION');
  for (const expectedVersion of [undefined, '', '7'])
    await expect(change(access, { expectedVersion })).rejects.toThrow(/expected_?version/i);
  expect(await listed()).toEqual(second);
  await change(access, { expectedVersion: second?.version });
  expect((await listed())?.version).not.toBe(second?.version);
});

it('creates, changes only what is named, and does not revive', async () => {
  const { access } = (await startSecured()).as();
  const seen = async () => ({ expectedVersion: (await access.users()).at(-1)?.version });
  await access.setUser('x', { roles: ['reader'], expectedVersion: 'none' });
  await access.disableUser('x', await seen());
  await access.setUser('x', { password: 'password 1', ...(await seen()) });
  expect((await access.users()).at(-1)).toMatchObject({ roles: ['reader'], hasPassword: true, disabled: true });
  const last = await seen();
  await access.removeUser('x', last);
  await access.removeUser('x', last);
  await expect(access.setUser('x', last)).rejects.toThrow('user "x" was removed since you read it');
  expect(await access.users()).toHaveLength(1);
});
