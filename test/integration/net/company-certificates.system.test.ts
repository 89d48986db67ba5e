// Certificates as companies issue them: by intermediate authorities, and in other forms than PEM.
import { execSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { factsOf } from '../../../src/runtime/certificates/certificate-facts.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { keyPairOf } from '../../../src/runtime/net/tls/tls-rotation.ts';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { openServerTls } from '../../../src/server/access/open-tls.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { messageOf, startMember } from '../../support/cluster/peer-transports.ts';
import { eventually } from '../../support/eventually.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const { path, remove } = await temporaryDirectory();
afterAll(remove);

const run = (command: string): unknown => execSync(command, { cwd: path, stdio: 'pipe' });
const read = (name: string): Buffer => readFileSync(join(path, name));

function issue(name: string, issuer: string | null, ...extensions: readonly string[]): void {
  const signer = issuer === null ? '' : `-CA ${issuer}.crt -CAkey ${issuer}.key`;
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
  const more = extensions.map((one) => `-addext ${one}`).join(' ');
  run(`openssl req -x509 -config /dev/null ${key} -subj /CN=${name} -days 90 ${signer} ${more} -out ${name}.crt`);
}

const AUTHORITY = ['basicConstraints=critical,CA:true', 'keyUsage=keyCertSign'];
issue('root', null, ...AUTHORITY);
const PURPOSES = { ours: null, theirs: null, servers: 'serverAuth', clients: 'clientAuth', mail: 'emailProtection' };
for (const [team, purpose] of Object.entries(PURPOSES)) {
  issue(team, 'root', ...AUTHORITY, ...(purpose === null ? [] : [`extendedKeyUsage=${purpose}`]));
  issue(`${team}-host`, team, 'subjectAltName=DNS:localhost,IP:127.0.0.1', 'extendedKeyUsage=serverAuth,clientAuth');
  run(`cat ${team}-host.crt ${team}.crt root.crt > ${team}-chain.crt`);
}

function materialOf(team: string, shown = 'chain'): TlsMaterial & { readonly ca: Buffer } {
  return { cert: read(`${team}-${shown}.crt`), key: read(`${team}-host.key`), ca: read('ours.crt') };
}

describe('an intermediate authority without its root', () => {
  async function append(server: TlsMaterial, tls: ReturnType<typeof materialOf>, wait = {}): Promise<unknown> {
    const { port } = await startSecured({ tls: fixedTls(server) });
    const client = new GraveyarClient(`localhost:${port}`, { tls, credentials: ADMIN, discover: false, ...wait });
    onTestFinished(() => client.close());
    return client.append('s', [{ type: 't' }]);
  }

  it.each(['host', 'chain'])('is trusted by the server and the SDK, which show their %s', async (shown) => {
    await expect(append(materialOf('ours', shown), materialOf('ours', shown))).resolves.toBeDefined();
  });

  it('does not vouch for the servers and clients of its sibling', async () => {
    const wait = { connectMillis: 3000 };
    await Promise.all([
      expect(append(materialOf('theirs'), materialOf('ours'), wait)).rejects.toThrow(/certificate/),
      expect(append(materialOf('ours'), materialOf('theirs'), wait)).rejects.toThrow(/certificate/),
    ]);
  });

  it('vouches only for the purposes that its issuer gave it', async () => {
    const between = (server: string, client: string, wait = {}): Promise<unknown> =>
      append(
        { ...materialOf(server), ca: read(`${client}.crt`) },
        { ...materialOf(client), ca: read(`${server}.crt`) },
        wait,
      );
    await expect(between('servers', 'clients')).resolves.toBeDefined();
    const wait = { connectMillis: 3000 };
    await Promise.all([
      expect(between('ours', 'servers', wait)).rejects.toThrow(/certificate/),
      expect(between('clients', 'ours', wait)).rejects.toThrow(/certificate/),
      expect(between('ours', 'mail', wait)).rejects.toThrow(/certificate/),
    ]);
  });

  it('is trusted by members, who refuse those of its sibling', async () => {
    const a = await startMember({ id: 1, tls: materialOf('ours') });
    const b = await startMember({ id: 2, tls: materialOf('ours', 'host') });
    const stranger = await startMember({ id: 3, tls: materialOf('theirs') });
    b.transport.setPeers([a.peer]);
    for (const { transport } of [a, stranger]) transport.setPeers([b.peer]);
    await eventually('a message', () => {
      a.transport.send([messageOf(1, 2)]);
      return b.received.length > 0;
    });
    await eventually('the refusal', () => b.warnings.some((warning) => warning.includes('SELF_SIGNED')));
    expect(b.connected).not.toContainEqual(stranger.peer);
  });
});

describe('the error names the form, and a command that makes it usable', () => {
  const [CERT, KEY] = ['ours-chain.crt', 'ours-host.key'];
  const PKCS7 = `openssl crl2pkcs7 -nocrl -certfile ours-host.crt -out FILE`;
  it.each([
    ['encrypted', `openssl pkey -in ${KEY} -aes128 -passout pass:word -out FILE`, [CERT, 'FILE'], [CERT, 'NEW.key']],
    ['encrypted', `openssl ec -in ${KEY} -aes128 -passout pass:word -out FILE`, [CERT, 'FILE'], [CERT, 'NEW.key']],
    ['in DER', `openssl pkey -in ${KEY} -outform DER -out FILE`, [CERT, 'FILE'], [CERT, 'NEW.key']],
    ['in DER', `openssl x509 -in ${CERT} -outform DER -out FILE`, ['FILE', KEY], ['NEW.crt', KEY]],
    ['P7B', PKCS7, ['FILE', KEY], ['NEW.crt', KEY]],
    ['P7B', `${PKCS7} -outform DER`, ['FILE', KEY], ['NEW.crt', KEY]],
    ['wrong order', 'cat root.crt ours.crt ours-host.crt > FILE', ['FILE', KEY], ['NEW.crt', KEY]],
    [
      'PFX',
      `openssl pkcs12 -export -in ${CERT} -inkey ${KEY} -passout pass:word -out FILE`,
      ['FILE', 'FILE'],
      ['tls.crt', 'tls.key'],
    ],
  ] as const)('%s: %s', (cause, make, given, converted) => {
    const open = ([cert, key]: readonly [string, string]): string => {
      try {
        return keyPairOf(read(cert), read(key)).chain[0]?.subject ?? '';
      } catch (error) {
        return String(error);
      }
    };
    run(`rm -f NEW.*; ${make}`);
    const message = open(given);
    expect(message).toContain(cause);
    for (const [, command = ''] of message.matchAll(/"([^"]+)"/g)) {
      run(/^openssl (pkey|pkcs12)/.test(command) ? `${command} -passin pass:word` : command);
    }
    expect(open(converted)).toBe('CN=ours-host');
  });
});

describe('unusual subjects and names', () => {
  function unusual(subject: string, names: string): ReturnType<typeof materialOf> {
    const signing = '-key ours-host.key -CA ours.crt -CAkey ours.key -addext extendedKeyUsage=serverAuth,clientAuth';
    const naming = `-utf8 -subj '${subject}' -addext 'subjectAltName=${names}'`;
    run(`openssl req -x509 -config /dev/null ${signing} ${naming} -out ours-unusual.crt`);
    return materialOf('ours', 'unusual');
  }

  async function signIn(subject: string, names: string): Promise<unknown> {
    const { port } = await startSecured({ tls: fixedTls(unusual('/', 'critical,DNS:localhost')) });
    const client = new GraveyarClient(`localhost:${port}`, { tls: unusual(subject, names), discover: false });
    onTestFinished(() => client.close());
    return client.append('s', [{ type: 't' }]);
  }

  it.each([
    ['/', 'critical,DNS:a.test,IP:::1', 'a.test', ['a.test', '::1']],
    ['/', 'URI:spiffe://shop/DNS:b', 'spiffe://shop/DNS:b', []],
    ['/CN=Müller, Inc. \\+ Co', 'email:a@b.test', 'Müller, Inc. + Co', []],
    ['/CN=ann+OU=billing', 'DNS:*.a.test', 'ann', ['*.a.test']],
    ['/CN=billing+OU=it', 'DNS:a', 'billing', ['a']],
    ['/DC=corp/CN=Users/CN=ann', 'DNS:a', 'DC=corp, CN=Users, CN=ann', ['a']],
  ])('are described: %s with %s', (subject, names, name, hosts) => {
    expect(factsOf(new X509Certificate(unusual(subject, names).cert))).toMatchObject({ name, hosts, issuer: 'ours' });
  });

  it.each([
    ['/', 'critical,URI:spiffe://shop/a,DNS:admin'],
    ['/CN=admin+OU=it', 'IP:::1'],
  ])('sign a user in: %s with %s', async (subject, names) => {
    await expect(signIn(subject, names)).resolves.toBeDefined();
  });

  it.each([
    ['/', 'URI:spiffe://shop/DNS:admin', 'the server looks for a user name in'],
    ['/CN=admin/CN=ann', 'IP:::1', 'its subject has 2 common names'],
    ['/CN=Ann/emailAddress=admin', 'IP:::1', 'the e-mail address in its subject is not used as a user name'],
  ])('sign nobody in, and the error says why: %s with %s', async (subject, names, cause) => {
    const message = new RegExp(`no name in the client certificate is a user.*${cause}`);
    await expect(signIn(subject, names)).rejects.toThrow(message);
  });

  it('work between members', async () => {
    const tls = unusual('/', 'critical,URI:spiffe://shop/a,DNS:LOCALHOST,IP:127.0.0.1');
    const a = await startMember({ id: 1, tls });
    const b = await startMember({ id: 2, tls });
    a.transport.setPeers([b.peer]);
    await expect.poll(() => b.connected).toContainEqual(a.peer);
  });
});

it.each([
  ['theirs', 'theirs', 'theirs'],
  ['servers', 'servers', 'ours'],
  ['clients', 'ours', 'ours'],
])('a renewal by the authority "%s" shows %s to clients and %s to members', async (team, ...expected) => {
  const install = (name: string): unknown => run(`cp ${name}-chain.crt tls.crt && cp ${name}-host.key tls.key`);
  run('cp root.crt ca.crt');
  install('ours');
  const settings = loadSettings({ flags: { tlsDirectory: path, peerPort: '4002' }, environment: {}, file: null });
  const tls = openServerTls(settings, new MetricsRegistry(), { clock: systemClock, logger: silentLogger });
  onTestFinished(() => tls.close());
  install(team);
  await tls.reload();
  const issuers = [tls.clients, tls.members].map((files) => files?.shown?.chain[0]?.issuer);
  expect(issuers).toEqual(expected.map((name) => `CN=${name}`));
});
