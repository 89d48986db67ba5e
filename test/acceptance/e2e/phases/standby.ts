/**
 * A standby in a second namespace follows a primary under load, and is promoted after the network
 * between them is cut. Both stores have the same name, and the security defaults of the chart.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { AppendingClient } from '../../../support/client/appending-client.ts';
import { OtherStore } from '../other-store.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { STORE } from '../test-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';
import { clientOptions, secretOf } from './secured-store.ts';

const REST_MILLIS = 20;
const OTHER_SITE = 'networkPolicy.otherSite[0].ipBlock.cidr=10.0.0.0/8';

/** The members do not use this longer name by default. */
const domainOf = ({ namespace }: OtherStore): string => `${STORE}-peers.${namespace}.svc.cluster.local`;

/** The old primary keeps running and comes back, which must not affect the promoted cluster. */
export async function promoteStandby(scene: Scene): Promise<void> {
  const { cluster, note } = scene;
  const [east, west] = [new OtherStore(cluster, 'east'), new OtherStore(cluster, 'west')];
  await Promise.all([east.createNamespace(), west.createNamespace()]);
  await install(scene, east, west);
  await east.reaches('Available', 'LeaderServes');
  const load = await startLoad(scene, east);
  await east.reaches('Replicating', 'StandbyCurrent');
  await west.reaches('Ready', 'Standby');
  assert.equal(typeof (await west.resource())?.status?.standby?.lagSeconds, 'number');
  await assert.rejects(patchStandby(cluster, west, null), /cannot be removed/);

  const reconnect = await cutOff(cluster, west);
  await west.reaches('Replicating', 'PrimaryUnreachable');
  await east.reaches('Replicating', 'StandbyUnreachable');
  await east.settled(MEMBERS);
  const began = performance.now();
  await west.upgrade('standby.promote=PrimaryIsStoppedOrCutOff');
  await west.reaches('Available', 'LeaderServes');
  note(`available ${Math.round((performance.now() - began) / 1000)} s after the edit`);
  reconnect();
  await load.stop();
  await compare(scene, east, west);

  const promoted = await startLoad(scene, west);
  await assert.rejects(patchStandby(cluster, west, { promote: null }), /cannot be undone/);
  await west.upgrade('standby=null');
  await west.settled(MEMBERS);
  await promoted.stop();
  assert.equal(load.failure ?? promoted.failure, null);
  assert.equal((await promoted.judge()).lost, 0);
  await cluster.kubectl('wait', '-n', west.namespace, '--for=delete', `pvc/data-${STORE}-0-0`);

  await east.upgrade('standbyHost=null');
  await east.settled(MEMBERS);
  assert.equal((await asAdmin(cluster, east, (client) => client.cluster.status())).members.length, MEMBERS);
  await Promise.all([east.deleteNamespace(), west.deleteNamespace()]);
}

/** Installs both sites with the values of the manual, and with the primary's authority. */
async function install({ cluster, images }: Scene, east: OtherStore, west: OtherStore): Promise<void> {
  const name = `${STORE}-authority`;
  const standbyHost = `standbyHost=${STORE}-0-0.${domainOf(west)}`;
  await east.install(images[0], MEMBERS, [OTHER_SITE, `peerDomain=${domainOf(east)}`, standbyHost]);
  await cluster.until('the authority', () => secretOf(cluster, east.namespace, name).then(() => null));
  const authority = await secretOf(cluster, east.namespace, name);
  await cluster.node.plane.api.create(`/api/v1/namespaces/${west.namespace}/secrets`, {
    metadata: { name },
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': authority('tls.crt'), 'tls.key': authority('tls.key') },
  });
  const standby = [OTHER_SITE, `peerDomain=${domainOf(west)}`, `standby.primaryDomain=${domainOf(east)}`];
  await west.install(images[0], MEMBERS, standby);
}

/** Helm is not used for refused edits, because its next upgrade would lack the removed value. */
function patchStandby(cluster: TestCluster, { namespace }: OtherStore, standby: object | null): Promise<string> {
  const patch = JSON.stringify({ spec: { standby } });
  return cluster.kubectl('patch', 'graveyarcluster', STORE, '-n', namespace, '--type=merge', '--patch', patch);
}

async function startLoad(scene: Scene, store: OtherStore): Promise<AppendingClient> {
  const load = new AppendingClient(store.address, REST_MILLIS);
  await asAdmin(scene.cluster, store, (client) => client.cluster.status());
  load.use(await clientOptions(scene.cluster, store.namespace));
  load.start();
  await appendsGoOn({ ...scene, acknowledged: () => load.acknowledged });
  return load;
}

/** Drops the standby's peer traffic inside the test machine, until the result is called. */
async function cutOff(cluster: TestCluster, { namespace }: OtherStore): Promise<() => void> {
  const address = await cluster.kubectl(
    'get',
    'pod',
    `${STORE}-0-0`,
    '-n',
    namespace,
    '-o',
    'jsonpath={.status.podIP}',
  );
  const change = (verb: string): void => {
    for (const side of ['--source', '--destination']) {
      execFileSync('iptables', [
        '--wait',
        verb,
        'FORWARD',
        side,
        address,
        '-p',
        'tcp',
        '--dport',
        '4002',
        '-j',
        'DROP',
      ]);
    }
  };
  change('--insert');
  return () => change('--delete');
}

/** The promoted store must have a prefix of the primary's events, as long as its status says. */
async function compare({ cluster, note }: Scene, east: OtherStore, west: OtherStore): Promise<void> {
  const read = (store: OtherStore) =>
    asAdmin(cluster, store, async (client) =>
      (await Array.fromAsync(client.readAll())).filter(({ type }) => type === 'tick'),
    );
  const [all, kept] = [await read(east), await read(west)];
  assert.deepEqual(
    kept.map(({ id }) => id),
    all.slice(0, kept.length).map(({ id }) => id),
  );
  const { standby, clusterId } = (await west.resource())?.status ?? {};
  assert.notEqual(clusterId, (await east.resource())?.status?.clusterId);
  // Each of the two writers may have had one event that was created, but not yet acknowledged.
  const lostAt = all[kept.length + 2]?.createdAt ?? 0;
  assert.ok(lostAt >= Date.parse(standby?.completeUntil ?? '') * 1000, `an event of ${lostAt} is lost`);
  note(`the standby kept ${kept.length} events; the primary took ${all.length - kept.length} after the cut`);
}

/** Signs in with the password in the store's own namespace, which its leader sets after a while. */
async function asAdmin<T>(
  cluster: TestCluster,
  store: OtherStore,
  work: (client: GraveyarClient) => Promise<T>,
): Promise<T> {
  const client = new GraveyarClient(store.address, await clientOptions(cluster, store.namespace));
  try {
    await cluster.until('the administrator to sign in', () => client.cluster.status().then(() => null), 60_000);
    return await work(client);
  } finally {
    client.close();
  }
}
