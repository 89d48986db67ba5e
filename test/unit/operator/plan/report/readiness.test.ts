// Ready, Reconciling and Stalled over time.
import { expect, it } from 'vitest';
import { PERSISTENT_PROBLEM_MILLIS, TRANSIENT_PROBLEM_MILLIS } from '../../../../../operator/plan/report/readiness.ts';
import { member, planned, silent, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../../../stress/simulation/operator/scene.ts';

const START = Date.parse('2026-05-04T03:00:00Z');

/**
 * Plans each scene at its time, with the last conditions. Returns the one of the three that holds.
 */
function summaries(...looks: readonly (readonly [millis: number, scene: Scene])[]): string[] {
  let conditions: NonNullable<Scene['status']>['conditions'] = [];
  return looks.map(([millis, scene]) => {
    const status = { ...(scene.status ?? planned(scene).status), conditions: conditions ?? [] };
    ({ conditions } = planned({
      ...scene,
      status,
      observed: { ...scene.observed, now: new Date(START + millis).toISOString() },
    }).status);
    const holding = conditions?.filter(
      (one) => /^(Ready|Reconciling|Stalled)$/.test(one.type) && one.status === 'True',
    );
    return holding?.map(({ type, reason }) => `${type} ${reason}`).join() ?? '';
  });
}

const first = (pod: object): Scene => ({ members: [member(1, { ...silent, role: 'none', pod })], status: {} });
const noImage = first({ state: 'failing', error: 'ErrImagePull' });
const brokenUpdate: Scene = { members: [member(1), member(2), member(3, silent)] };
const outdated: Scene = { members: three.map((one) => ({ ...one, pod: { templateHash: 'old' } })) };

/** The last of five voters has lost its volume, and its successor receives a snapshot. */
const replacing = (answer: object, fourth = member(4)): Scene => ({
  members: [
    ...three,
    fourth,
    member(5, { answers: 'waiting' }),
    member(5, { id: 501, role: 'learner', answers: { kind: 'waiting', memberId: 501, snapshot: '40 %', ...answer } }),
  ],
});

it('a replacement shows the progress of its snapshot', () => {
  const progressing = planned(replacing({})).status.conditions?.find(({ type }) => type === 'Progressing');
  expect(progressing?.message).toContain('it is receiving a snapshot (40 %)');
});

it.each<[string, Scene, string]>([
  ['a settled cluster', { members: three }, 'Ready Settled'],
  ['a new cluster', { members: [], replicas: 3, status: {} }, 'Reconciling Bootstrapping'],
  ['a cluster that serves with too few members', { members: [member(1)], replicas: 3 }, 'Reconciling ScalingUp'],
  ['a cluster that serves with an earlier template', outdated, 'Reconciling RollingUpdate'],
  ['a snapshot that advances', replacing({}), 'Reconciling MemberUnhealthy'],
  ['a voter that waits for its turn', replacing({}, member(4, { answers: 'waiting' })), 'Reconciling MemberUnhealthy'],
  ['a paused cluster with nothing to do', { members: three, resource: { paused: true } }, 'Ready Settled'],
  ['a paused cluster with a problem', { ...brokenUpdate, resource: { paused: true } }, ''],
])('%s never stalls', (_, scene, summary) => {
  expect(summaries([0, scene], [TRANSIENT_PROBLEM_MILLIS, scene])).toEqual([summary, summary]);
});

it.each<[string, Scene, string, number]>([
  ['a snapshot that stands still', replacing({ stuck: 'behind' }), 'MemberUnhealthy', TRANSIENT_PROBLEM_MILLIS],
  ['a broken voter beside a snapshot', replacing({}, member(4, silent)), 'MemberUnhealthy', PERSISTENT_PROBLEM_MILLIS],
  ['a missing image', noImage, 'PodsNotRunning', PERSISTENT_PROBLEM_MILLIS],
  ['an update that breaks a member', brokenUpdate, 'MemberUnhealthy', PERSISTENT_PROBLEM_MILLIS],
  ['an update that breaks the only member', { members: [member(1, silent)] }, 'QuorumLost', PERSISTENT_PROBLEM_MILLIS],
  [
    'a pod that waits for a node',
    first({ state: 'unscheduled', error: 'Unschedulable' }),
    'PodsNotRunning',
    TRANSIENT_PROBLEM_MILLIS,
  ],
])('%s stalls at its deadline', (_, scene, reason, deadline) => {
  expect(summaries([0, scene], [deadline - 1, scene], [deadline, scene], [deadline + 1, scene])).toEqual([
    `Reconciling ${reason}`,
    `Reconciling ${reason}`,
    `Stalled ${reason}`,
    `Stalled ${reason}`,
  ]);
});

it.each<[string, Scene, Scene]>([
  ['a new spec', { ...noImage, resource: { generation: 4 } }, { ...noImage, resource: { generation: 4 } }],
  ['a step', first({ ...silent.pod, templateHash: 'old' }), noImage],
])('%s gets the whole deadline again', (_, change, after) => {
  const at = PERSISTENT_PROBLEM_MILLIS;
  const seen = summaries([0, noImage], [at, noImage], [at, change], [at, after], [2 * at - 1, after], [2 * at, after]);
  expect(seen.map((one) => one.split(' ')[0]).join()).toBe(
    'Reconciling,Stalled,Reconciling,Reconciling,Reconciling,Stalled',
  );
});

it('a step that keeps failing is no progress', () => {
  const scene = { ...outdated, observed: { lastFailures: [{ action: 'delete-pod', member: 'foo-3', message: 'no' }] } };
  expect(summaries([0, scene], [TRANSIENT_PROBLEM_MILLIS, scene])).toEqual([
    'Reconciling StepFailed',
    'Stalled StepFailed',
  ]);
});
