// Client certificates after the handshake: refused ones are audited, and expired ones stop working.
import { once } from 'node:events';
import { connect } from 'node:http2';
import type { ClientHttp2Session, SecureClientSessionOptions } from 'node:http2';
import { expect, it, onTestFinished } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import { EXPIRED_CALLS_MILLIS } from '../../../src/grpc/grpc-js/client-certificates.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { testTls } from '../../support/test-certificate.ts';

const HOUR_MILLIS = 3_600_000;
const now = Math.floor(Date.now() / 1000) * 1000;
const period = { from: new Date(now - HOUR_MILLIS), until: new Date(now + HOUR_MILLIS) };
const authority = createAuthority({ name: 'ours', ...period });
const issued = issueCertificate(authority, { name: 'ann', hosts: [], purposes: ['client'], ...period });
const ann = { cert: issued.certificate, key: issued.key };
const tls = fixedTls({ ...testTls, ca: Buffer.from(authority.certificate) });

function open(port: number, own: SecureClientSessionOptions): ClientHttp2Session {
  const session = connect(`https://127.0.0.1:${port}`, { ...own, ca: testTls.cert }).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

const closed = (session: ClientHttp2Session): Promise<void> => eventually('the end', () => session.destroyed);

it('a missing or refused certificate is in the audit log, with its address', async () => {
  const { port, audit } = await startSecured({ tls });
  await closed(open(port, {}));
  await closed(open(port, testTls));
  await eventually('both lines', () => audit.length === 2);
  const line = { user: null, by: null, address: '127.0.0.1', method: 'TLS handshake', outcome: 'denied' };
  expect(audit).toEqual([
    { ...line, target: 'it has no certificate' },
    { ...line, target: 'its certificate is refused: DEPTH_ZERO_SELF_SIGNED_CERT' },
  ]);
});

it('a connection ends when its certificate expires, and the expired certificate cannot open a new one', async () => {
  const clock = new ManualClock();
  clock.micros = (now + HOUR_MILLIS - 1_000) * 1000;
  // Workers have a clock of their own; see test/integration/grpc/workers.test.ts.
  const { port } = await startSecured({ tls, clock, workers: null });
  const session = open(port, ann);
  const ping = (): Promise<Error | null> => new Promise((resolve) => session.ping(resolve));
  await once(session, 'remoteSettings');
  const headers = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Watch', 'content-type': 'application/grpc' };
  const endless = session.request(headers).on('error', () => undefined);
  await once(endless.end(Buffer.alloc(5)), 'data');
  clock.jump(999);
  expect([await ping(), session.closed]).toEqual([null, false]);
  clock.jump(1);
  await eventually('the request to reconnect', () => session.closed);
  expect(endless.closed).toBe(false);
  clock.jump(EXPIRED_CALLS_MILLIS);
  await closed(session);
  // By its own clock, TLS still accepts the certificate, as it does for a resumed session.
  await closed(open(port, ann));
});
