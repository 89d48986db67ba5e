// The plan, by subreconciler: the next step for each observed state of a cluster.
import { describe, expect, it } from 'vitest';
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import { hold, member, planned, silent, stepOf, three } from '../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../stress/simulation/operator/scene.ts';
import { CLUSTER_ID, observedScene } from '../../../stress/simulation/operator/scene.ts';

function condition(scene: Scene, type: string): string {
  const found = planned(scene).status.conditions?.find((one) => one.type === type);
  return `${found?.status ?? 'none'} ${found?.reason ?? ''}`;
}

const five = [...three, member(4), member(5)];
const old = { pod: { templateHash: 'old' }, statefulSet: { templateHash: 'old' } };
const oldPod = { pod: { templateHash: 'old' } };

describe('a settled cluster needs no step', () => {
  hold([
    ['with one member', { members: [member(1)] }, 'nothing'],
    ['with three members', { members: three }, 'nothing'],
    ['with five members', { members: five }, 'nothing'],
    [
      'while it is being deleted, whatever is wrong',
      { members: [member(1, silent)], resource: { deleting: true } },
      'nothing',
    ],
  ]);

  it('and is Available, not Progressing, not Degraded', () => {
    const scene = { members: three };
    expect(['Available', 'Progressing', 'Degraded'].map((type) => condition(scene, type))).toEqual([
      'True LeaderServes',
      'False Settled',
      'False Healthy',
    ]);
    expect(planned(scene).status).toMatchObject({
      observedGeneration: 3,
      clusterId: CLUSTER_ID,
      leader: 'foo-1',
      replicas: 3,
      readyReplicas: 3,
      members: [
        { name: 'foo-1', id: '100', role: 'leader', healthy: true, matchIndex: 10_000 },
        { name: 'foo-2', id: '200', role: 'voter', healthy: true },
        { name: 'foo-3', id: '300', role: 'voter', healthy: true },
      ],
    });
  });
});

describe('bootstrap', () => {
  const nobody: ClusterStatus = {};
  const waiting = [member(1, { role: 'none' })];
  const recorded: ClusterStatus = { clusterId: 'fresh-id', bootstrapMember: { name: 'foo-1', id: '100' } };
  const kept = { claim: { kept: true } };
  hold([
    ['begins with the first member', { members: [], status: nobody, replicas: 3 }, 'apply-stateful-set foo-1'],
    ['is recorded in the status before it happens', { members: waiting, status: nobody, replicas: 3 }, 'nothing'],
    ['uses the recorded member', { members: waiting, status: recorded, replicas: 3 }, 'bootstrap foo-1'],
    [
      'does not use another member id with the same name',
      { members: [member(1, { role: 'none', id: 7 })], status: recorded },
      'nothing',
    ],
    [
      'does not happen again after the cluster has existed',
      {
        members: waiting,
        status: { ...recorded, members: [{ name: 'foo-1', id: '100', role: 'leader', healthy: true }] },
      },
      'nothing',
    ],
    [
      'waits for every retained volume',
      {
        members: [member(2, { ...kept, role: 'none', pod: null, statefulSet: null, answers: 'silent' })],
        status: nobody,
      },
      'apply-stateful-set foo-2',
    ],
  ]);

  it('records clusterId and bootstrapMember first, and calls no member yet', () => {
    const { status, step } = planned({ members: waiting, status: nobody });
    expect(step).toBeNull();
    expect(status).toMatchObject({ clusterId: 'fresh-id', bootstrapMember: { name: 'foo-1', id: '100' } });
  });

  it('records nothing while a member does not answer', () => {
    const members = [...waiting, member(2, { ...kept, role: 'none', answers: 'silent' })];
    expect(planned({ members, status: nobody }).status.clusterId).toBeUndefined();
  });

  const unlabelled: Scene['observed'] = { unlabelled: [{ object: 'claim', member: 'foo-2', uid: 'u' }] };
  const stray: Scene['observed'] = { strayClaims: ['data-foo-1-1'] };

  it('records nothing while a claim that may hold data has no member', () => {
    for (const observed of [unlabelled, stray]) {
      expect(planned({ members: waiting, status: nobody, observed }).status.clusterId).toBeUndefined();
      expect(stepOf({ members: [], status: nobody, observed: unlabelled })).toBe('nothing');
      expect(stepOf({ members: waiting, status: recorded, observed })).not.toMatch(/^bootstrap/);
    }
    expect(condition({ members: waiting, status: nobody, observed: stray }, 'Degraded')).toBe('True StrayVolumes');
    expect(condition({ members: three, observed: stray }, 'Degraded')).toBe('False Healthy');
  });

  it('does not happen while the content of another volume is unknown', () => {
    const other = (more: Partial<SceneMember>): SceneMember => member(2, { ...silent, role: 'none', ...more });
    const stepWith = (one: SceneMember): string => stepOf({ members: [...waiting, one], status: recorded });
    expect(stepWith(other({}))).not.toMatch(/^bootstrap/);
    expect(stepWith(other({ claim: { phase: 'Pending' } }))).toBe('bootstrap foo-1');
    expect(stepWith(other({ claim: null }))).toBe('bootstrap foo-1');
  });

  it('never happens after a member has reported data, even if they are lost before the adoption', () => {
    const { status } = planned({ members: [member(1, { ...kept, answers: 'alone' })], status: nobody, leader: null });
    expect(status).toMatchObject({ formed: true });
    expect(status).not.toHaveProperty('clusterId');
    const scene = { members: waiting, status };
    expect(planned(scene).status).toMatchObject({ formed: true });
    expect(planned(scene).status).not.toHaveProperty('clusterId');
    expect(condition(scene, 'Degraded')).toBe('True DataLost');
    expect(stepOf({ members: waiting, status: { ...recorded, formed: true } })).toBe('nothing');
  });

  it('still happens after the volumes of an earlier GraveyarCluster are deleted with it', () => {
    const going = [{ statefulSet: null }, { claim: { kept: true, deleting: true } }];
    for (const one of going) {
      const { status } = planned({ members: [member(1, { answers: 'alone', ...one })], status: nobody, leader: null });
      expect(status).not.toHaveProperty('formed');
      expect(planned({ members: waiting, status }).status.clusterId).toBe('fresh-id');
    }
  });

  it('records nothing while the cluster is paused', () => {
    const scene = { members: waiting, status: nobody, resource: { paused: true } };
    expect(planned(scene).status.clusterId).toBeUndefined();
    expect(condition(scene, 'Progressing')).toBe('False Paused');
  });

  it('adopts the cluster of retained volumes, even if one of its members does not answer', () => {
    const members = [member(1, kept), member(2, kept), member(3, { ...kept, answers: 'silent' })];
    const { status } = planned({ members, status: nobody });
    expect(status.clusterId).toBe(CLUSTER_ID);
    expect(status.bootstrapMember).toBeUndefined();
  });

  it('adopts no cluster that Kubernetes is deleting with an earlier GraveyarCluster', () => {
    const going = { claim: { kept: true, deleting: true }, pod: { deleting: true } };
    const scene: Scene = { members: three.map((one) => ({ ...one, ...going })), status: nobody };
    expect(planned(scene).status.clusterId).toBeUndefined();
    expect(condition(scene, 'Progressing')).toBe('True Adopting');
    const remaining = three.map((one) => (one.number === 1 ? { ...one, ...going } : { ...one, ...kept }));
    expect(planned({ members: remaining, status: nobody }).status.clusterId).toBe(CLUSTER_ID);
  });

  it('adopts the cluster of a single volume that is being deleted, while its pod keeps it', () => {
    const members = [member(1, { claim: { kept: true, deleting: true } })];
    expect(planned({ members, status: nobody }).status.clusterId).toBe(CLUSTER_ID);
  });

  it('adopts no cluster while the owner of a volume outside of it does not answer', () => {
    const members = [
      ...three.map((one) => ({ ...one, ...kept })),
      member(4, { ...kept, role: 'none', answers: 'silent' }),
    ];
    expect(planned({ members, status: nobody }).status.clusterId).toBeUndefined();
  });

  it('adopts neither of two clusters, and reports the conflict', () => {
    const scene: Scene = {
      members: [...three, member(4, { ...kept, role: 'none', answers: 'foreign' })],
      status: nobody,
    };
    expect(planned(scene).status.clusterId).toBeUndefined();
    expect(condition(scene, 'Degraded')).toBe('True ConflictingData');
    const { message } = planned(scene).status.conditions?.find(({ type }) => type === 'Degraded') ?? {};
    expect(message).toMatch(/ in data-\S+-4-0\b.*delete the claims that you do not need, and then their pods/);
  });

  it('reports that the bootstrapMember has lost its volume', () => {
    expect(condition({ members: [member(1, { role: 'none', id: 7 })], status: recorded }, 'Degraded')).toBe(
      'True BootstrapMemberLost',
    );
  });

  it('reports that all members have lost their volumes', () => {
    const status: ClusterStatus = {
      clusterId: CLUSTER_ID,
      members: [{ name: 'foo-1', id: '9', role: 'leader', healthy: true }],
    };
    expect(condition({ members: waiting, status }, 'Degraded')).toBe('True DataLost');
  });
});

it('a StatefulSet that is being deleted keeps the cluster Progressing', () => {
  const scene: Scene = { members: [member(1), member(2, { statefulSet: { deleting: true } }), member(3)] };
  expect(stepOf(scene)).toBe('nothing');
  expect(condition(scene, 'Progressing')).toBe('True Starting');
});

it('a failed step is retried after the next possible step', () => {
  const leftover = member(4, { role: 'none', answers: 'removed' });
  const members = [member(1), member(2), member(3, oldPod), leftover];
  const failed = (action: string, who: string): Scene => ({
    members,
    observed: { lastFailures: [{ action, member: who, message: 'it is forbidden' }] },
  });
  expect(stepOf({ members })).toBe('delete-claim foo-4');
  expect(stepOf(failed('delete-claim', 'foo-4'))).toBe('delete-pod foo-3');
  expect(stepOf(failed('delete-claim', 'foo-1'))).toBe('delete-claim foo-4');
  expect(stepOf({ ...failed('delete-claim', 'foo-4'), members: [...three, leftover] })).toBe('delete-claim foo-4');
});

describe('the member that the operator trusts', () => {
  it('is the leader of the highest term, if a majority follows it', () => {
    const observed = observedScene({ members: three, leader: 2 });
    const deposed = observedScene({ members: three, leader: 1 }).answers.get('foo-1');
    if (deposed?.kind !== 'member') throw new Error('foo-1 answers');
    const answers = new Map([...observed.answers, ['foo-1', { ...deposed, term: 6 }] as const]);
    expect(plan({ ...observed, answers }).status.leader).toBe('foo-2');
  });

  it('is none without a majority', () => {
    const scene: Scene = {
      members: [member(1), member(2, { answers: 'alone' }), member(3, { answers: 'silent' })],
      replicas: 1,
    };
    expect(planned(scene).status.leader).toBeUndefined();
    expect(stepOf(scene)).toBe('nothing');
    expect(condition(scene, 'Degraded')).toBe('True MembersUnreachable');
    expect(condition(scene, 'Available')).toBe('Unknown MembersUnreachable');
  });

  it('is none, and Available is Unknown, when pods are ready but cannot be queried', () => {
    const mute = three.map((one): SceneMember => ({ ...one, answers: 'silent' }));
    expect(condition({ members: mute }, 'Available')).toBe('Unknown MembersUnreachable');
  });
});

describe('maintenance', () => {
  it('moves the leader label to the pod of the leader, by the observed pod uid', () => {
    const members = [member(1, { pod: { leaderLabel: false } }), member(2, { pod: { leaderLabel: true } }), member(3)];
    expect(planned({ members }).maintenance).toEqual([
      { kind: 'label-role', member: 'foo-1', podUid: 'pod-foo-1', leader: true },
      { kind: 'label-role', member: 'foo-2', podUid: 'pod-foo-2', leader: false },
    ]);
  });

  it('changes no role label without a leader', () => {
    const members = three.map((one): SceneMember => ({ ...one, pod: { leaderLabel: true } }));
    expect(planned({ members, leader: null }).maintenance).toEqual([]);
  });

  it('labels members by id, but not those of another cluster', () => {
    const unlabelled = { pod: { memberId: null } };
    const members = [member(1, unlabelled), member(2, { ...unlabelled, role: 'none', answers: 'foreign' })];
    expect(planned({ members }).maintenance).toEqual([{ kind: 'label-member', member: 'foo-1', memberId: 100 }]);
  });

  it('restores shared objects, but not while the cluster is paused', () => {
    const observed = { sharedObjectsCurrent: false };
    expect(planned({ members: three, observed }).maintenance).toEqual([{ kind: 'apply-shared-objects' }]);
    expect(condition({ members: three, observed }, 'Progressing')).toBe('True ApplyingObjects');
    expect(planned({ members: three, observed, resource: { paused: true } }).maintenance).toEqual([]);
  });
});

describe('conditions', () => {
  const before = (status: 'True' | 'False'): ClusterStatus => ({
    clusterId: CLUSTER_ID,
    conditions: [{ type: 'Available', status, reason: 'X', message: '', lastTransitionTime: '2020-01-01T00:00:00Z' }],
  });

  it('change their transition time only when their status changes', () => {
    const time = (status: 'True' | 'False'): string | undefined =>
      planned({ members: three, status: before(status) }).status.conditions?.[0]?.lastTransitionTime;
    expect(time('True')).toBe('2020-01-01T00:00:00Z');
    expect(time('False')).toBe('2026-05-04T03:02:01Z');
  });

  it('create one event for each change', () => {
    const reasons = (status: 'True' | 'False'): string[] =>
      planned({ members: three, status: before(status) }).events.map(({ reason }) => reason);
    expect(reasons('True')).toEqual([]);
    expect(reasons('False')).toEqual(['LeaderServes']);
  });

  it('report why a member is unhealthy, and that a step has failed', () => {
    const ill: Scene = { members: [member(1), member(2, silent), member(3)] };
    expect(condition(ill, 'Degraded')).toBe('True MemberUnhealthy');
    const message = planned(ill).status.conditions?.[2]?.message;
    expect(message).toBe('1 of 3 voters are unhealthy. foo-2: its pod does not run: CrashLoopBackOff');
    const observed = { lastFailures: [{ action: 'delete-pod', member: 'foo-1', message: 'it is forbidden' }] };
    expect(condition({ members: [member(1, oldPod)], observed }, 'Degraded')).toBe('True StepFailed');
  });

  it('are the same for the same observation', () => {
    const scene: Scene = { members: [member(1), member(2, silent), member(3, old)] };
    expect(planned(scene)).toEqual(planned(scene));
  });
});

it('a stored status.founder moves to status.bootstrapMember', () => {
  const founder = { name: 'foo-1', id: '100' };
  const { status } = planned({ members: three, status: { clusterId: CLUSTER_ID, founder } });
  expect(status.bootstrapMember).toEqual(founder);
  expect(status).not.toHaveProperty('founder');
});
