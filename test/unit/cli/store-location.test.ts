// How `graveyar copy` names stores.
import { expect, it } from 'vitest';
import { storeLocation } from '../../../src/cli/copy/store-location.ts';

it('takes a path for a data directory', () => {
  expect(storeLocation('--to', './a:b', {})).toEqual({ kind: 'directory', path: './a:b' });
});

it('takes the settings of a database from its URL, and then from the variables', () => {
  const variables = { GRAVEYAR_CQL_DATACENTER: 'far', GRAVEYAR_CQL_USERNAME: 'me', GRAVEYAR_CQL_PASSWORD: 'other' };
  expect(storeLocation('--to', 'cql://a:1,b:1/shop?datacenter=near&password-file=/p', variables)).toMatchObject({
    settings: {
      cqlContactPoints: ['a:1', 'b:1'],
      cqlKeyspace: 'shop',
      cqlDatacenter: 'near',
      cqlUsername: 'me',
      cqlPassword: null,
    },
  });
});

it.each([
  ['localhost:4000', 'not the address of a server'],
  ['cql://me:secret@a:1/shop', /^(?!.*secret)/],
  ['cql://a:1/shop?password=secret', 'no parameter "password"'],
  ['cql://a:1/shop', 'datacenter='],
])('refuses %s', (text, message) => {
  expect(() => storeLocation('--to', text, {})).toThrow(message);
});
