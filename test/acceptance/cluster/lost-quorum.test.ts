// Real members that are killed or paused: what the remaining ones answer to clients, and how the
// clients' calls end.
import { describe, expect, it } from 'vitest';
import { clusterForEachTest } from '../../support/processes/cluster-for-each-test.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { eventually } from '../../support/eventually.ts';
import { RawClient } from '../../support/grpc/grpc-service.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';

let cluster: ClusterProcesses;

clusterForEachTest((started) => {
  cluster = started;
});

/** A read of stream "s". */
const readS = Buffer.from([0x0a, 1, 0x73]);

describe('a member without a quorum', { timeout: 180_000 }, () => {
  it('refuses calls that need a quorum, serves local reads, and keeps its subscribers', async () => {
    const client = cluster.client();
    await client.append('s', [{ type: 'a' }]);
    const leader = await cluster.leader();
    const [last, ...others] = cluster.nodes.toSorted((a, b) => Number(a === leader) - Number(b === leader));
    if (last === undefined) throw new Error('no nodes');
    const seen: string[] = [];
    const abort = new AbortController();
    const subscribed = (async () => {
      for await (const { type } of cluster.client({}, [last]).subscribe({}, { signal: abort.signal })) seen.push(type);
    })().catch((error: unknown) => error);
    await eventually('the first event', () => seen.length === 1);

    for (const node of others) await node.kill();
    const raw = new RawClient(last.address);
    const refused = { code: 14, info: { code: 'NOT_SERVING', retryable: true } };
    // The first call waits until the member has given up on its leader. Both end by themselves.
    expect(await raw.streaming('ReadStream', readS)).toMatchObject(refused);
    expect(await raw.streaming('Subscribe', Buffer.from([0x12, 0]))).toMatchObject(refused);
    raw.close();
    const local = await runGraveyar(['read', 's', '--local', '--address', last.address]);
    expect(local).toMatchObject({ code: 0, stderr: '' });

    for (const node of others) await node.start();
    await client.append('s', [{ type: 'b' }], { deadlineMillis: 60_000 });
    await eventually('the later event', () => seen.length > 1, 60_000);
    expect(seen).toEqual(['a', 'b']);
    abort.abort(new Error('seen all'));
    expect(await subscribed).toMatchObject({ message: 'seen all' });
  });
});

describe('members that are all paused', { timeout: 180_000 }, () => {
  it('let no call outlive its deadline, on existing and on new connections', async () => {
    const standing = cluster.client();
    await standing.append('s', [{ type: 'a' }]);
    for (let n = 0; n < 2 * cluster.nodes.length; n++) await standing.readStream('s').toArray();
    for (const node of cluster.nodes) node.process?.kill('SIGSTOP');
    const deadlineMillis = 3_000;
    try {
      for (const client of [standing, cluster.client()]) {
        for (const call of [
          () => client.readStream('s', { deadlineMillis }).toArray(),
          () => client.append('s', [{ type: 'b' }], { deadlineMillis }),
        ]) {
          const started = performance.now();
          await expect(call()).rejects.toMatchObject({
            name: expect.stringMatching(/^(?:Unavailable|DeadlineExceeded)Error$/) as unknown,
          });
          expect(performance.now() - started).toBeLessThan(deadlineMillis + 1_500);
        }
      }
    } finally {
      for (const node of cluster.nodes) node.process?.kill('SIGCONT');
    }
    await standing.append('s', [{ type: 'c' }]);
    const types = (await standing.readStream('s').toArray()).map(({ type }) => type);
    expect(types[0]).toBe('a');
    expect(types).toContain('c');
  });
});
