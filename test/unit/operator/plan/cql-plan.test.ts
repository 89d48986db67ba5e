// The plan and the status of a cluster over a CQL database, from its Kubernetes objects.
import { expect, it } from 'vitest';
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import type { Pod } from '../../../../operator/observe/kinds.ts';
import { observeCluster } from '../../../../operator/observe/observe-cluster.ts';
import { observeCql } from '../../../../operator/observe/observe-cql.ts';
import type { ObservedCql } from '../../../../operator/plan/cql/cql-observed.ts';
import { planCql } from '../../../../operator/plan/cql/cql-plan.ts';
import type { Answer } from '../../../../operator/plan/observed.ts';
import { cqlTemplateHash } from '../../../../operator/resources/cql-deployment.ts';
import { CONTAINER, TEMPLATE_HASH_ANNOTATION } from '../../../../operator/resources/names.ts';
import { sharedObjects } from '../../../../operator/resources/shared-objects.ts';
import { clusterWith, MINIMAL_CQL } from '../../../support/operator/cluster-specs.ts';

const cql = { ...MINIMAL_CQL, consistency: 'Quorum' } as const;
const cluster = clusterWith({ replicas: 2, storage: { cql }, security: { mode: 'Preferred' } });
const OLD: Pod = { metadata: { annotations: {} } };
const UNREADY: Pod = { status: { conditions: [] } };
const CRASH = {
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: { terminated: { message: '{}\nno tables\n' } },
};
const CRASHING: Pod = { status: { containerStatuses: [{ name: CONTAINER, ...CRASH }] } };

/** `changes`: how each pod differs from a ready one. Each claims to lead, in a later epoch. */
function observe(changes: readonly Pod[], status: ClusterStatus = {}, rollout: object = {}): ObservedCql {
  const annotations = { [TEMPLATE_HASH_ANNOTATION]: cqlTemplateHash(cluster, cql) };
  const ready = {
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses: [{ name: CONTAINER, state: { running: {} } }],
  };
  const pods = changes.map((pod, at) => ({
    metadata: { name: `pod-${at}`, annotations, ...pod.metadata },
    spec: { nodeName: 'node' },
    status: { ...ready, ...pod.status },
  }));
  const log = { lastIndex: 0, commitIndex: 0, appliedIndex: 0, changing: false, quarantine: null, members: [] };
  const answer = (at: number): Answer => ({
    kind: 'member',
    clusterId: 'c',
    memberId: at,
    role: 'leader',
    term: at,
    leaderId: at,
    ...log,
  });
  const shared = sharedObjects(cluster).map((object) => ({
    ...object,
    metadata: { ...object.metadata, generation: 1 },
    status: { observedGeneration: 1, ...rollout },
  }));
  const objects = { cluster, pods, shared, statefulSets: [], claims: [] };
  const common = observeCluster({ ...cluster, status }, objects, {
    ...{ now: '2026-01-01T00:00:00Z', freshClusterId: '', secretError: null, secrets: null },
    ...{ podErrors: new Map(), unlabelled: [], strayClaims: [], lastFailures: [] },
    answers: new Map(pods.map(({ metadata }, at) => [metadata.name, answer(at)])),
  });
  return observeCql(cluster, cql, objects, { ...common, lacksSecrets: false });
}

const QUOTA = { conditions: [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }] };

it.each<[string, ObservedCql, string]>([
  ['no pods', observe([]), 'NoServerReady Starting Healthy'],
  [
    'ready pods, and an evicted one',
    observe([{}, {}, { status: { phase: 'Failed' } }]),
    'LeaderServes Settled Healthy',
  ],
  ['a starting pod', observe([{}, UNREADY]), 'LeaderServes ScalingUp Healthy'],
  ['a pod too many', observe([{}, {}, {}]), 'LeaderServes ScalingDown Healthy'],
  ['an outdated pod', observe([{}, OLD]), 'LeaderServes RollingUpdate Healthy'],
  ['a restart', observe([{}, {}], {}, { replicas: 2 }), 'LeaderServes RollingUpdate Healthy'],
  ['a crashing pod', observe([OLD, OLD, CRASHING]), 'LeaderServes RollingUpdate PodsNotRunning'],
  ['an exceeded quota', observe([{}], {}, QUOTA), 'LeaderServes ScalingUp RolloutStuck'],
  ['a lost database', observe([UNREADY, UNREADY], { clusterId: 'c' }), 'NoServerReady Starting NoServerReady'],
  ['another database', observe([{}, {}], { clusterId: 'd' }), 'LeaderServes Settled ConflictingData'],
])('reports %s', (_, observed, reasons) => {
  const { status, maintenance } = planCql(observed);
  expect(
    status.conditions
      ?.slice(0, 3)
      .map(({ reason }) => reason)
      .join(' '),
  ).toBe(reasons);
  expect(maintenance).toEqual([]);
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  expect(ready?.status).toBe(reasons === 'LeaderServes Settled Healthy' ? 'True' : 'False');
});

it.each([
  ['the current template', CRASHING, 'True'],
  ['an earlier template', { ...CRASHING, ...OLD }, 'Unknown'],
])('judges a pod of %s that has crashed for a minute', (_, pod, stalled) => {
  const { status } = planCql({ ...observe([OLD, pod]), now: '2025-12-31T23:59:00Z' });
  const { conditions } = planCql(observe([OLD, pod], status)).status;
  expect(conditions?.find(({ type }) => type === 'Stalled')?.status).toBe(stalled);
});

it('names the newest leader, and says why a server ended', () => {
  const { status } = planCql(observe([CRASHING, {}]));
  expect(status).toMatchObject({
    clusterId: 'c',
    leader: 'pod-1',
    replicas: 2,
    readyReplicas: 1,
    security: 'Preferred',
  });
  expect(status.conditions?.[2]?.message).toMatch(/^pod-0: .*no tables$/);
});

it('takes neither the cluster id nor the security mode from outdated pods', () => {
  expect(planCql(observe([OLD])).status.clusterId).toBeUndefined();
  expect(planCql(observe([{}, OLD])).status.security).toBeUndefined();
});

it('lists no more servers than the status may have', () => {
  expect(planCql(observe(Array<Pod>(17).fill({}))).status.members).toHaveLength(16);
});

it('applies the Deployment after its Secrets, and nothing while paused or deleted', () => {
  const fresh = { ...observe([]), sharedObjectsCurrent: false };
  expect(planCql(fresh).maintenance).toEqual([{ kind: 'apply-shared-objects' }]);
  expect(planCql({ ...fresh, lacksSecrets: true, secretTasks: ['create-token'] }).maintenance).toEqual([
    { kind: 'write-secrets' },
  ]);
  for (const held of [{ paused: true }, { deleting: true }]) {
    expect(planCql({ ...fresh, resource: { ...fresh.resource, ...held } }).maintenance).toEqual([]);
  }
});

it('hibernates with a Deployment of no pods, and is Ready once they are gone', () => {
  const objects = sharedObjects({ ...cluster, spec: { ...cluster.spec, hibernate: true } });
  expect(objects.find(({ kind }) => kind === 'Deployment')).toHaveProperty('spec.replicas', 0);
  const trueTypes = (observed: ObservedCql): string[] => {
    const { conditions = [] } = planCql({ ...observed, resource: { ...observed.resource, hibernate: true } }).status;
    return conditions.filter(({ status }) => status === 'True').map(({ type }) => type);
  };
  expect(trueTypes(observe([CRASHING]))).toEqual(['Progressing', 'Reconciling']);
  expect(trueTypes(observe([]))).toEqual(['Ready']);
});
