// A copied volume becomes a cluster of its own (`spec.bootstrap.fromVolumes`), on a real API
// server. Without that field, no member starts on the copy. The original cluster does not notice.
import { cpSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { ClusterHandle } from '../../support/operator/cluster-objects.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const TEST_MILLIS = 5 * 60_000;
const soon = { timeout: 2 * 60_000, interval: 100 } as const;
const NAMESPACE = 'fork';
const CLAIMS = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims`;

describe('a copied volume', () => {
  let operated: OperatedCluster | undefined;
  let { plane, node, cluster } = {} as OperatedCluster;

  beforeAll(async () => {
    operated = await startOperatedCluster(NAMESPACE, '127.77.5');
    ({ plane, node, cluster } = operated);
  }, START_MILLIS);

  afterAll(() => operated?.stop());

  /** The directory of the claim's volume. */
  const volumeOf = async (claim: string): Promise<string> => {
    await expect.poll(() => node.volumeOf(claim), soon).not.toBeNull();
    return String(await node.volumeOf(claim));
  };
  const withClient = async <T>(pod: string, use: (client: GraveyarClient) => Promise<T>): Promise<T> => {
    const client = new GraveyarClient(`${node.addressOf(pod)}:4000`, { discover: false });
    return use(client).finally(() => {
      client.close();
    });
  };
  const idsOf = (pod: string): Promise<string[]> =>
    withClient(pod, async (client) => {
      const ids: string[] = [];
      for await (const { id } of client.readStream('orders')) ids.push(id);
      return ids;
    });

  it('becomes a cluster with the same events and another id', { timeout: TEST_MILLIS }, async () => {
    await cluster.create(1);
    await expect.poll(() => cluster.unsettled(), soon).toBeNull();
    await withClient('foo-1-0', (client) => client.append('orders', [{ type: 'placed' }, { type: 'paid' }]));
    const ids = await idsOf('foo-1-0');

    // The copy has the name that a member of the new cluster would use.
    const labels = {
      'app.kubernetes.io/name': 'graveyar-db',
      'graveyar.dev/cluster': 'bar',
      'graveyar.dev/member': 'bar-1',
    };
    await plane.api.create(CLAIMS, {
      metadata: { name: 'data-bar-1-0', labels },
      spec: { accessModes: ['ReadWriteOnce'], storageClassName: '', resources: { requests: { storage: '1Gi' } } },
    });
    cpSync(await volumeOf('data-foo-1-0'), await volumeOf('data-bar-1-0'), { recursive: true });
    const copy = new ClusterHandle(plane.api, NAMESPACE, 'bar');
    await copy.create(1, { bootstrap: { fromVolumes: ['data-bar-1-0'] } });
    await expect.poll(() => copy.unsettled(), soon).toBeNull();

    expect(await idsOf('bar-2-0')).toEqual(ids);
    const [original, forked] = [(await cluster.get())?.status, (await copy.get())?.status];
    expect(forked?.clusterId).not.toBe(original?.clusterId);
    expect(forked?.members).toMatchObject([{ name: 'bar-2', role: 'leader' }]);
    expect(await cluster.unsettled()).toBeNull();
    expect(await copy.names('/api/v1', 'persistentvolumeclaims')).toEqual(['data-bar-1-0', 'data-bar-2-0']);
  });

  it(
    'cannot be changed into another one later, and stays unused without spec.bootstrap',
    { timeout: TEST_MILLIS },
    async () => {
      const copy = new ClusterHandle(plane.api, NAMESPACE, 'bar');
      await expect(copy.change({ bootstrap: { fromVolumes: ['other'] } })).rejects.toThrow(/bootstrap is immutable/);
      await copy.change({ bootstrap: null, replicas: 3 });
      const sets = (): Promise<string[]> => copy.names('/apis/apps/v1', 'statefulsets');
      await expect.poll(sets, soon).toEqual(['bar-2', 'bar-3', 'bar-4']);
      await expect(cluster.change({ bootstrap: { fromVolumes: ['other'] } })).rejects.toThrow(/bootstrap is immutable/);
    },
  );
});
