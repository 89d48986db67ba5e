/**
 * A cluster that an operator in this process manages, on a real API server with the Kubernetes
 * controllers and on a simulated node.
 */
import { runOperator } from '../../../operator/run-operator.ts';
import { loadOperatorSettings } from '../../../operator/settings.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPinoLogger } from '../../../src/runtime/telemetry/pino-logger.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { ClusterHandle, installDefinition } from './cluster-objects.ts';
import { PlayedNode } from './played-node.ts';

const LOG = process.env['OPERATOR_TEST_LOG'] === undefined ? 'silent' : 'info';
/** Name of the cluster. */
const NAME = 'foo';

/** The parts of the setup. {@link OperatedCluster.stop} stops all of them. */
export interface OperatedCluster {
  readonly plane: ControlPlane;
  readonly node: PlayedNode;
  /** Not created yet. It uses the operator's namespace. */
  readonly cluster: ClusterHandle;
  /** Kinds of the operator's actions, in order. */
  readonly actions: readonly string[];
  stop(): Promise<void>;
}

/**
 * `imports`: modules that members load first. `network`: the first three parts of the pod
 * addresses. Tests that run in parallel need different ones.
 */
export async function startOperatedCluster(
  namespace: string,
  network: string,
  imports: readonly string[] = [],
): Promise<OperatedCluster> {
  const plane = await startControlPlane({ controllers: true });
  const directory = await temporaryDirectory();
  await installDefinition(plane.api);
  await plane.api.create('/api/v1/namespaces', { metadata: { name: namespace } });
  await plane.api.create('/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: 'elastic' },
    provisioner: 'graveyar.dev/played',
    allowVolumeExpansion: true,
  });
  const node = new PlayedNode({ api: plane.api, namespace, directory: directory.path, network, imports });
  await node.start();
  const lease = { leaseNamespace: namespace, leaseName: 'operator', leaseDuration: '60s' };
  const settings = loadOperatorSettings(
    { kubeconfig: plane.kubeconfig, namespaces: namespace, metricsPort: '0', resync: '1s', ...lease },
    {},
  );
  const stopping = new AbortController();
  const actions: string[] = [];
  const operator = runOperator(settings, {
    logger: createPinoLogger({ level: LOG, format: 'pretty' }),
    clock: systemClock,
    version: 'test',
    stopping: stopping.signal,
    afterAction: (kind) => actions.push(kind),
  });
  return {
    plane,
    node,
    cluster: new ClusterHandle(plane.api, namespace, NAME),
    actions,
    async stop() {
      stopping.abort(new Error('the test is over'));
      await operator;
      await node.stop();
      await plane.stop();
      await directory.remove();
    },
  };
}
