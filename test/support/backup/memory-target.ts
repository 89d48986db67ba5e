/**
 * A target in memory. Each process gets its own view, whose operations a test can delay or fail.
 */
import { BackupError } from '../../../src/backup/backup-error.ts';
import type { BackupTarget } from '../../../src/backup/targets/target.ts';

/** The files of a target, by path. */
export type TargetFiles = Map<string, Buffer>;

/** Runs before an operation takes effect. */
export type BeforeOperation = (operation: 'list' | 'read' | 'write' | 'remove', path: string) => unknown;

/** Any other content is damage that a test has planted. */
const written = new WeakSet<Buffer>();

/** Fails the test if one path is written with different bytes. A listing is not atomic. */
export function memoryTarget(files: TargetFiles, before: BeforeOperation = () => undefined): BackupTarget {
  const namesIn = (prefix: string): string[] =>
    [...files.keys()].filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  return {
    url: 'memory',
    signal: new AbortController().signal,
    async list(folder) {
      const prefix = folder === '' ? '' : `${folder}/`;
      const early = namesIn(prefix);
      await before('list', folder);
      const names = early.filter((name) => files.has(prefix + name));
      const own = names.filter((name) => !name.includes('/'));
      return {
        files: own.map((name) => ({ name, bytes: files.get(prefix + name)?.length ?? 0 })),
        folders: [...new Set(namesIn(prefix).flatMap((name) => /^([^/]+)\//.exec(name)?.[1] ?? []))],
      };
    },
    async read(path, length) {
      await before('read', path);
      return files.get(path)?.subarray(0, length) ?? null;
    },
    async write(path, bytes) {
      await before('write', path);
      const earlier = files.get(path);
      if (earlier?.equals(bytes) === false && written.has(earlier)) throw new Error(`${path} was overwritten`);
      const content = Buffer.from(bytes);
      written.add(content);
      files.set(path, content);
    },
    async remove(path) {
      await before('remove', path);
      files.delete(path);
    },
    prepare: () => Promise.resolve(),
    sweep: () => Promise.resolve(),
    oldVersions: () => Promise.resolve(null),
    close: () => undefined,
  };
}

/** All operations fail after the first `count`, as if the process had ended. */
export function failingAfter(count: number): BeforeOperation {
  let left = count;
  return () => {
    if (left-- <= 0) throw new BackupError('UNAVAILABLE', 'the target is away');
  };
}
