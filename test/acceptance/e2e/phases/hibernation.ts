/**
 * The store of the run hibernates while its client keeps trying to append, on either engine.
 */
import assert from 'node:assert/strict';
import { OtherStore } from '../other-store.ts';
import { appendsGoOn } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { NAMESPACE } from '../test-cluster.ts';

/** The same volumes must come back. The runner checks their events. */
export async function hibernate(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const store = new OtherStore(cluster, NAMESPACE);
  const volumes = (): Promise<string> => cluster.kubectl('get', 'pvc', '-n', NAMESPACE, '-o', 'jsonpath={..uid}');
  const before = await volumes();
  const { length } = await cluster.members();
  await store.upgrade('hibernate=true');
  await store.reaches('Progressing', 'Hibernated');
  await store.reaches('Ready', 'Hibernated');
  assert.deepEqual(await cluster.members(), []);
  await store.upgrade('hibernate=false');
  await cluster.settled(length);
  await appendsGoOn(scene);
  assert.equal(await volumes(), before);
}
