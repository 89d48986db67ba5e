// The workflow's own step pushes a release to a registry on loopback, and the manual's commands
// install it from there into a real API server. A tiny image stands in for ours, and no pod runs.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { readText } from '../../../src/build/checkout.ts';
import { BUILD } from '../../../src/lib/build-info.ts';
import { codeBlocks } from '../docs/markdown.ts';
import { nth } from '../../support/nth.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { UserShell } from '../../tooling/charts/user-shell.ts';
import { helmProgram } from '../../tooling/kubernetes/binaries.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import { Daemon } from '../../tooling/kubernetes/daemon.ts';
import { ensureRegistryPackages } from '../../tooling/kubernetes/debian-packages.ts';

interface Workflow {
  readonly jobs: { readonly publish: { readonly steps: readonly { readonly run?: string }[] } };
}

/** The first run also downloads the programs. */
const BUILD_MILLIS = 45 * 60_000;
const { version } = BUILD;
const host = `127.0.0.1:${nth(await freePorts(1), 0)}`;
const registry = `${host}/team/events`;
const image = `${registry}/graveyar_db:${version}`;
const OPERATOR_IMAGE = "kubectl -n graveyar-system get deployment graveyar-db-operator -o jsonpath='{..image}'";

const cleanUp = new AsyncDisposableStack();
let plane: ControlPlane;
let shell: UserShell;

function type(commands: string): Promise<string> {
  return shell.type(commands, {
    SSL_CERT_FILE: plane.authority.certificate,
    REGISTRY_AUTH_FILE: join(shell.home, 'auth.json'),
    REGISTRY_HOST: host,
    GITHUB_REPOSITORY: 'Team/Events',
    GITHUB_REF_NAME: `v${version}`,
    GITHUB_ACTOR: 'test',
    GH_TOKEN: 'made-up',
  });
}

async function startRegistry(): Promise<void> {
  const tls = plane.authority.server('registry', ['IP:127.0.0.1']);
  const config = join(shell.home, 'registry.yaml');
  writeFileSync(config, JSON.stringify({ version: '0.1', storage: { inmemory: {} }, http: { addr: host, tls } }));
  const daemon = new Daemon({ program: 'docker-registry', args: ['serve', config], logDirectory: shell.home });
  cleanUp.defer(() => daemon.stop());
  await daemon.start(() => Promise.resolve(daemon.logTail().includes('listening on')));
}

beforeAll(async () => {
  ensureRegistryPackages();
  plane = cleanUp.adopt(await startControlPlane(), (started) => started.stop());
  shell = cleanUp.use(new UserShell(await helmProgram(), plane.programs.kubectl, 'skopeo', 'sha256sum'));
  shell.useContext(plane.kubeconfig, 'test');
  await startRegistry();
  // Other tests cover the npm packages.
  shell.standIn('npm', `echo '${JSON.stringify({ metadata: { component: {} }, components: [], dependencies: [] })}'`);
  const storage = `--storage-driver vfs --root '${shell.home}/images' --runroot '${shell.home}/run'`;
  writeFileSync(join(shell.home, 'auth.json'), '{}');
  shell.standIn('buildah', `PATH=/usr/bin:/usr/sbin exec buildah ${storage} "$@"`);
  writeFileSync(join(shell.home, 'Dockerfile'), 'FROM scratch\nCOPY LICENSE /\n');
  await type(`'${process.execPath}' src/build/release.ts --to ~/release --registry ${registry} -- --file ~/Dockerfile`);
  const { steps } = (parse(readText('.github/workflows/publish.yml')) as Workflow).jobs.publish;
  await type(`cd ~/release\n${steps.at(-1)?.run ?? ''}`);
}, BUILD_MILLIS);

afterAll(() => cleanUp.disposeAsync());

it('installs both charts from the registry, with the image that was pushed', async () => {
  const { text } = nth(codeBlocks(readText('docs/operating/kubernetes.md')), 0);
  const commands = text.replaceAll('ghcr.io/OWNER/REPOSITORY', registry).split('\n');
  const notes = await type(`cd\n${nth(commands, 0)}`);
  expect(notes).toContain(`helm install my-store oci://${registry}/charts/graveyar-db --version ${version}`);
  await plane.established('graveyarclusters.graveyar.dev');
  await type(`cd\n${nth(commands, 1)}`);
  expect(await type(OPERATOR_IMAGE)).toBe(image);
  expect(await type("kubectl -n stores get graveyar -o jsonpath='{..image.reference}'")).toBe(image);
  for (const architecture of ['amd64', 'arm64']) {
    const config = await type(`skopeo --override-arch ${architecture} inspect --config docker://${image}`);
    expect(JSON.parse(config)).toMatchObject({ architecture });
  }
});

it('installs the operator and all five kinds from the manifest', async () => {
  await type('helm -n graveyar-system uninstall graveyar-db-operator --ignore-not-found; kubectl delete crd --all');
  const applied = await type(`kubectl apply -f ~/release/graveyar-db-operator-${version}.yaml 2>~/warnings`);
  expect(applied).toMatch(/^namespace\/graveyar-system /);
  expect(await type(OPERATOR_IMAGE)).toBe(image);
  expect(await type("kubectl get crd -o jsonpath='{.items[*].spec.names.categories[*]}'")).toMatch(/^(graveyar ?){5}$/);
});
