// A server that other machines can reach needs TLS and authentication, or `--insecure`.
import { describe, expect, it } from 'vitest';
import { describeRisks, risksOf } from '../../../../src/runtime/config/exposure.ts';
import { loadSettings } from '../../../../src/runtime/config/load-settings.ts';
import { SettingsError } from '../../../../src/runtime/config/settings-error.ts';
import type { SettingKey } from '../../../../src/runtime/config/settings.ts';

type Flags = Partial<Record<SettingKey, string | boolean>>;

function problemsOf(flags: Flags): readonly string[] {
  try {
    loadSettings({ flags, environment: {}, file: null });
    return [];
  } catch (error) {
    if (error instanceof SettingsError) return error.problems;
    throw error;
  }
}

const remote = { host: '10.0.0.1' };
const tls = { tlsCertificate: 'c', tlsKey: 'k', tlsAuthority: 'a' };
const peerTls = { peerTlsCertificate: 'c', peerTlsKey: 'k', peerTlsAuthority: 'a' };
const directory = { tlsDirectory: 'certs/a' };
const users = { authentication: true };
const members = { peerPort: '4002' };

describe('a server', () => {
  it.each<[string, Flags, readonly string[]]>([
    ['on loopback', {}, []],
    ['on loopback, with other members there', { ...members }, []],
    ['on another address', remote, ['no-client-tls', 'no-authentication']],
    ['on all addresses', { host: '0.0.0.0' }, ['no-client-tls', 'no-authentication']],
    ['with passwords in plain text', { ...remote, ...users }, ['no-client-tls']],
    ['with TLS for everybody', { ...remote, ...tls }, ['no-authentication']],
    ['with TLS and authentication', { ...remote, ...tls, ...users }, []],
    ['with client certificates', { ...remote, ...tls, tlsClientAuthority: 'a' }, []],
    ['with a TLS directory', { ...remote, ...directory }, []],
    ['with a TLS directory, in a cluster', { ...remote, ...directory, ...members }, []],
    ['with members in plain text', { ...remote, ...tls, ...users, ...members }, ['no-member-tls']],
    ['with members in plain text, clients on loopback', { peerHost: '10.0.0.1', ...members }, ['no-member-tls']],
    ['with TLS between members', { peerHost: '10.0.0.1', ...members, ...peerTls }, []],
    ['with optional TLS', { ...remote, ...tls, ...users, tlsOptional: true }, ['no-client-tls']],
    [
      'with optional TLS and client certificates, in a cluster',
      { ...remote, ...directory, ...members, tlsOptional: true },
      ['no-client-tls', 'no-authentication', 'no-member-tls'],
    ],
    ['with an address for members, but no port', { peerHost: '10.0.0.1' }, []],
    ['with members on loopback', { ...remote, ...tls, ...users, peerHost: '127.0.0.1', ...members }, []],
  ])('%s starts only if it lacks nothing, or with --insecure', (_, flags, risks) => {
    const accepted = loadSettings({ flags: { ...flags, insecure: true }, environment: {}, file: null });
    expect(risksOf(accepted)).toEqual(risks);
    const problems = problemsOf(flags);
    expect(problems).toHaveLength(risks.length === 0 ? 0 : 1);
    if (risks.length > 0) expect(problems[0]).toContain(`, but it has ${describeRisks(risks)};`);
  });

  it('needs --insecure in a pod too', () => {
    expect(problemsOf({ host: '::', advertiseClient: 'a:4000', kubernetesPod: 'orders-1-0' })).toHaveLength(1);
  });

  it('names the address and the ways out', () => {
    const ways = 'listen on 127.0.0.1, or accept the risk with --insecure';
    const certificates = 'set --tls-directory to a directory with certificates (graveyar certs create)';
    expect(problemsOf({ host: '::' })).toEqual([
      `--host: other machines could reach this server at ::, but it has no TLS for clients, no authentication of clients; ${certificates}, ${ways}`,
    ]);
    expect(problemsOf({ peerHost: '10.0.0.1', ...members })).toEqual([
      `--peer-host: other machines could reach this server at 10.0.0.1, but it has no TLS between members; ${certificates}, ${ways}`,
    ]);
    expect(problemsOf({ ...remote, ...tls })).toEqual([
      `--host: other machines could reach this server at 10.0.0.1, but it has no authentication of clients; set --authentication, or --tls-client-authority to require client certificates, ${ways}`,
    ]);
  });
});

it('keeps the names of risks that only a later version knows', () => {
  expect(describeRisks(['no-member-tls', 'no-luck'])).toBe('no TLS between members, no-luck');
});
