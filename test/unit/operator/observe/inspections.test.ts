// What the pod of an inspector says about its volume.
import { expect, it } from 'vitest';
import { observeInspections, UNSCHEDULABLE_MILLIS } from '../../../../operator/observe/inspections.ts';
import type { ContainerStatus, Pod } from '../../../../operator/observe/kinds.ts';
import { CLUSTER_NAME_MAX } from '../../../../operator/api/custom-resource-definition.ts';
import { inspector } from '../../../../operator/resources/inspector.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';

const cluster = clusterWith({ security: { mode: 'Required' } });
const built = inspector(cluster, 'copy');
const set = { ...built, metadata: { ...built.metadata, uid: 'set' } };

function observe(pod: Pod, millis = 0, of = cluster) {
  const ownerReferences = [{ apiVersion: '', kind: '', name: '', uid: 'set', controller: true }];
  const pods = [{ ...pod, metadata: { ownerReferences, creationTimestamp: new Date(0).toISOString() } }];
  const context = { now: new Date(millis).toISOString(), podErrors: new Map() };
  return observeInspections(of, { cluster: of, statefulSets: [set], pods, claims: [], shared: [] }, context)[0];
}

const withContainer = (status: ContainerStatus): Pod => ({
  spec: { nodeName: 'node' },
  status: { containerStatuses: [{ name: 'graveyar', ...status }] },
});

it.each([
  [0, '{"clusterId":null}', 'empty'],
  [0, '', 'failed'],
  [0, '{"clusterId":"c"}', 'failed'],
  [2, 'unknown option', 'failed'],
  [3, 'it is locked', 'failed'],
])('exit code %i with %j is %s, also while the container runs again', (exitCode, message, kind) => {
  const terminated = { exitCode, message };
  expect(observe(withContainer({ state: { terminated } }))?.content.kind).toBe(kind);
  expect(observe(withContainer({ state: { running: {} }, lastState: { terminated } }))?.content.kind).toBe(kind);
});

it('a pod without a node gets its time', () => {
  const pod = { status: { conditions: [{ type: 'PodScheduled', reason: 'Unschedulable' }] } };
  expect(observe(pod, UNSCHEDULABLE_MILLIS - 1)?.content).toMatchObject({
    error: 'Unschedulable',
    unschedulable: false,
  });
  expect(observe(pod, UNSCHEDULABLE_MILLIS)?.content).toMatchObject({ unschedulable: true });
});

it('an inspector is outdated by another image', () => {
  expect(observe({})).toMatchObject({ claim: 'copy', current: true });
  expect(observe({}, 0, clusterWith({ image: { reference: 'other' } }))?.current).toBe(false);
});

it('an inspector mounts no Secret, and its name leaves space for a revision', () => {
  expect(built.spec?.template.spec?.volumes?.map(({ name }) => name)).toEqual(['tmp', 'inspected']);
  expect(inspector(clusterWith({}, 'x'.repeat(CLUSTER_NAME_MAX)), 'copy').metadata.name).toHaveLength(52);
});
