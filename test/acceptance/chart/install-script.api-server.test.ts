// What the script of the first steps checks, and how it delivers the image, with the real kubectl
// and API server. Stand-ins replace Docker and the local clusters. test/acceptance/e2e runs the
// later steps.
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { DOCKER, MINIKUBE, UserShell } from '../../tooling/charts/user-shell.ts';
import { helmProgram } from '../../tooling/kubernetes/binaries.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also downloads the programs. */
const BUILD_MILLIS = 45 * 60_000;
const CLASSES = '/apis/storage.k8s.io/v1/storageclasses';
const IMAGE = 'graveyar_db:build-0123456789ab';
const isDefault = (value: string) => ({ annotations: { 'storageclass.kubernetes.io/is-default-class': value } });

let plane: ControlPlane;
let shell: UserShell;

beforeAll(async () => {
  plane = await startControlPlane();
  await plane.api.create(CLASSES, { metadata: { name: 'fast', ...isDefault('true') }, provisioner: 'none' });
  const status = { nodeInfo: { architecture: 'arm64', containerRuntimeVersion: 'docker://28.0.0' } };
  await plane.api.create('/api/v1/nodes', { metadata: { name: 'node' }, status });
}, BUILD_MILLIS);

afterAll(() => plane.stop());

beforeEach(async () => {
  shell = new UserShell(await helmProgram());
  // The script ends at its first change of the cluster.
  shell.standIn('kubectl', `[ "$5" != apply ] && exec '${plane.programs.kubectl}' "$@"`);
  shell.standIn('docker', DOCKER);
  for (const program of ['kind', 'k3d', 'minikube']) shell.standIn(program, '');
  shell.useContext(plane.kubeconfig, 'kind-dev');
  return () => shell[Symbol.dispose]();
});

/** Returns the output of a run, which must fail. */
const install = (flags = ''): Promise<string> => shell.type(`! charts/first-steps/install.sh ${flags}`);

async function expectRefusal(message: string, flags = ''): Promise<void> {
  const output = await install(flags);
  expect(output).toContain(message);
  expect(output).not.toContain('docker build');
}

it.each([
  ['kind-my-dev', {}, '', `+ kind load docker-image docker.io/library/${IMAGE} --name my-dev`],
  ['k3d-my-dev', {}, '', `+ k3d image import docker.io/library/${IMAGE} --cluster my-dev --mode direct`],
  ['dev', MINIKUBE, '', `+ minikube image load docker.io/library/${IMAGE} --profile dev`],
  ['docker-desktop', {}, '', 'shares its images with its cluster.'],
  ['orbstack', {}, '', 'shares its images with its cluster.'],
  ['colima-dev', {}, '', 'shares its images with its cluster.'],
  ['prod', {}, '--context=prod --registry images.example/team/', `+ docker push images.example/team/${IMAGE}`],
])('builds for the nodes of %s, and delivers the image', async (context, fields, flags, delivery) => {
  shell.useContext(plane.kubeconfig, context, fields);
  const output = await install(flags);
  expect(output.split('\n', 2)).toContain(`Context: ${context}`);
  expect(output).toContain('docker build --platform linux/arm64');
  expect(output).toContain(`${delivery}\n+ kubectl --context ${context} --namespace stores apply`);
});

it('needs the name of a context that is not local, and a registry', async () => {
  shell.useContext(plane.kubeconfig, 'prod');
  await expectRefusal('pass --context prod', '--registry images.example');
  await expectRefusal('pass --registry', '--context prod');
  await expectRefusal('--context needs a value', '--context ""');
  await expectRefusal('unknown argument --contxt', '--contxt prod');
  shell.useContext(plane.kubeconfig, 'kind-elsewhere', { server: plane.url.replace('127.0.0.1', '127.0.0.12') });
  await expectRefusal('pass --context kind-elsewhere');
});

it.each(['kubectl', 'helm', 'docker', 'kind'])('names the missing program %s', async (program) => {
  shell.uninstall(program);
  await expectRefusal(`the program ${program} is missing`);
});

it('needs a default storage class, or one that is named', async () => {
  await plane.api.patch(`${CLASSES}/fast`, { metadata: isDefault('false') });
  onTestFinished(async () => {
    await plane.api.patch(`${CLASSES}/fast`, { metadata: isDefault('true') });
  });
  await expectRefusal('no default storage class');
  await expectRefusal('no storage class fas', '--storage-class fas');
  expect(await install('--storage-class fast')).toContain('kind load');
});

it('refuses nodes that could not see the image, or not write to their volumes', async () => {
  await plane.api.create(CLASSES, { metadata: { name: 'standard' }, provisioner: 'k8s.io/minikube-hostpath' });
  shell.useContext(plane.kubeconfig, 'dev', MINIKUBE);
  expect(await install('--storage-class standard')).toContain('minikube image load');
  const status = { nodeInfo: { architecture: 'arm64', containerRuntimeVersion: 'containerd://2.0.0' } };
  await plane.api.create('/api/v1/nodes', { metadata: { name: 'another' }, status });
  await expectRefusal('work on only one node', '--storage-class standard');
  await plane.api.patch(`${CLASSES}/fast`, { metadata: isDefault('false') });
  await plane.api.patch(`${CLASSES}/standard`, { metadata: isDefault('true') });
  await expectRefusal('work on only one node');
  expect(await install('--storage-class fast')).toContain('minikube image load');
  shell.useContext(plane.kubeconfig, 'rancher-desktop');
  await expectRefusal('does not run its pods with Docker');
});

it('leaves the namespace and the operator of others alone', async () => {
  await plane.api.create('/api/v1/namespaces', { metadata: { name: 'stores' } });
  await expectRefusal('did not create the namespace stores');
  await shell.type('kubectl create --filename charts/graveyar-db-operator/files/graveyarclusters.json');
  await expectRefusal('the CRDs of another operator');
});
