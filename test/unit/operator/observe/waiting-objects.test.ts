// Why a new cluster does not start, from its objects and their Events to the condition Degraded.
import { expect, it } from 'vitest';
import type { EventObject } from '../../../../operator/kubernetes/event-recorder.ts';
import type { Claim, Pod } from '../../../../operator/observe/kinds.ts';
import { PROVISION_MILLIS, waiting } from '../../../../operator/observe/waiting-objects.ts';
import { observeCluster } from '../../../../operator/observe/observe-cluster.ts';
import { START_MILLIS } from '../../../../operator/observe/pod-state.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { NO_ANSWERS } from '../../../support/operator/no-answers.ts';

const cluster = clusterWith({ storage: { size: '1Gi', storageClassName: 'fastt' } });
const set = memberStatefulSet(cluster, 'orders-1');
const labels = set.spec?.selector.matchLabels ?? {};
const PENDING: Claim = { spec: { storageClassName: 'fastt' }, status: { phase: 'Pending' } };
const ON_NODE: Pod = { spec: { nodeName: 'node' } };
const warning = (reason: string, message: string): EventObject => ({ type: 'Warning', reason, message });

function degraded(pod: Pod, claim: Claim, events: readonly EventObject[], millis = 0): string {
  const objects = {
    cluster,
    statefulSets: [set],
    pods: [{ ...pod, metadata: { ...set.spec?.template.metadata, name: 'orders-1-0' } }],
    claims: [{ ...claim, metadata: { name: 'data-orders-1-0', labels } }],
    shared: [],
  };
  const podErrors = new Map<string, string>();
  for (const { object, explain } of waiting(cluster, objects)) {
    const cause = explain(events, millis);
    if (cause !== null) podErrors.set(object.metadata?.name ?? '', cause);
  }
  const answers = new Map([['orders-1', { kind: 'unreachable', reason: 'unable to get issuer certificate' } as const]]);
  const now = new Date(millis).toISOString();
  const { conditions } = plan(observeCluster(cluster, objects, { ...NO_ANSWERS, now, answers, podErrors })).status;
  const found = conditions?.find(({ type }) => type === 'Degraded');
  return `${found?.reason ?? ''}: ${found?.message ?? ''}`;
}

it('names a storage class that does not exist', () => {
  const events = [warning('ProvisioningFailed', 'storageclass.storage.k8s.io "fastt" not found')];
  expect(degraded({}, PENDING, events)).toMatch(
    /^PodsNotRunning: .*data-orders-1-0 of storage class "fastt".*not found\. Correct/,
  );
});

it('names a provisioner that does not answer, once it has had its time', () => {
  const events = [{ type: 'Normal', reason: 'ExternalProvisioning', message: 'waiting for csi.example' }];
  expect(degraded({}, PENDING, events, PROVISION_MILLIS - 1)).toMatch(/^NotBootstrapped/);
  expect(degraded({}, PENDING, events, PROVISION_MILLIS)).toMatch(/^PodsNotRunning: .*csi\.example/);
});

it('names a mount that fails, until the kubelet goes on', () => {
  const events = [warning('FailedMount', 'secret "peers" not found')];
  expect(degraded(ON_NODE, {}, events)).toMatch(/^PodsNotRunning: .*secret "peers" not found/);
  expect(degraded(ON_NODE, {}, [{ reason: 'Pulling' }, ...events])).toMatch(/^NotBootstrapped/);
  expect(degraded(ON_NODE, {}, [warning('FailedScheduling', 'no node')])).toMatch(/^NotBootstrapped/);
});

it('names a certificate that it cannot verify, once the server has had its time', () => {
  const running = { startedAt: new Date(0).toISOString() };
  const pod = { ...ON_NODE, status: { containerStatuses: [{ name: 'graveyar', state: { running } }] } };
  expect(degraded(pod, {}, [], START_MILLIS - 1)).toMatch(/^NotBootstrapped: .*issuer certificate/);
  expect(degraded(pod, {}, [], START_MILLIS)).toMatch(/^MembersUnreachable: .*issuer certificate/);
});
