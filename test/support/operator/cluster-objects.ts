/**
 * A GraveyarCluster on a real API server: tests create it, change it, and wait until it has
 * settled.
 */
import { customResourceDefinition } from '../../../operator/api/custom-resource-definition.ts';
import { API_GROUP_VERSION, KIND, PLURAL } from '../../../operator/api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { USER_PLURAL } from '../../../operator/api/users/graveyar-user.ts';
import { userDefinition } from '../../../operator/api/users/user-definition.ts';
import type { KubernetesApi } from '../../tooling/kubernetes/kubernetes-api.ts';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

/** Installs the custom resource definitions, and waits until the API server serves them. */
export async function installDefinition(api: KubernetesApi): Promise<void> {
  await api.create(DEFINITIONS, customResourceDefinition());
  await api.create(DEFINITIONS, userDefinition());
  const isServed = (plural: string): Promise<boolean> => api.healthy(`/apis/${API_GROUP_VERSION}/${plural}`);
  const deadline = performance.now() + 60_000;
  while (!(await isServed(PLURAL)) || !(await isServed(USER_PLURAL))) {
    if (performance.now() > deadline) throw new Error('the API server does not serve the resource');
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** One cluster on one API server. */
export class ClusterHandle {
  readonly api: KubernetesApi;
  readonly namespace: string;
  readonly name: string;

  constructor(api: KubernetesApi, namespace: string, name: string) {
    this.api = api;
    this.namespace = namespace;
    this.name = name;
  }

  get path(): string {
    return `/apis/${API_GROUP_VERSION}/namespaces/${this.namespace}/${PLURAL}`;
  }

  /** Creates the cluster, with minimal resources. `spec` overrides top-level fields. */
  async create(replicas: number, spec: object = {}): Promise<void> {
    await this.api.create(this.path, {
      apiVersion: API_GROUP_VERSION,
      kind: KIND,
      metadata: { name: this.name },
      spec: {
        replicas,
        image: { reference: 'graveyar-db:test' },
        storage: { size: '1Gi', whenDeleted: 'Delete' },
        security: { mode: 'Disabled' },
        settings: { gracePeriodSeconds: 5, segmentSize: '1Mi', logSize: '2Mi' },
        ...spec,
      },
    });
  }

  /** Changes the spec with a merge patch. */
  async change(spec: object): Promise<void> {
    await this.api.patch(`${this.path}/${this.name}`, { spec });
  }

  /** The current object; null when it does not exist. */
  async get(): Promise<GraveyarCluster | null> {
    return (await this.api.find(`${this.path}/${this.name}`)) as GraveyarCluster | null;
  }

  /**
   * Null when the cluster matches its spec and no change is in progress; otherwise what is missing.
   */
  async unsettled(): Promise<string | null> {
    const cluster = await this.get();
    if (cluster === null) return 'the cluster does not exist';
    const { spec, status = {}, metadata } = cluster;
    const condition = (name: string) => status.conditions?.find(({ type }) => type === name);
    const facts = {
      generation: status.observedGeneration === metadata.generation,
      voters: status.replicas === spec.replicas,
      ready: status.readyReplicas === spec.replicas,
      members: status.members?.length === spec.replicas,
      available: condition('Available')?.status === 'True',
      settled: condition('Progressing')?.reason === 'Settled',
      healthy: condition('Degraded')?.status === 'False',
    };
    const missing = Object.entries(facts).filter(([, holds]) => !holds);
    return missing.length === 0 ? null : `not ${missing.map(([name]) => name).join(', ')}: ${JSON.stringify(status)}`;
  }

  /** Names of the objects of a kind with the cluster's label, sorted. */
  async names(group: string, plural: string): Promise<string[]> {
    const path = `${group}/namespaces/${this.namespace}/${plural}`;
    const query = `labelSelector=${encodeURIComponent(`graveyar.dev/cluster=${this.name}`)}`;
    return (await this.api.list(`${path}?${query}`)).map(({ metadata }) => metadata.name).sort();
  }
}
