// A node whose disk fails at any operation.
import { describe, expect, it, onTestFinished } from 'vitest';
import { MemoryCluster } from '../../../support/cluster/memory-cluster.ts';
import { MemoryDisk } from '../../../support/disk/memory-disk.ts';
import { Writer, codeOf, contents } from '../../../support/store/group-writer.ts';

const SIGNAL = new AbortController().signal;

describe('a failed disk', () => {
  it('makes opening fail instead of hang, whichever operation fails', async () => {
    let opened = false;
    for (const first of [true, false]) {
      opened = false;
      for (let operation = 1; !opened; operation++) {
        const disk = new MemoryDisk(operation);
        if (!first) await (await disk.open()).close();
        disk.fileSystem.failAt(disk.fileSystem.operations + operation);
        const opening = disk.open();
        opened = await opening.then(
          () => true,
          () => false,
        );
        if (!opened) expect(await codeOf(opening), `operation ${operation}`).toBe('STORAGE_IO');
        // The store opens only when the failing operation comes after those that opening needs.
        else expect(operation).toBeGreaterThan(5);
      }
    }
    expect(opened).toBe(true);
  });

  it('fails the store permanently, whichever operation fails, and loses nothing that was acknowledged', async () => {
    for (let operation = 1; operation <= 12; operation++) {
      const disk = new MemoryDisk(operation);
      const store = await disk.open();
      const writer = await Writer.over(store);
      disk.fileSystem.failAt(disk.fileSystem.operations + operation);
      let answered = 0;
      let failures = 0;
      for (let n = 0; n < 30 && failures === 0; n++) {
        await writer.commit([n]).then(
          () => (answered += 1),
          () => (failures += 1),
        );
      }
      expect(failures, `operation ${operation} fails a commit`).toBe(1);
      expect(await codeOf(store.failed)).toBe('STORAGE_IO');
      expect(await codeOf(writer.commit([99]))).toBe('STORAGE_IO');
      expect(await codeOf(store.waitForApplied(1000, SIGNAL))).toBe('STORAGE_IO');
      await store.close().catch(() => undefined);
      disk.crash();
      const again = await disk.open();
      expect((await contents(again)).length).toBeGreaterThanOrEqual(answered);
      await again.close();
    }
  });

  it('makes a member send its callers to the others', async () => {
    const cluster = await MemoryCluster.start(['a', 'b', 'c']);
    onTestFinished(() => cluster.stop());
    await cluster.append(1);
    await cluster.level(1);
    const { disk, node } = cluster.member((await cluster.leader()) === cluster.member('c') ? 'b' : 'c');
    const waiting = codeOf(node.store.waitForApplied(1000, SIGNAL));
    disk.fileSystem.failAt(disk.fileSystem.operations + 1);
    await cluster.append(2);
    expect(await codeOf(node.store.failed)).toBe('STORAGE_IO');
    expect(await waiting).toBe('NOT_SERVING');
    expect(await codeOf(node.store.awaitLinearizable(SIGNAL))).toBe('NOT_SERVING');
  });
});
