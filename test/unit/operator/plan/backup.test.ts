// The plan with `spec.bootstrap.fromBackup`, and the status with `spec.backup`.
import { describe, expect, it } from 'vitest';
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import { BEHIND_MILLIS } from '../../../../operator/plan/archiving.ts';
import { planCql } from '../../../../operator/plan/cql/cql-plan.ts';
import type { Observed, ObservedArchive } from '../../../../operator/plan/observed.ts';
import { SETTLED_REQUEUE_MILLIS } from '../../../../operator/plan/action.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { member, planned, silent, stepOf } from '../../../stress/simulation/operator/plan-rows.ts';
import { CLUSTER_ID, observedScene } from '../../../stress/simulation/operator/scene.ts';
import type { Scene, SceneMember } from '../../../stress/simulation/operator/scene.ts';

const conditionOf = ({ conditions }: ClusterStatus, wanted: string) => conditions?.find(({ type }) => type === wanted);

describe('a restore', () => {
  const scene = (status: ClusterStatus, members: Scene['members'] = [], leader: number | null = null): Scene => ({
    members,
    leader,
    replicas: 3,
    status,
    resource: { bootstrap: { fromBackup: { target: 's3://b' } }, whenDeleted: 'Delete' },
  });
  const restoring = { forkMember: 'foo-1' };

  it('is recorded, carried out by the first member, and adopted', () => {
    expect(planned(scene({}))).toMatchObject({ step: null, status: restoring });
    expect(stepOf(scene(restoring))).toBe('apply-stateful-set foo-1');
    expect(planned(scene(restoring, [member(1)], 1)).status.clusterId).toBe(CLUSTER_ID);
  });

  it('that fails is reported with its cause', () => {
    const pod = { state: 'failing', error: 'the archive ends before it' } as const;
    const { status } = planned(scene(restoring, [member(1, { ...silent, role: 'none', pod })]));
    expect(conditionOf(status, 'Degraded')?.reason).toBe('RestoreFailed');
    expect(conditionOf(status, 'Degraded')?.message).toContain(pod.error);
    expect(status.clusterId).toBeUndefined();
  });

  describe('that is corrected', () => {
    const begun = { ...restoring, bootstrap: { fromBackup: { target: 's3://wrong' } } };
    const failed = { state: 'failing', error: 'no archive', restoreFailed: true } as const;
    const first = (parts: Partial<SceneMember>): SceneMember[] => [member(1, { ...silent, role: 'none', ...parts })];

    it('must have failed', () => {
      expect(planned(scene(restoring, first({ pod: failed }))).status.restoreFailed).toBe(true);
      expect(planned(scene(restoring, first({ pod: { state: 'starting' } }))).status.restoreFailed).toBeUndefined();
    });

    it('begins again when its volume and its pod are gone', () => {
      const claim = { deleting: true };
      expect(stepOf(scene(begun, first({ pod: failed })))).toBe('delete-claim foo-1');
      expect(stepOf(scene(begun, first({ pod: failed, claim })))).toBe('delete-stateful-set foo-1');
      const going = first({ statefulSet: null, pod: null, claim });
      expect(planned(scene(begun, going))).toMatchObject({ step: null, status: begun });
      const { status } = planned(scene(begun));
      expect(status.bootstrap).toEqual({ fromBackup: { target: 's3://b' } });
      expect(stepOf(scene(status))).toBe('apply-stateful-set foo-1');
    });

    it.each<Partial<SceneMember>>([
      { pod: null },
      { pod: { state: 'starting' } },
      { pod: { state: 'failing' } },
      { pod: { deleting: true } },
      { pod: { state: 'running' }, claim: { deleting: true } },
    ])('leaves a volume alone that may have a store: %j', (parts) => {
      const members = first({ ...parts, statefulSet: { templateHash: 'old' } });
      expect(planned(scene(begun, members))).toMatchObject({ step: null, status: begun });
    });

    it('too late keeps the store, and says so', () => {
      const { status } = planned(scene(begun, [member(1)], 1));
      expect(status).toMatchObject({ clusterId: CLUSTER_ID, bootstrap: begun.bootstrap });
      expect(conditionOf(planned(scene(status, [member(1)], 1)).status, 'Ready')?.reason).toBe('BootstrapRefused');
    });
  });

  it.each([1, null])('is taken out of the StatefulSet before anything else (leader: %s)', (leader) => {
    const first = member(1, { statefulSet: { forks: true, templateHash: 'old' }, pod: { templateHash: 'old' } });
    expect(stepOf(scene({ clusterId: CLUSTER_ID }, [first], leader))).toBe('apply-stateful-set foo-1');
  });
});

describe('the status of a cluster that archives', () => {
  // Scenes are observed at 03:02:01.
  const window = { lineage: 'a', restorableFrom: '2026-05-01T00:00:00.000Z', restorableTo: '2026-05-04T03:02:00.000Z' };
  const healthy: ObservedArchive = { target: 's3://b/p', error: null, oldestUnarchivedMillis: 0, window, lost: [] };
  const observe = (change: Partial<ObservedArchive> | null, before: ClusterStatus = {}): Observed => {
    const status = { clusterId: CLUSTER_ID, ...before };
    const observed = observedScene({ members: [member(1)], status, resource: { archives: true } });
    const archive = change === null ? {} : { archive: { ...healthy, ...change } };
    return {
      ...observed,
      answers: new Map([...observed.answers].map(([name, one]) => [name, { ...one, ...archive }])),
    };
  };

  it.each<[Partial<ObservedArchive> | null, string, string, RegExp]>([
    [{ oldestUnarchivedMillis: BEHIND_MILLIS }, 'True', 'ArchiveCurrent', /s3:\/\/b\/p/],
    [{ oldestUnarchivedMillis: BEHIND_MILLIS + 1, catchingUp: '5 %' }, 'False', 'ArchiveBehind', /catching up \(5 %/],
    [{ oldestUnarchivedMillis: BEHIND_MILLIS + 1 }, 'False', 'ArchiveBehind', /more than a minute behind/],
    [{ error: 'access denied' }, 'False', 'ArchivingFails', /access denied/],
    [{ lost: ['1 to 2'] }, 'True', 'ArchiveCurrent', /Not restorable: 1 to 2/],
    [{ window: null, oldestUnarchivedMillis: 1 }, 'False', 'NotStarted', /no restorable point in time/],
    [null, 'False', 'NotStarted', /not restarted/],
  ])('with %j has Archiving=%s (%s)', (change, status, reason, message) => {
    const condition = conditionOf(plan(observe(change)).status, 'Archiving');
    expect(condition).toMatchObject({ status, reason });
    expect(condition?.message).toMatch(message);
  });

  it('follows the end of the window once a minute, and its start at once', () => {
    const after = (change: object) => plan(observe({}, { backup: { ...window, ...change } })).status.backup;
    const recent = { restorableTo: '2026-05-04T03:01:01.001Z' };
    expect(after(recent)).toMatchObject(recent);
    expect(after({ restorableTo: '2026-05-04T03:01:01.000Z' })).toEqual(window);
    expect(after({ restorableTo: '2026-07-04T00:00:00.000Z' })).toEqual(window);
    expect(after({ ...recent, restorableFrom: '2026-04-01T00:00:00.000Z' })).toEqual(window);
  });

  it('keeps the window without a leader, and drops it with spec.backup', () => {
    const status = { clusterId: CLUSTER_ID, backup: window };
    const down = planned({ members: [member(1, silent)], leader: null, status, resource: { archives: true } }).status;
    expect(down.backup).toEqual(window);
    expect(conditionOf(down, 'Archiving')).toMatchObject({ status: 'False', reason: 'NoLeader' });
    const off = planned({ members: [member(1)], status }).status;
    expect([off.backup, conditionOf(off, 'Archiving')]).toEqual([undefined, undefined]);
  });

  it('is the same over a database, which counts as settled', () => {
    const observed = observe({});
    const answer = defined(observed.answers.get('foo-1'), 'an answer');
    const servers = [{ name: 'foo-a', deleting: false, state: 'ready', error: null, current: true, answer } as const];
    const { status, requeueAfterMillis } = planCql({ ...observed, servers, rolledOut: true, rolloutError: null });
    expect([status.backup, conditionOf(status, 'Archiving')?.status]).toEqual([window, 'True']);
    expect(requeueAfterMillis).toBe(SETTLED_REQUEUE_MILLIS);
  });
});
