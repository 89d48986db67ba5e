/**
 * Copies of all volumes of the store in another namespace, the usual way to make a staging copy.
 * The copies must never reach the store: they refuse to start, except as a cluster of their own.
 */
import { execFileSync } from 'node:child_process';
import { claimName, memberSelector } from '../../../../operator/resources/names.ts';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { KubernetesObject } from '../../../tooling/kubernetes/kubernetes-api.ts';
import { OtherStore } from '../other-store.ts';
import { rollingRestart } from './rolling-restart.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { clientOptions } from './secured-store.ts';
import { NAMESPACE, STORE } from '../test-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';

const STAGING = 'staging';
const VOLUMES = '/api/v1/persistentvolumes';
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;

type Claim = KubernetesObject & { readonly spec: { readonly volumeName: string } };
type Volume = KubernetesObject & { readonly spec: { readonly local: { readonly path: string } } };
type RunningPod = KubernetesObject & {
  readonly status: { readonly containerStatuses: readonly { readonly containerID: string }[] };
};

/** The copies are started beside the store, whose members all restart meanwhile. */
export async function startCopies(scene: Scene): Promise<void> {
  const { cluster, images, note, acknowledged } = scene;
  const staging = new OtherStore(cluster, STAGING);
  await staging.createNamespace();
  const before = acknowledged();
  const members = ((await cluster.resource())?.status?.members ?? []).map(({ name }) => name);
  for (const member of members) await copyVolume(cluster, member);

  await staging.install(images[0], MEMBERS);
  await cluster.until('the copies to be refused', async () => {
    const { conditions = [] } = (await staging.resource())?.status ?? {};
    const message = conditions.find(({ type }) => type === 'Degraded')?.message ?? 'no condition';
    return message.includes('spec.bootstrap.fromVolumes') ? null : message;
  });
  await Promise.all((await cluster.members()).map(({ metadata }) => cluster.killPod(metadata.name)));
  await cluster.settled(MEMBERS);
  await rollingRestart(cluster, NAMESPACE, () => cluster.members());
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
  await checkUntouched(cluster);
  await staging.uninstall();

  const copies = members.map(claimName).join(',');
  await staging.install(images[0], 1, [`bootstrap.fromVolumes={${copies}}`]);
  await staging.settled(1);
  const { clusterId } = (await staging.resource())?.status ?? {};
  if (clusterId === (await cluster.resource())?.status?.clusterId) throw new Error('the copy has the same cluster id');
  const events = await countEvents(cluster, staging.address);
  if (events < before) throw new Error(`the copy has ${events} events, but ${before} were acknowledged before`);
  await checkUntouched(cluster);
  note(`${events} events in the copy, ${before} acknowledged before it was made`);
}

/** The store keeps serving when the copies are deleted. */
export async function deleteCopies(scene: Scene): Promise<void> {
  const { cluster } = scene;
  await new OtherStore(cluster, STAGING).deleteNamespace();
  await cluster.settled(MEMBERS);
  const leader = await cluster.leaderPod();
  await cluster.graveyar('cluster', 'transfer');
  await cluster.until('another member to lead', async () =>
    (await cluster.leaderPod()) === leader ? `${leader} still leads` : null,
  );
  await cluster.killPod(await cluster.leaderPod());
  await appendsGoOn(scene);
  await cluster.settled(MEMBERS);
  await checkUntouched(cluster);
}

/** Pauses the member meanwhile, so that the copy is crash-consistent, like a volume snapshot. */
async function copyVolume({ node }: TestCluster, member: string): Promise<void> {
  const { api } = node.plane;
  const name = claimName(member);
  const claim = (await api.find(`/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/${name}`)) as Claim;
  const volume = (await api.find(`${VOLUMES}/${claim.spec.volumeName}`)) as Volume;
  const pod = (await api.find(`${PODS}/${member}-0`)) as RunningPod;
  const container = pod.status.containerStatuses[0]?.containerID.replace('containerd://', '') ?? '';
  const path = `${volume.spec.local.path}-copy`;
  await node.runtime.ctr('tasks', 'pause', container);
  try {
    execFileSync('cp', ['--archive', volume.spec.local.path, path]);
  } finally {
    await node.runtime.ctr('tasks', 'resume', container);
  }
  const size = { storage: '1Gi' };
  const copy = `copy-of-${member}`;
  const shared = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  await api.create(VOLUMES, {
    metadata: { name: copy },
    spec: {
      ...volume.spec,
      ...shared,
      capacity: size,
      local: { path },
      persistentVolumeReclaimPolicy: 'Retain',
      claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace: STAGING, name },
    },
  });
  await api.create(`/api/v1/namespaces/${STAGING}/persistentvolumeclaims`, {
    metadata: { name, labels: memberSelector(STORE, member) },
    spec: { ...shared, volumeName: copy, resources: { requests: size } },
  });
}

/** No member of the store may know an address of the copies, or have heard from them. */
async function checkUntouched(cluster: TestCluster): Promise<void> {
  const members = await cluster.graveyar('cluster', 'members', '--json');
  if (members.includes(STAGING)) throw new Error(`the member list names the copies: ${members}`);
  for (const { metadata } of await cluster.members()) {
    const line = (await cluster.logOf(metadata.name)).split('\n').find((text) => text.includes(`.${STAGING}.`));
    if (line !== undefined) throw new Error(`${metadata.name} was in contact with the copies: ${line}`);
  }
}

async function countEvents(cluster: TestCluster, address: string): Promise<number> {
  const client = new GraveyarClient(address, await clientOptions(cluster, STAGING));
  let events = 0;
  try {
    // The leader replaces the copied password in the background, as the manual says.
    await cluster.until('the administrator to sign in', () => client.cluster.status().then(() => null), 30_000);
    for await (const batch of client.readAll({ consistency: 'linearizable' }).batches()) events += batch.length;
    return events;
  } finally {
    client.close();
  }
}
