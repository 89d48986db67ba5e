/**
 * The file-system port on a simulated disk, for one run of one process.
 *
 * Invariants: operations that touch the platter take virtual time and settle by an event; all
 * others settle at once. After the process has ended, neither its pending operations nor new ones
 * ever settle.
 */
import type { FileSystem, OpenMode, StorageFile } from '../../../../src/storage/files/file-system.ts';
import { diskError, Inode } from './disk.ts';
import type { DirtyRange, Disk } from './disk.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';

/** What the file system needs from its process. */
export interface DiskProcess {
  readonly disk: Disk;
  readonly random: SeededRandom;
  /**
   * Runs `action` after `delay` microseconds: later if the process is paused, never if it has
   * ended.
   */
  later(delay: number, action: () => void): void;
  /** Whether the process still runs. */
  alive(): boolean;
}

/** Latencies in microseconds, and the faults to inject. */
export interface DiskBehaviour {
  writeMicros: number;
  syncMicros: number;
  /** No operation completes before this time. */
  stalledUntil: number;
  /** Operations until one fails; negative: never. */
  failAfter: number;
  /** The process has seen a failed operation. */
  failed: boolean;
  now(): number;
}

export class SimulatedFileSystem implements FileSystem {
  readonly #process: DiskProcess;
  readonly #behaviour: DiskBehaviour;

  constructor(process: DiskProcess, behaviour: DiskBehaviour) {
    this.#process = process;
    this.#behaviour = behaviour;
  }

  get #disk(): Disk {
    return this.#process.disk;
  }

  async open(path: string, mode: OpenMode): Promise<StorageFile> {
    await this.running();
    if (mode === 'create') {
      if (this.#disk.names.has(path)) throw diskError(path, 'a file with this name exists already');
      const created = new Inode();
      this.#disk.changeNames((names) => names.set(path, created));
      return new SimulatedFile(path, created, this);
    }
    return new SimulatedFile(path, this.#disk.find(path), this);
  }

  async exists(path: string): Promise<boolean> {
    await this.running();
    return this.#disk.names.has(path) || this.#disk.directories.has(path);
  }

  async list(directory: string): Promise<string[]> {
    await this.running();
    const prefix = `${directory}/`;
    const names = [...this.#disk.names.keys()].filter((name) => name.startsWith(prefix));
    return names
      .map((name) => name.slice(prefix.length))
      .filter((name) => !name.includes('/'))
      .sort();
  }

  async makeDirectory(path: string): Promise<void> {
    await this.running();
    this.#disk.directories.add(path);
  }

  async rename(from: string, to: string): Promise<void> {
    await this.running();
    const inode = this.#disk.find(from);
    this.#disk.changeNames((names) => {
      names.delete(from);
      names.set(to, inode);
    });
  }

  async unlink(path: string): Promise<void> {
    await this.running();
    this.#disk.changeNames((names) => names.delete(path));
  }

  async syncDirectory(directory: string): Promise<void> {
    await this.takeTime('sync', directory, this.#behaviour.syncMicros);
    this.#disk.syncNames();
  }

  /** Resolves while the process runs; never settles after it has ended. */
  running(): Promise<void> {
    return this.#process.alive() ? Promise.resolve() : new Promise(() => undefined);
  }

  /** A read takes as long as a write, so other inputs come between a request and its entries. */
  waitForRead(): Promise<void> {
    return new Promise((resolve) => this.#process.later(this.#behaviour.writeMicros, resolve));
  }

  /** Resolves after about `micros` of virtual time; rejects when a failure is due. */
  takeTime(operation: string, path: string, micros: number, onFailure?: () => void): Promise<void> {
    const behaviour = this.#behaviour;
    return new Promise((resolve, reject) => {
      if (!this.#process.alive()) return;
      const stall = Math.max(0, behaviour.stalledUntil - behaviour.now());
      const spread = this.#process.random.between(Math.ceil(micros / 4), 2 * micros);
      const fails = behaviour.failAfter === 0;
      if (behaviour.failAfter >= 0) behaviour.failAfter--;
      this.#process.later(stall + spread, () => {
        if (!fails) {
          resolve();
          return;
        }
        behaviour.failed = true;
        onFailure?.();
        reject(diskError(path, `the disk reported an input/output error (${operation})`));
      });
    });
  }

  get behaviour(): DiskBehaviour {
    return this.#behaviour;
  }

  get random(): SeededRandom {
    return this.#process.random;
  }
}

class SimulatedFile implements StorageFile {
  readonly path: string;
  readonly #inode: Inode;
  readonly #fileSystem: SimulatedFileSystem;

  constructor(path: string, inode: Inode, fileSystem: SimulatedFileSystem) {
    this.path = path;
    this.#inode = inode;
    this.#fileSystem = fileSystem;
  }

  async read(target: Uint8Array, offset: number): Promise<number> {
    await this.#fileSystem.waitForRead();
    const end = Math.min(offset + target.length, this.#inode.cachedSize);
    if (end <= offset) return 0;
    target.set(this.#inode.cached.subarray(offset, end));
    return end - offset;
  }

  async write(chunks: readonly Uint8Array[], offset: number): Promise<void> {
    await this.#fileSystem.running();
    let end = offset;
    for (const chunk of chunks) end += chunk.length;
    this.#inode.grow(end);
    let at = offset;
    for (const chunk of chunks) {
      this.#inode.cached.set(chunk, at);
      at += chunk.length;
    }
    const range: DirtyRange = { offset, length: end - offset, completed: false };
    this.#inode.dirty.push(range);
    await this.#fileSystem.takeTime('write', this.path, this.#fileSystem.behaviour.writeMicros);
    range.completed = true;
  }

  async datasync(): Promise<void> {
    const covered = this.#inode.dirty.filter((range) => range.completed);
    await this.#fileSystem.takeTime('sync', this.path, this.#fileSystem.behaviour.syncMicros, () => {
      for (const range of covered)
        if (this.#fileSystem.random.chance(0.3)) this.#inode.settle(range.offset, range.length);
      this.#inode.dirty = this.#inode.dirty.filter((range) => !covered.includes(range));
    });
    this.#inode.sync(covered);
  }

  async preallocate(size: number): Promise<void> {
    this.#inode.grow(size);
    await this.#fileSystem.takeTime('preallocate', this.path, 2 * this.#fileSystem.behaviour.syncMicros);
    this.#inode.sync([]);
  }

  async truncate(size: number): Promise<void> {
    await this.#fileSystem.running();
    if (size < this.#inode.cachedSize) this.#inode.cached.fill(0, size);
    else this.#inode.grow(size);
    this.#inode.cachedSize = size;
  }

  async size(): Promise<number> {
    await this.#fileSystem.running();
    return this.#inode.cachedSize;
  }

  async close(): Promise<void> {
    await this.#fileSystem.running();
  }
}
