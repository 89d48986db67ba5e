/**
 * Measures the members of a soak. It first waits until they have erased, pruned and reclaimed what
 * the load has removed, so that a sample does not depend on the speed of the machine.
 */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, statSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import type { LogLine } from '../../support/processes/server-process.ts';
import type { Sizes } from './judge.ts';
import { httpGet, processOf, requestReclaim, WAIT_MILLIS } from './soak-cluster.ts';
import type { SoakCluster } from './soak-cluster.ts';

/**
 * The events of the load and its audit entries expire within 3 s. The leader then takes up to 10 s
 * to truncate the audit, and only that frees the ids of the entries.
 */
const EXPIRY_MILLIS = 14_000;
const POLL_MILLIS = 500;

/** Takes a sample while the load pauses. `erasure` is the position of the newest erasure. */
export async function measure(cluster: SoakCluster, erasure: number): Promise<Sizes> {
  const { nodes } = cluster.members;
  await Promise.all([cluster.client.untilErased(erasure), untilPruned(cluster, Date.now() + EXPIRY_MILLIS)]);
  await Promise.all(nodes.map((node) => reclaim(cluster, node)));
  const heaps = await Promise.all(nodes.map(heapOf));
  const metrics = await Promise.all(nodes.map((node) => httpGet(cluster, node, '/metrics')));
  const mean = (of: (node: ClusterNode) => number): number => sum(nodes.map(of)) / nodes.length;
  const memory = (field: string): number => sum(heaps.map((line) => Number(line[field]))) / nodes.length;
  return {
    tables: sum(metrics.map((text) => sumOf(text, /^graveyar_store_rocksdb_live_\w+ (\d+)/gm))) / nodes.length,
    disk: mean(({ dataDirectory }) => bytesBelow(dataDirectory)),
    archive: bytesBelow(cluster.archive),
    // This includes sockets. Unlike `write_bytes`, it does not depend on the file system.
    written: mean((node) => sumOf(readFileSync(procFile(node, 'io'), 'utf8'), /^wchar: (\d+)/gm)),
    heap: memory('heapUsed'),
    buffers: memory('arrayBuffers'),
    resident: memory('rss'),
    descriptors: sum(nodes.map((node) => descriptorsOf(node))),
    // A histogram counts once, and so does a series that several members have.
    series: new Set(metrics.join('\n').match(/^(?!\w+_(bucket|sum)\b)graveyar_.*(?= )/gm)).size,
  };
}

async function untilPruned({ client }: SoakCluster, time: number): Promise<void> {
  const isPruned = async (): Promise<boolean> => {
    // Only a new event moves the window of the archive.
    await client.append('meter-0', [{ type: 'waited' }]);
    await setTimeout(POLL_MILLIS);
    const { archive } = await client.cluster.status();
    return new Date(archive?.restorable?.from ?? 0).getTime() >= time;
  };
  await eventually('the pruning of the archive', isPruned, WAIT_MILLIS);
}

async function reclaim(cluster: SoakCluster, node: ClusterNode): Promise<void> {
  const start = processOf(node).log.length;
  await requestReclaim(cluster, node);
  const begun = await untilLogged(node, start, { message: 'reclaiming space', from: 0 });
  await untilLogged(node, begun, { message: 'space reclaimed' });
}

async function heapOf(node: ClusterNode): Promise<LogLine> {
  const member = processOf(node);
  member.kill('SIGUSR2');
  return nth(member.log, await untilLogged(node, member.log.length, { message: 'heap' }));
}

/** Resolves with the index of the first line from `start` on that has these fields. */
async function untilLogged(node: ClusterNode, start: number, fields: Partial<LogLine>): Promise<number> {
  const matches = (line: LogLine): boolean => Object.entries(fields).every(([key, value]) => line[key] === value);
  const find = (): number => processOf(node).log.slice(start).findIndex(matches);
  await eventually(`${JSON.stringify(fields)} in the log of ${node.name}`, () => find() >= 0, WAIT_MILLIS);
  return start + find();
}

/**
 * Files and folders may vanish while they are counted. The reserve has a fixed size, which it
 * reaches some time after the start. The trimmed part of RocksDB's log is a hole in its file.
 */
function bytesBelow(directory: string): number {
  const paths = globSync(`${directory}/**`).filter((path) => path !== `${directory}/reserve`);
  const files = paths.map((path) => statSync(path, { throwIfNoEntry: false }));
  return sum(files.map((stats) => (stats?.isFile() === true ? Math.min(stats.size, 512 * stats.blocks) : 0)));
}

/** Bundles take more files until they reach their limit. A deleted file has another ending. */
function descriptorsOf(node: ClusterNode): number {
  const listing = spawnSync('ls', ['-l', procFile(node, 'fd')], { encoding: 'utf8' }).stdout;
  return listing.split('\n').filter((line) => line.includes(' -> ') && !line.endsWith('.zst')).length;
}

function procFile(node: ClusterNode, name: string): string {
  return `/proc/${processOf(node).pid}/${name}`;
}

/** Adds up the numbers that the pattern captures. Throws if there is none. */
function sumOf(text: string, pattern: RegExp): number {
  const numbers = [...text.matchAll(pattern)].map(([, digits]) => Number(digits));
  if (numbers.length === 0) throw new Error(`nothing matches ${String(pattern)}`);
  return sum(numbers);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
