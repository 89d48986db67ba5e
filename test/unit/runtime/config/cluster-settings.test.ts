// The settings of a cluster member: their valid values and combinations.
import { describe, expect, it } from 'vitest';
import { clientAddressOf } from '../../../../src/runtime/config/advertised.ts';
import { loadSettings, printSettings } from '../../../../src/runtime/config/load-settings.ts';
import { SettingsError } from '../../../../src/runtime/config/settings-error.ts';
import type { SettingKey } from '../../../../src/runtime/config/settings.ts';

type Flags = Partial<Record<SettingKey, string | boolean>>;

function problemsOf(flags: Flags): readonly string[] {
  try {
    loadSettings({ flags, environment: {}, file: null });
  } catch (error) {
    expect(error).toBeInstanceOf(SettingsError);
    return (error as SettingsError).problems;
  }
  throw new Error('expected the settings to be refused');
}

const LIST = 'a=10.0.0.1:4002,b=db-b.example:4002,c=[::1]:4002';

describe('settings of a cluster', () => {
  it('accept a list of initial members, and print it unchanged', () => {
    const settings = loadSettings({ flags: { name: 'b', initialMembers: LIST }, environment: {}, file: null });
    expect(settings.initialMembers).toEqual([
      { name: 'a', address: '10.0.0.1:4002' },
      { name: 'b', address: 'db-b.example:4002' },
      { name: 'c', address: '[::1]:4002' },
    ]);
    const text = printSettings(settings);
    expect(loadSettings({ flags: {}, environment: {}, file: { path: 'f', text } })).toEqual(settings);
  });

  it.each([
    ['a'],
    ['a=10.0.0.1'],
    ['=10.0.0.1:1'],
    ['a=10.0.0.1:0'],
    ['a=10.0.0.1:65536'],
    ['a=10.0.0.1:1,a=10.0.0.2:1'],
    ['a=10.0.0.1:1,b=10.0.0.1:1'],
    [`${'n'.repeat(64)}=10.0.0.1:1`],
  ])('refuse the list %s', (initialMembers) => {
    expect(problemsOf({ name: 'a', initialMembers })).toEqual([
      expect.stringContaining('with unique names and addresses') as string,
    ]);
  });

  it('accept 64 initial members, but not 65', () => {
    const listOf = (length: number): string => Array.from({ length }, (_, at) => `m${at}=10.0.0.1:${at + 1}`).join();
    const flags = { name: 'm0', initialMembers: listOf(64) };
    expect(loadSettings({ flags, environment: {}, file: null }).initialMembers).toHaveLength(64);
    expect(problemsOf({ name: 'm0', initialMembers: listOf(65) })).toEqual([
      expect.stringContaining('at most 64') as string,
    ]);
  });

  it('accept a name of 63 bytes, but not of 64', () => {
    const name = 'n'.repeat(63);
    const flags = { name, initialMembers: `${name}=10.0.0.1:65535` };
    expect(loadSettings({ flags, environment: {}, file: null }).name).toBe(name);
    expect(problemsOf({ name: `${name}n` })).toEqual(['--name: must be at most 63 bytes long']);
  });

  it.each<[string, Flags, string]>([
    ['the list lacks this member', { name: 'd', initialMembers: LIST }, '--initial-members: must include this member'],
    [
      'the member is both an initial member and joins',
      { name: 'a', initialMembers: LIST, join: '10.0.0.1:1' },
      'cannot be combined',
    ],
    ['the client port is chosen at random', { join: '10.0.0.1:1', port: '0' }, 'must not be 0 in a cluster'],
    [
      'the others could not reach the member',
      { peerPort: '4002', host: '::', insecure: true },
      '--advertise-peer: required',
    ],
    ['the peer port is chosen at random', { peerPort: '0' }, 'must not be 0 in a cluster'],
    ['the election timeout is too short', { electionTimeout: '499ms' }, 'at least 5 times --heartbeat-interval'],
    ['TLS between members is incomplete', { peerTlsKey: 'k' }, 'must be given together'],
    [
      'the authority for the certificate of the leader is missing',
      { peerPort: '1', tlsCertificate: 'c', tlsKey: 'k' },
      '--tls-authority: required',
    ],
    ['an address has no port', { join: '10.0.0.1' }, 'must be addresses with ports'],
    ['an advertised address is invalid', { advertisePeer: 'x' }, 'must be an address like'],
  ])('are refused when %s', (_, flags, problem) => {
    expect(problemsOf(flags)).toEqual([expect.stringContaining(problem) as string]);
  });

  it('advertise the host of the peer address to clients when the member listens on all addresses', () => {
    const addressWith = (flags: Flags): string =>
      clientAddressOf(
        loadSettings({
          flags: { name: 'b', initialMembers: LIST, insecure: true, ...flags },
          environment: {},
          file: null,
        }),
      );
    expect(['::', '0.0.0.0'].map((host) => addressWith({ host }))).toEqual(Array(2).fill('db-b.example:4000'));
    expect(addressWith({ host: '::', advertisePeer: '[::2]:1', port: '5' })).toBe('[::2]:5');
    expect(addressWith({ host: '::', advertiseClient: 'x:1' })).toBe('x:1');
    expect(addressWith({ host: '10.0.0.2' })).toBe('10.0.0.2:4000');
  });

  it('accept an election timeout of exactly five heartbeats', () => {
    const flags = { electionTimeout: '500ms', heartbeatInterval: '100ms' };
    expect(loadSettings({ flags, environment: {}, file: null }).electionTimeout).toBe(500);
  });

  it.each([true, 'true'])('accept --wait-for-cluster as %j, and print it in a form that can be read', (raw) => {
    const settings = loadSettings({ flags: { waitForCluster: raw }, environment: {}, file: null });
    expect(settings.waitForCluster).toBe(true);
    const text = printSettings(settings);
    expect(JSON.parse(text)).toMatchObject({ waitForCluster: true });
    expect(loadSettings({ flags: {}, environment: {}, file: { path: 'f', text } })).toEqual(settings);
  });

  it('do not wait for a cluster by default or when disabled', () => {
    expect(loadSettings({ flags: {}, environment: {}, file: null }).waitForCluster).toBe(false);
    const environment = { GRAVEYAR_WAIT_FOR_CLUSTER: 'false' };
    expect(loadSettings({ flags: {}, environment, file: null }).waitForCluster).toBe(false);
  });

  it.each([
    [{ waitForCluster: 'maybe' }, 'must be true or false'],
    [{ waitForCluster: true, join: 'a:1' }, '--wait-for-cluster'],
    [{ waitForCluster: true, name: 'a', initialMembers: LIST }, '--wait-for-cluster'],
    [{ waitForCluster: true, port: '0' }, 'must not be 0 in a cluster'],
  ] satisfies [Flags, string][])('refuse %j', (flags, problem) => {
    expect(problemsOf(flags).join()).toContain(problem);
  });
});

it.each([
  [{ archiveKeep: '30d' }, '--archive-key-file and --archive-keep: need --archive-to'],
  [{ archiveTo: 'a', archiveKeep: '9s' }, 'from 10s to'],
])('the settings of an archive refuse %o', (flags, text) => {
  expect(problemsOf(flags).join()).toContain(text);
});
