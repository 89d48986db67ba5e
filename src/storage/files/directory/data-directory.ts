/**
 * The data directory of a member: its layout, its identity, and the lock that keeps other processes
 * out.
 *
 * Invariants: the lock is held while the directory is open. Every start of the member gets a higher
 * generation than all earlier starts in this directory. Layout: src/storage/FORMAT.md, section
 * "Data directory".
 */
import { StoreError } from '../../../domain/errors.ts';
import { assert } from '../../../lib/assert.ts';
import type { FileSystem } from '../file-system.ts';
import { nodeFileSystem } from '../node-file-system.ts';
import type { CreationOptions, DataDirectoryPaths } from './create-directory.ts';
import { createDirectory, discardDirectory, LOCK_FILE, pathsOf, removeLeftovers } from './create-directory.ts';
import type { FileLock } from './file-lock.ts';
import { lockFile } from './file-lock.ts';
import { IDENTITY_FILE, readIdentity, writeIdentity } from './identity-file.ts';
import type { Identity } from './identity.ts';
import { requirePlatform } from './platform.ts';

/** Exists while a copy or a restore is writing the directory. */
export const COPY_FILE = 'copy.json';
const COPY_ADVICE = 'complete it by running the same "graveyar copy" or "graveyar backup restore" again';

export interface DataDirectoryOptions extends CreationOptions {
  readonly path: string;
  /** Default: the local disk. */
  readonly fileSystem?: FileSystem;
  /** Default: a lock of the operating system. */
  readonly lock?: (path: string) => Promise<FileLock>;
}

export class DataDirectory implements DataDirectoryPaths {
  readonly path: string;
  readonly logPath: string;
  readonly statePath: string;
  /** Whether this call to `open` created the directory. */
  readonly fresh: boolean;
  readonly #fileSystem: FileSystem;
  readonly #lock: FileLock;
  #identity: Identity;
  /** The last change of the identity file: one at a time may write it. */
  #changing: Promise<void> = Promise.resolve();

  private constructor(fileSystem: FileSystem, lock: FileLock, paths: DataDirectoryPaths, fresh: boolean) {
    this.path = paths.path;
    this.logPath = paths.logPath;
    this.statePath = paths.statePath;
    this.#identity = paths.identity;
    this.#fileSystem = fileSystem;
    this.#lock = lock;
    this.fresh = fresh;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /**
   * Locks the directory, and creates it if it is missing or empty. The caller must close it. Throws
   * STORAGE_LOCKED if another process has it open, and STORAGE_FORMAT_TOO_NEW, STORAGE_CORRUPT,
   * STORAGE_IO and PlatformError.
   */
  static async open(options: DataDirectoryOptions): Promise<DataDirectory> {
    const fileSystem = options.fileSystem ?? nodeFileSystem;
    const { path } = options;
    if (fileSystem === nodeFileSystem) await requirePlatform();
    await fileSystem.makeDirectory(path);
    const lock = await (options.lock ?? lockFile)(`${path}/${LOCK_FILE}`);
    try {
      const fresh = !(await fileSystem.exists(`${path}/${IDENTITY_FILE}`));
      const identity = fresh ? await createDirectory(fileSystem, path, options) : await readIdentity(fileSystem, path);
      if (!fresh) await removeLeftovers(fileSystem, path);
      return new DataDirectory(fileSystem, lock, pathsOf(path, identity), fresh);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * Begins a start of the member; call it before the member connects to others. Raises the
   * generation durably and stores the first owner. Rejects as {@link checkOwner} does.
   *
   * @param owner Who runs the member (`--owner`), or null.
   */
  async beginStart(owner: string | null): Promise<void> {
    await this.checkOwner(owner);
    await this.#change({ generation: this.#identity.generation + 1, owner });
  }

  /**
   * Rejects with IDENTITY_CONFLICT if the directory belongs to another owner, or is an incomplete
   * fork or copy. Writes nothing.
   */
  async checkOwner(owner: string | null): Promise<void> {
    const { path } = this;
    const { forking, owner: known } = this.#identity;
    if (forking && (await this.#fileSystem.exists(`${path}/${COPY_FILE}`))) {
      throw conflict(path, `${path} is an incomplete copy`, COPY_ADVICE);
    }
    if (forking) {
      const reason = `a fork of ${path} was interrupted`;
      throw conflict(path, reason, `run "graveyar cluster fork ${path}" again`);
    }
    if (known !== null && known !== owner) {
      const reason = `${path} belongs to owner ${known}, but this process has ${owner === null ? 'no --owner' : `owner ${owner}`}`;
      const advice =
        `if it is a copy, turn it into a separate cluster with "graveyar cluster fork ${path}"; ` +
        `if the member has moved permanently, start it with --owner ${known}`;
      throw conflict(path, reason, advice);
    }
  }

  /** Durably records the cluster that the member has joined. A member never changes its cluster. */
  async joinCluster(clusterId: string): Promise<void> {
    if (this.#identity.clusterId === clusterId) return;
    assert(
      this.#identity.clusterId === null,
      `a member of cluster ${this.#identity.clusterId ?? ''} joins ${clusterId}`,
    );
    await this.#change({ clusterId });
  }

  /** Durably records that the member must not serve, and why. Replaces an earlier reason. */
  async noteDamage(reason: string): Promise<void> {
    if (this.#identity.damage !== reason) await this.#change({ damage: reason });
  }

  /**
   * Durably discards all data: the next opening creates the directory for a new member. Close
   * everything in the directory before, and the directory itself afterwards.
   */
  async discard(): Promise<void> {
    await discardDirectory(this.#fileSystem, this.path);
  }

  /** Durably replaces the whole identity. Used by a fork. */
  async replaceIdentity(identity: Identity): Promise<void> {
    await this.#change(identity);
  }

  /** Releases the lock. Close everything in the directory before. */
  async close(): Promise<void> {
    await this.#lock.release();
  }

  #change(changes: Partial<Identity>): Promise<void> {
    const changing = this.#changing.then(async () => {
      const identity = { ...this.#identity, ...changes };
      await writeIdentity(this.#fileSystem, this.path, identity);
      this.#identity = identity;
    });
    this.#changing = changing.catch(() => undefined);
    return changing;
  }
}

function conflict(path: string, reason: string, advice: string): StoreError<'IDENTITY_CONFLICT'> {
  return new StoreError('IDENTITY_CONFLICT', `${reason}: ${advice}`, { path, advice });
}
