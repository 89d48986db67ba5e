// Where the authorities of the operating system are trusted. Node reads them once for each process,
// from the file that SSL_CERT_FILE names.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setDefaultCACertificates } from 'node:tls';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { keySource } from '../../../src/security/authentication/jwt/key-source.ts';
import { Connection } from '../../../src/wire/connection.ts';
import { peerCertificates } from '../../support/cluster/peer-certificates.ts';
import { startMember } from '../../support/cluster/peer-transports.ts';
import { server } from '../../support/grpc/elected-servers.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const { member } = peerCertificates;
const { path, remove } = await temporaryDirectory();
afterAll(remove);
writeFileSync(join(path, 'system.crt'), member.ca);
writeFileSync(join(path, 'other.crt'), testTls.cert);
vi.stubEnv('SSL_CERT_FILE', join(path, 'system.crt'));
vi.stubEnv('SSL_CERT_DIR', join(path, 'none'));
vi.stubEnv('GRPC_DEFAULT_SSL_ROOTS_FILE_PATH', undefined);

const { signal } = new AbortController();
const WITHOUT_CA = { ...member, ca: null };
const OTHER_CA = { ...member, ca: testTls.cert };

async function connects(current: TlsMaterial, served: TlsMaterial): Promise<boolean> {
  const { port } = await server(undefined, { tls: fixedTls(served) });
  const options = { tls: { current }, clock: new ManualClock(), channel: {}, proxy: null };
  const connection = new Connection({ host: '127.0.0.1', port }, options);
  onTestFinished(() => connection.close());
  await connection.open();
  return connection.ready !== null;
}

it('a client trusts them, unless it names an authority', async () => {
  expect(await connects(WITHOUT_CA, WITHOUT_CA)).toBe(true);
  expect(await connects(OTHER_CA, WITHOUT_CA)).toBe(false);
  vi.stubEnv('GRPC_DEFAULT_SSL_ROOTS_FILE_PATH', join(path, 'other.crt'));
  expect(await connects(WITHOUT_CA, WITHOUT_CA)).toBe(false);
  vi.stubEnv('GRPC_DEFAULT_SSL_ROOTS_FILE_PATH', undefined);
});

it('they vouch for an issuer of JWTs, unless an authority is named', async () => {
  const issuer = createServer(member, (_, response) => response.end('keys'));
  await once(issuer.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void issuer.close());
  const url = `https://127.0.0.1:${(issuer.address() as AddressInfo).port}`;
  expect(await keySource(url, url)(signal)).toBe('keys');
  const files = { token: null, authority: join(path, 'other.crt') };
  await expect(keySource(url, url, files)(signal)).rejects.toThrow('certificate');
});

it('they vouch neither for clients nor for members', async () => {
  expect(await connects(member, member)).toBe(true);
  expect(await connects(member, OTHER_CA)).toBe(false);
  const a = await startMember({ id: 1, tls: member });
  const b = await startMember({ id: 2, tls: OTHER_CA });
  await expect(b.transport.introduce(a.peer.address, null, signal)).rejects.toThrow('certificate');
  a.transport.setPeers([b.peer]);
  await expect(a.transport.describe(2, signal)).rejects.toThrow('may refuse the certificate of this member');
});

// This test comes last, because it changes the process for good.
it("an application that has replaced Node's authorities trusts only its own", async () => {
  setDefaultCACertificates([testTls.cert.toString()]);
  expect(await connects(WITHOUT_CA, WITHOUT_CA)).toBe(false);
});
