/**
 * A cluster as the charts, the operator and the image of a release make it, and the steps of its
 * upgrade. The API server, its controllers, Helm and the members are real.
 */
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { ClusterCondition } from '../../../operator/api/cluster-status.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import { checkOutRelease, RELEASES } from '../releases/checkout.ts';
import type { ReleaseName } from '../releases/checkout.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { ClusterHandle } from './cluster-objects.ts';
import { OperatorProcess } from './operator-process.ts';
import { PlayedNode } from './played-node.ts';

/** The namespace and the name are those with which `Helm.template` renders. */
export const NAMESPACE = 'shop';
const NAME = 'store';
/** How long one step of an upgrade may take. */
export const STEP = { timeout: 3 * 60_000, interval: 250 };
/** The value that selects the server of this checkout. */
export const NEW_IMAGE = 'image.tag=new';

const OPERATOR = ['--namespace', 'graveyar-system', '--create-namespace'];
const OPERATOR_FLAGS = ['--namespaces', NAMESPACE, '--resync', '1s', '--lease-namespace', NAMESPACE];

/** Everything ends with the test that has started it. */
export class ReleasedCluster extends ClusterHandle {
  readonly plane: ControlPlane;
  readonly helm: Helm;
  readonly node: PlayedNode;
  readonly #release: ReleaseName;
  #operator: OperatorProcess | null = null;

  /** Resolves when the cluster has settled. `network` is that of the {@link PlayedNode}. */
  static async start(release: ReleaseName, network: string, values: object): Promise<ReleasedCluster> {
    const { root, main } = checkOutRelease(release);
    const directory = await temporaryDirectory();
    onTestFinished(directory.remove);
    const plane = await startControlPlane({ controllers: true });
    onTestFinished(() => plane.stop());
    const helm = await Helm.find(plane.kubeconfig);
    onTestFinished(() => helm.close());
    const { api } = plane;
    const programs = { 'graveyar-db:old': main };
    const node = new PlayedNode({ api, namespace: NAMESPACE, directory: directory.path, network, programs });
    onTestFinished(() => node.stop());
    const cluster = new ReleasedCluster(release, plane, helm, node);

    await helm.run('install', 'operator', join(root, 'charts/graveyar-db-operator'), ...OPERATOR);
    await plane.established('graveyarclusters.graveyar.dev');
    const small = { gracePeriodSeconds: 5, segmentSize: '1Mi', logSize: '2Mi' };
    const given = helm.values({ image: { repository: 'graveyar-db', tag: 'old' }, settings: small, ...values });
    const chart = join(root, 'charts/graveyar-db');
    await helm.run('install', NAME, chart, '--namespace', NAMESPACE, '--create-namespace', ...given);
    await node.start();
    cluster.#operate('old', root);
    await cluster.settled();
    return cluster;
  }

  private constructor(release: ReleaseName, plane: ControlPlane, helm: Helm, node: PlayedNode) {
    super(plane.api, NAMESPACE, NAME);
    this.#release = release;
    this.plane = plane;
    this.helm = helm;
    this.node = node;
  }

  async settled(): Promise<void> {
    await expect.poll(() => this.unsettled(), STEP).toBeNull();
  }

  async condition(type: string): Promise<ClusterCondition | undefined> {
    return (await this.get())?.status?.conditions?.find((one) => one.type === type);
  }

  /** Returns the uids of the cluster's objects of a kind. */
  async uids(plural: 'pods' | 'persistentvolumeclaims' | 'secrets'): Promise<unknown[]> {
    const path = `/api/v1/namespaces/${NAMESPACE}/${plural}?labelSelector=graveyar.dev/cluster=${NAME}`;
    return (await this.api.list(path)).map(({ metadata }) => metadata.uid);
  }

  async stopOperator(): Promise<void> {
    await this.#operator?.end('SIGTERM');
  }

  /** Resolves when the operator of this checkout has written the cluster's status. */
  async upgradeOperator(): Promise<void> {
    await this.stopOperator();
    await this.helm.run('upgrade', 'operator', CHART.operator, ...OPERATOR);
    await this.api.patch(`${this.path}/${NAME}/status`, { status: { conditions: null } });
    this.#operate('new');
    await expect.poll(() => this.condition('Ready'), STEP).toBeDefined();
  }

  /** Upgrades the Helm release to the chart of this checkout, with these values. */
  async upgrade(...values: readonly string[]): Promise<void> {
    // The first release stored no mode, so its cluster gets the default until it hibernates.
    const staysOpen = this.#release === RELEASES[0] && values.includes('hibernate=true');
    const all = staysOpen ? [...values, 'security.mode=Disabled'] : values;
    const flags = ['--namespace', NAMESPACE, '--reset-then-reuse-values', '--set', all.join(',')];
    await this.helm.run('upgrade', NAME, CHART.cluster, ...flags);
  }

  /** Stops all members, and starts them with the new image, as the manual says. */
  async upgradeWithFullStop(): Promise<void> {
    await this.upgrade('hibernate=true', NEW_IMAGE);
    await expect.poll(() => this.condition('Ready'), STEP).toMatchObject({ status: 'True', reason: 'Hibernated' });
    expect(await this.uids('pods')).toEqual([]);
    await this.upgrade('hibernate=false');
    await this.settled();
  }

  #operate(lease: string, root?: string): void {
    const flags = [...OPERATOR_FLAGS, '--lease-name', lease, '--lease-duration', '60s'];
    const operator = new OperatorProcess(this.plane.kubeconfig, flags, root);
    onTestFinished(async () => {
      await operator.end('SIGKILL');
    });
    this.#operator = operator;
  }
}
