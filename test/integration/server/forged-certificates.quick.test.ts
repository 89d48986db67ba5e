// Who accepts which certificate: each port from a caller, and each caller from a server.
import { connect } from 'node:http2';
import { expect, it } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import type { Issued, Subject } from '../../../src/runtime/certificates/issue-certificate.ts';
import { GraveyarClient, UnavailableError } from '../../../src/client/index.ts';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { messageOf, startMember } from '../../support/cluster/peer-transports.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { testTls } from '../../support/test-certificate.ts';

const DAY_MILLIS = 24 * 3600 * 1000;
const daysFromNow = (days: number): Date => new Date(Date.now() + days * DAY_MILLIS);
const period = { from: daysFromNow(-30), until: daysFromNow(30) };
const authority = createAuthority({ name: 'ours', ...period });
const stranger = createAuthority({ name: 'ours', ...period });

function certificate(change: Partial<Subject> = {}, issuer: Issued = authority): TlsMaterial {
  const subject: Subject = { name: 'a', hosts: ['localhost'], purposes: ['server', 'client'], ...period, ...change };
  const issued = issueCertificate(issuer, subject);
  return {
    cert: Buffer.from(issued.certificate),
    key: Buffer.from(issued.key),
    ca: Buffer.from(authority.certificate),
  };
}

const good = certificate();

/**
 * A caller that presents the certificate: do the client port and the member port accept it? A
 * server that presents it: do clients and members accept it?
 */
const CASES: readonly (readonly [name: string, TlsMaterial, readonly ('yes' | 'no')[]])[] = [
  ['of a member', good, ['yes', 'yes', 'yes', 'yes']],
  ['of another authority with the same name', certificate({}, stranger), ['no', 'no', 'no', 'no']],
  ['that signed itself', { ...testTls, ca: good.ca }, ['no', 'no', 'no', 'no']],
  ['that has expired', certificate({ until: daysFromNow(-1) }), ['no', 'no', 'no', 'no']],
  ['that is not valid yet', certificate({ from: daysFromNow(1) }), ['no', 'no', 'no', 'no']],
  // Clients have no address, so the client port does not compare it.
  ['for another host', certificate({ hosts: ['other.example.org'] }), ['yes', 'no', 'no', 'no']],
  ['for clients only', certificate({ purposes: ['client'] }), ['yes', 'no', 'no', 'no']],
  ['for servers only', certificate({ purposes: ['server'] }), ['no', 'no', 'yes', 'no']],
];

it.each(CASES)('a certificate %s is accepted only where it should be', async (_, tls, expected) => {
  const found = [
    await clientPortAccepts(tls),
    await membersMeet({ caller: tls, server: good }),
    await clientsAccept(tls),
    await membersMeet({ caller: good, server: tls }),
  ];
  expect(found.map((accepted) => (accepted ? 'yes' : 'no'))).toEqual(expected);
});

async function clientPortAccepts({ ca, ...own }: TlsMaterial): Promise<boolean> {
  const service = await startService({ tls: fixedTls(good) });
  const session = connect(`https://localhost:${service.port}`, { ...own, ca: ca ?? '' });
  const accepted = await new Promise<boolean>((resolve) => {
    // With TLS 1.3, a client learns only after its own handshake that it is refused.
    session.once('remoteSettings', () => resolve(true));
    session.once('error', () => resolve(false));
    session.once('close', () => resolve(false));
  });
  session.destroy();
  await service.stop();
  return accepted;
}

async function clientsAccept(server: TlsMaterial): Promise<boolean> {
  const service = await startService({ tls: fixedTls({ ...server, ca: null }) });
  const tls = { ca: Buffer.from(authority.certificate) };
  const client = new GraveyarClient(`localhost:${service.port}`, { tls, connectMillis: 1 });
  try {
    await client.append('s', [{ type: 't' }]);
    return true;
  } catch (error) {
    expect(error).toBeInstanceOf(UnavailableError);
    return false;
  } finally {
    client.close();
    await service.stop();
  }
}

async function membersMeet(tls: { readonly caller: TlsMaterial; readonly server: TlsMaterial }): Promise<boolean> {
  const [caller, server] = [
    await startMember({ id: 1, tls: tls.caller }),
    await startMember({ id: 2, tls: tls.server }),
  ];
  caller.transport.setPeers([server.peer]);
  await eventually('an answer', () => {
    caller.transport.send([messageOf(1, 2)]);
    return server.received.length > 0 || caller.unreachable.includes(2);
  });
  return server.received.length > 0;
}
