// What directory targets do differently on Windows.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseTarget } from '../../../src/backup/targets/open-target.ts';
import { syncDirectory } from '../../../src/backup/targets/sync-directory.ts';

it.each(['C:\\backups', 'c:/backups', 'C:backups', '\\\\?\\C:\\backups'])('%s is a directory only there', (path) => {
  expect(parseTarget(path, 'win32')).toEqual({ kind: 'directory', path });
  expect(() => parseTarget(path, 'linux')).toThrow('must be a directory');
});

it('a URL is no directory', () => {
  expect(parseTarget('s3://bucket', 'win32').kind).toBe('s3');
  expect(() => parseTarget('gs://bucket', 'win32')).toThrow('must be a directory');
});

it('a directory is not opened for a sync', async () => {
  const missing = join(import.meta.dirname, 'missing');
  await expect(syncDirectory(missing, 'win32')).resolves.toBeUndefined();
  await expect(syncDirectory(missing, 'linux')).rejects.toThrow('ENOENT');
});
