// Erasure on real processes: afterwards no file of any member has the erased bytes. One member was
// down meanwhile, and others were killed while they erased.
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import { eventually } from '../../support/eventually.ts';
import { filesWith } from '../../support/files-with.ts';
import { clusterForEachTest } from '../../support/processes/cluster-for-each-test.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';

/** Long enough to be unique, short enough to be in one piece in every format. */
const MARKER_BYTES = 24;
/** Moments after the start of a member at which the next one is killed. */
const KILL_MILLIS = [20, 150, 400];

let cluster: ClusterProcesses;

clusterForEachTest((started) => {
  cluster = started;
});

describe('the bytes of erased events', { timeout: 600_000 }, () => {
  it('are in no file of any member, whatever happened to the members meanwhile', async () => {
    const client = cluster.client({ deadlineMillis: 60_000 });
    const markers: Buffer[] = [];
    for (let n = 0; n < 40; n++) {
      const marker = randomBytes(MARKER_BYTES);
      const text = randomBytes(MARKER_BYTES / 2).toString('hex');
      markers.push(marker, Buffer.from(text));
      const event = { type: 't', data: Buffer.concat([randomBytes(100), marker]), metadata: { text }, tags: [text] };
      await client.append('person', [event]);
      await client.append('other', [{ type: 't', data: randomBytes(100) }]);
    }
    for (const node of cluster.nodes) {
      await eventually(
        `${node.name} to have the events`,
        async () => (await filesWith(node.dataDirectory, markers)).length > 0,
        60_000,
      );
    }
    const leader = await cluster.leader();
    const away = cluster.nodes.find((node) => node !== leader) ?? leader;
    await away.kill();

    const position = await client.eraseEvents('person', 'all', { reason: 'a test' });
    await eventually(
      'the others to be done',
      async () => {
        const { done, members } = await client.cluster.erasure(position);
        expect(done).toBe(false);
        return members.every((member) => member.done === (member.name !== away.name));
      },
      120_000,
    );
    await away.start();
    for (const [kill, millis] of KILL_MILLIS.entries()) {
      const node = cluster.nodes[kill % cluster.nodes.length] ?? away;
      await delay(systemClock, millis);
      await node.kill();
      await node.start();
    }
    await client.untilErased(position, { signal: AbortSignal.timeout(180_000) });

    for (const node of cluster.nodes) expect(await filesWith(node.dataDirectory, markers), node.name).toEqual([]);
    const events = await client.readStream('person').toArray();
    expect(events.map(({ erased, data }) => [erased, data.length])).toEqual(markers.slice(40).map(() => [true, 0]));
  });
});
