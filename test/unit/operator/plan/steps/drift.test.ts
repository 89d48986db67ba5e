// How the operator reverts edits of the members' objects.
import { describe, expect, it } from 'vitest';
import { hold, member, planned, silent, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../../../stress/simulation/operator/scene.ts';

const restored = (scene: Scene): string[] =>
  planned(scene).maintenance.flatMap((one) =>
    one.kind.startsWith('restore-') && 'member' in one ? [`${one.kind} ${one.member}`] : [],
  );

describe('the operator reverts an edit', () => {
  const scaled = { statefulSet: { replicas: 0, drifted: true }, pod: null, answers: 'silent' } as const;
  const outdated = { templateHash: 'old' };
  it.each<readonly [string, Scene, readonly string[]]>([
    ['only if there is one', { members: three }, []],
    ['of the replicas', { members: [member(1), member(2, scaled), member(3)] }, ['restore-stateful-set foo-2']],
    [
      'of all replicas, without a leader',
      { members: three.map((one) => ({ ...one, ...scaled })), leader: null },
      ['restore-stateful-set foo-1', 'restore-stateful-set foo-2', 'restore-stateful-set foo-3'],
    ],
    [
      'of a StatefulSet that is waiting for its update: only the replicas',
      {
        members: [
          member(1, { statefulSet: { ...outdated, drifted: true } }),
          member(2, { statefulSet: { ...outdated, drifted: true, replicas: 2 } }),
        ],
      },
      ['restore-replicas foo-2'],
    ],
    ['not while the cluster is paused', { members: [member(1, scaled)], resource: { paused: true } }, []],
    [
      'not of a StatefulSet that is being deleted',
      { members: [member(1), member(2, { statefulSet: { drifted: true, deleting: true } })] },
      [],
    ],
    [
      'of labels',
      { members: three, observed: { unlabelled: [{ object: 'pod', member: 'foo-3', uid: 'u' }] } },
      ['restore-labels foo-3'],
    ],
  ])('%s', (_, scene, expected) => {
    expect(restored(scene)).toEqual(expected);
  });
});

describe('a pod with an outdated revision of its StatefulSet', () => {
  const oldRevision = { pod: { oldRevision: true } };
  const broken = { ...silent, pod: { ...silent.pod, oldRevision: true } };
  hold([
    ['is restarted', { members: [member(1), member(2, oldRevision), member(3)] }, 'delete-pod foo-2'],
    [
      'is restarted last if it leads',
      { members: three.map((one) => ({ ...one, ...oldRevision })) },
      'delete-pod foo-3',
    ],
    [
      'transfers leadership before its restart',
      { members: [member(1, oldRevision), member(2), member(3)] },
      'transfer-leadership foo-2',
    ],
    [
      'is restarted even if it does not run',
      { members: [member(1), member(2, broken), member(3)] },
      'delete-pod foo-2',
    ],
  ]);
});
