/**
 * The file-system port: all disk access that the log and the data directory need.
 *
 * Everything above it reaches the disk only through this port, so tests can substitute a simulated
 * disk. Implementations guarantee the following, and a simulated one may exploit it fully:
 *
 * - Written bytes are durable after `datasync`, not before. Any subset of the 512-byte sectors of
 *   unsynced writes may survive a crash.
 * - Directory changes (creation, rename, removal) are durable after `syncDirectory` of their
 *   directory.
 * - A `rename` is atomic: after a crash, the file has either the old or the new name.
 * - Failures are `StoreError`s with the code STORAGE_IO that name the path. A failed write or sync
 *   is final. Callers must not retry it, because the kernel may have dropped the dirty pages and
 *   then report success.
 *
 * Paths are strings with `/` between the parts.
 */

/**
 * `read` and `write` (read and write) require an existing file; `create` (read and write) requires
 * that there is none.
 */
export type OpenMode = 'read' | 'write' | 'create';

/**
 * An open file. Several reads and writes may be in flight, but concurrent writes must not overlap.
 */
export interface StorageFile {
  readonly path: string;

  /**
   * Fills `target` from `offset` on. Returns the number of bytes read, which is smaller than
   * requested only at the end of the file.
   */
  read(target: Uint8Array, offset: number): Promise<number>;

  /**
   * Writes all chunks consecutively from `offset` on, and extends the file as needed. The caller
   * must not change the chunks before the promise settles. Not durable. With `mayBlock`, it may
   * block the calling thread until the write is done.
   */
  write(chunks: readonly Uint8Array[], offset: number, mayBlock?: boolean): Promise<void>;

  /** Makes all completed writes durable, including the size of the file. */
  datasync(): Promise<void>;

  /**
   * Extends a file to `size` and allocates the new blocks. They read as zeros, and later writes to
   * them need no allocation. Durable when it resolves.
   */
  preallocate(size: number): Promise<void>;

  /** Shortens the file to `size` bytes. Durable after `datasync`. */
  truncate(size: number): Promise<void>;

  /** Size in bytes. */
  size(): Promise<number>;

  /** Closes the file without a sync. A second call does nothing. */
  close(): Promise<void>;
}

/** The directory tree. */
export interface FileSystem {
  open(path: string, mode: OpenMode): Promise<StorageFile>;

  /** Whether a file or directory with this name exists. */
  exists(path: string): Promise<boolean>;

  /** Names (not paths) in a directory, sorted by code unit. */
  list(directory: string): Promise<string[]>;

  /** Creates a directory and its missing parents. Durable after `syncDirectory` of the parents. */
  makeDirectory(path: string): Promise<void>;

  /** Renames within one directory, and replaces an existing file with the new name. */
  rename(from: string, to: string): Promise<void>;

  /** Removes a file. Does nothing if it does not exist. */
  unlink(path: string): Promise<void>;

  /** Makes the names in `directory` durable. */
  syncDirectory(directory: string): Promise<void>;
}
