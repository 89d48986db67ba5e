/**
 * An in-memory file system that can crash: the FileSystem port with the worst behavior that its
 * contract allows.
 *
 * Files are inodes with durable bytes and a list of unsynced sectors. Directories have durable
 * names and a list of unsynced changes. `crash` keeps or loses each unsynced sector and each
 * unsynced directory change independently. After a failed sync, the unsynced sectors remain
 * readable, but later syncs do not write them. A killed process (`kill`) loses nothing that was
 * written. The operation selected by `failAt` does part of its work and throws; so do all later
 * operations.
 */
import { StoreError } from '../../../src/domain/errors.ts';
import type { FileSystem, OpenMode, StorageFile } from '../../../src/storage/files/file-system.ts';
import { SeededRandom } from '../seeded-random.ts';
import { Directory, Inode } from './inode.ts';

export class MemoryFileSystem implements FileSystem {
  readonly #directories = new Map<string, Directory>();
  #operations = 0;
  #failAt = Infinity;
  #failure: Error | null = null;
  #random: SeededRandom;

  constructor(seed = 1) {
    this.#random = new SeededRandom(seed);
  }

  /** Number of changes requested so far: writes, syncs and changes of names. */
  get operations(): number {
    return this.#operations;
  }

  /** Makes the change with this number, counted from 1, and all later ones fail. */
  failAt(operation: number): void {
    this.#failAt = operation;
  }

  /**
   * Simulates a power loss: each unsynced change is kept or lost at random. Then the disk works
   * again.
   */
  crash(): void {
    for (const directory of this.#directories.values()) {
      const inodes = new Set([...directory.durable.values(), ...directory.current.values()]);
      directory.crash(this.#random);
      for (const inode of inodes) inode.crash(this.#random);
    }
    this.kill();
  }

  /** Simulates the end of the process: all writes are kept, synced or not. The disk works again. */
  kill(): void {
    this.#failure = null;
    this.#failAt = Infinity;
  }

  /**
   * Copies the current contents, like a volume snapshot. Returns a function that restores the copy
   * to a file system.
   */
  image(): (target: MemoryFileSystem) => void {
    const copies = [...this.#directories].map(([path, { current }]) => {
      const files = [...current].map(([name, inode]) => [name, inode.current.slice()] as const);
      return [path, files] as const;
    });
    return (target) => {
      target.#directories.clear();
      for (const [path, files] of copies) {
        const directory = new Directory();
        for (const [name, bytes] of files) {
          const inode = new Inode();
          inode.current = bytes.slice();
          inode.durable = bytes.slice();
          directory.current.set(name, inode);
        }
        directory.sync();
        target.#directories.set(path, directory);
      }
      target.kill();
    };
  }

  /** The current bytes of a file. Tests modify them to simulate damage. */
  bytes(path: string): Uint8Array {
    return this.#inode(path).current;
  }

  /** Replaces the contents of a file durably. */
  replace(path: string, bytes: Uint8Array): void {
    const inode = this.#inode(path);
    inode.current = bytes.slice();
    inode.durable = bytes.slice();
    inode.dirty.clear();
  }

  async open(path: string, mode: OpenMode): Promise<StorageFile> {
    await this.#turn();
    const [directory, name] = this.#split(path);
    if (mode === 'create') {
      this.#count(path);
      if (directory.current.has(name)) throw failure(path, 'there is already a file with this name');
      const inode = new Inode();
      directory.change((names) => names.set(name, inode));
      return this.#file(path, inode);
    }
    return this.#file(path, this.#inode(path));
  }

  async exists(path: string): Promise<boolean> {
    await this.#turn();
    if (this.#directories.has(path)) return true;
    const [directory, name] = this.#split(path);
    return directory.current.has(name);
  }

  async list(directory: string): Promise<string[]> {
    await this.#turn();
    const own = [...this.#directory(directory).current.keys()];
    const below = [...this.#directories.keys()]
      .filter((path) => path.startsWith(`${directory}/`) && !path.slice(directory.length + 1).includes('/'))
      .map((path) => path.slice(directory.length + 1));
    return [...own, ...below].sort();
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#turn();
    if (!this.#directories.has(path)) this.#directories.set(path, new Directory());
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#turn();
    this.#count(from);
    const [directory, name] = this.#split(from);
    const inode = this.#inode(from);
    const [, next] = this.#split(to);
    directory.change((names) => {
      names.delete(name);
      names.set(next, inode);
    });
  }

  async unlink(path: string): Promise<void> {
    await this.#turn();
    this.#count(path);
    const [directory, name] = this.#split(path);
    if (directory.current.has(name)) directory.change((names) => names.delete(name));
  }

  async syncDirectory(directory: string): Promise<void> {
    await this.#turn();
    this.#count(directory);
    this.#directory(directory).sync();
  }

  #file(path: string, inode: Inode): StorageFile {
    const read = (target: Uint8Array, offset: number): number => {
      const found = inode.current.subarray(offset, offset + target.length);
      target.set(found);
      return found.length;
    };
    return {
      path,
      read: async (target, offset) => {
        await this.#turn();
        return read(target, offset);
      },
      write: async (chunks, offset) => {
        const bytes = Buffer.concat(chunks);
        await this.#turn();
        this.#count(path, () => {
          const start = this.#random.below(bytes.length + 1);
          inode.write(bytes.subarray(0, start), offset);
        });
        inode.write(bytes, offset);
      },
      datasync: async () => {
        await this.#turn();
        this.#count(path, () => {
          inode.dirty.clear();
        });
        inode.sync();
      },
      preallocate: async (size) => {
        await this.#turn();
        this.#count(path, () => inode.resize(this.#random.below(size)));
        inode.resize(size);
        inode.sync();
      },
      truncate: async (size) => {
        await this.#turn();
        this.#count(path);
        inode.resize(size);
      },
      size: async () => {
        await this.#turn();
        return inode.current.length;
      },
      close: async () => Promise.resolve(),
    };
  }

  /** Waits for a microtask, because a real disk answers asynchronously. */
  async #turn(): Promise<void> {
    await Promise.resolve();
    if (this.#failure !== null) throw this.#failure;
  }

  #count(path: string, inPart: () => void = () => undefined): void {
    this.#operations++;
    if (this.#operations < this.#failAt) return;
    this.#failure = failure(path, 'the disk failed');
    inPart();
    throw this.#failure;
  }

  #directory(path: string): Directory {
    const directory = this.#directories.get(path);
    if (directory === undefined) throw failure(path, 'no such directory');
    return directory;
  }

  #split(path: string): [Directory, string] {
    const slash = path.lastIndexOf('/');
    return [this.#directory(path.slice(0, slash)), path.slice(slash + 1)];
  }

  #inode(path: string): Inode {
    const [directory, name] = this.#split(path);
    const inode = directory.current.get(name);
    if (inode === undefined) throw failure(path, 'no such file');
    return inode;
  }
}

function failure(path: string, reason: string): StoreError<'STORAGE_IO'> {
  return new StoreError('STORAGE_IO', `${path}: ${reason}.`, { path, reason });
}
