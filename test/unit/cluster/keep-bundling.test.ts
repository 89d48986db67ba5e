// A member's bundles take at most a third of its state's size, and give way before its disk is
// full.
import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { AppendPipeline } from '../../../src/pipeline/append/append-pipeline.ts';
import { MemoryDisk } from '../../support/disk/memory-disk.ts';
import { ANY, proposed } from '../../support/events.ts';

const { signal } = new AbortController();
const STREAMS = 40;
const EVENTS = 8;
const BYTES = 2_000;

it('keeps to a third of the state, and to three reserves of free space', async () => {
  const disk = new MemoryDisk(1);
  const options = { bundleMemoryBytes: 16 * MiB };
  const first = await disk.openMember(options);
  const pipeline = new AppendPipeline(first.store);
  const appends = Array.from({ length: STREAMS * EVENTS }, (_, n) => {
    const events = [proposed(n, { data: randomBytes(BYTES) })];
    return { streams: [{ streamId: `s${n % STREAMS}`, events, expectedVersion: ANY }], condition: null };
  });
  await Promise.all(appends.map((append) => pipeline.append(append, signal)));
  await first.close();
  const node = await disk.openMember(options);
  onTestFinished(() => node.close());
  const onDisk = async (): Promise<number> => {
    const names = (await disk.fileSystem.exists('/data/bundles')) ? await disk.fileSystem.list('/data/bundles') : [];
    return names.reduce((sum, name) => sum + disk.fileSystem.bytes(`/data/bundles/${name}`).length, 0);
  };
  const loadAll = async (): Promise<number> => {
    for (let n = 0; n < STREAMS; n += 1) {
      await node.store.loadStream({ streamId: `s${n}`, direction: 'forwards', fromRevision: null, limit: null });
    }
    return onDisk();
  };
  const content = STREAMS * EVENTS * BYTES;
  await expect.poll(loadAll).toBeGreaterThan(content / 4);
  expect(await loadAll()).toBeLessThan((1.2 * content) / 3);

  const { reserveBytes } = disk.space.report;
  const bytes = (await node.store.gauges()).get('bundle_bytes') ?? 0;
  disk.space.setFree(3 * reserveBytes);
  expect((await node.store.gauges()).get('bundle_bytes')).toBe(bytes);
  disk.space.setFree(3 * reserveBytes - bytes);
  await expect.poll(loadAll).toBe(0);
  expect(disk.space.level).toBe('ample');
});
