/**
 * A reader types every command of the manual's first steps. The node poses as minikube: it has the
 * image already, and "loading" gives that image the name that the script has chosen.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { readText } from '../../../../src/build/checkout.ts';
import { codeBlocks, commandsOf } from '../../docs/markdown.ts';
import { DOCKER, MINIKUBE, UserShell } from '../../../tooling/charts/user-shell.ts';
import { helmProgram } from '../../../tooling/kubernetes/binaries.ts';
import { Daemon } from '../../../tooling/kubernetes/daemon.ts';
import type { Scene } from '../scene.ts';
import { followChaosPage } from './chaos-page.ts';

const PAGE = 'docs/operating/kubernetes/first-steps.md';
const KUBECTL = 'kubectl -n stores';

/** The phase. */
export async function followFirstSteps({ cluster, images: [image] }: Scene): Promise<void> {
  const { plane, runtime } = cluster.node;
  using shell = new UserShell(await helmProgram(), plane.programs.kubectl, 'ctr', 'setpriv');
  shell.useContext(plane.kubeconfig, 'minikube', MINIKUBE);
  shell.standIn('docker', DOCKER);
  const ctr = `ctr --address ${runtime.socket} --namespace k8s.io`;
  shell.standIn('minikube', `${ctr} images tag --force ${image.repository}:${image.tag} "$3"`);
  const commands = codeBlocks(readText(PAGE)).flatMap((block) => commandsOf(block).map(({ command }) => command));
  const next = (): string => commands.shift() ?? assert.fail(`${PAGE} has no further command`);

  const install = next();
  assert.ok(readText('README.md').includes(install));
  const printed = await shell.type(install);
  console.log(printed);
  assert.match(printed, /orders-1 +order-placed +\{"total":10\}/);
  const advised = printed.replace(/ --(kube-)?context minikube/g, '').match(/(?<=^ {2})(kubectl|helm) .*/gm);
  assert.deepEqual(advised, commands.slice(-5));
  await shell.type(next());
  assert.match(await shell.type(next()), /order-placed.*order-paid/s);

  const state = `${KUBECTL} get pods -o jsonpath='{..uid}'; ${KUBECTL} get secret webhook-key -o jsonpath='{.data}'`;
  const user = `{"name":"later","grants":[{"actions":["read"],"streams":"orders-*"}]}`;
  const first = `{"name":"my-app","grants":[{"actions":["read","append"],"streams":"orders-*"}]}`;
  const upgrade = 'helm -n stores upgrade my-store charts/graveyar-db --reset-then-reuse-values --wait';
  await shell.type(`${upgrade} --set-json 'users=[${first},${user}]'`);
  const before = await shell.type(state);
  assert.match(await shell.type(install), /orders-1, revision 2/);
  assert.equal(await shell.type(state), before, 'a repeated run keeps the pods and the key');
  assert.match(await shell.type(`${KUBECTL} get graveyarusers`), /^later /m);

  await shell.type(next());
  const listed = await shell.type(next());
  console.log(listed);
  assert.equal(new Set(listed.match(/^graveyar\w+/gm)).size, 5);
  const issue = `graveyar append invoices-issued --type issued --data '{"customer":"ann","cents":1}' --timeout 60s`;
  await assert.rejects(shell.type(`${KUBECTL} exec deployment/my-app -- ${issue}`), /k8s\.stores\.my-app/);
  await shell.type(`${KUBECTL} exec deployment/invoicer -- ${issue}`);
  await cluster.until('the webhook of the example', async () => {
    assert.match(await shell.type(`${KUBECTL} logs deployment/invoicer`), /mailed to ann/);
    return null;
  });

  const password = (await shell.type(next())).trim();
  await openPage(shell, next(), password);
  await followChaosPage(cluster, shell);

  for (const removal of commands) await shell.type(removal);
  assert.doesNotMatch(await shell.type('kubectl get crd,clusterroles,clusterrolebindings,ns'), /graveyar|stores/);
}

async function openPage(shell: UserShell, forward: string, password: string): Promise<void> {
  const ca = await shell.type(`${KUBECTL} get secret my-app -o jsonpath='{.data.ca\\.crt}' | base64 --decode`);
  const [program = '', ...args] = forward.split(' ');
  const daemon = new Daemon({ program, args, logDirectory: shell.home, environment: shell.env });
  await daemon.start(() => Promise.resolve(daemon.logTail().includes('Forwarding from')));
  try {
    for (const path of ['', 'api/v1/streams/orders-1/events']) {
      const options = { ca, auth: `admin:${password}`, signal: AbortSignal.timeout(60_000) };
      const [response] = (await once(get(`https://localhost:4001/${path}`, options), 'response')) as [IncomingMessage];
      await response.toArray();
      assert.equal(response.statusCode, 200, `/${path}`);
    }
  } finally {
    await daemon.stop();
  }
}
