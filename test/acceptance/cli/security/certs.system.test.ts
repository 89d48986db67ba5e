// `graveyar certs` as users run it, and its certificates as openssl judges them.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runGraveyar, startServerProcess } from '../../../support/processes/server-process.ts';
import type { CommandResult } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';

let scratch: TemporaryDirectory;

beforeEach(async () => {
  scratch = await temporaryDirectory();
});

afterEach(() => scratch.remove());

/** Runs `graveyar certs` in the scratch directory. */
function certs(...args: readonly string[]): Promise<CommandResult> {
  return runGraveyar(['certs', ...args], { spawn: { cwd: scratch.path } });
}

const at = (path: string): string => join(scratch.path, 'certs', path);

function openssl(...args: readonly string[]): string {
  return execFileSync('openssl', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

describe('certs create', () => {
  it('makes an authority and what one server and its user need, with secret keys', async () => {
    const created = await certs('create');
    expect([created.code, created.stderr]).toEqual([0, '']);
    const [authority, ...issued] = created.stdout.split('\n');
    expect(authority).toMatch(/^certs\/ca\.key: the key of the authority/);
    expect(issued.join('\n')).toMatch(
      /^certs\/node-1: member node-1 at localhost, 127\.0\.0\.1, ::1, until [\d-]+\ncerts\/admin: client admin, until [\d-]+\n$/,
    );
    const keys = ['ca.key', 'node-1/tls.key', 'admin/tls.key'];
    expect(keys.map((path) => (statSync(at(path)).mode & 0o777).toString(8))).toEqual(['600', '600', '600']);
    for (const [name, purpose] of [
      ['node-1', 'sslserver'],
      ['node-1', 'sslclient'],
      ['admin', 'sslclient'],
    ] as const) {
      const strictly = ['verify', '-x509_strict', '-purpose', purpose, '-CAfile', at(`${name}/ca.crt`)];
      expect(openssl(...strictly, at(`${name}/tls.crt`))).toContain(': OK');
    }
  });

  it('makes directories with which a server and a client run', async () => {
    await certs('create');
    const flags = ['--tls-directory', at('node-1')];
    const server = await startServerProcess({ dataDirectory: join(scratch.path, 'data'), flags });
    try {
      const append = (env: Record<string, string>, ...args: string[]): Promise<CommandResult> =>
        runGraveyar(['append', 's', '--type', 't', '--address', server.address, ...args], { env });
      expect((await append({}, '--tls-directory', at('admin'))).stderr).toBe('');
      expect((await append({ GRAVEYAR_CLIENT_TLS_DIRECTORY: at('admin') })).stderr).toBe('');
      // A flag for the directory overrides a variable for a file in it.
      const lost = { GRAVEYAR_CLIENT_TLS_CA: at('nowhere') };
      expect((await append(lost, '--tls-directory', at('admin'))).stderr).toBe('');
      expect((await append({}, '--tls-ca', at('ca.crt'))).stderr).toContain('requires a client certificate');
      const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
      expect(metrics).toMatch(/^graveyar_tls_certificate_expiry_timestamp_seconds [1-9]/m);
      expect(metrics).toContain('\ngraveyar_tls_files_unusable 0\n');
    } finally {
      await server.stop();
    }
  });

  it('adds to its authority, and never overwrites a file', async () => {
    await certs('create', '--member', 'a=10.0.0.1,a.example.org', '--client', 'orders');
    const before = readFileSync(at('ca.crt'), 'utf8');
    const again = await certs('create');
    expect([again.code, again.stderr]).toEqual([
      9,
      expect.stringMatching(/^graveyar: certs\/ca\.crt exists already: /),
    ]);
    const taken = await certs('create', '--add', '--member', 'b', '--client', 'orders');
    expect([taken.code, taken.stderr]).toEqual([
      9,
      'graveyar: certs/orders exists already: move it away to replace it\n',
    ]);
    renameSync(at('orders'), at('orders.old'));
    expect((await certs('create', '--add', '--member', 'b', '--client', 'orders')).code).toBe(0);
    expect(readFileSync(at('ca.crt'), 'utf8')).toBe(before);
    expect(openssl('verify', '-CAfile', at('ca.crt'), at('b/tls.crt'), at('orders/tls.crt')).match(/OK/g)).toHaveLength(
      2,
    );
  });

  it('issues certificates of an RSA authority that something else has made', async () => {
    mkdirSync(at('.'));
    const own = ['-keyout', at('ca.key'), '-out', at('ca.crt'), '-days', '9', '-subj', '/O=Example/CN=Example CA'];
    openssl('req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...own);
    expect((await certs('create', '--add', '--member', 'a')).code).toBe(0);
    expect(openssl('verify', '-CAfile', at('ca.crt'), at('a/tls.crt'))).toContain(': OK');
    // It is valid for no longer than its authority.
    const end = (path: string): string => openssl('x509', '-enddate', '-noout', '-in', at(path));
    expect(end('a/tls.crt')).toBe(end('ca.crt'));
  });

  it.each([
    [['--member', 'a=10.0.0.1:4002'], 'without ports'],
    [['--member', '../a'], 'a name with its hosts'],
    [['--client', 'a b'], 'It must be letters'],
    [['--days', '0'], 'from 1 to 3650'],
    [['--member', 'a', '--client', 'a'], 'the name a is given twice'],
    [['--add'], '--add needs --member or --client'],
    [['--add', '--member', 'a'], '--add needs the certificate authority in certs: ENOENT'],
    [['--trust', 'old'], '--trust needs a certificate authority in old: ENOENT'],
  ])('refuses %j', async (args, message) => {
    const refused = await certs('create', ...args);
    expect([refused.code, refused.stdout]).toEqual([2, '']);
    expect(refused.stderr).toContain(message);
  });
});

describe('certs show', () => {
  it('says what each certificate is for', async () => {
    await certs('create', '--member', 'a=10.0.0.1');
    // Many tools give a key the same extension as its certificate.
    writeFileSync(at('a/privkey.pem'), readFileSync(at('a/tls.key')));
    const shown = await certs('show');
    expect([shown.code, shown.stderr]).toEqual([0, '']);
    const cells = shown.stdout
      .trim()
      .split('\n')
      .map((line) => line.split(/ {2,}/).slice(0, 4));
    expect(cells).toEqual([
      ['file', 'name', 'purpose', 'hosts'],
      ['certs/ca.crt', expect.stringMatching(/^graveyar authority /), 'authority', 'itself'],
      ['certs/a/tls.crt', 'a', 'member', '10.0.0.1, localhost, 127.0.0.1, ::1'],
      ['certs/admin/tls.crt', 'admin', 'client', expect.stringMatching(/^graveyar authority /)],
    ]);
  });

  it('warns about certificates that expire soon or cannot be used', async () => {
    await certs('create', '--days', '30');
    chmodSync(at('admin/tls.key'), 0o644);
    // Writing into an existing file keeps its mode.
    writeFileSync(at('node-1/tls.key'), readFileSync(at('admin/tls.key')));
    writeFileSync(at('admin/ca.crt'), readFileSync(at('node-1/tls.crt')));
    const shown = await certs('show');
    expect(shown.code).toBe(1);
    const [day] = /\d+-\d+-\d+/.exec(shown.stderr) ?? [];
    expect(shown.stderr.trim().split('\n')).toEqual([
      `graveyar: certs/admin/ca.crt expires on ${day ?? ''}, in 29 days`,
      `certs/admin/tls.crt expires on ${day ?? ''}, in 29 days`,
      'certs/admin/tls.key can be read by other users: chmod 600 certs/admin/tls.key',
      'certs/admin/tls.crt was not issued by an authority in certs/admin/ca.crt',
      'certs/node-1/tls.key is not the key of certs/node-1/tls.crt',
    ]);
  });

  it('refuses files without certificates', async () => {
    await certs('create');
    expect((await certs('show', 'certs/ca.key')).stderr).toBe('graveyar: certs/ca.key: it contains no certificate\n');
    expect(await certs('show', 'nowhere')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('ENOENT') as string,
    });
  });
});
