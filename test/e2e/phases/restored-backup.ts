/**
 * Another store archives to an S3 server, loses a stream by mistake and then its namespace, and is
 * restored to the second before the mistake, as the manual describes it. The first attempt names a
 * wrong lineage, and is corrected in place.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { GraveyarClient } from '../../../src/client/index.ts';
import { S3_ENVIRONMENT, startS3 } from '../../support/backup/s3-server.ts';
import { NODE_ADDRESS } from '../../tooling/kubernetes/node/node.ts';
import { OtherStore } from '../other-store.ts';
import { appendsGoOn } from '../scene.ts';
import type { Scene } from '../scene.ts';
import type { TestCluster } from '../test-cluster.ts';
import { clientOptions } from './secured-store.ts';

const NAMESPACE = 'archived';
const STREAM = 'order-7';
const TYPES = ['placed', 'paid'];
const SECRETS = { s3: S3_ENVIRONMENT, 'backup-key': { key: '5e'.repeat(32) } };

/** The store of the run takes no part, so its appends pause. The restored one stays. */
export async function restoreBackup(scene: Scene): Promise<void> {
  await scene.quietly(() =>
    withS3(async (bucket, endpoint) => {
      const store = new OtherStore(scene.cluster, NAMESPACE);
      const place = [
        ...[`target=s3://${bucket}/shop`, `endpoint=${endpoint}`],
        ...['credentialsSecretName=s3', 'encryptionSecretName=backup-key'],
      ];
      const backup = [...place, 'retention=30d'].map((value) => `backup.${value}`);
      await install(scene, store, backup);
      await store.settled(1);
      const time = await withClient(scene.cluster, store, (client) => makeMistake(scene.cluster, client));
      const lineage = await archiving(scene.cluster, store);
      await store.deleteNamespace();

      const source = [...place, `time=${time}`].map((value) => `bootstrap.fromBackup.${value}`);
      await install(scene, store, [...backup, ...source, 'bootstrap.fromBackup.lineage=wrong']);
      await correctLineage(scene.cluster, store, lineage);
      await withClient(scene.cluster, store, checkStream);
      if ((await archiving(scene.cluster, store)) === lineage)
        throw new Error('the restored store has the old lineage');
      const { length } = (await store.pods()).filter((pod) => 'initContainers' in pod.spec);
      if (length > 0) throw new Error(`${length} pods would restore again`);
      scene.note(`restored to ${time}`);
    }),
  );
  await appendsGoOn(scene);
}

/** The server listens on loopback. Pods reach it through a port of the node. */
async function withS3(work: (bucket: string, endpoint: string) => Promise<void>): Promise<void> {
  const s3 = await startS3();
  const { hostname, port } = new URL(s3.endpoint);
  const relay = createServer((pod) => pipeline(pod, connect(Number(port), hostname), pod, () => undefined));
  try {
    await once(relay.listen(0, NODE_ADDRESS), 'listening');
    await work(s3.bucket, `http://${NODE_ADDRESS}:${(relay.address() as AddressInfo).port}`);
  } finally {
    relay.close();
    await s3.stop();
  }
}

async function install({ cluster, images }: Scene, store: OtherStore, values: readonly string[]): Promise<void> {
  await store.createNamespace();
  for (const [name, stringData] of Object.entries(SECRETS)) {
    await cluster.node.plane.api.create(`/api/v1/namespaces/${NAMESPACE}/secrets`, { metadata: { name }, stringData });
  }
  await store.install(images[0], 1, values);
}

async function correctLineage(cluster: TestCluster, store: OtherStore, lineage: string | undefined): Promise<void> {
  await cluster.until('the status to name the wrong value', async () => {
    const status = JSON.stringify((await store.resource())?.status ?? {});
    return status.includes('bootstrap.fromBackup.lineage') ? null : status;
  });
  const name = (await store.resource())?.metadata.name ?? '';
  const patch = JSON.stringify({ spec: { bootstrap: { fromBackup: { lineage } } } });
  await cluster.kubectl('patch', 'graveyarcluster', name, '--namespace', NAMESPACE, '--type=merge', '--patch', patch);
  await store.settled(1);
}

/** Signs in with the password that the admin Secret has now. */
async function withClient<T>(
  cluster: TestCluster,
  store: OtherStore,
  work: (client: GraveyarClient) => Promise<T>,
): Promise<T> {
  const client = new GraveyarClient(store.address, await clientOptions(cluster, NAMESPACE));
  try {
    await cluster.until('the administrator to sign in', () => client.cluster.status().then(() => null), 30_000);
    return await work(client);
  } finally {
    client.close();
  }
}

/** Resolves to the whole second before the mistake, once the archive has the mistake too. */
async function makeMistake(cluster: TestCluster, client: GraveyarClient): Promise<string> {
  await client.append(
    STREAM,
    TYPES.map((type) => ({ type })),
  );
  const second = Math.ceil((Date.now() + 1) / 1000) * 1000;
  await cluster.until('the next second', () => Promise.resolve(Date.now() > second + 100 ? null : 'too early'));
  const position = await client.deleteStream(STREAM);
  await cluster.until('the deletion to be archived', async () => {
    const { archive } = await client.cluster.status();
    return (archive?.archivedEvents ?? 0) > position ? null : JSON.stringify(archive);
  });
  return new Date(second).toISOString();
}

/** Resolves to the lineage, when `kubectl get` shows that the store archives, and its window. */
async function archiving(cluster: TestCluster, store: OtherStore): Promise<string | undefined> {
  let table = '';
  await cluster.until('kubectl to show the restorable window', async () => {
    table = await cluster.kubectl('get', 'graveyarclusters', '--namespace', NAMESPACE);
    return /Settled +True +\S+Z +\S+Z/.test(table) ? null : table;
  });
  console.log(table);
  return (await store.resource())?.status?.backup?.lineage;
}

async function checkStream(client: GraveyarClient): Promise<void> {
  const types: string[] = [];
  for await (const { type } of client.readStream(STREAM)) types.push(type);
  if (types.join() !== TYPES.join()) throw new Error(`the restored stream has [${types.join()}]`);
}
