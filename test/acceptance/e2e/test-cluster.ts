/**
 * A store on a Kubernetes node, operated like a platform team does: with Helm, kubectl and the
 * custom resource. Every wait has a deadline, and its error says what it waited for.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { SecurityMode } from '../../../operator/api/security.ts';
import type { GraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { CONTAINER, memberName, podName } from '../../../operator/resources/names.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { ApiError } from '../../tooling/kubernetes/kubernetes-api.ts';
import { machineDirectory } from '../../tooling/kubernetes/machine.ts';
import type { KubernetesNode } from '../../tooling/kubernetes/node/node.ts';
import { isReady, PodHistory } from '../../tooling/kubernetes/pod-history.ts';
import type { Pod } from '../../tooling/kubernetes/pod-history.ts';

export const NAMESPACE = 'shop';
/** The store admits the applications of this namespace. */
export const APPLICATION_NAMESPACE = 'billing';
/** The store allows this namespace all that the example chart declares. */
export const EXAMPLE_NAMESPACE = 'accounting';
export const STORE = 'store';
export const OPERATOR_NAMESPACE = 'graveyar-system';
export const OPERATOR = 'operator';
/** The Secret with the certificate for clients, where the test issues it. */
export const CLIENT_SECRET = 'store-client-tls';

/** An image on the node. */
export interface Image {
  readonly repository: string;
  readonly tag: string;
}

const HELM_MILLIS = 300_000;
const POLL_MILLIS = 250;
const SETTLE_MILLIS = 240_000;
const TOO_MANY_REQUESTS = 429;
const STORE_PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
const MEMBER_PODS = `${STORE_PODS}?labelSelector=graveyar.dev/cluster`;
const execute = promisify(execFile);

const WEBHOOK_KEY = 'webhook-key';
const FOR_APPLICATIONS = {
  access: [
    { namespaces: [APPLICATION_NAMESPACE], grants: [{ actions: ['read', 'append'], streams: '*' }] },
    {
      namespaces: [EXAMPLE_NAMESPACE],
      grants: [{ actions: ['read', 'append', 'group-admin', 'group-push', 'projection-admin'], streams: 'invoices-*' }],
      indexes: ['invoices-*'],
    },
  ],
  config: { webhookAllow: `invoicer.${EXAMPLE_NAMESPACE}.svc:8080`, webhookKeyFile: '/webhooks/key' },
  volumes: [{ name: 'webhooks', secret: { secretName: WEBHOOK_KEY } }],
  volumeMounts: [{ name: 'webhooks', mountPath: '/webhooks' }],
};

/** The cluster of an end-to-end run. */
export class TestCluster {
  readonly node: KubernetesNode;
  readonly #helmProgram: string;
  readonly #helmHome: string;
  #security: SecurityMode = 'Required';

  constructor(node: KubernetesNode, helmProgram: string) {
    this.node = node;
    this.#helmProgram = helmProgram;
    this.#helmHome = join(machineDirectory() ?? '', 'helm');
    mkdirSync(this.#helmHome);
  }

  /** Runs Helm and returns its output. */
  async helm(...args: readonly string[]): Promise<string> {
    const environment = {
      PATH: process.env['PATH'] ?? '',
      HOME: this.#helmHome,
      KUBECONFIG: this.node.plane.kubeconfig,
    };
    const { stdout } = await execute(this.#helmProgram, args, { cwd: ROOT, env: environment, timeout: HELM_MILLIS });
    return stdout;
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.node.plane.kubectl(args);
  }

  /** Installs or upgrades the operator's chart. Resolves when its pod is ready. */
  async installOperator(image: Image, charts = 'charts'): Promise<void> {
    const chart = ['upgrade', '--install', OPERATOR, `${charts}/graveyar-db-operator`];
    const where = ['--namespace', OPERATOR_NAMESPACE, '--create-namespace', '--wait', '--timeout', '3m'];
    await this.helm(...chart, ...where, ...imageValues(image));
  }

  /**
   * Installs or upgrades the store's chart and returns Helm's output. The operator applies the
   * change later. `security` stays for later calls, except `Required`, which is the default.
   */
  async installStore(image: Image, replicas: number, security = this.#security): Promise<string> {
    const chart = ['upgrade', '--install', STORE, 'charts/graveyar-db', '--namespace', NAMESPACE, '--create-namespace'];
    const small = ['--set', 'resources.requests.cpu=50m,resources.requests.memory=128Mi,storage.size=1Gi'];
    const mode = security === 'Required' ? [] : ['--set', `security.mode=${security}`];
    if ((await this.node.plane.api.find(`/api/v1/namespaces/${NAMESPACE}`)) === null) {
      await this.kubectl('create', 'namespace', NAMESPACE);
      await this.kubectl(
        'create',
        'secret',
        'generic',
        WEBHOOK_KEY,
        '-n',
        NAMESPACE,
        `--from-literal=key=${'k'.repeat(32)}`,
      );
    }
    const values = [
      ...small,
      ...mode,
      '--set',
      `replicas=${replicas}`,
      ...Object.entries(FOR_APPLICATIONS).map(([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`),
    ];
    const output = await this.helm(...chart, ...imageValues(image), ...values);
    this.#security = security;
    return output;
  }

  /** The custom resource; null: it does not exist. */
  async resource(): Promise<GraveyarCluster | null> {
    const path = `/apis/graveyar.dev/v1alpha1/namespaces/${NAMESPACE}/graveyarclusters/${STORE}`;
    return (await this.node.plane.api.find(path)) as unknown as GraveyarCluster | null;
  }

  /** The pods of the store's members. */
  async members(): Promise<readonly Pod[]> {
    return (await this.node.plane.api.list(MEMBER_PODS)) as readonly Pod[];
  }

  /** Records all changes of the members' pods from now on. The caller must stop it. */
  podHistory(): PodHistory {
    return new PodHistory(this.node.plane.api, MEMBER_PODS);
  }

  /** The log of a member since its last start. */
  logOf(pod: string): Promise<string> {
    return this.kubectl('logs', '--namespace', NAMESPACE, pod, '--container', CONTAINER);
  }

  /**
   * Runs a `graveyar` command in the pod of the first member, against any member, and returns its
   * output.
   */
  graveyar(...args: readonly string[]): Promise<string> {
    const inPod = ['exec', '--namespace', NAMESPACE, podName(memberName(STORE, 1)), '--', 'graveyar'];
    return this.kubectl(...inPod, ...args, '--address', `${STORE}-r:4000`);
  }

  /** The name of the pod with the leader label. */
  async leaderPod(): Promise<string> {
    let found = '';
    await this.until('one pod to have the leader label', async () => {
      const leaders = (await this.members()).filter(
        ({ metadata }) => metadata.labels?.['graveyar.dev/role'] === 'leader',
      );
      found = leaders.length === 1 ? (leaders[0]?.metadata.name ?? '') : '';
      return found === '' ? `${leaders.length} pods have it` : null;
    });
    return found;
  }

  /** Kills a pod without a grace period. */
  async killPod(name: string, namespace = NAMESPACE): Promise<void> {
    await this.node.plane.api.delete(`/api/v1/namespaces/${namespace}/pods/${name}`, { gracePeriodSeconds: 0 });
  }

  /** Deletes a pod gracefully. */
  async endPod(name: string): Promise<void> {
    await this.node.plane.api.delete(`${STORE_PODS}/${name}`);
  }

  /** Evicts a pod, like `kubectl drain`. False: the disruption budget does not allow it now. */
  async evict(name: string, deleteOptions: object = {}): Promise<boolean> {
    const metadata = { name, namespace: NAMESPACE };
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata, deleteOptions };
    try {
      await this.node.plane.api.create(`${STORE_PODS}/${name}/eviction`, eviction);
      return true;
    } catch (error) {
      const refused = error instanceof ApiError && error.status === TOO_MANY_REQUESTS;
      if (!refused || !error.message.includes('disruption budget')) throw error;
      return false;
    }
  }

  /** Resolves when the pod of this name has another uid. */
  async replaced(name: string, uid: string | undefined): Promise<void> {
    await this.until(`${name} to be replaced`, async () => {
      const now = (await this.members()).find(({ metadata }) => metadata.name === name);
      return now !== undefined && now.metadata.uid !== uid
        ? null
        : 'the old pod still exists, or the new one does not exist yet';
    });
  }

  /** Resolves when the custom resource reports a settled cluster and all pods are ready. */
  async settled(replicas: number, image?: Image): Promise<void> {
    await this.until(`${replicas} healthy members`, async () => {
      const resource = await this.resource();
      return resource === null
        ? 'the custom resource does not exist'
        : unsettled(resource, await this.members(), replicas, image);
    });
  }

  /**
   * Resolves when `obstacle` returns null. Throws with the last obstacle if that takes too long.
   */
  async until(what: string, obstacle: () => Promise<string | null>, millis = SETTLE_MILLIS): Promise<void> {
    const end = performance.now() + millis;
    for (;;) {
      const found = await obstacle().catch((error: unknown) => (error as Error).message);
      if (found === null) return;
      if (performance.now() > end) throw new Error(`waited ${millis / 1000} s for ${what}: ${found}`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
    }
  }

  /** The leader's Service, by its name in the cluster's DNS. */
  get address(): string {
    return `${STORE}-rw.${NAMESPACE}.svc.cluster.local:4000`;
  }

  /** Writes the state and the logs of everything to a file in this directory. Returns a summary. */
  async diagnose(directory: string): Promise<string> {
    mkdirSync(directory, { recursive: true });
    const commands = [
      ['get', 'all,pvc,pv,graveyarclusters,endpointslices', '-A', '-o', 'wide'],
      ['get', 'graveyarclusters,graveyarusers', '-A', '-o', 'yaml'],
      ['get', 'gyg,gyp,gyi', '-A', '-o', 'yaml'],
      ['describe', 'pods', '-A'],
      ['logs', '-n', OPERATOR_NAMESPACE, '-l', 'app.kubernetes.io/name=graveyar-db-operator', '--tail=400'],
      ['logs', '-n', NAMESPACE, '-l', 'graveyar.dev/cluster', '--tail=200', '--prefix', '--ignore-errors'],
      ['get', 'events', '-A', '--sort-by=.lastTimestamp'],
    ];
    const parts: string[] = [];
    for (const command of commands) {
      const output = await this.kubectl(...command).catch((error: unknown) => (error as Error).message);
      parts.push(`===== kubectl ${command.join(' ')}\n${output}`);
    }
    const file = join(directory, `graveyar-e2e-diagnosis-${new Date().toISOString().replaceAll(':', '-')}.txt`);
    writeFileSync(file, [...parts, this.node.logTails()].join('\n'));
    return `${parts.slice(0, 2).join('\n')}\n===== details in ${file}`;
  }
}

/** The flags of Helm that choose the image. */
export function imageValues({ repository, tag }: Image): string[] {
  return ['--set', `image.repository=${repository},image.tag=${tag},image.pullPolicy=Never`];
}

/** Why the cluster has not settled; null: it has. */
export function unsettled(
  resource: GraveyarCluster,
  pods: readonly Pod[],
  replicas: number,
  image?: Image,
): string | null {
  const { metadata, status = {}, spec } = resource;
  if (spec.replicas !== replicas) return `the custom resource asks for ${spec.replicas} members`;
  if (status.observedGeneration !== metadata.generation)
    return 'the operator has not observed the latest change of the custom resource';
  const wanted = { Available: 'True', Progressing: 'False', Degraded: 'False' };
  for (const [type, value] of Object.entries(wanted)) {
    const condition = status.conditions?.find((each) => each.type === type);
    if (condition?.status !== value) return `${type}: ${condition?.reason ?? '-'}: ${condition?.message ?? '-'}`;
  }
  const voters = (status.members ?? []).filter(({ role, healthy }) => healthy && /^(leader|voter)$/.test(role));
  if (status.replicas !== replicas || voters.length !== replicas) return `${voters.length} voters are healthy`;
  const ready = pods.filter((pod) => isReady(pod));
  if (pods.length !== replicas || ready.length !== replicas) return `${ready.length} of ${pods.length} pods are ready`;
  if (image === undefined) return null;
  const outdated = pods.filter((pod) => !pod.spec.containers.some((each) => each.image.endsWith(`:${image.tag}`)));
  return outdated.length === 0 ? null : `${outdated.length} pods have another image`;
}
