// Processes that wait for a cluster: each bootstraps at most one, despite restarts and concurrent
// requests.
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { GraveyarError } from '../../../src/client/index.ts';
import type { ClusterState } from '../../../src/client/index.ts';
import { startCluster, waitingNodes } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

let cluster: ClusterProcesses | null = null;
let directory: TemporaryDirectory;

beforeEach(async () => {
  directory = await temporaryDirectory();
});

afterEach(async () => {
  await cluster?.stop();
  await directory.remove();
}, 60_000);

async function waiting(count: number, flags: readonly string[] = []): Promise<ClusterProcesses> {
  cluster = await waitingNodes(directory.path, count, flags);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  return cluster;
}

function nodeAt(at: number): ClusterNode {
  const node = cluster?.nodes[at];
  if (node === undefined) throw new Error(`there is no node ${at}`);
  return node;
}

function statusOf(node: ClusterNode): Promise<ClusterState> {
  return (cluster?.client({}, [node]) ?? fail()).cluster.status();
}

function bootstrap(node: ClusterNode, clusterId: string, memberId: number): Promise<void> {
  return (cluster?.client({ deadlineMillis: 10_000 }, [node]) ?? fail()).cluster.bootstrap(clusterId, memberId);
}

function fail(): never {
  throw new Error('there is no cluster');
}

/** Returns the code and the message of the error. */
async function refusal(call: Promise<unknown>): Promise<{ readonly code: string; readonly message: string }> {
  const error = await call.then(
    () => new Error('the call was not refused'),
    (reason: unknown) => reason,
  );
  if (!(error instanceof GraveyarError)) throw error as Error;
  return { code: error.code, message: error.message };
}

async function probe(node: ClusterNode, path: string): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(`${node.process?.metricsUrl ?? ''}${path}`);
  return { status: response.status, text: (await response.text()).trim() };
}

async function untilReady(node: ClusterNode): Promise<void> {
  const end = performance.now() + 30_000;
  for (;;) {
    const { status, text } = await probe(node, '/readyz');
    if (status === 200) return;
    if (performance.now() > end) throw new Error(`${node.name} is not ready: ${text}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

describe('a member that waits for a cluster', { timeout: 180_000 }, () => {
  it('reports that it waits, keeps its id across a restart, and is live but not ready', async () => {
    await waiting(1);
    const node = nodeAt(0);
    const before = await statusOf(node);
    expect(before).toMatchObject({ clusterId: null, role: 'waiting', term: 0, members: [] });
    expect(await probe(node, '/readyz')).toEqual({ status: 503, text: 'waiting to be a member of a cluster' });
    expect(await probe(node, '/livez')).toEqual({ status: 200, text: 'ok' });
    await node.kill();
    await node.start();
    expect(await statusOf(node)).toEqual({
      ...before,
      disk: { ...before.disk, freeBytes: expect.any(Number) as number },
    });
  });

  it('bootstraps a cluster when the request has its id, and then refuses any other cluster', async () => {
    await waiting(1);
    const node = nodeAt(0);
    const { memberId } = await statusOf(node);
    expect(await refusal(bootstrap(node, 'one', memberId + 1))).toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
    expect(await refusal(bootstrap(node, 'not valid', memberId))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(await refusal(bootstrap(node, 'a'.repeat(64), memberId))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(await refusal(bootstrap(node, 'one', 0))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect((await statusOf(node)).clusterId).toBeNull();
    await Promise.all([bootstrap(node, 'one', memberId), bootstrap(node, 'one', memberId)]);
    // The acknowledged bootstrap is durable.
    await node.kill();
    await node.start();
    expect(await statusOf(node)).toMatchObject({ clusterId: 'one', memberId });
    await bootstrap(node, 'one', memberId);
    const other = await refusal(bootstrap(node, 'two', memberId));
    expect(other).toEqual({ code: 'MEMBERSHIP_REFUSED', message: 'this member belongs to another cluster, one' });
    await untilReady(node);
    await cluster?.client().append('s', [{ type: 't' }], { expectedVersion: 'no-stream' });
  });

  it('bootstraps only one of several clusters that are requested at the same time', async () => {
    await waiting(1);
    const node = nodeAt(0);
    const { memberId } = await statusOf(node);
    const asked = ['one', 'two', 'three'].map((id) => bootstrap(node, id, memberId));
    const outcomes = await Promise.allSettled(asked);
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    const { clusterId } = await statusOf(node);
    expect(outcomes[['one', 'two', 'three'].indexOf(clusterId ?? '')]?.status).toBe('fulfilled');
  });

  it('refuses a bootstrap request for the member of its lost disk', async () => {
    await waiting(1);
    const node = nodeAt(0);
    const { memberId } = await statusOf(node);
    await node.kill();
    await rm(node.dataDirectory, { recursive: true });
    await node.start();
    const { memberId: next } = await statusOf(node);
    expect(next).not.toBe(memberId);
    const { code, message } = await refusal(bootstrap(node, 'one', memberId));
    expect({ code, message }).toEqual({
      code: 'MEMBERSHIP_REFUSED',
      message: `this is member ${next}, not ${memberId}`,
    });
  });

  it('is added by the leader under its own id only, and is then ready', async () => {
    const { nodes } = await waiting(2);
    const [first, second] = [nodeAt(0), nodeAt(1)];
    await runGraveyar(['cluster', 'bootstrap', 'one', '--address', first.address]).then(({ code, stderr }) => {
      expect(code, stderr).toBe(0);
    });
    const { memberId } = await statusOf(second);
    const client = cluster?.client({}, nodes.slice(0, 1)) ?? fail();
    const wrong = await refusal(client.cluster.addLearner(second.peerAddress, { memberId: memberId + 1 }));
    expect(wrong.code).toBe('MEMBERSHIP_REFUSED');
    expect(wrong.message).toContain(`not member ${memberId + 1}`);
    expect((await statusOf(second)).clusterId).toBeNull();
    expect(await client.cluster.addLearner(second.peerAddress, { memberId })).toMatchObject({ id: memberId });
    await untilReady(second);
    expect(await statusOf(second)).toMatchObject({ clusterId: 'one', role: 'learner' });
    expect((await refusal(bootstrap(second, 'two', memberId))).message).toContain('belongs to another cluster, one');
  });

  it('sends the users of a cluster to other members, but refuses wrong credentials to manage it', async () => {
    const [file, password] = [join(directory.path, 'password'), 'correct horse'];
    await writeFile(file, password);
    const nodes = await waiting(2, ['--authentication', '--admin-password-file', file]);
    const [full, empty] = [nodeAt(0), nodeAt(1)];
    const admin = nodes.client({ credentials: { username: 'admin', password } }, [full]);
    // The password is hashed after the start.
    const { memberId } = await vi.waitFor(() => admin.cluster.status(), 60_000);
    await admin.cluster.bootstrap('one', memberId);
    await untilReady(full);
    await vi.waitFor(() => admin.access.setUser('ann', { roles: ['writer'] }), 60_000);
    const credentials = { token: (await admin.access.createToken('ann')).secret };

    const both = nodes.client({ credentials, discover: false }, [empty, full]);
    await both.append('s', [{ type: 'first' }]);
    expect(await both.readStream('s').toArray()).toHaveLength(1);
    const alone = nodes.client({ credentials, deadlineMillis: 5_000 }, [empty]);
    expect((await refusal(alone.streamMetadata('s'))).code).not.toBe('UNAUTHENTICATED');
    expect((await refusal(alone.cluster.bootstrap('two', 1))).code).toBe('UNAUTHENTICATED');
    expect((await refusal(alone.cluster.status())).code).toBe('UNAUTHENTICATED');
  });

  it('is the only kind of member that accepts a bootstrap request', async () => {
    cluster = await startCluster(directory.path, 1);
    const joining = await cluster.joining('node-2');
    await nodeAt(0).kill();
    await joining.start();
    const { memberId } = await statusOf(joining);
    const { code, message } = await refusal(bootstrap(joining, 'one', memberId));
    expect({ code, message }).toMatchObject({
      code: 'MEMBERSHIP_REFUSED',
      message: expect.stringContaining('--wait-for-cluster') as string,
    });
  });
});
