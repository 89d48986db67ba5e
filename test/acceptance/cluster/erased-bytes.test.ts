// Erased content leaves the disks of all members, also when they are killed during the work, and
// when one of them was down when its events were erased.
import { randomBytes, randomInt } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { untilReclaimed } from '../../support/deep/deep-cluster.ts';
import { filesWith } from '../../support/files-with.ts';
import { nth } from '../../support/nth.ts';
import { clusterForEachTest } from '../../support/processes/cluster-for-each-test.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';

let cluster: ClusterProcesses;
let path: string;

clusterForEachTest((started, data) => {
  cluster = started;
  path = data;
});

describe('erasing', () => {
  it('leaves no byte on any disk, although members are killed meanwhile', async () => {
    const client = cluster.client();
    const markers = Array.from({ length: 3 }, () => randomBytes(12).toString('hex'));
    const [data = '', metadata = '', tag = ''] = markers;
    for (let i = 0; i < 20; i += 1) await client.append('person', [{ type: 't', data, metadata, tags: [tag] }]);
    const [absent, ...others] = cluster.nodes;
    await absent?.kill();
    const position = await client.eraseEvents('person', 'all', { reason: 'asked' });
    for (const node of others) {
      const wait = randomInt(1500);
      await new Promise((resolve) => setTimeout(resolve, wait));
      await node.kill();
      await node.start();
    }
    await absent?.start();
    await client.untilErased(position, { signal: AbortSignal.timeout(120_000) });
    expect(await filesWith(path, markers)).toEqual([]);
  }, 300_000);

  it('by a tag leaves no byte on a member that was down while the others reclaimed the events', async () => {
    const client = cluster.client();
    const data = randomBytes(12).toString('hex');
    await client.append('cart', [{ type: 't', data, tags: ['ann'] }]);
    const absent = nth(cluster.nodes, 0);
    await expect.poll(() => filesWith(absent.dataDirectory, [data])).not.toEqual([]);
    await absent.kill();
    await untilReclaimed(cluster.nodes.slice(1), 1, () => client.deleteStream('cart'));
    const { position, streamIds } = await client.eraseMatching({ tag: 'ann' }, { reason: 'asked' });
    await absent.start();
    await client.untilErased(position, { signal: AbortSignal.timeout(120_000) });
    expect([streamIds, await filesWith(path, [data])]).toEqual([[], []]);
  }, 300_000);
});
