/**
 * Scenarios for the rules that keep the continuous archive whole. Each throws if one is broken.
 */
import assert from 'node:assert/strict';
import { gapsOf } from '../../../src/backup/restore-points.ts';
import { ArchivedCluster } from '../../support/backup/archived-cluster.ts';
import { FREE } from '../../support/cluster/settable-disk.ts';
import { eventually } from '../../support/eventually.ts';

const ONE = ['{"n":1}'];

/** Events that are deleted while the target is away reach it all the same. */
export function reclaimingWaits(): Promise<void> {
  return ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(0, 'kept'));
    const mount = await scene.unmount();
    await scene.append(1, 'deleted');
    const deletion = await scene.remove('soft', 'deleted');
    await scene.status('a', 'a second attempt', ({ error, archivedEvents }) => {
      assert.ok(archivedEvents <= deletion, 'nothing counts as archived while the target is away');
      return error?.includes('the archive of this store is missing') === true;
    });
    await scene.reclaimed('a', deletion);
    assert.deepEqual(await scene.stored('a', 'deleted'), ONE, 'reclaiming waits for the archive');
    await mount();
    assert.deepEqual((await scene.archived('a', deletion)).lost, []);
    assert.deepEqual(await scene.inArchive('deleted'), ONE);
    await scene.reclaimed('a', deletion);
    assert.deepEqual(await scene.stored('a', 'deleted'), [], 'archived events are reclaimed');
  });
}

/** A full disk ends the wait, and no moment that lacks events is offered. */
export function lossesAreTold(): Promise<void> {
  return ArchivedCluster.run(['a'], async (scene) => {
    const { restorable } = await scene.archived('a', await scene.append(0, 'kept'));
    scene.fault = 'refuses';
    const first = await scene.append(1, 'deleted');
    const deletion = await scene.remove('soft', 'deleted');
    scene.cluster.disk('a').space.setFree(FREE.full);
    await scene.reclaimed('a', deletion);
    assert.deepEqual(await scene.stored('a', 'deleted'), [], 'a full disk does not wait');
    assert.match(scene.complaints.join(), /those events existed can no longer be restored/);
    assert.equal(scene.member('a').watch.status()?.lost.length, 1, 'the status tells it at once');
    scene.cluster.disk('a').space.setFree(FREE.ample);
    const later = await scene.append(2, 'kept');
    scene.fault = null;
    const status = await scene.archived('a', later);
    const gaps = gapsOf(await scene.archive());
    assert.ok(
      gaps.some(({ from, to }) => from <= first && to > deletion),
      'the moments of reclaimed events are not offered',
    );
    assert.equal(status.lost.length, 1);
    assert.equal(status.restorable?.from, restorable?.from, 'the earlier moments stay');
  });
}

/** A member with a target keeps what a leader without one does not archive. */
export function mistakenLeaderLosesNothing(): Promise<void> {
  return ArchivedCluster.run(['a', 'b'], async (scene) => {
    await scene.archived('b', await scene.append(0, 'kept'));
    await scene.close('a');
    await scene.open('a', null);
    const lead = (name: string): Promise<void> =>
      eventually(`${name} leads`, async () => {
        const leader = await scene.cluster.leader();
        if (leader.name !== name)
          await leader.node.admin.transferLeadership(null, AbortSignal.timeout(9_000)).catch(String);
        return leader.name === name;
      });
    await lead('a');
    await scene.status('b', 'a complaint', ({ error }) => error?.includes('the leader does not archive') === true);
    await scene.append(1, 'deleted');
    const deletion = await scene.remove('soft', 'deleted');
    await Promise.all(['a', 'b'].map((name) => scene.reclaimed(name, deletion)));
    assert.deepEqual(await scene.stored('a', 'deleted'), [], 'switching off ends the wait');
    assert.deepEqual(await scene.stored('b', 'deleted'), ONE, 'a member with a target still waits');
    await lead('b');
    assert.deepEqual((await scene.archived('b', deletion)).lost, []);
    assert.deepEqual(await scene.inArchive('deleted'), ONE);
  });
}

/** The store erases at once, and the erasure is done only when the archive has followed. */
export function erasureReachesArchive(): Promise<void> {
  return ArchivedCluster.run(['a'], async (scene) => {
    const { watch } = scene.member('a');
    await scene.archived('a', await scene.append(1, 'secret'));
    scene.fault = 'hangs';
    await scene.append(2, 'secret');
    const position = await scene.remove('erase', 'secret');
    const { admin } = scene.cluster.member('a').node;
    await eventually('the store erases', async () => (await admin.erasure(position, AbortSignal.timeout(9_000))).done);
    assert.equal((await watch.erasure(position))?.done, false, 'the erasure waits for the archive');
    assert.deepEqual(await scene.inArchive('secret'), ONE);
    // The maintenance asks for this before it writes.
    scene.oldVersions = 'the bucket keeps versions';
    scene.fault = 'hangs-on-maintenance';
    await scene.archived('a', position);
    assert.equal((await watch.erasure(position))?.done, false, 'an archived erasure is not yet carried out');
    scene.fault = null;
    await eventually('the archive erases', async () => (await watch.erasure(position))?.done === true);
    assert.deepEqual(await scene.inArchive('secret'), ['', '']);
    assert.equal((await watch.erasure(position))?.caveat, 'the bucket keeps versions');
  });
}

/** A store that was set back does not take the archive of its lost future for its own. */
export function rollbackIsNoticed(): Promise<void> {
  return ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(0, 'kept'));
    await scene.close('a');
    const setBack = scene.cluster.disk('a').image();
    await scene.open('a');
    for (let id = 1; id < 20; id += 1) await scene.append(id, 'future');
    await scene.archived('a', await scene.append(20, 'future'));
    await scene.close('a');
    setBack(scene.cluster.disk('a'));
    const { writes } = scene;
    await scene.open('a');
    const position = await scene.append(21, 'other');
    const hasError = ({ error }: { error: string | null }): boolean =>
      error?.includes('more events than the store: the store was rolled back') === true;
    await scene.status('a', 'the rollback is reported', hasError, 10_000);
    assert.ok((scene.member('a').watch.status()?.archivedEvents ?? Infinity) <= position);
    assert.equal(scene.writes, writes, 'the archive stays as it is');
  });
}
