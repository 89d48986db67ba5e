// The events of users, roles and tokens: every change survives, and anything else changes nothing.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeChange, encodeChange } from '../../../src/security/access-events.ts';
import type { AccessChange } from '../../../src/security/access-events.ts';
import { runs } from '../../support/runs.ts';

const CHANGES: readonly AccessChange[] = [
  { kind: 'user', value: { name: 'ann', roles: ['a'], password: { salt: 's', hash: 'h', cost: [16, 8, 1] } } },
  { kind: 'user', value: { name: 'ann', roles: [], password: null } },
  { kind: 'user-removed', value: { name: 'ann' } },
  { kind: 'role', value: { name: 'r', grants: [{ actions: ['read'], streams: 'x*' }] } },
  { kind: 'role-removed', value: { name: 'r' } },
  { kind: 'token', value: { id: '1', user: 'ann', description: 'd', hash: 'h', expiresAt: 7 } },
  { kind: 'token-revoked', value: { id: '1' } },
];

it.each(CHANGES)('$kind is read as it was written', (change) => {
  expect(decodeChange(encodeChange(change, 'admin'))).toEqual(change);
});

it('any other data changes nothing', async () => {
  const types = CHANGES.map((change) => encodeChange(change, null).type);
  await fc.assert(
    fc.property(fc.constantFrom(...types, 'other'), fc.json(), (type, json) => {
      expect(decodeChange({ type, data: Buffer.from(json) })).toBeNull();
    }),
    { numRuns: runs(500) },
  );
});

it('an unknown action is left out', () => {
  const data = Buffer.from('{"name":"r","grants":[{"actions":["read","fly"],"streams":"*"}]}');
  const expected = { kind: 'role', value: { name: 'r', grants: [{ actions: ['read'], streams: '*' }] } };
  expect(decodeChange({ type: '$role', data })).toEqual(expected);
});
