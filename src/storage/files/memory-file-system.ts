/**
 * The file-system port in memory, for a member whose disk cannot be used. Nothing outlives the
 * process, so syncs do nothing.
 */
import { StoreError } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import type { FileSystem, StorageFile } from './file-system.ts';

/** Content of a file. The array is replaced when the file grows or shrinks. */
interface Content {
  bytes: Uint8Array;
}

/** Paths are absolute. Directories need not be created. */
export class MemoryFileSystem implements FileSystem {
  readonly #files = new Map<string, Content>();

  open(path: string, mode: 'read' | 'write' | 'create'): Promise<StorageFile> {
    const found = this.#files.get(path);
    if ((found === undefined) !== (mode === 'create')) {
      const reason = found === undefined ? 'no such file' : 'the file exists';
      return Promise.reject(new StoreError('STORAGE_IO', `cannot open ${path}: ${reason}`, { path, reason }));
    }
    const content = found ?? { bytes: new Uint8Array(0) };
    this.#files.set(path, content);
    return Promise.resolve(openFile(path, content));
  }

  exists(path: string): Promise<boolean> {
    return Promise.resolve(this.#files.has(path));
  }

  list(directory: string): Promise<string[]> {
    const prefix = `${directory}/`;
    const below = [...this.#files.keys()].filter((path) => path.startsWith(prefix));
    const names = below.map((path) => path.slice(prefix.length)).filter((name) => !name.includes('/'));
    return Promise.resolve(names.sort());
  }

  makeDirectory(): Promise<void> {
    return Promise.resolve();
  }

  rename(from: string, to: string): Promise<void> {
    const content = this.#files.get(from);
    assert(content !== undefined, () => `${from} does not exist`);
    this.#files.delete(from);
    this.#files.set(to, content);
    return Promise.resolve();
  }

  unlink(path: string): Promise<void> {
    this.#files.delete(path);
    return Promise.resolve();
  }

  syncDirectory(): Promise<void> {
    return Promise.resolve();
  }
}

function openFile(path: string, content: Content): StorageFile {
  const resize = (size: number): Promise<void> => {
    const next = new Uint8Array(size);
    next.set(content.bytes.subarray(0, size));
    content.bytes = next;
    return Promise.resolve();
  };
  return {
    path,
    read: (target, offset) => {
      const found = content.bytes.subarray(offset, offset + target.length);
      target.set(found);
      return Promise.resolve(found.length);
    },
    write: async (chunks, offset) => {
      const end = chunks.reduce((sum, chunk) => sum + chunk.length, offset);
      if (end > content.bytes.length) await resize(end);
      let at = offset;
      for (const chunk of chunks) {
        content.bytes.set(chunk, at);
        at += chunk.length;
      }
    },
    datasync: () => Promise.resolve(),
    preallocate: resize,
    truncate: resize,
    size: () => Promise.resolve(content.bytes.length),
    close: () => Promise.resolve(),
  };
}
