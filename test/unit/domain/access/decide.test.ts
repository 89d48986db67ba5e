// What roles and ACLs allow.
import { describe, expect, it } from 'vitest';
import type { StreamAcl } from '../../../../src/domain/removal/metadata-document.ts';
import { mayManage, mayTouch, NEEDS } from '../../../../src/domain/access/decide.ts';
import type { Rights } from '../../../../src/domain/access/decide.ts';
import { AccessDirectory } from '../../../../src/security/directory.ts';
import type { StoredGrant } from '../../../../src/domain/access/role.ts';

const NO_LISTS: StreamAcl = { read: null, write: null, delete: null, metadataRead: null, metadataWrite: null };

function rightsOf(roles: readonly string[], grants: readonly StoredGrant[] = []): Rights {
  const directory = new AccessDirectory();
  directory.fold({ kind: 'role', value: { name: 'own', grants } });
  directory.fold({ kind: 'user', value: { name: 'ann', roles, password: null } });
  const rights = directory.rightsOf('ann');
  if (rights === null) throw new Error('ann is unknown');
  return rights;
}

describe('a grant', () => {
  const orders = rightsOf(['own'], [{ actions: ['append'], streams: 'orders-*' }]);
  const one = rightsOf(['own'], [{ actions: ['append'], streams: 'orders-1' }]);

  it.each([
    [orders, 'orders-', true],
    [orders, 'orders-1', true],
    [orders, 'orders', false],
    [orders, '$$orders-1', false],
    [one, 'orders-1', true],
    [one, 'orders-10', false],
    [rightsOf(['writer']), 'anything', true],
    [rightsOf(['writer']), '$users', false],
    [rightsOf(['missing']), 'anything', false],
    [rightsOf(['admin']), '$users', true],
  ])('%# decides about stream %s: %s', (rights, streamId, allowed) => {
    expect(mayTouch(rights, NEEDS.append, streamId, null)).toBe(allowed);
  });

  it('allows only its actions', () => {
    expect(mayTouch(orders, NEEDS.read, 'orders-1', null)).toBe(false);
    expect(mayManage(orders, 'users')).toBe(false);
    expect(mayManage(rightsOf(['operator']), 'cluster-admin')).toBe(true);
    expect(mayManage(rightsOf(['operator']), 'users')).toBe(false);
  });
});

describe('an ACL', () => {
  it('may name the role operator as `$ops`', () => {
    const mayRead = (role: string) => mayTouch(rightsOf([role]), NEEDS.read, 's', { ...NO_LISTS, read: ['$ops'] });
    expect(['operator', 'reader'].map(mayRead)).toEqual([true, false]);
  });

  it.each([
    [['ann'], true],
    [['reader'], true],
    [['$all'], true],
    [['bob'], false],
    [[], false],
  ])('with the names %j decides instead of the grants: %s', (names, allowed) => {
    const acl = { ...NO_LISTS, read: names };
    expect(mayTouch(rightsOf(['reader']), NEEDS.read, 's', acl)).toBe(allowed);
    expect(mayTouch(rightsOf(['admin']), NEEDS.read, 's', acl)).toBe(true);
  });

  it('leaves to the grants what it has no list for', () => {
    const acl = { ...NO_LISTS, write: [] };
    expect(mayTouch(rightsOf(['writer']), NEEDS.read, 's', acl)).toBe(true);
    expect(mayTouch(rightsOf(['writer']), NEEDS.append, 's', acl)).toBe(false);
  });

  it('hides the metadata with the events, unless it has a list for the metadata', () => {
    const hidden = { ...NO_LISTS, read: ['bob'] };
    expect(mayTouch(rightsOf(['reader']), NEEDS.readMetadata, 's', hidden)).toBe(false);
    expect(mayTouch(rightsOf(['reader']), NEEDS.readMetadata, 's', { ...hidden, metadataRead: ['ann'] })).toBe(true);
    expect(mayTouch(rightsOf(['reader']), NEEDS.readMetadata, 's', NO_LISTS)).toBe(true);
  });
});
