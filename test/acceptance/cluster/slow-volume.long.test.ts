// Servers on an imitation of a network volume. The tests need root, FUSE and loop devices.
import { execFileSync } from 'node:child_process';
import { globSync, statSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { statusText } from '../../../src/cli/cluster/status-text.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { evictFiles, mountSlowVolume, VOLUMES } from '../../support/disk/slow-volume.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

async function serveOnVolume() {
  const volume = await mountSlowVolume();
  onTestFinished(async () => volume[Symbol.asyncDispose]());
  const server = await startServerProcess({ dataDirectory: `${volume.path}/data`, flags: ['--memory-limit', '1GiB'] });
  const client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
  onTestFinished(async () => {
    client.close();
    await volume.limit(VOLUMES.unlimited);
    await server.stop();
  });
  const append = (bytes: number) => client.append('order-1', [{ type: 'noted', data: Buffer.alloc(bytes, 65) }]);
  await append(1);
  return { volume, server, client, append };
}

it('syncs its log without reading the zeros', async () => {
  const { volume, append } = await serveOnVolume();
  evictFiles(volume.path);
  const before = await volume.limit(VOLUMES.gp3);
  for (let n = 0; n < 300; n++) await append(4000);
  expect((await volume.limit(VOLUMES.gp3)) - before).toBeLessThan(30);
});

it('names a slow volume until it is fast again, and stays ready', async () => {
  const { volume, server, client, append } = await serveOnVolume();
  const shown = () => append(1).then(async () => (await client.cluster.status()).disk?.slowSyncMillis ?? 0);
  await volume.limit({ ...VOLUMES.gp3, latencyMillis: 1000 });
  await expect.poll(shown).toBeGreaterThanOrEqual(1000);
  expect(statusText(await client.cluster.status(), 0)).toMatch(/^slow +the disk of .*: a sync takes \d,\d00 ms/m);
  expect((await fetch(`${server.metricsUrl}/readyz`)).ok).toBe(true);
  expect(await (await fetch(`${server.metricsUrl}/metrics`)).text()).toMatch(/^graveyar_disk_slow_sync_seconds [1-9]/m);
  await volume.limit(VOLUMES.gp3);
  await expect.poll(shown).toBe(0);
  expect(server.log.filter(({ level }) => level === 'warn')).toMatchObject([{ message: 'the disk is slow' }]);
});

it('does not name a gp3 whose bandwidth is used up', async () => {
  const { volume, server, append } = await serveOnVolume();
  await volume.limit(VOLUMES.gp3);
  const writers = Array.from({ length: 200 }, async () => {
    for (let n = 0; n < 40; n++) await append(100_000);
  });
  await Promise.all(writers);
  expect(server.log.filter(({ level }) => level === 'warn')).toEqual([]);
});

it('prepares a segment in few syncs where each takes long', async () => {
  await using volume = await mountSlowVolume();
  const file = await nodeFileSystem.open(`${volume.path}/segment`, 'create');
  const write = vi.spyOn(file, 'write');
  await volume.limit({ ...VOLUMES.gp3, latencyMillis: 100 });
  await file.preallocate(64 * MiB - 1).finally(() => file.close());
  expect([write.mock.calls.length, statSync(file.path).size]).toEqual([8, 64 * MiB - 1]);
});

async function writeTable(directory: string, pageCacheBytes: number) {
  const engine = await RocksKeyValue.open(`${directory}/state`, { pageCacheBytes });
  await engine.write((batch) => {
    for (let key = 0; key < 256; key++) batch.put(Uint8Array.of(key), Buffer.alloc(MiB / 32));
  });
  await engine.flush();
  const [table = ''] = globSync(`${directory}/state/*.sst`);
  const cachedShare = () => Number(execFileSync('fincore', ['-bno', 'RES', table])) / statSync(table).size;
  return { cachedShare, [Symbol.asyncDispose]: () => engine.close() };
}

it.each([
  [0, 0],
  [MiB, 1],
])('with a page cache of %i bytes, a share of %i of a new table gets there', async (bytes, share) => {
  await using volume = await mountSlowVolume();
  await using table = await writeTable(volume.path, bytes);
  await expect.poll(table.cachedShare).toBeCloseTo(share, 1);
});

it('opens a file system without direct I/O', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  execFileSync('mount', ['-t', 'ramfs', 'graveyar-test', path]);
  onTestFinished(() => void execFileSync('umount', [path]));
  await using table = await writeTable(path, MiB);
  expect(table.cachedShare()).toBeCloseTo(1, 1);
});
