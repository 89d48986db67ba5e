// Clusters of the first release: no step without consent, then all templates, then all pods.
import { describe, expect, it } from 'vitest';
import type { Answer, ObservedFirstRelease } from '../../../../../operator/plan/observed.ts';
import { hold, member, planned, three } from '../../../../simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../../simulation/operator/scene.ts';
import { CLUSTER_ID, observedScene } from '../../../../simulation/operator/scene.ts';

const old = { pod: { templateHash: 'old' }, statefulSet: { templateHash: 'old' } };
const prepared = { pod: { templateHash: 'old' } };
const allOld = [member(1, old), member(2, old), member(3, old)];

/** Members with an old pod are of the first release, which reports no disks. */
function scene(members: readonly SceneMember[], given: Partial<ObservedFirstRelease> = {}): Scene {
  const names = members.filter(({ pod }) => pod?.templateHash === 'old').map(({ number }) => `foo-${number}`);
  const answers = [...observedScene({ members }).answers].map(([name, answer]): [string, Answer] => {
    if (answer.kind !== 'member' || !names.includes(name)) return [name, answer];
    return [name, { ...answer, members: answer.members.map((one) => ({ ...one, disk: null })) }];
  });
  const firstRelease = { members: names, hasNewImage: true, isStopAllowed: true, ...given };
  return { members, observed: { firstRelease, answers: new Map(answers) } };
}

const unasked = { isStopAllowed: false };

describe('a cluster of the first release', () => {
  hold([
    ['is left alone without the annotation', scene(allOld, unasked), 'nothing'],
    ['is left alone without a new image', scene(allOld, { hasNewImage: false }), 'nothing'],
    ['does not grow', { ...scene(allOld, unasked), replicas: 5 }, 'nothing'],
    [
      'is left alone after one member was updated',
      scene([member(1, old), member(2, old), member(3)], unasked),
      'nothing',
    ],
    [
      'is left alone while a volume would go with its pod',
      scene([member(1, { ...old, claim: { deleting: true } })]),
      'nothing',
    ],
    [
      'gets all templates first',
      scene([member(1, prepared), member(2, prepared), member(3, old)]),
      'apply-stateful-set foo-3',
    ],
    ['then loses its pods', scene([member(1, prepared), member(2, prepared), member(3, prepared)]), 'delete-pod foo-1'],
    [
      'does not wait for the first new pod',
      scene([member(1, { pod: null }), member(2, prepared), member(3, prepared)]),
      'delete-pod foo-2',
    ],
    ['with one member needs no annotation', scene([member(1, old)], unasked), 'apply-stateful-set foo-1'],
    ['with one member needs a new image', scene([member(1, old)], { hasNewImage: false }), 'nothing'],
    [
      'is updated one by one if its members already run a later release',
      {
        members: allOld,
        observed: { firstRelease: { members: ['foo-1', 'foo-2', 'foo-3'], hasNewImage: false, ...unasked } },
      },
      'apply-stateful-set foo-3',
    ],
  ]);

  it('stays Available, and has the steps in its status', () => {
    const [available, , degraded] = planned(scene(allOld, { hasNewImage: false, ...unasked })).status.conditions ?? [];
    expect([available?.status, degraded?.status, degraded?.reason]).toEqual(['True', 'True', 'FullStopRequired']);
    expect(degraded?.message).toMatch(/spec.image.reference.*graveyarcluster foo graveyar.dev\/allow-full-stop=true/);
  });
});

it.each(['founder', 'bootstrapMember'])('a status with only %s gets both names', (field) => {
  const first = { name: 'foo-1', id: '100' };
  const { status } = planned({ members: three, status: { clusterId: CLUSTER_ID, [field]: first } });
  expect(status).toMatchObject({ founder: first, bootstrapMember: first });
});
