// Continuous archiving as users see it: flags, status, metrics and `erase --wait`, in a cluster
// that still has a member of the last release.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ClusterState } from '../../src/client/index.ts';
import { defined } from '../../src/lib/assert.ts';
import { eventually } from '../support/eventually.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

it('archives during an upgrade, and shows it when the leader cannot', async () => {
  const { path, remove } = await temporaryDirectory();
  const target = join(path, 'archive');
  let upgraded = '';
  const flags = (name: string): string[] => (name === upgraded ? ['--archive-to', target] : []);
  const cluster = await startCluster(path, 2, { main: checkOutRelease('0e67bb42').main, flags });
  onTestFinished(() => cluster.stop().then(remove));
  const [newer, older] = [defined(cluster.nodes[0], 'a node'), defined(cluster.nodes[1], 'a node')];
  await newer.stop();
  [newer.main, upgraded] = [MAIN, newer.name];
  await newer.start();
  const client = cluster.client();
  const run = (...args: string[]): ReturnType<typeof runInProcess> =>
    runInProcess([...args, '--address', newer.address]);
  const archive = async (): Promise<ClusterState['archive']> =>
    (JSON.parse((await run('cluster', 'status', '--json')).stdout) as ClusterState).archive;
  const lead = (node: typeof newer): Promise<void> =>
    eventually(`${node.name} leads`, async () => {
      if ((await cluster.leader()) === node) return true;
      await client.cluster.transferLeadership(null).catch(() => undefined);
      return false;
    });

  await lead(older);
  await client.append('s', [{ type: 't', data: { secret: 1 } }]);
  await expect.poll(async () => (await archive())?.error).toContain('the leader does not archive');
  const metrics = await (await fetch(new URL('/metrics', newer.process?.metricsUrl))).text();
  expect(metrics).toContain('graveyar_archive_failing 1');
  expect(Number(/^graveyar_archive_oldest_unarchived_seconds (\S+)$/m.exec(metrics)?.[1])).toBeGreaterThan(0);

  await lead(newer);
  await expect.poll(archive).toMatchObject({ target, error: null, oldestUnarchivedMillis: 0, restorable: {} });
  const erased = await run('stream', 'erase', 's', '--reason', 'a test', '--yes', '--wait');
  expect(erased.stdout).toContain(`gone from the disks of all members, and from the archive ${target}`);
  expect((await run('cluster', 'status')).stdout).toMatch(/^archive {2}\S+, \d+ events, .*\n {9}restorable from 2/m);

  // The older member has applied the checkpoints, and hides them like all system events.
  const events = await cluster.client({ discover: false }, [older]).readAll().toArray();
  expect(events.map(({ streamId, erased }) => [streamId, erased])).toEqual([['s', true]]);
  const backup = await run('backup', 'create', '--to', join(path, 'backup'));
  expect(backup.code, backup.stderr).toBe(0);
});

it.for([
  { flags: ['--archive-keep', '30d'], text: '--archive-key-file and --archive-keep: need --archive-to' },
  { flags: ['--archive-to', 'a', '--archive-keep', '9s'], text: 'from 10s to' },
])('refuses $flags', async ({ flags, text }) => {
  const { code, stderr } = await runInProcess(['serve', '--print-config', ...flags]);
  expect(stderr).toContain(text);
  expect(code).toBe(2);
});
