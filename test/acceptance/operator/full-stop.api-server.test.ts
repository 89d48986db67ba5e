// A new member cannot work beside the members of these releases. A rolling update then stops at the
// first member or before it, and a hibernation completes the upgrade. Each case takes over 30 s,
// because a control plane starts, and three real members start twice.
import { expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { BUILD_VERSION } from '../../../src/lib/build-info.ts';
import { NEW_IMAGE, ReleasedCluster, STEP } from '../../support/operator/released-cluster.ts';
import { sdkOf } from '../../support/releases/run-release.ts';

/** The operator has planned many times while a member has started this often. */
const STARTS = 4;

it.each([
  ['the first release', '5c81a1b', { storage: { whenDeleted: 'Delete' } }],
  ['0.6.0', '24eac4b2', { storage: { whenDeleted: 'Delete' }, security: { mode: 'Disabled' } }],
] as const)(
  'a cluster of %s keeps serving until it hibernates',
  { timeout: 45 * 60_000 },
  async (_, release, values) => {
    const cluster = await ReleasedCluster.start(release, '127.77.41', values);
    const { node } = cluster;
    const pods = [1, 2, 3].map((number) => `store-${number}-0`);
    const addresses = pods.map((pod) => `${node.addressOf(pod)}:4000`);
    const oldClient = new (await sdkOf(release)).GraveyarClient(addresses, { discover: false });
    using cleanUp = new DisposableStack();
    cleanUp.defer(() => oldClient.close());
    await oldClient.append('life', [{ type: 'Created', data: {} }]);
    const { clusterId, members = [] } = (await cluster.get())?.status ?? {};
    const claims = await cluster.uids('persistentvolumeclaims');
    const uids = new Set(await cluster.uids('pods'));

    await cluster.upgradeOperator();
    await cluster.upgrade(NEW_IMAGE);
    // A leader of the first release reports no member as healthy, so the operator restarts none.
    const running = release === '5c81a1b' ? 3 : 2;
    if (running === 2) await expect.poll(() => Math.max(...node.starts.values()), STEP).toBeGreaterThan(STARTS);
    const { generation } = (await cluster.get())?.metadata ?? {};
    await expect
      .poll(() => cluster.condition('Progressing'), STEP)
      .toMatchObject({ observedGeneration: generation, message: expect.stringContaining('waiting') as string });
    await oldClient.append('life', [{ type: 'Stalled', data: {} }]);
    expect((await cluster.uids('pods')).filter((uid) => uids.has(uid))).toHaveLength(running);
    expect(pods.filter((pod) => node.starts.get(pod) === 1)).toHaveLength(running);

    await cluster.upgradeWithFullStop();
    using client = new GraveyarClient(addresses, { discover: false });
    await client.append('life', [{ type: 'Upgraded', data: {} }]);
    const events = await Array.fromAsync(client.readStream('life', { consistency: 'linearizable' }));
    expect(events.map(({ type }) => type)).toEqual(['Created', 'Stalled', 'Upgraded']);
    const versions = async (): Promise<unknown[]> => (await client.cluster.members()).map(({ version }) => version);
    await expect.poll(versions, STEP).toEqual([BUILD_VERSION, BUILD_VERSION, BUILD_VERSION]);
    expect((await cluster.get())?.status).toMatchObject({ clusterId, members: members.map(({ id }) => ({ id })) });
    expect(claims).toHaveLength(3);
    expect(await cluster.uids('persistentvolumeclaims')).toEqual(claims);
  },
);
