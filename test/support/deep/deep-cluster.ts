/**
 * Real server processes on a copy of a deep store. The first one has the copy, and the others get
 * it as a snapshot. They stop with the test.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';
import { nth } from '../nth.ts';
import { ClusterNode, ClusterProcesses } from '../processes/cluster-processes.ts';
import { freePorts } from '../processes/free-ports.ts';
import { runInProcess } from '../processes/in-process.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { copyWithLinks } from './ballast.ts';
import { untilIndexed } from './deep-store.ts';
import { deepen } from './levels.ts';

/** Reads miss the cache of events, and a search of the files meets no large reserve file. */
const FLAGS = [
  '--memory-limit=1GiB',
  '--event-cache-size=64KiB',
  '--segment-size=1MiB',
  '--reclaim-rate=64GiB',
  '--disk-reserve=0',
  '--grace-period=200ms',
];
const PATIENT = { deadlineMillis: 120_000 };

export class DeepCluster extends ClusterProcesses {
  /** Has the data directories and the archive. */
  readonly path: string;
  readonly archive: string | null;

  private constructor(path: string, hasArchive: boolean) {
    super(path, [], PATIENT);
    this.path = path;
    this.archive = hasArchive ? join(path, 'archive') : null;
  }

  /** Starts one member on a copy of the data directory `store`. */
  static async on(store: string, { hasArchive = false } = {}): Promise<DeepCluster> {
    const { path, remove } = await temporaryDirectory();
    const cluster = new DeepCluster(path, hasArchive);
    onTestFinished(() => cluster.stop().finally(remove));
    if (cluster.archive !== null) await mkdir(cluster.archive);
    const first = await cluster.#newNode([]);
    await copyWithLinks(store, first.dataDirectory);
    await first.start();
    return cluster;
  }

  get running(): readonly ClusterNode[] {
    return this.nodes.filter(({ process }) => process !== null);
  }

  /** Adds a learner, and waits until it has its snapshot and its indexes. */
  async addLearner(): Promise<ClusterNode> {
    const client = this.client();
    const node = await this.#newNode(['--wait-for-cluster']);
    await node.start();
    await client.cluster.addLearner(node.peerAddress);
    await this.untilCurrent(node);
    expect(hasLogged(node, 'receiving a snapshot')).toBe(true);
    return node;
  }

  /** Adds a voter in the same way. */
  async addVoter(): Promise<void> {
    const { name } = await this.addLearner();
    const { code, stderr } = await runInProcess(['cluster', 'promote', name, '--address', nth(this.nodes, 0).address]);
    expect(code, stderr).toBe(0);
  }

  /** Waits until a member has applied and indexed all events. Returns a client of that member. */
  async untilCurrent(node: ClusterNode): Promise<GraveyarClient> {
    await eventually(`${node.name} to be ready`, async () => (await monitor(node, 'readyz')).startsWith('ok'), 120_000);
    const client = this.client({}, [node]);
    await Array.fromAsync(client.readAll({ direction: 'backwards', limit: 1 }));
    await untilIndexed(client);
    return client;
  }

  /** Restarts all members with many small tables in several levels. See {@link deepen}. */
  async deepen(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    await Promise.all(this.nodes.map((node) => deepen(node.dataDirectory)));
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Kills all members, and runs `graveyar check` on each. */
  async expectSound(): Promise<void> {
    await this.stop();
    for (const { dataDirectory } of this.nodes) {
      const { code, stdout, stderr } = await runInProcess(['check', dataDirectory]);
      expect(code, stdout + stderr).toBe(0);
    }
  }

  async #newNode(flags: readonly string[]): Promise<ClusterNode> {
    const name = `node-${this.nodes.length + 1}`;
    const ports = await freePorts(2);
    const all = [...FLAGS, ...flags, ...(this.archive === null ? [] : ['--archive-to', this.archive])];
    const node = new ClusterNode(name, [nth(ports, 0), nth(ports, 1)], join(this.path, name), () => all);
    this.nodes.push(node);
    return node;
  }
}

/** Returns whether the member has logged this message since its start. */
export function hasLogged({ process }: ClusterNode, message: string): boolean {
  return process?.log.some((line) => line.message === message) === true;
}

/** Runs `remove`, and waits until each of the members has reclaimed this many more events. */
export async function untilReclaimed(
  nodes: readonly ClusterNode[],
  events: number,
  remove: () => Promise<unknown>,
): Promise<void> {
  const before = await Promise.all(nodes.map((node) => gaugeOf(node, 'reclaim_removed_events_total')));
  await remove();
  for (const [i, node] of nodes.entries()) {
    await eventually(
      `${node.name} to reclaim ${events} events`,
      async () => {
        const removed = (await gaugeOf(node, 'reclaim_removed_events_total')) - nth(before, i);
        return removed >= events && (await gaugeOf(node, 'reclaim_running')) === 0;
      },
      120_000,
    );
  }
}

async function gaugeOf(node: ClusterNode, name: string): Promise<number> {
  return Number(new RegExp(`^\\w*store_${name} (\\S+)$`, 'm').exec(await monitor(node, 'metrics'))?.[1]);
}

async function monitor({ process }: ClusterNode, path: string): Promise<string> {
  return (await fetch(`${process?.metricsUrl}/${path}`, { headers: { connection: 'close' } })).text();
}
