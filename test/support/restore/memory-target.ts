/**
 * A target for archives in memory.
 */
import type { BackupTarget, Listing } from '../../../src/transfer/backup/target/target.ts';

export class MemoryTarget implements BackupTarget {
  readonly url = 'memory';
  readonly signal = new AbortController().signal;
  readonly #files = new Map<string, Buffer>();
  readonly prepare = (): Promise<void> => Promise.resolve();
  readonly sweep = this.prepare;
  readonly oldVersions = (): Promise<null> => Promise.resolve(null);
  readonly close = (): void => undefined;

  list(folder: string): Promise<Listing> {
    const prefix = folder === '' ? '' : `${folder.replace(/\/$/, '')}/`;
    const below = [...this.#files].filter(([path]) => path.startsWith(prefix));
    const entries = below.map(([path, { length }]) => ({ name: path.slice(prefix.length), bytes: length }));
    const folders = entries.flatMap(({ name }) => /^([^/]+)\//.exec(name)?.[1] ?? []);
    return Promise.resolve({
      files: entries.filter(({ name }) => !name.includes('/')),
      folders: [...new Set(folders)],
    });
  }

  read(path: string, length?: number): Promise<Buffer | null> {
    const bytes = this.#files.get(path);
    return Promise.resolve(bytes === undefined ? null : Buffer.from(bytes.subarray(0, length)));
  }

  write(path: string, bytes: Uint8Array): Promise<void> {
    this.#files.set(path, Buffer.from(bytes));
    return Promise.resolve();
  }

  remove(path: string): Promise<void> {
    this.#files.delete(path);
    return Promise.resolve();
  }
}
