// The problems, conditions and events that the plan reports for observed states.
import { describe, expect, it } from 'vitest';
import type { ObservedFailure } from '../../../../operator/plan/observed.ts';
import { hold, member, planned, three } from '../../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../../stress/simulation/operator/scene.ts';
import { CLUSTER_ID } from '../../../stress/simulation/operator/scene.ts';

/** `<status> <reason>: <message>` */
function told(scene: Scene, type: string): string {
  const found = planned(scene).status.conditions?.find((one) => one.type === type);
  return `${found?.status ?? 'none'} ${found?.reason ?? ''}: ${found?.message ?? ''}`;
}

describe('a Secret that cannot be read', () => {
  const secretError = 'Secret shop/server cannot be read: it is forbidden';
  const answers = { kind: 'unreachable', reason: secretError } as const;
  const observed = { secretError };
  const mute = member(1, { answers, pod: { state: 'running', templateHash: 'old' } });
  const unread: Scene = { members: three.map((one) => ({ ...one, answers })), observed };

  it('is reported for a running cluster, without a claim that it serves or has lost its quorum', () => {
    expect(told(unread, 'Degraded')).toBe(
      `True SecretUnreadable: the operator cannot query the members: ${secretError}`,
    );
    expect(told(unread, 'Available')).toMatch(/^Unknown MembersUnreachable: /);
    expect(planned(unread).events).toContainEqual(
      expect.objectContaining({ type: 'Warning', reason: 'SecretUnreadable' }),
    );
  });

  it('is reported for a cluster that waits for its bootstrap', () => {
    const scene: Scene = { members: [member(1, { answers, role: 'none' })], observed, status: {} };
    expect(told(scene, 'Degraded')).toMatch(/^True SecretUnreadable: /);
    expect(told(scene, 'Progressing')).toContain(`the operator cannot reach it: ${secretError}`);
  });

  hold([
    ['causes no removal or restart', { ...unread, resource: { storageBytes: 2000 }, replicas: 1 }, 'nothing'],
    ['does not restart the only member, which could not be queried', { members: [mute], observed }, 'nothing'],
    [
      'restarts the only member if it was queried and did not answer',
      { members: [{ ...mute, answers: 'silent' }] },
      'delete-pod foo-1',
    ],
    [
      'does not restart the member of a cluster before its bootstrap',
      { members: [mute], observed, status: {} },
      'nothing',
    ],
    [
      'applies a new template, for example with another Secret, to a pod that does not run',
      { members: [{ ...mute, pod: { state: 'starting', templateHash: 'old' } }], observed },
      'delete-pod foo-1',
    ],
    [
      'prevents the bootstrap',
      {
        members: [member(1, { answers })],
        observed,
        status: { clusterId: CLUSTER_ID, bootstrapMember: { name: 'foo-1', id: '100' } },
      },
      'nothing',
    ],
  ]);
});

describe('the last failures', () => {
  const failure = (action: string, message: string, member: string | null = null): ObservedFailure => {
    return { action, member, message };
  };
  const shared = failure('apply-shared-objects', 'Service foo-rw is there already');

  it('are reported for shared objects, with a warning, until the objects are applied', () => {
    const observed = { sharedObjectsCurrent: false, lastFailures: [shared] };
    const scene: Scene = { members: three, observed };
    expect(told(scene, 'Degraded')).toBe(
      'True ObjectsNotApplied: cannot apply all shared objects: Service foo-rw is there already',
    );
    expect(planned(scene).events.map(({ type, reason }) => `${type} ${reason}`)).toContain('Warning ObjectsNotApplied');
    for (const current of [
      { ...scene, observed: { ...observed, sharedObjectsCurrent: true } },
      { ...scene, resource: { paused: true } },
    ]) {
      expect(told(current, 'Degraded')).toMatch(/^False /);
    }
  });

  it('are reported once for each failed action', () => {
    const labels = failure('label-member', 'may not');
    const lastFailures = [shared, labels, labels, failure('delete-pod', 'cannot')];
    const observed = { sharedObjectsCurrent: false, lastFailures };
    const old = member(1, { pod: { memberId: null, templateHash: 'old' } });
    const message = told({ members: [old], observed }, 'Degraded');
    expect(message).toContain('True StepFailed: restarting foo-1 with template current: cannot | cannot apply all');
    expect(message).toContain('Service foo-rw is there already; cannot label members: may not');
    expect(message.match(/may not/g)).toHaveLength(1);
  });
});

describe('a pod that is not created', () => {
  const podError = 'its StatefulSet cannot create a pod: exceeded quota';
  const absent = { pod: null, answers: 'silent' } as const;
  const refused = { ...absent, statefulSet: { podError } };

  it('is reported for a cluster that waits for its bootstrap, and for a member to be added', () => {
    const founding: Scene = { members: [member(1, { ...refused, role: 'none' })], status: {} };
    expect(told(founding, 'Degraded')).toBe(`True PodsNotRunning: foo-1: ${podError}`);
    expect(told(founding, 'Progressing')).toContain(podError);
    const adding: Scene = { members: [member(1), member(2, { ...refused, role: 'none' })], replicas: 3 };
    expect(told(adding, 'Degraded')).toBe(`True PodsNotRunning: foo-2: ${podError}`);
  });

  it('is reported once for a voter, with the reason', () => {
    const scene: Scene = { members: [member(1), member(2, refused), member(3)] };
    expect(told(scene, 'Degraded')).toBe(`True MemberUnhealthy: 1 of 3 voters are unhealthy. foo-2: ${podError}`);
  });

  it('is no problem while it is being created', () => {
    const founding: Scene = { members: [member(1, { ...absent, role: 'none' })], status: {} };
    expect(told(founding, 'Degraded')).toMatch(/^False /);
    expect(told(founding, 'Progressing')).toContain('it has no pod');
  });
});

describe('a cluster without problems', () => {
  const status = { clusterId: CLUSTER_ID, bootstrapMember: { name: 'foo-1', id: '100' } };

  it('does not claim healthy members before it has members', () => {
    const young: readonly Scene[] = [
      { members: [], status: {} },
      { members: [member(1, { role: 'none' })], status: {} },
      { members: [member(1, { role: 'none' })], status },
      { members: [member(1)], leader: null, status },
    ];
    for (const scene of young)
      expect(told(scene, 'Degraded')).toMatch(/^False NotBootstrapped: the cluster is not bootstrapped yet/);
  });

  it('has healthy members once it has a leader', () => {
    expect(told({ members: three, status }, 'Degraded')).toBe('False Healthy: every member is healthy');
  });
});

describe('full disks', () => {
  const withFull = (...full: number[]): Scene => ({
    members: three.map((one) => ({ ...one, isFull: full.includes(one.number) })),
  });

  it('are a problem, also when a majority has room and the cluster accepts events', () => {
    expect(told(withFull(2), 'Degraded')).toMatch(
      /^True DiskFull: disks are full: foo-2 has 9 MiB free, and needs 1\d/,
    );
    expect(told(withFull(2), 'Available')).toMatch(/^True LeaderServes: /);
    expect(told(withFull(), 'Degraded')).toMatch(/^False Healthy: /);
  });

  it('make the cluster unavailable for events when no majority has room', () => {
    expect(told(withFull(2, 3), 'Available')).toMatch(/^False DiskFull: only 1 of 3 voters have free disk space/);
  });
});
