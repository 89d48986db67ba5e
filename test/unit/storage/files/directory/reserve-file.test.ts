// The reserve file after it was deleted by hand.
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
