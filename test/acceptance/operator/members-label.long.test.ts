// Members label their pods in a real API server, with only the account and role that the operator
// creates for them.
import { mkdirSync, writeFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { memberRole, memberRoleBinding, memberServiceAccount } from '../../../operator/resources/member-account.ts';
import { accountName, clusterSelector } from '../../../operator/resources/names.ts';
import { clusterWith } from '../../support/operator/cluster-specs.ts';
import { membersInPods } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { eventually } from '../../support/eventually.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import { PodHistory } from '../../tooling/kubernetes/pod-history.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const NAMESPACE = 'default';
/** The promised limit for the label. */
const LABEL_MILLIS = 2_000;
const CORE = `/api/v1/namespaces/${NAMESPACE}`;
const RBAC = `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}`;

let plane: ControlPlane;
let directory: TemporaryDirectory;
let cluster: ClusterProcesses | null = null;

beforeAll(async () => {
  plane = await startControlPlane();
  const resource = clusterWith({}, 'foo', NAMESPACE);
  const unowned = <T extends { metadata: object }>(object: T): T => ({
    ...object,
    metadata: { ...object.metadata, ownerReferences: [] },
  });
  await plane.api.create(`${CORE}/serviceaccounts`, unowned(memberServiceAccount(resource)));
  await plane.api.create(`${RBAC}/roles`, unowned(memberRole(resource)));
  await plane.api.create(`${RBAC}/rolebindings`, unowned(memberRoleBinding(resource)));
}, START_MILLIS);

afterAll(() => plane.stop());

beforeEach(async () => {
  directory = await temporaryDirectory();
  const credentials = join(directory.path, 'credentials');
  await writeCredentials(credentials);
  const { hostname, port } = new URL(plane.url);
  const environment = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port };
  const names = ['foo-1', 'foo-2', 'foo-3'];
  for (const name of names) await createPod(`${name}-0`);
  cluster = await membersInPods(directory.path, names, credentials, environment);
}, 120_000);

afterEach(async () => {
  await cluster?.stop();
  await plane.kubectl(['delete', 'pods', '--all', '--force', '--grace-period=0', '--namespace', NAMESPACE]);
  await directory.remove();
}, 120_000);

async function createPod(name: string): Promise<void> {
  const metadata = { name, labels: { ...clusterSelector('foo') } };
  await plane.api.create(`${CORE}/pods`, { metadata, spec: { containers: [{ name: 'graveyar', image: 'none' }] } });
}

/** Writes the files that a kubelet mounts into a pod. */
async function writeCredentials(folder: string): Promise<void> {
  mkdirSync(folder);
  const request = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: { expirationSeconds: 3600 } };
  const answer = await plane.api.create(`${CORE}/serviceaccounts/${accountName('foo')}/token`, request);
  const { token } = (answer as unknown as { status: { token: string } }).status;
  writeFileSync(join(folder, 'token'), token);
  writeFileSync(join(folder, 'namespace'), NAMESPACE);
  writeFileSync(join(folder, 'ca.crt'), readFileSync(plane.authority.certificate));
}

/**
 * Waits until only the pod of the leader has the label. Checks that this took at most two seconds,
 * starting at the line in the leader's log.
 */
async function labelledInTime(history: PodHistory): Promise<void> {
  await eventuallyLabelled(leadersPod);
  const { name, process } = await leader();
  const since = (): number | null => history.aloneLabelledSince(`${name}-0`);
  await eventually('the watch to report the label', () => since() !== null);
  const led = process?.log.findLast(({ message }) => message === 'this member leads');
  const millis = (since() ?? Infinity) - Date.parse(String(led?.['time']));
  console.log(`the leader had the label after ${millis} ms`);
  expect(millis).toBeLessThanOrEqual(LABEL_MILLIS);
}

async function labelled(): Promise<string[]> {
  const pods = await plane.api.list(`${CORE}/pods?labelSelector=graveyar.dev/role=leader`);
  return pods.map(({ metadata }) => metadata.name).sort();
}

async function eventuallyLabelled(expected: () => Promise<string>): Promise<void> {
  const end = performance.now() + 60_000;
  for (;;) {
    const [found, wanted] = [await labelled(), await expected()];
    if (found.join() === wanted) return;
    if (performance.now() > end) throw new Error(`labelled pods: ${found.join()}; the pod of the leader is ${wanted}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

async function leader(): Promise<ClusterNode> {
  if (cluster === null) throw new Error('there is no cluster');
  return cluster.leader();
}

async function leadersPod(): Promise<string> {
  return `${(await leader()).name}-0`;
}

describe('members in pods', { timeout: 240_000 }, () => {
  it('label only the pod of the leader within two seconds, after a kill, a shutdown and a leadership transfer', async () => {
    const history = new PodHistory(plane.api, `${CORE}/pods`);
    onTestFinished(() => history.stop());
    await labelledInTime(history);
    const first = await leader();
    await first.kill();
    await labelledInTime(history);
    expect(await labelled()).not.toContain(`${first.name}-0`);
    await first.start();
    const second = await leader();
    await second.stop();
    await labelledInTime(history);
    expect(await labelled()).not.toContain(`${second.name}-0`);
    await second.start();
    const third = await cluster?.leader((members) => members.every(({ active }) => active === true));
    await cluster?.client().cluster.transferLeadership(null);
    await labelledInTime(history);
    expect(await labelled()).not.toContain(`${third?.name}-0`);
  });

  it('serve while the API server is down, and label the new leader when it is back', async () => {
    await eventuallyLabelled(leadersPod);
    const first = await leader();
    await plane.stopApiServer();
    await first.kill();
    const client = cluster?.client();
    await client?.append('s', [{ type: 't' }], { expectedVersion: 'no-stream' });
    await plane.startApiServer();
    await eventuallyLabelled(leadersPod);
    expect(await labelled()).not.toContain(`${first.name}-0`);
    await client?.append('s', [{ type: 't' }], { expectedVersion: 0 });
  });
});
