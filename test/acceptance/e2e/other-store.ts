/**
 * A second store on the node, in a namespace of its own, beside the one of the run.
 */
import type { GraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { PodHistory } from '../../tooling/kubernetes/pod-history.ts';
import type { Pod } from '../../tooling/kubernetes/pod-history.ts';
import { imageValues, STORE, unsettled } from './test-cluster.ts';
import type { Image, TestCluster } from './test-cluster.ts';

const RELEASE_MILLIS = 120_000;

/** It has the same name as the store of the run. */
export class OtherStore {
  readonly namespace: string;
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster, namespace: string) {
    this.#cluster = cluster;
    this.namespace = namespace;
  }

  async createNamespace(): Promise<void> {
    await this.#cluster.node.plane.api.create('/api/v1/namespaces', { metadata: { name: this.namespace } });
  }

  /** Deletes the namespace with everything in it. Resolves when it is gone. */
  async deleteNamespace(): Promise<void> {
    const path = `/api/v1/namespaces/${this.namespace}`;
    await this.#cluster.node.plane.api.delete(path);
    await this.#cluster.until(`namespace ${this.namespace} to be gone`, async () =>
      (await this.#cluster.node.plane.api.find(path)) === null ? null : 'it still exists',
    );
  }

  /** Installs the chart with small members. `values` as for `helm --set`. */
  async install(image: Image, replicas: number, values: readonly string[] = [], charts = 'charts'): Promise<void> {
    const small = ['resources.requests.cpu=20m,resources.requests.memory=96Mi,storage.size=1Gi', ...values];
    const chart = ['install', STORE, `${charts}/graveyar-db`, '--namespace', this.namespace, ...imageValues(image)];
    await this.#cluster.helm(...chart, ...[...small, `replicas=${replicas}`].flatMap((value) => ['--set', value]));
  }

  /** Changes these values, which are given as for `helm --set`. */
  async upgrade(values: string): Promise<void> {
    const release = [STORE, 'charts/graveyar-db', '--namespace', this.namespace];
    await this.#cluster.helm('upgrade', ...release, '--reset-then-reuse-values', '--set', values);
  }

  /** Resolves when the condition has this reason for the current spec. */
  async reaches(type: string, reason: string): Promise<void> {
    await this.#cluster.until(`${type} to be ${reason} in ${this.namespace}`, async () => {
      const { metadata, status } = (await this.resource()) ?? {};
      const found = status?.conditions?.find((one) => one.type === type);
      const isReached = found?.reason === reason && found.observedGeneration === metadata?.generation;
      return isReached ? null : JSON.stringify(found ?? 'no condition');
    });
  }

  /** Resolves when all pods are gone. Volumes stay. */
  async uninstall(): Promise<void> {
    await this.#cluster.helm('uninstall', STORE, '--namespace', this.namespace, '--wait', '--timeout', '2m');
    const gone = async (): Promise<string | null> => {
      const { length } = await this.pods();
      return length === 0 ? null : `${length} pods still exist`;
    };
    await this.#cluster.until(`the members in ${this.namespace} to be gone`, gone, RELEASE_MILLIS);
  }

  async resource(): Promise<GraveyarCluster | null> {
    const path = `/apis/graveyar.dev/v1alpha1/namespaces/${this.namespace}/graveyarclusters/${STORE}`;
    return (await this.#cluster.node.plane.api.find(path)) as unknown as GraveyarCluster | null;
  }

  async pods(): Promise<readonly Pod[]> {
    return (await this.#cluster.node.plane.api.list(this.#podsPath)) as readonly Pod[];
  }

  /** Begins to record the changes of its members' pods. */
  podHistory(): PodHistory {
    return new PodHistory(this.#cluster.node.plane.api, this.#podsPath);
  }

  get #podsPath(): string {
    return `/api/v1/namespaces/${this.namespace}/pods?labelSelector=graveyar.dev/member`;
  }

  async settled(replicas: number, image?: Image): Promise<void> {
    await this.#cluster.until(`${replicas} healthy members in ${this.namespace}`, async () => {
      const resource = await this.resource();
      return resource === null
        ? 'the resource does not exist'
        : unsettled(resource, await this.pods(), replicas, image);
    });
  }

  /** The leader's Service, by a name that its certificate can cover. */
  get address(): string {
    return `${STORE}-rw.${this.namespace}.svc.cluster.local:4000`;
  }
}
