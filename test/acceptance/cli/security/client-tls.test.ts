// Client commands over TLS, with real processes: against a server with a certificate, and against
// one that also requires a client certificate. The server certificate has exactly the names that
// the chart requests.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { GraveyarClient, InvalidArgumentError } from '../../../../src/client/index.ts';
import { clusterCertificates } from '../../../support/processes/cluster-certificates.ts';
import { runGraveyar, startServerProcess } from '../../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../../support/processes/server-process.ts';

const START_MILLIS = 200_000;
const { server: shown, client: own } = clusterCertificates;

let scratch: string;
let server: ServerProcess;
let mutual: ServerProcess;

/** The path of a file in the scratch directory. */
const at = (name: string): string => join(scratch, name);

beforeAll(async () => {
  scratch = mkdtempSync(join(tmpdir(), 'graveyar-tls-'));
  const files = {
    'ca.crt': shown['ca.crt'],
    'server.crt': shown['tls.crt'],
    'server.key': shown['tls.key'],
    'tls.crt': own['tls.crt'],
    'tls.key': own['tls.key'],
    'empty.pem': '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
  const flags = ['--tls-certificate', at('server.crt'), '--tls-key', at('server.key')];
  server = await startServerProcess({ dataDirectory: at('one'), flags });
  mutual = await startServerProcess({
    dataDirectory: at('two'),
    flags: [...flags, '--tls-client-authority', at('ca.crt')],
  });
}, START_MILLIS);

afterAll(async () => {
  await server.stop();
  await mutual.stop();
  rmSync(scratch, { recursive: true, force: true });
});

/** The name in the certificate. */
const localhost = ({ address }: ServerProcess): string => address.replace('127.0.0.1', 'localhost');

function append(to: ServerProcess, args: readonly string[], env: Record<string, string> = {}): Promise<CommandResult> {
  return runGraveyar(['append', 's', '--type', 't', '--address', localhost(to), ...args], { env });
}

describe('a server with a certificate', () => {
  it('accepts a client that has the CA from a flag or a variable', async () => {
    const byFlag = await append(server, ['--tls-ca', at('ca.crt')]);
    expect([byFlag.code, byFlag.stderr]).toEqual([0, '']);
    const byVariable = await append(server, [], { GRAVEYAR_CLIENT_TLS_CA: at('ca.crt') });
    expect([byVariable.code, byVariable.stderr]).toEqual([0, '']);
  });

  it('is unreachable without the CA, or by a name that is not in its certificate', async () => {
    const plain = await append(server, ['--timeout', '3s']);
    expect(plain.code).toBe(8);
    const flags = ['--tls-certificate', at('server.crt'), '--tls-key', at('server.key'), '--host', '127.0.0.2'];
    const elsewhere = await startServerProcess({ dataDirectory: at('three'), flags });
    const other = await append(elsewhere, ['--tls-ca', at('ca.crt'), '--timeout', '3s']).finally(() =>
      elsewhere.stop(),
    );
    expect(other.code).toBe(8);
    const forwarded = await runGraveyar([
      'append',
      's',
      '--type',
      't',
      '--address',
      server.address,
      '--tls-ca',
      at('ca.crt'),
    ]);
    expect([forwarded.code, forwarded.stderr]).toEqual([0, '']);
  });
});

describe('a server that requires a client certificate', () => {
  const all = () => ['--tls-ca', at('ca.crt'), '--tls-cert', at('tls.crt'), '--tls-key', at('tls.key')];

  it('accepts the certificate from flags, from variables, and from both', async () => {
    const byFlags = await append(mutual, all());
    expect([byFlags.code, byFlags.stderr]).toEqual([0, '']);
    const variables = {
      GRAVEYAR_CLIENT_TLS_CA: at('ca.crt'),
      GRAVEYAR_CLIENT_TLS_CERT: at('tls.crt'),
      GRAVEYAR_CLIENT_TLS_KEY: at('tls.key'),
    };
    const byVariables = await append(mutual, [], variables);
    expect([byVariables.code, byVariables.stderr]).toEqual([0, '']);
    const mixed = await append(mutual, ['--tls-key', at('tls.key')], {
      ...variables,
      GRAVEYAR_CLIENT_TLS_KEY: at('empty.pem'),
    });
    expect([mixed.code, mixed.stderr]).toEqual([0, '']);
  });

  it.each(['read', 'tail', 'streams', 'import', 'export', 'cluster status', 'cluster members', 'bench'])(
    'accepts %s',
    { timeout: 120_000 },
    async (command) => {
      const more: Record<string, string[]> = {
        read: ['s'],
        tail: ['s', '--from-start', '--limit', '1'],
        import: ['-'],
        export: ['-'],
        bench: ['--workload', 'append', '--duration', '100ms'],
      };
      const args = [...command.split(' '), ...(more[command] ?? []), '--address', localhost(mutual), ...all()];
      const done = await runGraveyar(args, { input: '{"stream":"s","type":"t"}\n' });
      expect([command, done.code, done.code === 0 ? '' : done.stderr]).toEqual([command, 0, '']);
    },
  );

  it('rejects a client without a certificate', async () => {
    const none = await append(mutual, ['--tls-ca', at('ca.crt'), '--timeout', '3s']);
    expect(none.code).toBe(8);
    expect(none.stderr).toMatch(/^graveyar: .*: the server requires a client certificate\n$/);
  });

  it('does not mistake the TLS variables of clients for server settings', async () => {
    const checked = await runGraveyar(['serve', '--print-config'], {
      env: { GRAVEYAR_CLIENT_TLS_CA: at('ca.crt'), GRAVEYAR_CLIENT_TLS_CERT: 'a', GRAVEYAR_CLIENT_TLS_KEY: 'b' },
    });
    expect([checked.code, checked.stderr]).toEqual([0, '']);
  });
});

describe('unusable TLS files', () => {
  it.each([
    ['a certificate without a key', { cert: 'tls.crt' }, '--tls-cert: needs --tls-key, its private key'],
    ['a key without a certificate', { key: 'tls.key' }, '--tls-key: needs --tls-cert, its certificate'],
    ['a missing CA file', { ca: 'no.crt' }, "--tls-ca: ENOENT: no such file or directory, open '@no.crt'"],
    ['a CA file without a certificate', { ca: 'tls.key' }, '--tls-ca: @tls.key: it contains no certificate'],
    ['an empty file', { ca: 'empty.pem' }, '--tls-ca: @empty.pem: it contains no certificate'],
    [
      'a key instead of a certificate',
      { cert: 'tls.key', key: 'tls.key' },
      '--tls-cert: @tls.key: it contains no certificate',
    ],
    [
      'a certificate instead of a key',
      { cert: 'tls.crt', key: 'tls.crt' },
      '--tls-key: @tls.crt: it contains no private key',
    ],
    [
      'the key of another certificate',
      { cert: 'tls.crt', key: 'server.key' },
      '--tls-key: @server.key is not the private key of the certificate in @tls.crt',
    ],
  ])('are rejected with the flag and the file: %s', async (_, files, message) => {
    const flags = Object.entries(files).flatMap(([key, name]) => [`--tls-${key}`, at(name)]);
    const refused = await append(mutual, flags);
    expect([refused.code, refused.stderr]).toEqual([2, `graveyar: ${message.replaceAll('@', `${scratch}/`)}\n`]);
  });

  it('are reported with the variable that names them', async () => {
    const refused = await append(mutual, [], { GRAVEYAR_CLIENT_TLS_KEY: at('tls.key') });
    expect([refused.code, refused.stderr]).toEqual([
      2,
      'graveyar: GRAVEYAR_CLIENT_TLS_KEY: needs --tls-cert, its certificate\n',
    ]);
  });

  it('are rejected by the SDK too when the certificate or the key is missing', () => {
    const { 'tls.crt': cert, 'tls.key': key } = own;
    for (const tls of [{ cert: Buffer.from(cert) }, { key: Buffer.from(key) }])
      expect(() => new GraveyarClient('localhost:1', { tls })).toThrow(InvalidArgumentError);
  });
});
