// The settings for JWTs, and the rules between them.
import { expect, it } from 'vitest';
import { loadSettings, printSettings } from '../../../../src/runtime/config/load-settings.ts';
import { SettingsError } from '../../../../src/runtime/config/settings-error.ts';
import type { Settings } from '../../../../src/runtime/config/settings.ts';

function load(flags: Readonly<Record<string, string | boolean>>): Settings {
  return loadSettings({ flags: { authentication: true, ...flags }, environment: {}, file: null });
}

function problemsOf(flags: Readonly<Record<string, string | boolean>>): readonly string[] {
  try {
    load(flags);
  } catch (error) {
    if (error instanceof SettingsError) return error.problems;
    throw error;
  }
  return [];
}

const ISSUER = { jwtIssuer: 'https://login.example', jwtAudience: 'store' };

it('groups stand for roles, and are printed as they were given', () => {
  const settings = load({ ...ISSUER, jwtRoles: 'store-admins=admin, a=b=writer' });
  expect([...(settings.jwtRoles ?? [])]).toEqual([
    ['store-admins', 'admin'],
    ['a=b', 'writer'],
  ]);
  expect(printSettings(settings)).toContain('"jwtRoles": "store-admins=admin,a=b=writer"');
});

it.each<[string, Record<string, string>]>([
  ['CN=Admins,OU=Groups,DC=corp=admin', { 'CN=Admins,OU=Groups,DC=corp': 'admin' }],
  [
    'a=reader,cn=Doe\\, J, dc=corp=writer,CN=B,DC=corp=admin',
    { a: 'reader', 'cn=Doe\\, J, dc=corp': 'writer', 'CN=B,DC=corp': 'admin' },
  ],
  ['dc=reader,billing=writer', { dc: 'reader', billing: 'writer' }],
  ['{"Sales, Europe":"reader"}', { 'Sales, Europe': 'reader' }],
])('%s keeps the commas of its values', (jwtRoles, expected) => {
  const settings = load({ ...ISSUER, jwtRoles });
  expect(Object.fromEntries(settings.jwtRoles ?? [])).toEqual(expected);
  expect(JSON.parse(printSettings(settings))).toMatchObject({ jwtRoles });
});

it.each([
  'CN=Admins,OU=Groups,DC=corp',
  'CN=Admins,unit=7,DC=corp=admin',
  '{"a":',
  '{"a":1}',
  '',
  'admin',
  'a=',
  '=admin',
  'a=b,',
  'a=b,a=c',
])('%j translates no groups', (jwtRoles) => {
  expect(problemsOf({ ...ISSUER, jwtRoles })).toEqual([expect.stringMatching(/^--jwt-roles: .* must be a list/)]);
});

it.each<[string, Readonly<Record<string, string | boolean>>, readonly RegExp[]]>([
  ['an issuer with https', ISSUER, []],
  ['an issuer on this machine', { ...ISSUER, jwtIssuer: 'http://127.0.0.1:8080/a' }, []],
  ['keys in a file', { ...ISSUER, jwtIssuer: 'anything', jwtKeys: '/etc/keys.json' }, []],
  [
    'an issuer without encryption',
    { ...ISSUER, jwtIssuer: 'http://login.example' },
    [/^--jwt-issuer: must be an https/],
  ],
  ['an issuer without a URL', { ...ISSUER, jwtIssuer: 'login.example' }, [/^--jwt-issuer: must be an https/]],
  ['keys without encryption', { ...ISSUER, jwtKeys: 'http://login.example' }, [/^--jwt-keys: must be an https/]],
  ['a token for a file', { ...ISSUER, jwtKeys: 'a', jwtKeysTokenFile: 'b' }, [/^--jwt-keys-token-file: has no effect/]],
  ['no audience', { jwtIssuer: 'https://login.example' }, [/^--jwt-issuer: needs --jwt-audience/]],
  ['no authentication', { ...ISSUER, authentication: false }, [/^--jwt-issuer: needs --authentication/]],
  ['no issuer', { jwtAudience: 'a', jwtKeys: 'b' }, [/^--jwt-audience: needs/, /^--jwt-keys: needs/]],
])('%s: the settings are checked together', (_, flags, expected) => {
  const found = problemsOf(flags);
  expect(found).toHaveLength(expected.length);
  for (const [i, problem] of found.entries()) expect(problem).toMatch(expected[i] ?? 'none');
});
