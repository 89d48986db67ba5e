// The identity file of a data directory, when several changes of it come at once. For everything
// else, see test/integration/storage.
import { describe, expect, it } from 'vitest';
import { DataDirectory } from '../../../../../src/storage/files/directory/data-directory.ts';
import { MemoryFileSystem } from '../../../../support/disk/memory-file-system.ts';

describe('data directory', () => {
  it('records changes that are requested at the same time', async () => {
    const fileSystem = new MemoryFileSystem();
    const lock = () => Promise.resolve({ release: () => Promise.resolve() });
    const directory = await DataDirectory.open({ path: '/data', fileSystem, lock });
    await Promise.all([directory.noteDamage('damaged'), directory.noteDamage('diverged-log: it differs')]);
    await directory.close();
    const { identity } = await DataDirectory.open({ path: '/data', fileSystem, lock });
    expect(identity.damage).toBe('diverged-log: it differs');
  });
});
