// The file system in memory behaves like one on a disk.
import { describe, expect, it } from 'vitest';
import { MemoryFileSystem } from '../../../../src/storage/files/memory-file-system.ts';

describe('the file system in memory', () => {
  it('reads what was written, and grows and shrinks files', async () => {
    const files = new MemoryFileSystem();
    const file = await files.open('/d/a', 'create');
    await file.write([Uint8Array.of(1, 2), Uint8Array.of(3)], 2);
    const target = new Uint8Array(8);
    expect(await file.read(target, 1)).toBe(4);
    expect([...target]).toEqual([0, 1, 2, 3, 0, 0, 0, 0]);
    await file.truncate(3);
    expect([await file.size(), await file.read(target, 2)]).toEqual([3, 1]);
  });

  it('lists, renames and removes files, and requires or refuses existing ones as the mode says', async () => {
    const files = new MemoryFileSystem();
    for (const path of ['/d/b', '/d/a', '/d/e/c']) await files.open(path, 'create');
    expect(await files.list('/d')).toEqual(['a', 'b']);
    await files.rename('/d/b', '/d/z');
    await files.unlink('/d/a');
    expect([await files.list('/d'), await files.exists('/d/b')]).toEqual([['z'], false]);
    await expect(files.open('/d/b', 'write')).rejects.toMatchObject({ code: 'STORAGE_IO' });
    await expect(files.open('/d/z', 'create')).rejects.toMatchObject({ code: 'STORAGE_IO' });
  });
});
