// Large values are in files of their own, which are checked, and deleted with their values.
import { randomBytes } from 'node:crypto';
import { readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { BLOB_BYTES_MIN, RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { filesWith } from '../../support/files-with.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const key = (index: number): Uint8Array => Uint8Array.of(index);
const ALL = { gte: key(0), lt: key(255) };

/** A database with one value of each size, which consists of its marker. */
async function scene(...sizes: readonly number[]) {
  const directory = await temporaryDirectory();
  const path = join(directory.path, 'state');
  const markers = sizes.map(() => randomBytes(12).toString('hex'));
  const values = sizes.map((size, index) => Buffer.alloc(size, markers[index]));
  const keyValue = await RocksKeyValue.open(path);
  onTestFinished(directory.remove);
  onTestFinished(() => keyValue.close());
  await keyValue.write((batch) => values.forEach((value, index) => batch.put(key(index), value)));
  await keyValue.flush();
  const blobs = async (): Promise<string[]> => (await readdir(path)).filter((name) => name.endsWith('.blob'));
  return { path, keyValue, markers, values, blobs };
}

it.each([
  [BLOB_BYTES_MIN - 1, 0],
  [BLOB_BYTES_MIN, 1],
])('a value of %i bytes takes %i files of its own', async (size, files) => {
  const { keyValue, values, blobs } = await scene(size);
  expect(await blobs()).toHaveLength(files);
  const [found] = await keyValue.scan(ALL, { limit: 1 });
  expect(values[0]?.equals(found?.value ?? new Uint8Array(0))).toBe(true);
});

it.each([0, 1, 2])('a compaction removes value %i from all files, and keeps the others', async (gone) => {
  const { path, keyValue, markers, values, blobs } = await scene(BLOB_BYTES_MIN, BLOB_BYTES_MIN, BLOB_BYTES_MIN);
  await keyValue.write((batch) => batch.put(key(gone), key(0)));
  await keyValue.compact({ gte: key(gone), lt: key(gone + 1) });
  await expect.poll(() => filesWith(path, markers.slice(gone, gone + 1)), { timeout: 20_000 }).toEqual([]);
  expect(await blobs()).toHaveLength(2);
  const found = await keyValue.getMany([0, 1, 2].map(key));
  expect(values.map((value, index) => value.equals(found[index] ?? key(0)))).toEqual([0, 1, 2].map((n) => n !== gone));
});

async function flipBit(file: string): Promise<void> {
  const bytes = await readFile(file);
  bytes.writeUInt8(bytes.readUInt8(1_000) ^ 1, 1_000);
  await writeFile(file, bytes);
}

it.each([
  ['has a flipped bit', flipBit],
  ['is truncated', (file: string) => truncate(file, 1_000)],
  ['is missing', (file: string) => rm(file)],
])('a file that %s is reported as damage', async (_, damage) => {
  const { path, keyValue, blobs } = await scene(BLOB_BYTES_MIN);
  await keyValue.close();
  for (const name of await blobs()) await damage(join(path, name));
  const reads = [
    (again: RocksKeyValue) => again.getMany([key(0)]),
    (again: RocksKeyValue) => again.scan(ALL, { limit: 1 }),
  ];
  for (const read of reads) {
    const reading = RocksKeyValue.open(path).then(async (again) => {
      try {
        return (await read(again)).length;
      } finally {
        await again.close();
      }
    });
    await expect(reading).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  }
});
