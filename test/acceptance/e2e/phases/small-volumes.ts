/**
 * A store outgrows volumes that have a real size, while a client appends.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { SIZED_CLASSES } from '../../../tooling/kubernetes/node/volumes.ts';
import { OtherStore } from '../other-store.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { clientOptions } from './secured-store.ts';

/** The namespaces of the stores. */
export const FILLING = 'filling';
export const FIXED = 'fixed';
const SMALL = 'storage.size=384Mi,settings.logSize=4Mi,settings.segmentSize=4Mi';
/** The load is one mebibyte a second. Beside their reserve, the first volumes hold only 96. */
const LOAD = { events: 220, bytes: 2 ** 19, everyMillis: 500 };

async function start(scene: Scene, namespace: string, values: string): Promise<OtherStore> {
  const { cluster, images } = scene;
  const store = new OtherStore(cluster, namespace);
  await cluster.installOperator(images[0]);
  await store.createNamespace();
  await store.install(images[0], MEMBERS, [SMALL, values]);
  await store.settled(MEMBERS);
  scene.useFromNow(await clientOptions(cluster, namespace));
  scene.beginToAppend();
  await appendsGoOn(scene);
  return store;
}

function capacities({ cluster }: Scene, { namespace }: OtherStore): Promise<string> {
  return cluster.kubectl('get', 'pvc', '--namespace', namespace, '--output=jsonpath={..status.capacity.storage}');
}

/** The volumes grow in two steps, no append fails, and the spec stays as it is. */
export async function fillVolumes(scene: Scene): Promise<void> {
  const store = await start(scene, FILLING, `storage.storageClassName=${SIZED_CLASSES.growing},storage.sizeMax=800Mi`);
  using client = new GraveyarClient(store.address, await clientOptions(scene.cluster, FILLING));
  for (let count = 0; count < LOAD.events; count++) {
    const event = { type: 'scanned', data: randomBytes(LOAD.bytes) };
    await Promise.all([client.append('scans', [event]), pause(LOAD.everyMillis)]);
  }
  await store.reaches('Warning', 'VolumeAtMaximum');
  await store.settled(MEMBERS);
  await scene.cluster.until('all volumes to have grown', async () => {
    const sizes = await capacities(scene, store);
    return sizes === '800Mi 800Mi 800Mi' ? null : sizes;
  });
  const { metadata, status } = (await store.resource()) ?? {};
  assert.deepEqual([metadata?.generation, status?.volumeSize, status?.grownSize], [1, '384Mi', '800Mi']);
  assert.equal(scene.lastRetry(), '');
}

/**
 * Follows the manual for a class that cannot expand, which deletes the claims that the status
 * names.
 */
export async function replaceVolumes(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const store = await start(scene, FIXED, `storage.storageClassName=${SIZED_CLASSES.fixed},storage.sizeMax=512Mi`);
  await store.reaches('Warning', 'VolumeCannotGrow');
  await store.upgrade('storage.size=512Mi');
  const deleted: string[] = [];
  while (deleted.length < MEMBERS) {
    await cluster.until('the status to name the next claim', async () => {
      const { message = '' } =
        (await store.resource())?.status?.conditions?.find(({ type }) => type === 'Degraded') ?? {};
      const claim = /delete the claim (\S+) now/.exec(message)?.[1];
      if (claim === undefined || deleted.includes(claim)) return message;
      deleted.push(claim);
      await cluster.kubectl('delete', 'pvc', claim, '--namespace', FIXED);
      return null;
    });
    await appendsGoOn(scene);
  }
  await store.settled(MEMBERS);
  assert.equal(await capacities(scene, store), '512Mi 512Mi 512Mi');
  await appendsGoOn(scene);
}
