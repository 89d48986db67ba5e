// A standby with real servers on a real API server: it follows, survives a hibernation, and is
// promoted once, even if its spec is installed again.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { ClusterHandle } from '../../support/operator/cluster-objects.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const SOON = { timeout: 3 * 60_000, interval: 500 } as const;
const NAMESPACE = 'sites';
/** Members use TLS among each other, and the test's client needs none. */
const COMMON = { security: { mode: 'Preferred' }, storage: { size: '1Gi', whenDeleted: 'Retain' } };
const FOLLOWS = { primaryDomain: `foo-peers.${NAMESPACE}.svc` };
const PROMOTES = { ...FOLLOWS, promote: 'PrimaryIsStoppedOrCutOff' };

let operated: OperatedCluster;

beforeAll(async () => {
  operated = await startOperatedCluster(NAMESPACE, '127.77.23');
}, START_MILLIS);

afterAll(() => operated.stop());

async function reaches(cluster: ClusterHandle, type: string, reason: string): Promise<void> {
  const conditions = async (): Promise<unknown> => (await cluster.get())?.status?.conditions;
  await expect.poll(conditions, SOON).toContainEqual(expect.objectContaining({ type, reason }));
}

/** Returns the revision of the new event. */
async function append(pod: string): Promise<number> {
  const client = new GraveyarClient(`${operated.node.addressOf(pod)}:4000`, { discover: false });
  return (await client.append('orders', [{ type: 'placed' }]).finally(() => client.close())).firstRevision;
}

it('keeps the events of its primary and its own', { timeout: 15 * 60_000 }, async () => {
  const { cluster: primary } = operated;
  const { api } = primary;
  const standby = new ClusterHandle(api, NAMESPACE, 'bar');
  await primary.create(1, { ...COMMON, standbyHost: `bar-0-0.bar-peers.${NAMESPACE}.svc` });
  await reaches(primary, 'Available', 'LeaderServes');
  await append('foo-1-0');
  const secrets = `/api/v1/namespaces/${NAMESPACE}/secrets`;
  await api.create(secrets, { ...(await api.find(`${secrets}/foo-authority`)), metadata: { name: 'bar-authority' } });
  await standby.create(1, { ...COMMON, standby: FOLLOWS });
  await reaches(standby, 'Ready', 'Standby');
  await reaches(primary, 'Replicating', 'StandbyCurrent');

  await primary.change({ hibernate: true });
  await reaches(standby, 'Replicating', 'PrimaryUnreachable');
  await standby.change({ hibernate: true });
  await reaches(standby, 'Progressing', 'Hibernated');
  await standby.change({ hibernate: null, standby: PROMOTES });
  await expect.poll(() => standby.unsettled(), SOON).toBeNull();
  expect(await append('bar-1-0')).toBe(1);
  await expect.poll(() => standby.names('/api/v1', 'persistentvolumeclaims'), SOON).toEqual(['data-bar-1-0']);

  await primary.change({ hibernate: null });
  await api.delete(`${standby.path}/bar`);
  await expect.poll(() => standby.names('/api/v1', 'pods'), SOON).toEqual([]);
  await standby.create(1, { ...COMMON, standby: PROMOTES });
  await expect.poll(() => standby.unsettled(), SOON).toBeNull();
  expect(await append('bar-1-0')).toBe(2);
  await reaches(primary, 'Replicating', 'StandbyUnreachable');
  await expect.poll(() => primary.unsettled(), SOON).toBeNull();
});
