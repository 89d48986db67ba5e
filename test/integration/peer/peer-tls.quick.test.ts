// Which certificates members accept from each other, on both sides of a connection.
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { PeerCertificate } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import { certificateProblem } from '../../../src/cluster/peer/handshake/member-certificate.ts';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { peerCertificates } from '../../support/cluster/peer-certificates.ts';
import { messageOf, startMember, untilConnected } from '../../support/cluster/peer-transports.ts';
import type { RecordedMember } from '../../support/cluster/peer-transports.ts';
import { connectTo } from '../../support/cluster/stranger.ts';
import { eventually } from '../../support/eventually.ts';
import { expectSubcode } from '../../support/subcodes.ts';
import { testTls } from '../../support/test-certificate.ts';

function member(id: number, tls?: TlsMaterial): Promise<RecordedMember> {
  return startMember({ id, ...(tls === undefined ? {} : { tls }) });
}

const { member: good, clientOnly, serverOnly, elsewhere, anyUsage } = peerCertificates;
const otherAuthority = { cert: testTls.cert, key: testTls.key, ca: good.ca };

describe('members with TLS', () => {
  it('reach each other with certificates of members', async () => {
    const [a, b] = [await member(1, good), await member(2, good)];
    a.transport.setPeers([b.peer]);
    b.transport.setPeers([a.peer]);
    await eventually('messages both ways', () => {
      a.transport.send([messageOf(1, 2)]);
      b.transport.send([messageOf(2, 1)]);
      return a.received.length > 0 && b.received.length > 0;
    });
  });

  it.each<[string, TlsMaterial, string]>([
    ['is for clients only', clientOnly, 'its extended key usage lacks serverAuth'],
    ['is for servers only', serverOnly, 'INVALID_PURPOSE'],
    ['is for any usage', anyUsage, 'its extended key usage lacks serverAuth and clientAuth'],
    ['is for another service', elsewhere, 'it is valid for DNS:web.shop.svc, not for localhost'],
    ['is from another authority', otherAuthority, 'SELF_SIGNED'],
  ])('refuse a caller whose certificate %s, and say why', async (_, tls, reason) => {
    const b = await member(2, good);
    const a = await member(1, tls);
    a.transport.setPeers([b.peer]);
    await eventually('the reason', () => b.warnings.some((warning) => warning.includes(reason)));
    await eventually('it to be reported as unreachable', () => a.unreachable.includes(2));
    expect([b.received, b.connected]).toEqual([[], []]);
  });

  it.each<[string, TlsMaterial, string]>([
    ['is for clients only', clientOnly, 'unsuitable certificate purpose'],
    ['is for servers only', serverOnly, 'its extended key usage lacks clientAuth'],
    ['is for another service', elsewhere, 'it is valid for DNS:web.shop.svc, not for localhost'],
  ])('greet no member whose certificate %s', async (_, tls, reason) => {
    const b = await member(2, tls);
    const a = await member(1, good);
    a.transport.setPeers([b.peer]);
    await eventually('the reason', () => a.warnings.some((warning) => warning.includes(reason)));
    expect([b.received, b.connected]).toEqual([[], []]);
  });

  it.each<[string, TlsMaterial, TlsMaterial]>([
    ['the caller refuses the certificate', good, elsewhere],
    ['the other side refuses the certificate', elsewhere, good],
    ['the other side does not know the authority', otherAuthority, good],
  ])('tell operators of every release that the handshake has failed if %s', async (_, own, other) => {
    const [a, b] = [await member(1, own), await member(2, other)];
    a.transport.setPeers([b.peer]);
    await expectSubcode(a.transport.describe(2, new AbortController().signal), 'HANDSHAKE_FAILED');
  });

  it('do not count it as a refusal when a caller leaves during the handshake', async () => {
    const [a, b] = [await member(1, good), await member(2, good)];
    const socket = await connectTo(b.peer.address);
    // These are the first bytes of a TLS record.
    await once(socket.end(Buffer.from([22, 3, 1])).resume(), 'close');
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    expect([b.warnings, b.refused]).toEqual([[], []]);
  });

  it('neither accept members without TLS, nor are accepted by them', async () => {
    const [a, plain] = [await member(1, good), await member(2)];
    a.transport.setPeers([plain.peer]);
    plain.transport.setPeers([a.peer]);
    await eventually('both to be refused', () => a.unreachable.includes(2) && plain.unreachable.includes(1));
    await eventually('the reason', () => a.warnings.some((warning) => warning.includes('wrong version number')));
    expect([a.received, plain.received, a.connected, plain.connected]).toEqual([[], [], [], []]);
  });
});

describe('clusters that share an authority', () => {
  const period = { from: new Date(Date.now() - 3_600_000), until: new Date(Date.now() + 3_600_000) };
  const authority = createAuthority({ name: 'shared', ...period });
  const tlsOf = (name: string): TlsMaterial => {
    const hosts = ['localhost', name];
    const { certificate, key } = issueCertificate(authority, {
      name: 'a',
      hosts,
      purposes: ['server', 'client'],
      ...period,
    });
    return { cert: Buffer.from(certificate), key: Buffer.from(key), ca: Buffer.from(authority.certificate) };
  };

  it.each([
    ['*.store-peers.shop.svc', true],
    ['store-2-0.store-peers.shop.svc', true],
    ['*.store-peers.other.svc', false],
    ['*.evil.store-peers.shop.svc', false],
  ])('a waiting member takes an offer from %s: %j', async (name, isOwn) => {
    const waiting = await startMember({ id: 2, clusterId: null, tls: tlsOf('*.store-peers.shop.svc') });
    const { introduction } = waiting.self;
    const own = { ...introduction.member, peerAddress: 'store-1-0.store-peers.shop.svc:4002' };
    waiting.self = { ...waiting.self, introduction: { ...introduction, member: own } };
    (await member(1, tlsOf(name))).transport.setPeers([waiting.peer]);
    const isRefused = (): boolean => waiting.warnings.some((warning) => warning.includes('belongs to another cluster'));
    await eventually('a decision', () => waiting.adopted.length > 0 || isRefused());
    expect([waiting.adopted.length > 0, isRefused()]).toEqual([isOwn, !isOwn]);
  });
});

describe('a certificate', () => {
  const parse = (pem: string | Uint8Array): PeerCertificate => new X509Certificate(pem).toLegacyObject();

  it('with the names that the Kubernetes resource requires is valid for all members of that cluster, and only for them', () => {
    const certificate = parse(clusterCertificates.server['tls.crt']);
    expect(certificateProblem(certificate, 'store-1-0.store-peers.shop.svc')).toBeNull();
    expect(certificateProblem(certificate, 'store-5-0.store-peers.shop.svc')).toBeNull();
    expect(certificateProblem(certificate, 'store-1-0.store-peers.other.svc')).toContain('not for');
    expect(certificateProblem(parse(clusterCertificates.client['tls.crt']), null)).toContain('lacks serverAuth');
  });

  it('may name an IP address', () => {
    expect(certificateProblem(parse(good.cert), '127.0.0.1')).toBeNull();
    expect(certificateProblem(parse(good.cert), '127.0.0.2')).toContain('not for 127.0.0.2');
  });
});
