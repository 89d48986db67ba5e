// Clusters of a release become clusters of this checkout, and keep every acknowledged event.
import { expect, onTestFinished } from 'vitest';
import { BUILD, BUILD_VERSION } from '../../../src/lib/build-info.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { runCli } from '../../support/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { nth } from '../../support/nth.ts';
import { ROOT } from '../../tooling/source-tree.ts';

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

/** Upgrades under load. Before the last member, the first goes back and is upgraded again. */
export async function upgradeOneByOne(): Promise<void> {
  const cluster = await clusterOf(LAST_RELEASE);
  const old = checkOutRelease(LAST_RELEASE).main;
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

  for (const [at, program] of [
    [0, MAIN],
    [1, MAIN],
    [0, old],
    [0, MAIN],
    [2, MAIN],
  ] as const) {
    const node = nth(cluster.nodes, at);
    await goOn();
    await restart(node, program);
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    // Each release must also apply what a leader of the other writes.
    const upgraded = (await client.cluster.members()).find(({ name }) => name === node.name);
    await client.cluster.transferLeadership(upgraded?.id ?? null);
    const versions = cluster.nodes.map(({ main }) => (main === MAIN ? BUILD_VERSION : '0.8.0'));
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
