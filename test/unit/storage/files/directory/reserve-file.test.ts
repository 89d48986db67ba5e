// The content of the reserve file, and a file that was deleted by hand.
import { deflateSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { ReserveFile } from '../../../../../src/storage/files/directory/reserve-file.ts';
import { MemoryFileSystem } from '../../../../../src/storage/files/memory-file-system.ts';

it('a reserve that a person has deleted is written again', async () => {
  const fileSystem = new MemoryFileSystem();
  const reserve = await ReserveFile.open(fileSystem, '/data');
  await reserve.extend(100);
  await fileSystem.unlink('/data/reserve');
  await reserve.extend(200);
  const file = await fileSystem.open('/data/reserve', 'read');
  expect([reserve.bytes, await file.size()]).toEqual([200, 200]);
});

it('a reserve cannot be compressed, and replaces the zeros of an earlier release', async () => {
  const fileSystem = new MemoryFileSystem();
  const bytes = new Uint8Array(8192);
  await (await fileSystem.open('/data/reserve', 'create')).write([bytes], 0);
  await (await ReserveFile.open(fileSystem, '/data')).extend(bytes.length);
  await (await fileSystem.open('/data/reserve', 'read')).read(bytes, 0);
  expect(deflateSync(bytes).length).toBeGreaterThanOrEqual(bytes.length);
  expect((await ReserveFile.open(fileSystem, '/data')).bytes).toBe(bytes.length);
});
