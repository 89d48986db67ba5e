/**
 * A store with TLS whose certificate authority is replaced by way of a bundle: first, members
 * trust both authorities; then they present certificates of the new one; then they trust only that.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { CertificateAuthority } from '../../../tooling/kubernetes/certificates.ts';
import { machineDirectory } from '../../../tooling/kubernetes/machine.ts';
import { OtherStore } from '../other-store.ts';
import { rollingRestart } from './rolling-restart.ts';
import { MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { CLIENT_SECRET, STORE } from '../test-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';

const NAMESPACE = 'secure';
const PEER_SECRET = 'store-peer-tls';

/** An authority and a certificate that it has issued to all members, in PEM. */
interface Issued {
  readonly authority: string;
  readonly certificate: string;
  readonly key: string;
}

export async function replaceAuthority(scene: Scene): Promise<void> {
  const { cluster, images, note } = scene;
  const store = new OtherStore(cluster, NAMESPACE);
  const [old, next] = [issue('old'), issue('next')];
  const both = old.authority + next.authority;
  await store.createNamespace();
  await writeSecrets(cluster, old, old.authority);
  const tls = [
    'security.mode=Disabled',
    `tls.client.secretName=${CLIENT_SECRET}`,
    `tls.peers.secretName=${PEER_SECRET}`,
  ];
  await store.install(images[0], MEMBERS, tls);
  await store.settled(MEMBERS);
  await append(store.address, old.authority);

  const steps = [
    { what: 'both authorities are trusted', issued: old, trusted: both },
    { what: 'certificates are those of the new authority', issued: next, trusted: both },
    { what: 'only the new authority is trusted', issued: next, trusted: next.authority },
  ];
  for (const { what, issued, trusted } of steps) {
    await writeSecrets(cluster, issued, trusted);
    // A restarted member has the current Secrets, so no step depends on how soon they are noticed.
    await rollingRestart(cluster, NAMESPACE, () => store.pods());
    await store.settled(MEMBERS);
    await append(store.address, issued.authority);
    note(what);
  }
  const refused = await append(store.address, old.authority).catch((error: unknown) => error);
  if (!(refused instanceof Error)) throw new Error('a client that trusts only the old authority was accepted');
  await store.deleteNamespace();
}

function issue(name: string): Issued {
  const directory = join(machineDirectory() ?? '', `authority-${name}`);
  mkdirSync(directory);
  const authority = new CertificateAuthority(directory);
  const services = ['rw', 'r'].flatMap((role) =>
    ['svc', 'svc.cluster.local'].map((domain) => `DNS:${STORE}-${role}.${NAMESPACE}.${domain}`),
  );
  const names = ['DNS:localhost', `DNS:*.${STORE}-peers.${NAMESPACE}.svc`, ...services];
  const { certificate, key } = authority.peer(STORE, names);
  const read = (path: string): string => readFileSync(path, 'utf8');
  return { authority: read(authority.certificate), certificate: read(certificate), key: read(key) };
}

async function writeSecrets({ node }: TestCluster, { certificate, key }: Issued, trusted: string): Promise<void> {
  const { api } = node.plane;
  const stringData = { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': trusted };
  for (const name of [CLIENT_SECRET, PEER_SECRET]) {
    const path = `/api/v1/namespaces/${NAMESPACE}/secrets`;
    if ((await api.find(`${path}/${name}`)) !== null) await api.patch(`${path}/${name}`, { stringData });
    else await api.create(path, { metadata: { name }, type: 'kubernetes.io/tls', stringData });
  }
}

async function append(address: string, authority: string): Promise<void> {
  const client = new GraveyarClient(address, { tls: { ca: Buffer.from(authority) }, deadlineMillis: 20_000 });
  try {
    await client.append('orders', [{ type: 'placed' }]);
  } finally {
    client.close();
  }
}
