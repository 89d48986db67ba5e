/**
 * The operator, the charts and the image of the last release are upgraded to ours, as the manual
 * describes it. The values stay as they were, except for the image. Before that, one member
 * is upgraded and goes back. A client appends meanwhile.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { PAUSED_ANNOTATION } from '../../../../operator/api/graveyar-cluster.ts';
import { OBJECT_RESOURCES } from '../../../../operator/api/users/object-definitions.ts';
import { secretNames } from '../../../../operator/resources/security.ts';
import { checkOutRelease, LAST_RELEASE } from '../../../support/releases/checkout.ts';
import { isReady } from '../../../tooling/kubernetes/pod-history.ts';
import type { Pod } from '../../../tooling/kubernetes/pod-history.ts';
import { OtherStore } from '../other-store.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { imageValues, OPERATOR, OPERATOR_NAMESPACE, STORE } from '../test-cluster.ts';
import type { Image } from '../test-cluster.ts';
import { replacedOneAtATime } from './rolling-upgrade.ts';
import { clientOptions, secretOf } from './secured-store.ts';

/** The namespace of the store. */
export const RELEASED = 'released';

/** The phase. It must come before any other operator is installed. */
export async function upgradeRelease(scene: Scene): Promise<void> {
  const { cluster, images, note } = scene;
  const released: Image = { ...images[0], tag: LAST_RELEASE };
  const charts = join(checkOutRelease(LAST_RELEASE).root, 'charts');
  const store = new OtherStore(cluster, RELEASED);
  await cluster.installOperator(released, charts);
  await store.createNamespace();
  await store.install(released, MEMBERS, [], charts);
  await store.settled(MEMBERS);
  scene.useFromNow(await clientOptions(cluster, RELEASED));
  scene.beginToAppend();
  await appendsGoOn(scene);
  const identity = async (): Promise<unknown[]> => {
    const { status } = (await store.resource()) ?? {};
    const keys = { admin: 'password', operator: 'token', authority: 'tls.key' } as const;
    const secrets = (['admin', 'operator', 'authority'] as const).map(async (which) =>
      (await secretOf(cluster, RELEASED, secretNames(STORE)[which]))(keys[which]),
    );
    return [status?.clusterId, status?.members?.map(({ id }) => id), ...(await Promise.all(secrets))];
  };
  const before = await identity();
  const pods = async (): Promise<unknown[]> => (await store.pods()).map(({ metadata }) => metadata.uid);
  const podsBefore = await pods();
  const upgrade = (release: string, chart: string, namespace: string): Promise<string> => {
    const values = ['--reuse-values', ...imageValues(images[0])];
    return cluster.helm('upgrade', release, chart, '--namespace', namespace, ...values, '--wait', '--timeout', '4m');
  };

  await upgrade(OPERATOR, 'charts/graveyar-db-operator', OPERATOR_NAMESPACE);
  await cluster.kubectl(
    'wait',
    '--for=condition=Established',
    ...OBJECT_RESOURCES.map(({ plural }) => `crd/${plural}.graveyar.dev`),
  );
  await cluster.until('the old operator to be gone', async () => {
    const operators = await cluster.node.plane.api.list(`/api/v1/namespaces/${OPERATOR_NAMESPACE}/pods`);
    return operators.length === 1 ? null : `${operators.length} pods exist`;
  });
  // When the conditions are back, the new operator has seen the store and has nothing left to do.
  const noConditions = ['--subresource=status', '--type=merge', '--patch={"status":{"conditions":null}}'];
  await cluster.kubectl('patch', '--namespace', RELEASED, `gyc/${STORE}`, ...noConditions);
  await cluster.kubectl('wait', '--namespace', RELEASED, '--for=condition=Ready', `gyc/${STORE}`, '--timeout=4m');
  assert.deepEqual(await pods(), podsBefore, 'the new operator restarted members');
  await upgradeOneAndGoBack(scene, store, released);
  await replacedOneAtATime(scene, store.podHistory(), async () => {
    await upgrade(STORE, 'charts/graveyar-db', RELEASED);
    await store.settled(MEMBERS, images[0]);
  });
  assert.deepEqual(await identity(), before);
  await appendsGoOn(scene);
  note(scene.lastRetry() === '' ? 'no append was repeated' : `an append was repeated: ${scene.lastRetry()}`);
}

/** Pauses the upgrade while members of both releases serve, and rolls the Helm release back. */
async function upgradeOneAndGoBack(scene: Scene, store: OtherStore, released: Image): Promise<void> {
  const { cluster, images, note } = scene;
  const { tag } = images[0];
  const upgraded = async (): Promise<Pod[]> =>
    (await store.pods()).filter(({ spec }) => spec.containers.some(({ image }) => image.endsWith(`:${tag}`)));
  const annotate = (change: string): Promise<string> =>
    cluster.kubectl('annotate', '--namespace', RELEASED, `gyc/${STORE}`, change);
  await store.upgrade(`image.tag=${tag}`);
  await cluster.until('an upgraded pod', async () => ((await upgraded()).length > 0 ? null : 'there is none'));
  await annotate(`${PAUSED_ANNOTATION}=true`);
  await cluster.until('all members of both releases to be healthy', async () => {
    const { members = [] } = (await store.resource())?.status ?? {};
    const isHealthy = members.length === MEMBERS && members.every(({ healthy }) => healthy);
    return isHealthy && (await upgraded()).some(isReady) ? null : JSON.stringify(members);
  });
  await appendsGoOn(scene);
  const { length } = await upgraded();
  assert.ok(length < MEMBERS, 'all members were upgraded before the pause');
  await cluster.helm('rollback', STORE, '--namespace', RELEASED);
  await annotate(`${PAUSED_ANNOTATION}-`);
  await store.settled(MEMBERS, released);
  await appendsGoOn(scene);
  note(`${length} of ${MEMBERS} members ran the new image, and went back`);
}
