// Clusters of a release become clusters of this checkout, and keep every acknowledged event.
import { expect, it, onTestFinished } from 'vitest';
import { BUILD, BUILD_VERSION } from '../../src/lib/build-info.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../support/processes/cluster-processes.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import type { ReleaseName } from '../support/releases/checkout.ts';
import { runCli } from '../support/run-cli.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { nth } from '../support/nth.ts';
import { ROOT } from '../tooling/source-tree.ts';

/** Starts three members of a release, or of this checkout (null). */
export async function clusterOf(release: ReleaseName | null): Promise<ClusterProcesses> {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 3, {
    main: release === null ? MAIN : checkOutRelease(release).main,
  });
  onTestFinished(async () => {
    await cluster.stop();
    await directory.remove();
  });
  return cluster;
}

export async function restart(node: ClusterNode, main = MAIN): Promise<void> {
  await node.stop();
  node.main = main;
  await node.start();
}

/** The numbers in the stream, as each member has them. */
export function numbersOf(cluster: ClusterProcesses): Promise<unknown[][]> {
  return Promise.all(
    cluster.nodes.map(async (node) => {
      const events = cluster.client({ discover: false }, [node]).readStream('numbers', { consistency: 'linearizable' });
      return (await Array.fromAsync(events)).map((event) => event.json());
    }),
  );
}

/** The last column of `cluster status`. */
async function versionsOf({ nodes }: ClusterProcesses): Promise<string[]> {
  const { stdout } = await runCli(ROOT, ['cluster', 'status', '--address', nth(nodes, 0).address]);
  return stdout.match(/(?<=^node-\d .* )\S+$/gm) ?? [];
}

/** The version that `cluster status` shows for each release. */
const SHOWN = {
  '0e67bb42': 'unknown',
  '8288002e': '0.2.0',
  '057f8db3': '0.3.0',
  d5dd0d9f: '0.4.0',
  '5e7bbda1': '0.5.0',
  '24eac4b2': '0.6.0',
  f37e2640: '0.7.0',
  '5ead360f': '0.8.0',
};

async function upgradeOneByOne(release: keyof typeof SHOWN): Promise<void> {
  const cluster = await clusterOf(release);
  const client = cluster.client();
  const acknowledged: number[] = [];
  const failures: unknown[] = [];
  const done = new AbortController();
  const appending = (async () => {
    for (let number = 0; !done.signal.aborted; number++) {
      const expectedVersion = number === 0 ? 'no-stream' : number - 1;
      await client.append('numbers', [{ type: 'Counted', data: number }], { expectedVersion });
      acknowledged.push(number);
    }
  })().catch((error: unknown) => failures.push(error));
  const goOn = async (): Promise<void> => {
    const target = acknowledged.length + 20;
    await expect.poll(() => failures.length > 0 || acknowledged.length >= target).toBe(true);
    expect(failures).toEqual([]);
  };

  for (const node of cluster.nodes) {
    await goOn();
    await restart(node);
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    // Old followers must also apply what a new leader writes.
    const upgraded = (await client.cluster.members()).find(({ name }) => name === node.name);
    await client.cluster.transferLeadership(upgraded?.id ?? null);
    const versions = cluster.nodes.map(({ main }) => (main === MAIN ? BUILD_VERSION : SHOWN[release]));
    await expect.poll(() => versionsOf(cluster)).toEqual(versions);
  }
  await goOn();
  done.abort();
  await appending;

  expect(failures).toEqual([]);
  expect(await numbersOf(cluster)).toEqual([acknowledged, acknowledged, acknowledged]);
  const { process } = nth(cluster.nodes, 0);
  expect(await process?.serving).toMatchObject(BUILD);
  const metrics = await (await fetch(`${process?.metricsUrl ?? ''}/metrics`)).text();
  expect(metrics).toContain(`graveyar_build_info{version="${BUILD.version}",commit="${BUILD.commit}"} 1`);
}

/** Defines the test for these releases. Members of the first release cannot talk to ours. */
export function upgradeContract(releases: readonly ReleaseName[]): void {
  const later = releases.filter((release) => release !== '5c81a1b');
  it.each(later)('upgrades the members of %s one by one, and no append fails', upgradeOneByOne);
}
