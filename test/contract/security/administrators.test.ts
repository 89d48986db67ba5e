// Nobody locks everybody out, and users change their own passwords, through both APIs.
import { status as Code } from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import { InvalidArgumentError, PermissionDeniedError, UnauthenticatedError } from '../../../src/client/index.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { encodeChange } from '../../../src/security/access-events.ts';
import { login } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const { signal } = new AbortController();
const ANN = { username: 'ann', password: 'password 1' };
const LAST = 'would leave no user with the role admin';

async function scene(roles: readonly string[] = []) {
  const service = await startSecured({ more: kurrentMethods });
  const { access: admin } = service.as();
  await admin.setUser('ann', { password: ANN.password, roles });
  const { client } = service.raw();
  const compatible = async (user: typeof ANN, method: string, options: Fields): Promise<Code> =>
    (await callMethod(client, `Users/${method}`, [encodeFields({ 1: options })], login(user))).code;
  return { ...service, admin, compatible };
}

describe('the last administrator', () => {
  it('keeps the role and is not removed, until there is another', async () => {
    const { admin, compatible, as } = await scene();
    await expect(admin.setUser('admin', { roles: ['writer'] })).rejects.toThrow(LAST);
    await expect(admin.removeUser('admin')).rejects.toThrow(LAST);
    await expect(admin.setRole('admin', [])).rejects.toThrow('built-in');
    await expect(admin.removeRole('admin')).rejects.toThrow('built-in');
    expect(await compatible(ADMIN, 'Update', { 1: 'admin', 4: '$ops' })).toBe(Code.INVALID_ARGUMENT);
    expect(await compatible(ADMIN, 'Delete', { 1: 'admin' })).toBe(Code.INVALID_ARGUMENT);
    await admin.setUser('admin', { roles: ['writer', 'admin'] });
    await admin.setUser('ann', { roles: ['admin'] });
    await as(ANN).access.removeUser('admin');
    expect(await as(ANN).access.users()).toMatchObject([{ name: 'ann' }]);
  });

  it('is not replaced by one without a password, unless that one has signed in', async () => {
    const { admin, as } = await scene();
    await admin.setUser('robot', { roles: ['admin'] });
    await expect(admin.removeUser('admin')).rejects.toThrow('only to users without a password');
    const { access: robot } = as({ token: (await admin.createToken('robot')).secret });
    await robot.removeUser('admin');
    await expect(robot.removeUser('robot')).rejects.toThrow(LAST);
  });

  it('remains when two are removed at once', async () => {
    const { accounts } = (await scene(['admin'])).access;
    const outcomes = await Promise.allSettled([
      accounts.removeUser('admin', null, signal),
      accounts.setUser({ name: 'ann', password: undefined, roles: [] }, null, signal),
    ]);
    expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect((await accounts.current(signal)).users.filter(({ roles }) => roles.includes('admin'))).toHaveLength(1);
  });

  it('is whoever manages users, in a store that has no role admin left', async () => {
    const { admin, as, pipeline, access } = await scene();
    await admin.setRole('managers', [{ actions: ['users'], streams: '*' }]);
    await admin.setUser('ann', { roles: ['managers'] });
    const events = [encodeChange({ kind: 'user-removed', value: { name: 'admin' } }, null)];
    const streams = [{ streamId: '$users', events, expectedVersion: { kind: 'any' } as const }];
    await pipeline.append({ streams, condition: null }, signal);
    await access.accounts.current(signal);
    const { access: ann } = as(ANN);
    const last = 'no user with the action "users"';
    await expect(ann.setRole('managers', [])).rejects.toThrow(last);
    await expect(ann.removeRole('managers')).rejects.toThrow(last);
    await expect(ann.setUser('ann', { roles: [] })).rejects.toThrow(last);
    await ann.setUser('ann', { roles: ['admin'] });
  });
});

it('a role must exist when it is given, except as a group of the compatible API', async () => {
  const { admin, compatible } = await scene();
  await expect(admin.setUser('ann', { roles: ['reader', 'writter'] })).rejects.toMatchObject({
    field: 'roles[1]',
    message: expect.stringMatching(/there is no role "writter".*writer/) as string,
  });
  expect(await compatible(ADMIN, 'Update', { 1: 'ann', 4: 'sales' })).toBe(Code.OK);
  await admin.setUser('ann', { roles: ['sales', 'reader'] });
  expect((await admin.users()).at(-1)?.roles).toEqual(['sales', 'reader']);
});

describe('a user without any right', () => {
  it('changes the own password with the current one', async () => {
    const { admin, as, audit } = await scene();
    const byToken = as({ token: (await admin.createToken('ann')).secret });
    await expect(byToken.access.changePassword('a guess', 'password 2')).rejects.toThrow(UnauthenticatedError);
    await expect(as(ANN).access.changePassword(ANN.password, 'short')).rejects.toThrow(InvalidArgumentError);
    await as(ANN).access.changePassword(ANN.password, 'password 2');
    await expect(as(ANN).append('s', [{ type: 't' }])).rejects.toThrow(UnauthenticatedError);
    await byToken.access.changePassword('password 2', 'password 3');
    await expect(as({ ...ANN, password: 'password 3' }).access.users()).rejects.toThrow(PermissionDeniedError);
    const method = 'graveyar.v1.Access/ChangePassword';
    expect(audit).toContainEqual(expect.objectContaining({ user: 'ann', method, outcome: 'ok' }));
  });

  it('does so through the compatible API too, and for nobody else', async () => {
    const { compatible, as } = await scene();
    const other = as(ANN).access.changePassword(ADMIN.password, 'password 2', { user: 'admin' });
    await expect(other).rejects.toThrow(PermissionDeniedError);
    const change = (name: string, current: string): Promise<Code> =>
      compatible(ANN, 'ChangePassword', { 1: name, 2: current, 3: 'password 2' });
    expect(await change('admin', ADMIN.password)).toBe(Code.PERMISSION_DENIED);
    expect(await change('ann', ANN.password)).toBe(Code.OK);
    expect(await change('ann', 'password 2')).toBe(Code.UNAUTHENTICATED);
  });
});
