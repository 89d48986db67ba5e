/**
 * The phases of a run, one function each. A client appends meanwhile. A phase resolves when the
 * store has settled again, and throws if that takes too long. The runner checks the appends.
 */
import { LAST_RELEASE } from '../../../support/releases/checkout.ts';
import { Application } from './application.ts';
import { useCompatibleClient } from './compatible-client.ts';
import { evictMembers } from './evict-members.ts';
import { reinstallExample } from './example-chart.ts';
import { deleteCopies, startCopies } from './copied-volumes.ts';
import { followFirstSteps } from './first-steps.ts';
import { hibernate } from './hibernation.ts';
import { labelMillis } from './leader-label.ts';
import { RELEASED, upgradeRelease } from './release-upgrade.ts';
import { replaceAuthority } from './replaced-authority.ts';
import { restoreBackup } from './restored-backup.ts';
import { upgrade } from './rolling-upgrade.ts';
import { replaceOwnAuthority, turnOnSecurity } from './secured-store.ts';
import { fillVolumes, FILLING, FIXED, replaceVolumes } from './small-volumes.ts';
import { promoteStandby } from './standby.ts';
import { sameStatus } from '../same-status.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { NAMESPACE, OPERATOR, OPERATOR_NAMESPACE, STORE } from '../test-cluster.ts';

/** One phase of a run. */
export interface Phase {
  readonly name: string;
  readonly run: (scene: Scene) => Promise<void>;
  /** Whether the short form has this phase too. */
  readonly short?: true;
  /** How many of the first phases must run before it. Default: the three that create the store. */
  readonly needs?: number;
  /** The namespace of a store of its own, with its own client. Both end with the phase. */
  readonly apart?: string;
  /** The phase needs an empty node, and leaves it empty. No client appends meanwhile. */
  readonly alone?: true;
}

const PVC = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims`;
const DEPLOYMENT = `/apis/apps/v1/namespaces/${OPERATOR_NAMESPACE}/deployments`;

/** The phases of the long and of the short form, in order. */
export function phases(form: 'short' | 'full'): readonly Phase[] {
  const kills = form === 'full' ? 20 : 3;
  const application = new Application();
  const all: Phase[] = [
    { name: 'first steps of the manual', run: followFirstSteps, short: true, needs: 0, alone: true },
    { name: `upgrade from ${LAST_RELEASE}`, run: upgradeRelease, needs: 0, apart: RELEASED },
    { name: 'small volumes: fill them', run: fillVolumes, needs: 0, apart: FILLING },
    { name: 'small volumes: replace them by larger ones', run: replaceVolumes, needs: 0, apart: FIXED },
    { name: 'install, one member', run: install, short: true },
    { name: 'scale 1 to 3', run: (scene) => scale(scene, MEMBERS), short: true },
    { name: 'turn on TLS and users', run: turnOnSecurity, short: true },
    { name: 'kubectl and graveyar report the same status', run: sameStatus, short: true },
    // Applications cannot pause, as the phase above needs.
    { name: 'example chart: install, remove, install again', run: reinstallExample, short: true },
    { name: 'application: get access, delete the authority', run: application.start },
    { name: 'helm test', run: helmTest, short: true },
    { name: 'application: trust the new authority', run: application.trustNewAuthority },
    { name: `kill the leader's pod ${kills} times`, run: (scene) => killLeaders(scene, kills), short: true },
    { name: 'connect with the SDK of KurrentDB', run: useCompatibleClient },
    { name: 'evict members', run: evictMembers },
    { name: 'delete a volume', run: deleteVolume, short: true },
    { name: 'scale 3 to 5', run: (scene) => scale(scene, 5) },
    { name: 'scale 5 to 3', run: (scene) => scale(scene, MEMBERS) },
    { name: 'start copies of all volumes', run: startCopies },
    { name: 'delete the copies', run: deleteCopies },
    { name: 'replace the certificate authority', run: replaceOwnAuthority },
    { name: 'replace the certificate authority of another store', run: replaceAuthority },
    { name: 'rolling upgrade', run: upgrade, short: true },
    { name: 'application: no failure since; revoke', run: application.end },
    { name: 'lose the leader without an operator', run: withoutOperator },
    { name: 'restart all pods', run: restartAll, short: true },
    { name: 'hibernate and resume', run: hibernate, needs: 1 },
    // This phase has clients of its own.
    { name: 'promote a standby', run: (scene) => scene.quietly(() => promoteStandby(scene)), needs: 1 },
    { name: 'uninstall, install on kept volumes', run: reinstall, short: true },
    { name: 'restore a backup after a mistake', run: (scene) => restoreBackup(scene, 's3'), needs: 1 },
    { name: 'restore from Azure after a mistake', run: (scene) => restoreBackup(scene, 'azure'), needs: 1 },
  ];
  return form === 'full' ? all : all.filter(({ short }) => short);
}

async function install({ cluster, images, beginToAppend }: Scene): Promise<void> {
  await cluster.installOperator(images[0]);
  // As an earlier release would be.
  console.log(await cluster.installStore(images[0], 1, 'Disabled'));
  await cluster.settled(1);
  beginToAppend();
}

async function scale(scene: Scene, replicas: number): Promise<void> {
  await scene.cluster.installStore(scene.images[0], replicas);
  await scene.cluster.settled(replicas);
  await appendsGoOn(scene);
}

async function helmTest({ cluster }: Scene): Promise<void> {
  await cluster.helm('test', STORE, '--namespace', NAMESPACE, '--timeout', '2m');
}

/**
 * Alternates between SIGKILL and a graceful shutdown. All members must be healthy before the next
 * kill.
 */
async function killLeaders(scene: Scene, times: number): Promise<void> {
  const { cluster, note } = scene;
  const history = cluster.podHistory();
  try {
    for (let time = 1; time <= times; time++) {
      const pod = await cluster.leaderPod();
      const uid = (await cluster.members()).find(({ metadata }) => metadata.name === pod)?.metadata.uid;
      const graceful = time % 2 === 0;
      await (graceful ? cluster.endPod(pod) : cluster.killPod(pod));
      await appendsGoOn(scene);
      await cluster.replaced(pod, uid);
      await cluster.settled(MEMBERS);
      const millis = await labelMillis(cluster, history);
      note(`${pod} ${graceful ? 'shut down' : 'killed'}: the next leader had the label after ${millis} ms`);
    }
  } finally {
    history.stop();
  }
}

/**
 * Deletes the volume and the pod of a follower. A new member with another id replaces the old one.
 */
async function deleteVolume(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const before = (await cluster.resource())?.status?.members ?? [];
  const victim = before.find(({ role }) => role === 'voter');
  if (victim === undefined) throw new Error('there is no follower');
  await cluster.node.plane.api.delete(`${PVC}/data-${victim.name}-0`);
  await cluster.killPod(`${victim.name}-0`);
  await cluster.until(`${victim.name} to have another id`, async () => {
    const now = (await cluster.resource())?.status?.members ?? [];
    return now.every(({ id }) => id !== victim.id) ? null : `${victim.name} is still ${victim.id}`;
  });
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
}

/** While the operator is stopped, the Service must follow the leader, and pods must restart. */
async function withoutOperator(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const name = `${OPERATOR}-graveyar-db-operator`;
  await cluster.node.plane.api.patch(`${DEPLOYMENT}/${name}`, { spec: { replicas: 0 } });
  await cluster.until('the operator to be gone', async () => {
    const pods = await cluster.node.plane.api.list(`/api/v1/namespaces/${OPERATOR_NAMESPACE}/pods`);
    return pods.length === 0 ? null : `${pods.length} pods still exist`;
  });
  const pod = await cluster.leaderPod();
  await cluster.killPod(pod);
  await appendsGoOn(scene);
  await cluster.leaderPod();
  await cluster.node.plane.api.patch(`${DEPLOYMENT}/${name}`, { spec: { replicas: 1 } });
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
}

/** Kills every pod of the store and of the operator at once, like a power failure of the node. */
async function restartAll(scene: Scene): Promise<void> {
  const { cluster } = scene;
  for (const namespace of [OPERATOR_NAMESPACE, NAMESPACE]) {
    const pods = await cluster.node.plane.api.list(`/api/v1/namespaces/${namespace}/pods`);
    await Promise.all(pods.map(({ metadata }) => cluster.killPod(metadata.name, namespace)));
  }
  await appendsGoOn(scene);
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
}

async function reinstall(scene: Scene): Promise<void> {
  const { cluster, images } = scene;
  const before = (await cluster.resource())?.status;
  await cluster.helm('uninstall', STORE, '--namespace', NAMESPACE, '--wait', '--timeout', '2m');
  await cluster.until('all members to be gone', async () => {
    const pods = await cluster.members();
    return pods.length === 0 ? null : `${pods.length} pods still exist`;
  });
  await cluster.helm('uninstall', OPERATOR, '--namespace', OPERATOR_NAMESPACE, '--wait', '--timeout', '2m');
  const claims = await cluster.node.plane.api.list(PVC);
  if (claims.length !== MEMBERS) throw new Error(`${claims.length} volumes were kept, expected ${MEMBERS}`);
  await cluster.installOperator(images[1]);
  await cluster.installStore(images[1], MEMBERS);
  await cluster.settled(MEMBERS, images[1]);
  const after = (await cluster.resource())?.status;
  if (after?.clusterId !== before?.clusterId) {
    throw new Error(`the cluster id changed from ${before?.clusterId ?? '-'} to ${after?.clusterId ?? '-'}`);
  }
  await appendsGoOn(scene);
}
