// The plan for volumes that are lost or being deleted: the next step for each observed state.
import { describe, expect, it } from 'vitest';
import { hold, member, planned, silent, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { SceneMember } from '../../../../stress/simulation/operator/scene.ts';

describe('a lost volume', () => {
  const lost = (id = 201): SceneMember => member(2, { id, role: 'none' });
  const learner = member(2, { id: 201, role: 'learner' });
  hold([
    ['is not assumed when a member does not answer', { members: [member(1), member(2, silent), member(3)] }, 'nothing'],
    ['is recognized by a new member id', { members: [...three, lost()] }, 'add-learner foo-2'],
    ['leads to a replacement once the new member has caught up', { members: [...three, learner] }, 'replace foo-2'],
    ['leads to no replacement before that', { members: [...three, { ...learner, behind: 2000 }] }, 'nothing'],
    [
      'is deleted when Kubernetes reports it as lost',
      { members: [member(1), member(2, { ...silent, claim: { phase: 'Lost' } }), member(3)] },
      'delete-claim foo-2',
    ],
    [
      'restarts the pod when the claim is being deleted',
      { members: [member(1), member(2, { claim: { deleting: true } }), member(3)] },
      'delete-pod foo-2',
    ],
    [
      'transfers leadership first if the claim of the leader is being deleted',
      { members: [member(1, { claim: { deleting: true } }), member(2), member(3)] },
      'transfer-leadership foo-2',
    ],
    [
      'waits if the other members are no majority',
      { members: [member(1), member(2, { claim: { deleting: true } }), member(3, silent)] },
      'nothing',
    ],
    [
      'of the only member first creates another member,',
      { members: [member(1, { claim: { deleting: true } })] },
      'apply-stateful-set foo-2',
    ],
    [
      'then adds it as a learner,',
      { members: [member(1, { claim: { deleting: true } }), member(2, { role: 'none' })] },
      'add-learner foo-2',
    ],
    [
      'then promotes it,',
      { members: [member(1, { claim: { deleting: true } }), member(2, { role: 'learner' })] },
      'promote foo-2',
    ],
    [
      'then makes it the leader,',
      { members: [member(1, { claim: { deleting: true } }), member(2)], replicas: 1 },
      'transfer-leadership foo-2',
    ],
    [
      'and then removes the old member',
      { members: [member(1, { claim: { deleting: true } }), member(2)], replicas: 1, leader: 2 },
      'remove foo-1',
    ],
    ['waits while there is no leader', { members: [...three, lost()], leader: null }, 'nothing'],
  ]);
});

describe('a quarantined member', () => {
  const quarantine = { kind: 'damaged', text: 'damaged: a flipped bit' };
  const kept = (kind: string): SceneMember => member(2, { quarantine: { kind, text: 'entry 7 differs' } });
  const damaged = member(2, { quarantine });
  const keep = { whenQuarantined: 'Keep' } as const;
  hold([
    ['loses its volume', { members: [member(1), damaged, member(3)] }, 'delete-claim foo-2'],
    [
      'then restarts with a new volume,',
      { members: [member(1), { ...damaged, claim: { deleting: true } }, member(3)] },
      'delete-pod foo-2',
    ],
    ['then joins again', { members: [...three, member(2, { id: 201, role: 'none' })] }, 'add-learner foo-2'],
    [
      'keeps such a volume even after it was removed from the cluster,',
      { members: [member(1), { ...kept('diverged-log'), role: 'none', answers: 'removed' }], replicas: 1 },
      'nothing',
    ],
    [
      'and when a new member needs its name,',
      {
        members: [
          member(1),
          { ...kept('diverged-log'), role: 'none', answers: 'removed' },
          member(3, { role: 'none' }),
        ],
        replicas: 3,
      },
      'add-learner foo-3',
    ],
    [
      'but not the volume of a removed member whose events the others have',
      { members: [member(1), { ...damaged, role: 'none', answers: 'removed' }], replicas: 1 },
      'delete-claim foo-2',
    ],
    [
      'keeps the volume of a log that diverged, which may have events that the others lack',
      { members: [member(1), kept('diverged-log'), member(3)] },
      'nothing',
    ],
    [
      'keeps its volume if only later versions know the kind',
      { members: [member(1), kept('from-the-future'), member(3)] },
      'nothing',
    ],
    ['stays with Keep', { members: [member(1), damaged, member(3)], resource: keep }, 'nothing'],
    [
      'keeps its volume while the others are no majority',
      { members: [member(1), damaged, member(3, silent)] },
      'nothing',
    ],
    ['keeps its volume without a leader', { members: [member(1), damaged, member(3)], leader: null }, 'nothing'],
    [
      'waits for one that is being replaced',
      { members: [member(1), damaged, member(3), member(4), member(5, { claim: { deleting: true }, pod: null })] },
      'nothing',
    ],
    [
      'is replaced again if it is a learner',
      { members: [...three, member(2, { id: 201, role: 'learner', quarantine })] },
      'delete-claim foo-2',
    ],
  ]);

  it('is reported with the reason and, with Keep, the remedy', () => {
    const degraded = (whenQuarantined: 'Keep' | 'Replace', second = damaged): unknown =>
      planned({ members: [member(1), second, member(3)], resource: { whenQuarantined } }).status.conditions?.find(
        ({ type }) => type === 'Degraded',
      );
    const telling = (text: string): object => ({
      reason: 'MemberQuarantined',
      message: expect.stringContaining(text) as string,
    });
    expect(degraded('Replace')).toMatchObject(telling(quarantine.text));
    expect(degraded('Replace')).not.toMatchObject(telling('does not replace'));
    expect(degraded('Keep')).toMatchObject(telling('to Replace'));
    expect(degraded('Replace', kept('diverged-log'))).toMatchObject(telling('does not replace foo-2'));
  });
});
