// A member whose volume was set back does not serve, reports why, and is healed by one command.
import { cp, rm } from 'node:fs/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterClient } from '../../../src/client/cluster-client.ts';
import type { ClusterState } from '../../../src/client/index.ts';
import { clusterForEachTest } from '../../support/processes/cluster-for-each-test.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';

let cluster: ClusterProcesses;

clusterForEachTest((started) => {
  cluster = started;
});

async function statusOf(node: ClusterNode): Promise<ClusterState> {
  const { stdout } = await runGraveyar(['cluster', 'status', '--json', '--address', node.address]);
  return JSON.parse(stdout) as ClusterState;
}

async function append(count: number): Promise<void> {
  for (let n = 0; n < count; n++) await cluster.client().append('s', [{ type: 't' }]);
}

/** Sets the volume of a follower back. Returns the leader and that member, which is quarantined. */
async function setBackFollower(): Promise<{ leader: ClusterNode; node: ClusterNode }> {
  await append(3);
  const leader = await cluster.leader();
  const node = cluster.nodes.find((one) => one !== leader);
  if (node === undefined) throw new Error('there is no other member');
  return { leader: await setBack(node), node };
}

/** Resolves with the leader, once it knows. */
async function setBack(node: ClusterNode): Promise<ClusterNode> {
  await node.stop();
  const copy = `${node.dataDirectory}.copy`;
  await cp(node.dataDirectory, copy, { recursive: true });
  await node.start();
  await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
  await append(3);
  await node.stop();
  await rm(node.dataDirectory, { recursive: true });
  await cp(copy, node.dataDirectory, { recursive: true });
  await node.start();
  return cluster.leader((members) => members.some(({ quarantine }) => quarantine === 'set-back'));
}

/** The leader must report three healthy members, and `node` all events. */
async function expectHealed(node: ClusterNode): Promise<void> {
  await cluster.leader((members) => members.length === 3 && members.every(({ healthy }) => healthy === true));
  expect(await statusOf(node)).toMatchObject({ quarantine: null, quarantineKind: null });
  const own = cluster.client({ discover: false }, [node]);
  expect(await own.readStream('s').toArray()).toHaveLength(6);
}

/** Interrupts the next command of this process that gets to this call. */
function failOnce(call: 'addLearner' | 'replace'): void {
  const spy = vi.spyOn(ClusterClient.prototype, call).mockRejectedValueOnce(new Error(`interrupted at ${call}`));
  onTestFinished(() => spy.mockRestore());
}

describe('a member whose volume was set back', { timeout: 300_000 }, () => {
  it('does not serve, reports why, and is healed by one command', async () => {
    const { leader, node } = await setBackFollower();
    const url = node.process?.metricsUrl ?? '';
    const ready = await fetch(`${url}/readyz`);
    expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining('quarantined: set-back')]);
    const { quarantine, quarantineKind } = await statusOf(node);
    expect([quarantineKind, quarantine]).toEqual(['set-back', expect.stringMatching(/^set-back: /)]);
    expect(await (await fetch(`${url}/metrics`)).text()).toContain('graveyar_quarantined{kind="set-back"} 1');

    const healed = await runGraveyar(['cluster', 'rejoin', node.name, '--address', leader.address]);
    expect(healed.stdout, healed.stderr).toMatch(/^node-\d has rejoined with new data/);
    await expectHealed(node);

    // A learner stays in the cluster even if the command could not add it again.
    const learner = await cluster.joining('learner');
    await learner.start();
    await cluster.leader((members) => members.length === 4 && members.every(({ healthy }) => healthy === true));
    const { address } = await setBack(learner);
    failOnce('addLearner');
    expect(await runInProcess(['cluster', 'rejoin', 'learner', '--address', address])).toMatchObject({ code: 0 });
    await cluster.leader((members) => members.length === 4 && members.every(({ healthy }) => healthy === true));
  });

  it('is healed by repeating the command after an interruption, even if the next leader knows nothing', async () => {
    const { leader, node } = await setBackFollower();
    const own = cluster.client({ discover: false }, [node]);
    await own.cluster.discard((await own.cluster.status()).memberId);
    await leader.stop();
    await leader.start();
    // A member takes over only from a leader that it has heard, which a linearizable read proves.
    await cluster.client({ discover: false }, [leader]).readAll().toArray();
    const { memberId } = await statusOf(leader);
    await cluster.client().cluster.transferLeadership(memberId);
    await cluster.leader((members) => members.some(({ id, role }) => id === memberId && role === 'leader'));
    for (const call of ['addLearner', 'replace'] as const) {
      failOnce(call);
      const { stderr } = await runInProcess(['cluster', 'rejoin', node.name, '--address', leader.address]);
      expect(stderr).toContain(`interrupted at ${call}`);
    }
    const healed = await runGraveyar(['cluster', 'rejoin', node.name, '--address', leader.address]);
    expect(healed.stdout, healed.stderr).toMatch(/^node-\d has rejoined with new data/);
    await expectHealed(node);
  });
});
