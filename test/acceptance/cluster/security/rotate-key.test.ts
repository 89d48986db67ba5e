// The key of a cluster is replaced while members run, stop and start: none is cut off.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { defined } from '../../../../src/lib/assert.ts';
import { clusterForEachTest } from '../../../support/processes/cluster-for-each-test.ts';
import type { ClusterNode, ClusterProcesses } from '../../../support/processes/cluster-processes.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';

let cluster: ClusterProcesses;

clusterForEachTest((started) => {
  cluster = started;
});

interface Keys {
  readonly key: string;
  readonly otherKey?: string;
  readonly keyStep?: number;
}

/** The keys on the disk of a member. */
async function keysOf({ dataDirectory }: ClusterNode): Promise<Keys> {
  const text = await readFile(join(dataDirectory, 'configuration.json'), 'utf8');
  return (JSON.parse(text.slice(text.indexOf(' '))) as { secrets: Keys }).secrets;
}

it('keeps both keys valid until a member that is down has the new one', { timeout: 300_000 }, async () => {
  const client = cluster.client();
  const leader = await cluster.leader();
  const down = defined(
    cluster.nodes.find((node) => node !== leader),
    'a follower',
  );
  const before = await keysOf(leader);
  await down.stop();
  const { code, stderr } = await runGraveyar(['cluster', 'rotate-key', '--address', leader.address]);
  expect([code, stderr]).toEqual([0, '']);
  await client.append('s', [{ type: 't' }]);
  expect(await keysOf(leader)).toMatchObject({ key: before.key, keyStep: 1 });

  await down.start();
  const isOver = async (): Promise<boolean> => {
    const keys = await Promise.all(cluster.nodes.map(keysOf));
    return keys.every(({ keyStep, otherKey }) => keyStep === 3 && otherKey === undefined);
  };
  await expect.poll(isOver, { timeout: 120_000, interval: 200 }).toBe(true);
  const after = await Promise.all(cluster.nodes.map(keysOf));
  expect(new Set(after.map(({ key }) => key)).size).toBe(1);
  expect(after[0]?.key).not.toBe(before.key);

  for (const node of cluster.nodes) {
    await node.kill();
    await node.start();
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
  }
  await client.append('s', [{ type: 't' }]);
});
