// A server that has outlived its pod hands over, and leads only if no other member can.
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LOWEST_PRIORITY } from '../../../../src/cluster/leadership/successor.ts';
import { FEATURE_LEVEL } from '../../../../src/domain/feature-level.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import { startLocal } from '../../../support/cluster/local-servers.ts';
import { SIGNAL, startTimedCluster } from '../../../support/cluster/timed-cluster.ts';
import { eventually } from '../../../support/eventually.ts';
import { nth } from '../../../support/nth.ts';
import { PodApiServer } from '../../../support/operator/pod-api-server.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

describe('a member with the priority of a deleted pod', () => {
  it('hands over at once, even to older members, and may lead again later', async () => {
    const { a, b, pass, within, leader } = await startTimedCluster(({ levels }) => levels.set('a', FEATURE_LEVEL + 1));
    a.admin.setPriority(LOWEST_PRIORITY);
    await within(2_000, () => (leader() ?? a) !== a);
    const { term } = b.admin.status();
    await pass(30_000);
    expect(b.admin.status().term).toBe(term);
    a.admin.setPriority(5);
    await within(12_000, () => leader() === a);
  });

  it('is the last choice of a transfer, and gives back one that names it', async () => {
    const { a, b, c, pass, outcome, leader } = await startTimedCluster(({ levels }) =>
      levels.set('a', FEATURE_LEVEL + 1).set('b', FEATURE_LEVEL + 1),
    );
    b.admin.setPriority(LOWEST_PRIORITY);
    await pass(500);
    await outcome(2_000, a.admin.transferLeadership(null, SIGNAL));
    await pass(500);
    expect(leader()).toBe(c);
    await outcome(2_000, c.admin.transferLeadership(b.id, SIGNAL));
    await pass(2_000);
    expect(leader()).toBe(a);
  });

  it.each(['b', 'c'] as const)('(%s) leaves an election to the other voter', async (name) => {
    const cluster = await startTimedCluster();
    const { a, b, c, network, pass, within } = cluster;
    const [back, other] = name === 'b' ? [b, c] : [c, b];
    const { term } = a.admin.status();
    back.admin.setPriority(LOWEST_PRIORITY);
    await pass(500);
    network.isolate('a');
    await within(4_000, () => other.admin.leader().self);
    expect(other.admin.status().term).toBe(term + 1);
  });

  it('is elected if only it has the newest log, and then hands over', async () => {
    const { a, b, c, network, pass, within, outcome, appendAt } = await startTimedCluster();
    b.admin.setPriority(LOWEST_PRIORITY);
    network.isolate('c');
    expect(await outcome(1_000, appendAt(a))).not.toBeInstanceOf(Error);
    network.heal();
    network.isolate('a');
    await pass(3_000);
    expect(b.admin.leader().self).toBe(false);
    await within(5_000, () => b.admin.leader().self);
    await within(3_000, () => c.admin.leader().self);
  });

  it('keeps leading, and may be given the leadership, if all have that priority', async () => {
    const { a, b, members, pass, outcome, leader } = await startTimedCluster();
    for (const { admin } of members) admin.setPriority(LOWEST_PRIORITY);
    const { term } = a.admin.status();
    await pass(10_000);
    expect(a.admin.status()).toMatchObject({ term, role: 'leader' });
    await outcome(2_000, a.admin.transferLeadership(b.id, SIGNAL));
    await pass(10_000);
    expect(leader()).toBe(b);
  });
});

/** Servers look at their pod ten times a second, instead of every ten seconds. */
const eager: Clock = {
  ...systemClock,
  setTimer: (millis, callback) => systemClock.setTimer(millis === 10_000 ? 100 : millis, callback),
};

/** Each server has an API server of its own, so that one token can be refused. */
async function startInPod(name: string, initialMembers: string) {
  const { path, remove } = await temporaryDirectory();
  const api = new PodApiServer(join(path, 'credentials'));
  const { host, port } = await api.start();
  onTestFinished(() => api.stop().finally(remove));
  api.put(name);
  const flags = { name, initialMembers, kubernetesPod: name, kubernetesCredentials: join(path, 'credentials') };
  const server = await startLocal(
    flags,
    (starting) => {
      starting.environment = { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port };
      return {};
    },
    eager,
  );
  return { name, api, server };
}

const DELETIONS: Record<string, (api: PodApiServer, name: string) => unknown> = {
  gone: (api, name) => api.pods.delete(name),
  'gone, and its token with it': (api) => (api.mood = 401),
  replaced: (api, name) => api.pods.delete(name) && api.put(name),
  terminating: (api, name) => Object.assign(api.pods.get(name) ?? {}, { deletionTimestamp: '2026-01-01T00:00:00Z' }),
};

it.each(Object.entries(DELETIONS))(
  'a leader whose pod is %s hands over, and its successor may lead',
  async (_, remove) => {
    const ports = await freePorts(3);
    const names = ['a', 'b', 'c'];
    const initialMembers = names.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join();
    const pods = await Promise.all(names.map((name) => startInPod(name, initialMembers)));
    await Promise.all(pods.map(({ server }) => server.ready()));
    const labelled = () => pods.filter(({ api }) => api.leaders().length > 0);
    await eventually('one labelled pod', () => labelled().length === 1);
    const old = nth(labelled(), 0);

    remove(old.api, old.name);
    await eventually('another labelled pod', () => labelled().some((pod) => pod !== old), 20_000);
    expect(old.server.log).toContain('this pod seems to have been deleted');
    const { server } = nth(
      labelled().filter((pod) => pod !== old),
      0,
    );
    const client = server.client();
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 0 });
    const { memberId } = await old.server.client().cluster.status();

    await old.server.stop();
    old.api.mood = 'answers';
    old.api.pods.clear();
    old.api.put(old.name);
    await old.server.start({}, eager);
    await old.server.ready();
    await client.cluster.transferLeadership(memberId);
    await eventually('the label on the new pod', () => labelled().includes(old));
    expect((await client.cluster.members()).find(({ id }) => id === memberId)).toMatchObject({
      role: 'leader',
      priority: 0,
    });
  },
);
