// What others do to pods and claims: injected containers, default limits, and expansions.
import { expect, it } from 'vitest';
import { EXPANSION_MILLIS, observeClaim, REQUEST_ANNOTATION } from '../../../../operator/observe/observe-claim.ts';
import { observeCluster } from '../../../../operator/observe/observe-cluster.ts';
import { podStateOf } from '../../../../operator/observe/pod-state.ts';
import { CONTAINER, LABEL } from '../../../../operator/resources/names.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { NO_ANSWERS } from '../../../support/operator/no-answers.ts';

const at = (millis: number): string => new Date(millis).toISOString();

it('names a failing init container until the server runs, and then the cause of unreadiness', () => {
  const conditions = [{ type: 'Ready', status: 'False', message: 'unready: [mesh]', lastTransitionTime: at(0) }];
  const initContainerStatuses = [{ name: 'mesh', state: { terminated: { exitCode: 6, reason: 'Error' } } }];
  const stateWith = (state: object) => {
    const status = { conditions, initContainerStatuses, containerStatuses: [{ name: CONTAINER, state }] };
    return podStateOf({ spec: { nodeName: 'a' }, status }, { now: at(5000), podErrors: new Map() });
  };
  expect(stateWith({ waiting: {} })).toMatchObject({
    state: 'failing',
    error: 'init container mesh: Error (exit code 6)',
  });
  expect(stateWith({ running: {} })).toMatchObject({
    state: 'running',
    unreadyCause: 'unready: [mesh]',
    readinessMillis: 5000,
  });
});

it('knows who has asked for an expansion, and whether that very request is late or has failed', () => {
  const seen = (storage: string, millis: number, more = {}) => {
    const metadata = { annotations: { [REQUEST_ANNOTATION]: `2000 ${at(0)} spec` } };
    const status = { phase: 'Bound', capacity: { storage: '1000' }, ...more };
    const claim = { metadata, spec: { resources: { requests: { storage } } }, status };
    const cluster = clusterWith();
    const { isOwnRequest, expansion } = observeClaim(cluster, claim, {}, at(millis));
    return [isOwnRequest, expansion];
  };
  expect(seen('2k', EXPANSION_MILLIS - 1)).toEqual([true, undefined]);
  expect(seen('2k', EXPANSION_MILLIS)).toEqual([true, 'overdue']);
  expect(seen('2k', -EXPANSION_MILLIS)).toEqual([true, 'overdue']);
  const failed = {
    allocatedResources: { storage: '3k' },
    allocatedResourceStatuses: { storage: 'ControllerResizeInfeasible' },
  };
  expect(seen('3k', 0, failed)).toEqual([false, 'failed']);
  expect(seen('2500', 0, failed)).toEqual([false, undefined]);
});

it.each([
  [{ memory: '255Mi' }, '1Gi', '255Mi'],
  [{ memory: '256Mi' }, '200Mi', undefined],
  [{}, '200Mi', '200Mi'],
])('finds a low memory limit in the spec, or else in the pod: %j and %s', (limits, memory, expected) => {
  const cluster = clusterWith({ resources: { limits } });
  const metadata = { name: 'orders-1-0', labels: { [LABEL.member]: 'orders-1' } };
  const pods = [{ metadata, spec: { containers: [{ name: CONTAINER, resources: { limits: { memory } } }] } }];
  const { resource } = observeCluster(cluster, { cluster, statefulSets: [], pods, claims: [], shared: [] }, NO_ANSWERS);
  expect(resource.lowMemoryLimit).toBe(expected);
});
