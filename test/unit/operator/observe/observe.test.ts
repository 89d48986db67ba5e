// Reading objects of the API server and responses of members, and their messages for people.
import { describe, expect, it } from 'vitest';
import { errorFromAnswer } from '../../../../operator/kubernetes/api-error.ts';
import type { KubernetesObject, ObjectMeta } from '../../../../operator/kubernetes/object.ts';
import { EventRecorder } from '../../../../operator/kubernetes/event-recorder.ts';
import type { Claim, ContainerStatus, Pod } from '../../../../operator/observe/kinds.ts';
import { observeCluster } from '../../../../operator/observe/observe-cluster.ts';
import { podStateOf, RESUMED_MILLIS } from '../../../../operator/observe/pod-state.ts';
import { bytesOf } from '../../../../operator/observe/quantity.ts';
import { resizeErrorOf } from '../../../../operator/observe/observe-claim.ts';
import { sharedObjects } from '../../../../operator/resources/shared-objects.ts';
import { CommandProgress } from '../../../../src/cli/progress.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { NO_ANSWERS } from '../../../support/operator/no-answers.ts';
import { objectOf, ScriptedApi } from '../../../support/operator/scripted-api.ts';

describe('a quantity', () => {
  it.each([
    ['1Gi', 1024 ** 3],
    ['1.5Gi', 1.5 * 1024 ** 3],
    ['500M', 500e6],
    ['1e9', 1e9],
    ['2E', 2e18],
    ['1500m', 2],
    ['4096', 4096],
    ['.5Ki', 512],
  ])('of %s is %d bytes', (text, bytes) => {
    expect(bytesOf(text)).toBe(bytes);
  });

  it('is 0 if it is invalid', () => {
    expect(['', 'x', '-1Gi', '1gi', '1 Gi', undefined].map((text) => bytesOf(text))).toEqual([0, 0, 0, 0, 0, 0]);
  });
});

describe('a pod', () => {
  const podWith = (container: ContainerStatus | null, status: Pod['status'] = {}, nodeName = 'n'): Pod => ({
    spec: { nodeName },
    status: { ...status, containerStatuses: container === null ? [] : [{ name: 'graveyar', ...container }] },
  });
  const ready = [{ type: 'Ready', status: 'True' }];

  it.each([
    ['unscheduled', podWith(null, {}, '')],
    ['starting', podWith(null)],
    ['starting', podWith({ state: { waiting: { reason: 'ContainerCreating' } } })],
    ['running', podWith({ state: { running: {} } })],
    ['running', podWith({ state: { running: {} } }, { conditions: [{ type: 'Ready', status: 'False' }] })],
    ['ready', podWith({ state: { running: {} } }, { conditions: ready })],
    ['failing', podWith({ state: { waiting: { reason: 'ImagePullBackOff', message: 'no such image' } } })],
    ['failing', podWith({ state: { waiting: { reason: 'CrashLoopBackOff' } } })],
    ['failing', podWith({ state: { terminated: { exitCode: 1, reason: 'Error' } } }, { conditions: ready })],
    ['failing', podWith({ state: { running: {} } }, { phase: 'Failed', reason: 'Evicted', conditions: ready })],
  ] as const)('is %s', (state, pod) => {
    expect(podStateOf(pod).state).toBe(state);
  });

  it.each([
    [RESUMED_MILLIS - 1, 'failing'],
    [RESUMED_MILLIS, 'starting'],
  ])('whose restore has run again for %i ms is %s, and can be corrected', (millis, state) => {
    const running = { startedAt: new Date(0).toISOString() };
    const restore = { name: 'restore', state: { running }, lastState: { terminated: { exitCode: 137 } } };
    const context = { now: new Date(millis).toISOString(), podErrors: new Map() };
    const pod = podWith(null, { initContainerStatuses: [restore] });
    expect(podStateOf(pod, context)).toMatchObject({ state, restoreFailed: true });
  });

  it('remembers why its last server ended', () => {
    const lastState = { terminated: { exitCode: 137, reason: 'OOMKilled', message: 'a log line' } };
    expect(podStateOf(podWith({ state: { running: {} }, lastState })).lastTermination).toMatch(
      /^OOMKilled.*spec\.resources$/,
    );
    expect(podStateOf(podWith({ state: lastState })).refusesVolume).toBeUndefined();
    expect(podStateOf(podWith({ state: { terminated: { exitCode: 11 } } })).refusesVolume).toBe(true);
  });

  it('on a silent node keeps the last report of its server', () => {
    expect(podStateOf(podWith({ state: { running: {} }, ready: true }))).toMatchObject({
      state: 'running',
      serverReady: true,
    });
  });

  it('hangs 30 seconds after its grace period', () => {
    const hungAt = (second: number, finalizers: string[] = []): string | undefined => {
      const metadata = { name: 'foo-1-0', namespace: 'shop', deletionTimestamp: '2026-05-04T03:02:00Z', finalizers };
      return podStateOf({ ...podWith(null), metadata }, { now: `2026-05-04T03:02:${second}Z`, podErrors: new Map() })
        .stuckTerminating;
    };
    expect(hungAt(29)).toBeUndefined();
    expect(hungAt(30)).toContain('kubectl delete pod foo-1-0 --namespace shop --force');
    expect(hungAt(30, ['example.com/keep'])).toMatch(/finalizers: example\.com\/keep$/);
  });

  it('reports why it does not run', () => {
    const unschedulable = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: '0/3 nodes' };
    expect(podStateOf(podWith(null, { conditions: [unschedulable] }, '')).error).toBe('Unschedulable: 0/3 nodes');
    const image = podWith({ state: { waiting: { reason: 'ErrImagePull', message: 'not found' } } });
    expect(podStateOf(image).error).toBe('ErrImagePull: not found');
    const ended = podWith({ state: { terminated: { exitCode: 70, reason: 'Error', message: 'disk full' } } });
    expect(podStateOf(ended).error).toBe('Error (exit code 70): disk full');
  });

  it.each([
    [137, '{"level":"error","message":"a call has failed"}', ': it was stopped from outside'],
    [143, 'Warning: something is deprecated', ': it was stopped from outside'],
    [255, '9 events restored  1/s', ': it was stopped from outside'],
    [139, '{"level":"info"}', ''],
    [134, '{"level":"info"}\nFATAL ERROR: heap limit', ': FATAL ERROR: heap limit'],
    [128, 'no such program', ': no such program'],
  ])('quotes only a cause after the exit code %i', (exitCode, message, cause) => {
    const ended = podWith({ state: { terminated: { exitCode, reason: 'Error', message } } });
    expect(podStateOf(ended).error).toBe(`Error (exit code ${exitCode})${cause}`);
  });

  it.each(['events restored', 'events verified'])('does not quote the progress of %s with the cause', (unit) => {
    const progress = new CommandProgress({ clock: new ManualClock(), stream: { write: () => undefined }, unit });
    progress.update(1000, 0.5);
    const ended = podWith({
      state: { terminated: { exitCode: 2, reason: 'Error', message: `${progress.line()}\ntoo short` } },
    });
    expect(podStateOf(ended).error).toMatch(/\(exit code 2\): too short$/);
  });

  it('does not stay young because the clock of its node was ahead', () => {
    const ahead = '2026-07-04T00:00:00Z';
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: ahead }];
    const pod = podWith({ state: { running: { startedAt: ahead } } }, { conditions });
    const state = podStateOf(pod, { now: '2026-07-03T00:00:00Z', podErrors: new Map() });
    expect(state).toMatchObject({ overdue: true, readinessMillis: 86_400_000 });
  });

  it('reports the error at the end of its log, even while it waits for a restart', () => {
    const log = '{"level":"info","message":"starting"}\n'.repeat(20);
    for (const last of ['graveyar: /data belongs to owner a\nadvice', '{"level":"error"}']) {
      const ended = { terminated: { exitCode: 11, reason: 'Error', message: `${log}${last}\n` } };
      expect(podStateOf(podWith({ state: ended })).error).toBe(`Error (exit code 11): ${last}`);
      const waiting = podWith({ state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: ended });
      expect(podStateOf(waiting).error).toBe(`CrashLoopBackOff: Error (exit code 11): ${last}`);
    }
  });
});

describe('a claim', () => {
  const claimWith = (status: Claim['status'], storage = '1Gi'): Claim => ({
    spec: { resources: { requests: { storage: '2Gi' } } },
    status: { capacity: { storage }, ...status },
  });
  const error = { type: 'ControllerResizeError', status: 'True', message: 'the pool is full' };
  const infeasible = { storage: 'ControllerResizeInfeasible' };
  const failedAt = (size: string, stage: string): Claim['status'] => ({
    allocatedResources: { storage: size },
    allocatedResourceStatuses: { storage: stage },
  });

  it.each([
    ['ControllerResizeError: the pool is full', claimWith({ conditions: [error] })],
    ['NodeResizeError', claimWith({ conditions: [{ type: 'NodeResizeError', status: 'True' }] })],
    ['ControllerResizeInfeasible', claimWith({ allocatedResourceStatuses: infeasible })],
    ['NodeResizeFailed', claimWith({ allocatedResourceStatuses: { storage: 'NodeResizeFailed' } })],
    ['ControllerResizeInfeasible', claimWith(failedAt('2Gi', 'ControllerResizeInfeasible'))],
    ['NodeResizeInfeasible', claimWith(failedAt('9Gi', 'NodeResizeInfeasible'))],
    [
      'ControllerResizeInfeasible, ControllerResizeError: the pool is full',
      claimWith({ allocatedResourceStatuses: infeasible, conditions: [error] }),
    ],
  ])('reports why it does not grow: %s', (trouble, claim) => {
    expect(resizeErrorOf(claim)).toBe(trouble);
  });

  it.each([
    ['is being resized', claimWith({ allocatedResourceStatuses: { storage: 'NodeResizeInProgress' } })],
    [
      'waits for its pod to be restarted',
      claimWith({ conditions: [{ type: 'FileSystemResizePending', status: 'True' }] }),
    ],
    ['has grown after an error', claimWith({ conditions: [error], allocatedResourceStatuses: infeasible }, '2Gi')],
    ['asks for less after an error', claimWith({ ...failedAt('9Gi', infeasible.storage), conditions: [error] })],
    ['failed once', claimWith({ conditions: [{ ...error, status: 'False' }] })],
    ['has no resize status', claimWith({})],
  ])('that %s reports no error', (_, claim) => {
    expect(resizeErrorOf(claim)).toBeNull();
  });
});

describe('shared objects', () => {
  const wanted = clusterWith({ service: { annotations: { 'a.example/one': '1' } } });
  const current = (objects: readonly KubernetesObject[]): boolean =>
    observeCluster(wanted, { cluster: wanted, statefulSets: [], pods: [], claims: [], shared: objects }, NO_ANSWERS)
      .sharedObjectsCurrent;
  /** The shared objects, with changed metadata of the Services. */
  const withMetadata = (change: (metadata: ObjectMeta) => ObjectMeta): KubernetesObject[] =>
    sharedObjects(wanted).map((object) =>
      object.kind === 'Service' ? { ...object, metadata: change(object.metadata) } : object,
    );

  it('match if all of them match, whatever other clients have added', () => {
    expect(current(sharedObjects(wanted))).toBe(true);
    expect(current(sharedObjects(wanted).slice(1))).toBe(false);
    const added = { 'cloud.example/address': 'there' };
    expect(
      current(withMetadata(({ annotations, ...rest }) => ({ ...rest, annotations: { ...annotations, ...added } }))),
    ).toBe(true);
  });

  it('do not match if one has an older spec or lacks a field', () => {
    const more = { 'a.example/one': '1', 'a.example/two': '2' };
    expect(current(sharedObjects(clusterWith({ service: { annotations: more } })))).toBe(false);
    expect(current(sharedObjects(clusterWith()))).toBe(false);
    // Created by an older operator, which wrote no hash.
    expect(current(withMetadata((metadata) => ({ ...metadata, annotations: { 'a.example/one': '1' } })))).toBe(false);
  });
});

describe('an error of the API server', () => {
  const statusOf = (reason: string, details: object = {}): string =>
    JSON.stringify({ kind: 'Status', reason, message: 'why', details });

  it.each([
    ['NOT_FOUND', 404, statusOf('NotFound')],
    ['ALREADY_EXISTS', 409, statusOf('AlreadyExists')],
    ['CONFLICT', 409, statusOf('Conflict')],
    ['CONFLICT', 422, statusOf('Invalid', { causes: [{ field: 'metadata.uid' }] })],
    ['INVALID', 422, statusOf('Invalid', { causes: [{ field: 'spec.replicas' }] })],
    ['GONE', 410, statusOf('Expired')],
    ['FORBIDDEN', 403, statusOf('Forbidden')],
    ['UNAVAILABLE', 429, statusOf('TooManyRequests')],
    ['UNAVAILABLE', 503, 'upstream connect error'],
  ] as const)('is %s for %d', (code, httpStatus, body) => {
    expect(errorFromAnswer('GET /x', httpStatus, body)).toMatchObject({ code });
  });

  it('has the requested retry delay', () => {
    const body = statusOf('TooManyRequests', { retryAfterSeconds: 3 });
    expect(errorFromAnswer('GET /x', 429, body).retryAfterMillis).toBe(3000);
    expect(errorFromAnswer('GET /x', 429, '', '2').retryAfterMillis).toBe(2000);
  });
});

describe('events', () => {
  const recorderOf = (): { api: ScriptedApi; clock: ManualClock; recorder: EventRecorder } => {
    const [api, clock] = [new ScriptedApi(), new ManualClock()];
    const options = { api, clock, logger: silentLogger, component: 'operator', instance: 'pod-1' };
    return { api, clock, recorder: new EventRecorder(options, new AbortController().signal) };
  };
  const about = { ...objectOf('foo', 7), metadata: { ...objectOf('foo', 7).metadata, uid: 'u1' } };
  const text = { type: 'Normal', reason: 'MemberAdded', message: 'foo-2 was added' } as const;

  it('are created once, and counted when they repeat', async () => {
    const { api, clock, recorder } = recorderOf();
    for (let times = 0; times < 5; times++) recorder.record(about, text);
    await recorder.flushed();
    expect(api.calls).toEqual(['create']);
    clock.advance(60_000);
    recorder.record(about, text);
    await recorder.flushed();
    const [event] = [...api.objects.values()];
    expect(event).toMatchObject({ reason: 'MemberAdded', count: 6, involvedObject: { name: 'foo', uid: 'u1' } });
    expect(api.calls).toHaveLength(2);
  });

  it('are rate-limited for each object', async () => {
    const { api, clock, recorder } = recorderOf();
    for (let n = 0; n < 40; n++) recorder.record(about, { ...text, message: `message ${n}` });
    await recorder.flushed();
    expect(api.objects.size).toBe(25);
    recorder.record({ ...about, metadata: { ...about.metadata, uid: 'u2' } }, text);
    await recorder.flushed();
    expect(api.objects.size).toBe(26);
    clock.advance(5 * 60_000);
    for (const message of ['x', 'y']) recorder.record(about, { ...text, message });
    await recorder.flushed();
    expect(api.objects.size).toBe(27);
  });
});
