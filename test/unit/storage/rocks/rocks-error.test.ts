// Only what RocksDB says about stored bytes is damage. The texts are those of RocksDB 10.5.
import { expect, it } from 'vitest';
import { isDamage } from '../../../../src/storage/record/corruption.ts';
import { fileSystemError } from '../../../../src/storage/files/node-file-system.ts';
import { rocksError } from '../../../../src/storage/rocks/rocks-error.ts';

const PATH = import.meta.dirname;
const SUSPECT = `  The file ${PATH}/MANIFEST-000005 may be corrupted.`;
const missing = (path: string): string => `while stat a file for size: ${path}/000010.blob: No such file or directory`;

function codeOf(message: string, code = 'EIO', path = PATH): string {
  const cause = Object.assign(new Error(message), { code });
  return rocksError(path, new AggregateError([null, cause], 'Batch was not applied')).code;
}

it.each([
  `block checksum mismatch: stored = 1, computed = 2, type = 4  in ${PATH}/000009.sst offset 0 size 9`,
  `Corruption: IO error: No such file or directory: While open a file for random read: ${PATH}/000009.sst: No such file or directory${SUSPECT}`,
  missing(PATH),
  'Malformed blob file',
  'Error while decoding blob log header: Unknown header version',
  'CURRENT file does not end with newline',
])('is damage: %s', (message) => {
  expect(codeOf(message)).toBe('STORAGE_CORRUPT');
});

it.each([
  `While pread offset 0 len 53: ${PATH}/000009.sst: Input/output error`,
  `While open a file for random read: ${PATH}/000009.sst: Cannot allocate memory`,
  `While open a file for random read: ${PATH}/000009.sst: Too many open files${SUSPECT}`,
  `Can't access /000009.sst: IO error: while stat a file for size: ${PATH}/000009.sst: Permission denied${SUSPECT}`,
  `While open a file for appending: ${PATH}/000012.sst: No such file or directory`,
  `While lock file: ${PATH}/LOCK: No locks available`,
  'libatomic.so.1: cannot open shared object file: No such file or directory',
  'something that no version has said before',
])('is no damage: %s', (message) => {
  expect(codeOf(message)).toBe('STORAGE_IO');
});

it('takes neither the words of a path, nor a vanished volume, nor an error of options for damage', () => {
  expect(codeOf('cannot use /corrupt/state/000009.sst', 'EIO', '/corrupt/state')).toBe('STORAGE_IO');
  expect(codeOf(missing(`${PATH}/gone`), 'ENOENT', `${PATH}/gone`)).toBe('STORAGE_IO');
  expect(codeOf('comparator mismatch', 'EINVAL')).toBe('STORAGE_IO');
});

it.each(['EIO', 'ENOMEM', 'ESTALE', 'ENOENT', 'EMFILE'])('a system call that fails with %s is no damage', (code) => {
  expect(isDamage(fileSystemError('read', '/data/log', Object.assign(new Error(code), { code })))).toBe(false);
});
