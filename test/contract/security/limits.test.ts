// The limits on users, roles and tokens, at each limit and one beyond.
import { describe, expect, it } from 'vitest';
import { InvalidArgumentError } from '../../../src/client/index.ts';
import type { AccessClient } from '../../../src/client/index.ts';
import { settingOf } from '../../../src/runtime/config/settings.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { encodeChange, streamOf } from '../../../src/security/access-events.ts';
import type { AccessChange } from '../../../src/security/access-events.ts';
import { BUILT_IN_ROLES } from '../../../src/domain/access/role.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const { signal } = new AbortController();
const DAY_MILLIS = 24 * 3600 * 1000;

function times<T>(n: number, make: (index: number) => T): T[] {
  return Array.from({ length: n }, (_, index) => make(index));
}

/** Stores many changes at once. Over the API, each would be an append of its own. */
async function store(pipeline: ComposedPipeline, changes: readonly [AccessChange, ...AccessChange[]]): Promise<void> {
  const events = changes.map((change) => encodeChange(change, null));
  const part = { streamId: streamOf(changes[0]), events, expectedVersion: { kind: 'any' } } as const;
  await pipeline.append({ streams: [part], condition: null }, signal);
}

describe('limits of users, roles and tokens', () => {
  const cases: [keyof typeof limits, string, (access: AccessClient, n: number) => Promise<unknown>][] = [
    [
      'rolesPerUser',
      'roles',
      async (access, n) => {
        const roles = times(n, (index) => `role-${index}`);
        for (const role of roles) await access.setRole(role, []);
        await access.setUser('ann', { roles });
      },
    ],
    [
      'grantsPerRole',
      'grants',
      (access, n) =>
        access.setRole(
          'some',
          times(n, (index) => ({ actions: ['read'], streams: `s-${index}` })),
        ),
    ],
    ['passwordBytes', 'password', (access, n) => access.setUser('ann', { password: 'p'.repeat(n) })],
    [
      'tokenDescriptionBytes',
      'description',
      (access, n) => access.createToken('admin', { description: 'd'.repeat(n) }),
    ],
  ];
  it.each(cases)('%s', async (name, field, run) => {
    const { access } = (await startSecured()).as();
    await run(access, limits[name]);
    await expect(run(access, limits[name] + 1)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', field });
  });

  it('passwordBytesMin', async () => {
    const { access } = (await startSecured()).as();
    const { passwordBytesMin: min } = limits;
    await access.setUser('ann', { password: 'p'.repeat(min) });
    const tooShort = access.setUser('ann', { password: 'p'.repeat(min - 1) });
    await expect(tooShort).rejects.toThrow(`is shorter than ${min} bytes`);
  });

  it('passwordBytesMin and passwordBytes are the default and the maximum of --min-password-length', () => {
    const { fallback, schema } = settingOf('minPasswordLength');
    expect(fallback).toBe(String(limits.passwordBytesMin));
    expect([0, 1].map((more) => schema.safeParse(String(limits.passwordBytes + more)).success)).toEqual([true, false]);
  });

  it.each([1, 12])('--min-password-length %i', async (minPasswordLength) => {
    const { access } = (await startSecured({}, { minPasswordLength })).as();
    const password = 'p'.repeat(minPasswordLength);
    await access.setUser('ann', { password });
    await expect(access.setUser('ann', { password: password.slice(1) })).rejects.toMatchObject({ field: 'password' });
    const change = (next: string): Promise<void> => access.changePassword(password, next, { user: 'ann' });
    await expect(change(password.slice(1))).rejects.toMatchObject({ field: 'password' });
    await change('q'.repeat(minPasswordLength));
  });

  it('users', async () => {
    const { as, pipeline } = await startSecured();
    const { access } = as();
    // The administrator is one, and the last one is created below.
    const users = times(limits.users - 2, (index): AccessChange => {
      return { kind: 'user', value: { name: `user-${index}`, roles: [], password: null } };
    });
    await store(pipeline, users as [AccessChange]);
    await access.setUser('last');
    await expect(access.setUser('beyond')).rejects.toThrow(InvalidArgumentError);
    await access.setUser('last', { roles: ['reader'] });
  });

  it('roles', async () => {
    const { as, pipeline } = await startSecured();
    const { access } = as();
    const roles = times(limits.roles - BUILT_IN_ROLES.length - 1, (index): AccessChange => {
      return { kind: 'role', value: { name: `role-${index}`, grants: [] } };
    });
    await store(pipeline, roles as [AccessChange]);
    await access.setRole('last', []);
    await expect(access.setRole('beyond', [])).rejects.toThrow(InvalidArgumentError);
    await access.setRole('last', [{ actions: ['read'], streams: '*' }]);
  });

  it('tokensPerUser, not counting expired ones', async () => {
    const { as, pipeline } = await startSecured();
    const { access } = as();
    const token = (index: number, expiresAt: number): AccessChange => {
      return { kind: 'token', value: { id: `${index}`, user: 'admin', description: '', hash: `${index}`, expiresAt } };
    };
    const tomorrow = (Date.now() + DAY_MILLIS) * 1000;
    const valid = times(limits.tokensPerUser - 1, (index) => token(index, tomorrow));
    await store(pipeline, [token(limits.tokensPerUser, 1), ...valid]);
    await access.createToken('admin');
    await expect(access.createToken('admin')).rejects.toThrow(InvalidArgumentError);
  });
});
