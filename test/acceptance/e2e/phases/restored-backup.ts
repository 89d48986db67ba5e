/**
 * Another store archives to an object store, loses a stream by mistake and then its namespace, and
 * is restored to the second before the mistake, as the manual describes it. The first attempt names
 * a wrong lineage, and is corrected in place.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { AZURE_ENVIRONMENT, startAzurite } from '../../../support/backup/azurite.ts';
import { S3_ENVIRONMENT, startS3 } from '../../../support/backup/s3-server.ts';
import { NODE_ADDRESS } from '../../../tooling/kubernetes/node/node.ts';
import { OtherStore } from '../other-store.ts';
import { appendsGoOn } from '../scene.ts';
import type { Scene } from '../scene.ts';
import type { TestCluster } from '../test-cluster.ts';
import { clientOptions } from './secured-store.ts';

const PROVIDERS = { s3: startS3, azure: startAzurite };
type Provider = keyof typeof PROVIDERS;

const STREAM = 'order-7';
const TYPES = ['placed', 'paid'];
const SECRETS = { s3: S3_ENVIRONMENT, azure: AZURE_ENVIRONMENT, 'backup-key': { key: '5e'.repeat(32) } };

/** The store of the run takes no part, so its appends pause. The restored one stays. */
export async function restoreBackup(scene: Scene, provider: Provider): Promise<void> {
  await scene.quietly(() =>
    withTarget(provider, async (url) => {
      const store = new OtherStore(scene.cluster, `archived-${provider}`);
      const place = [
        ...`target=${url}`.split('?'),
        ...[`credentialsSecretName=${provider}`, 'encryptionSecretName=backup-key'],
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
async function withTarget(provider: Provider, work: (url: string) => Promise<void>): Promise<void> {
  const server = await PROVIDERS[provider]();
  const { hostname, port } = new URL(server.endpoint);
  const relay = createServer((pod) => pipeline(pod, connect(Number(port), hostname), pod, () => undefined));
  try {
    await once(relay.listen(0, NODE_ADDRESS), 'listening');
    await work(server.newTarget(`http://${NODE_ADDRESS}:${(relay.address() as AddressInfo).port}`));
  } finally {
    relay.close();
    await server.stop();
  }
}

async function install({ cluster, images }: Scene, store: OtherStore, values: readonly string[]): Promise<void> {
  await store.createNamespace();
  for (const [name, stringData] of Object.entries(SECRETS)) {
    await cluster.node.plane.api.create(`/api/v1/namespaces/${store.namespace}/secrets`, {
      metadata: { name },
      stringData,
    });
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
  await cluster.kubectl(
    'patch',
    'graveyarcluster',
    name,
    '--namespace',
    store.namespace,
    '--type=merge',
    '--patch',
    patch,
  );
  await store.settled(1);
}

/** Signs in with the password that the admin Secret has now. */
async function withClient<T>(
  cluster: TestCluster,
  store: OtherStore,
  work: (client: GraveyarClient) => Promise<T>,
): Promise<T> {
  const client = new GraveyarClient(store.address, await clientOptions(cluster, store.namespace));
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
    table = await cluster.kubectl('get', 'graveyarclusters', '--namespace', store.namespace);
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
