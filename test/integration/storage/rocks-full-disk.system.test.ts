// RocksDB remembers that one of its own compactions ran out of space, and then refuses ours.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { isOutOfSpace } from '../../../src/storage/files/out-of-space.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { mountSmallDisk } from '../../support/disk/small-disk.ts';
import { eventually } from '../../support/eventually.ts';

const ALL = { gte: Buffer.from([0]), lt: Buffer.from([255]) };
const TABLES = 4;
const keysOf = (table: number): Buffer[] => [1, 2, 3, 4].map((first) => Buffer.from([first, table]));

/** Opens a database of 16 MiB whose tables overlap, on a disk that has no room to merge them. */
async function afterFailedCompaction(): Promise<RocksKeyValue> {
  const disk = mountSmallDisk(30 * MiB);
  if (disk === null) throw new Error('this test must mount a small disk');
  onTestFinished(() => disk.remove());
  const keyValue = await RocksKeyValue.open(join(disk.path, 'state'));
  onTestFinished(() => keyValue.close());
  for (let table = 0; table < TABLES; table++) {
    await keyValue.write((batch) => keysOf(table).forEach((key) => batch.put(key, randomBytes(MiB))));
    await keyValue.flush();
  }
  await eventually(
    'a compaction to fail',
    async () => (await keyValue.gauges()).get('rocksdb_background_errors') !== 0,
  );
  return keyValue;
}

it.each(['compact', 'renew'] as const)(
  '%s frees the space of deleted keys after a compaction has failed',
  async (call) => {
    const keyValue = await afterFailedCompaction();
    for (let table = 1; table < TABLES; table++) {
      await keyValue.write((batch) => keysOf(table).forEach((key) => batch.delete(key)));
    }
    await keyValue[call](ALL);
    expect(await keyValue.approximateSize(ALL)).toBeLessThan(5 * MiB);
    expect(await keyValue.scan(ALL, { limit: 100 })).toHaveLength(4);
  },
);

it('a compaction for which there is still no room fails with that reason', async () => {
  const keyValue = await afterFailedCompaction();
  await expect(keyValue.compact(ALL)).rejects.toSatisfy(isOutOfSpace);
});
