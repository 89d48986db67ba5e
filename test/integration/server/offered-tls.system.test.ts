// Which TLS versions and ciphers the ports accept, as openssl sees them. The manual lists them in
// docs/operating/security/certificates.md.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { peerCertificates } from '../../support/cluster/peer-certificates.ts';
import { startMember } from '../../support/cluster/peer-transports.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const { member } = peerCertificates;

/** What openssl offers, and the version that each port agrees on; null: it refuses. */
const OFFERS: readonly (readonly [
  name: string,
  flags: readonly string[],
  clients: string | null,
  members: string | null,
])[] = [
  ['TLS 1.0', ['-tls1', '-cipher', 'ALL:@SECLEVEL=0'], null, null],
  ['TLS 1.1', ['-tls1_1', '-cipher', 'ALL:@SECLEVEL=0'], null, null],
  ['TLS 1.2', ['-tls1_2'], 'TLSv1.2', null],
  ['TLS 1.2 with forward secrecy and GCM', ['-tls1_2', '-cipher', 'ECDHE-ECDSA-AES128-GCM-SHA256'], 'TLSv1.2', null],
  ['TLS 1.2 with CBC', ['-tls1_2', '-cipher', 'ECDHE-ECDSA-AES128-SHA256:ECDHE-ECDSA-AES256-SHA'], null, null],
  ['TLS 1.2 without forward secrecy', ['-tls1_2', '-cipher', 'AES128-GCM-SHA256:AES256-SHA'], null, null],
  ['TLS 1.3', ['-tls1_3'], 'TLSv1.3', 'TLSv1.3'],
  ['everything', [], 'TLSv1.3', 'TLSv1.3'],
];

it('the ports accept only current versions and ciphers, even after their certificate was renewed', async () => {
  const directory = await temporaryDirectory();
  onTestFinished(() => directory.remove());
  const file = (name: string, content: Uint8Array): string => {
    const path = join(directory.path, name);
    writeFileSync(path, content);
    return path;
  };
  const own = ['-cert', file('tls.crt', member.cert), '-key', file('tls.key', member.key)];
  let renew: () => void = () => undefined;
  const tls = { ...fixedTls(member), onChange: (listener: () => void) => ((renew = listener), () => undefined) };
  const service = await startService({ tls });
  onTestFinished(() => service.stop());
  const { peer } = await startMember({ id: 1, tls: member });

  /** The version that was agreed on, or null. */
  const agreed = async (address: string, flags: readonly string[]): Promise<string | null> => {
    const args = ['s_client', '-brief', '-connect', address, '-alpn', 'h2', ...own, ...flags];
    const running = promisify(execFile)('openssl', args, { timeout: 20_000 });
    running.child.stdin?.end();
    const { stderr } = await running.catch((error: unknown) => error as { stderr: string });
    return /^Protocol version: (\S+)$/m.exec(stderr)?.[1] ?? null;
  };
  for (const turn of ['first', 'renewed']) {
    const found = [];
    for (const [name, flags] of OFFERS) {
      const clients = await agreed(service.address, flags);
      const members = await agreed(peer.address, flags);
      found.push([turn, name, clients, members]);
    }
    expect(found).toEqual(OFFERS.map(([name, , clients, members]) => [turn, name, clients, members]));
    renew();
  }
});
