// An owner has the rights that its user has now.
import { describe, expect, it } from 'vitest';
import type { Caller } from '../../../src/security/caller.ts';
import { AccessDirectory } from '../../../src/security/directory.ts';
import { NO_OWNER, ownerOf, readOwner, rightsOfOwner } from '../../../src/security/owner.ts';

const CALLER: Caller = { user: 'shop', by: 'token', proof: 'secret', expiresAt: 0, address: '' };
const stored = (value: unknown) => readOwner(JSON.parse(JSON.stringify(value)));

describe('an owner', () => {
  it.each(['password', 'token', 'certificate'] as const)('follows the user of a %s, and no later namesake', (by) => {
    const directory = new AccessDirectory();
    const setUser = (role: string, eventId: string): void =>
      directory.fold({ kind: 'user', value: { name: 'shop', roles: [role], password: null } }, 0, eventId);
    setUser('writer', 'first');
    const owner = stored(ownerOf({ ...CALLER, by }, directory, null));
    expect(owner).toEqual({ user: 'shop', account: 'first' });
    setUser('reader', 'second');
    expect(rightsOfOwner(owner, directory, null)).toMatchObject({ roles: new Set(['reader']) });
    directory.fold({ kind: 'user-removed', value: { name: 'shop' } });
    setUser('admin', 'third');
    expect(rightsOfOwner(owner, directory, null)).toBe('its owner, user "shop", was removed');
  });

  it('follows a namesake that the Kubernetes operator has made', () => {
    const directory = new AccessDirectory();
    const rightsWith = (role: string): unknown => {
      directory.fold({ kind: 'user', value: { name: 'k8s.shop.app', roles: [role], password: null } }, 0, 'second');
      return rightsOfOwner({ user: 'k8s.shop.app', account: 'first' }, directory, null);
    };
    expect(rightsWith('writer')).toContain('was removed');
    expect(rightsWith('k8s-role.shop.app')).toMatchObject({ user: 'k8s.shop.app' });
  });

  it('has the roles to which the groups of its JWT map now', () => {
    const directory = new AccessDirectory();
    const rules = { issuer: 'a', audience: '', userClaim: '', rolesClaim: '', roles: new Map([['staff', 'reader']]) };
    const jwt = { name: 'jwt:shop', roles: ['admin'], groups: ['staff'], whyNoRole: null, expiresAt: 0 };
    const owner = stored(ownerOf({ ...CALLER, user: jwt.name, by: 'jwt', jwt }, directory, rules));
    expect(rightsOfOwner(owner, directory, rules)).toMatchObject({ user: 'jwt:shop', roles: new Set(['reader']) });
    expect(rightsOfOwner(owner, directory, { ...rules, issuer: 'b' })).toContain('no longer accepted');
    expect(rightsOfOwner(owner, directory, null)).toContain('no longer accepted');
  });

  it.each([NO_OWNER, null, { user: 'admin' }])('has no rights if it is stored as %j', (value) => {
    expect(rightsOfOwner(stored(value), new AccessDirectory(), null)).toContain('it has no owner');
  });
});
