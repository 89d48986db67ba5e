// Three real processes that require certificates, from each other and from their clients.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { GraveyarClient, UnavailableError } from '../../../../src/client/index.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../../support/processes/cluster-processes.ts';
import { peerCertificates } from '../../../support/cluster/peer-certificates.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';
import { testTls } from '../../../support/test-certificate.ts';

let cluster: ClusterProcesses;
let directory: TemporaryDirectory;
const { cert, key } = testTls;

beforeEach(async () => {
  directory = await temporaryDirectory();
  const file = (name: string, content: Uint8Array): string => {
    const path = join(directory.path, name);
    writeFileSync(path, content);
    return path;
  };
  const [certFile, keyFile] = [file('cert.pem', cert), file('key.pem', key)];
  const { member } = peerCertificates;
  const flags = [
    ...['--tls-certificate', certFile, '--tls-key', keyFile, '--tls-authority', certFile],
    ...['--tls-client-authority', certFile],
    ...['--peer-tls-certificate', file('peer.pem', member.cert), '--peer-tls-key', file('peer-key.pem', member.key)],
    ...['--peer-tls-authority', file('peer-ca.pem', member.ca)],
  ];
  cluster = await startCluster(directory.path, 3, { flags, client: { tls: { ca: cert, cert, key } } });
}, 200_000);

afterEach(async () => {
  await cluster.stop();
  await directory.remove();
}, 60_000);

describe('a cluster with TLS', { timeout: 180_000 }, () => {
  it('replicates, forwards calls, survives the loss of its leader, and refuses clients without a certificate', async () => {
    const client = cluster.client();
    await client.append('s', [{ type: 'a' }]);
    const old = await cluster.leader();
    // With a single address: a follower names the leader, or forwards the call.
    const [other] = cluster.nodes.filter((node) => node !== old);
    await cluster.client({}, other === undefined ? [] : [other]).append('s', [{ type: 'b' }]);
    await old.kill();
    await client.append('s', [{ type: 'c' }], { deadlineMillis: 60_000 });
    await old.start();
    await cluster.leader((members) => members.every(({ active }) => active === true));
    for (const node of cluster.nodes) {
      const events = await cluster.client({}, [node]).readStream('s').toArray();
      expect(events.map(({ type }) => type)).toEqual(['a', 'b', 'c']);
    }
    for (const tls of [undefined, { ca: cert }]) {
      const stranger = new GraveyarClient(
        cluster.nodes.map(({ address }) => address),
        {
          deadlineMillis: 20_000,
          connectMillis: 2_000,
          ...(tls === undefined ? {} : { tls }),
        },
      );
      await expect(stranger.append('s', [{ type: 'd' }])).rejects.toBeInstanceOf(UnavailableError);
      stranger.close();
    }
  });
});
