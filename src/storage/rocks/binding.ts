/**
 * The RocksDB binding (npm package `rocksdb-native`, which has no types). Only this file imports
 * it; it declares the part we use. Must not contain any logic.
 *
 * Properties of the binding:
 *
 * - It runs on libuv's thread pool.
 * - Keys and values passed to it must not change until the promise settles. Returned buffers belong
 *   to the caller.
 * - A batch takes effect when it is flushed, and is empty afterwards. It must be destroyed
 *   (`autoDestroy` does that), otherwise `close` waits for it.
 * - Iterators are streams. One that is not read to its end must be destroyed.
 * - We never sync RocksDB's write-ahead log, although the binding can, because our own log makes
 *   writes durable. `flush` writes memtables to files and syncs those.
 */
import { createRequire } from 'node:module';

export interface RocksReadBatch {
  get(key: Uint8Array): Promise<Buffer | null>;
  flush(): Promise<void>;
}

export interface RocksWriteBatch {
  tryPut(key: Uint8Array, value: Uint8Array): void;
  tryDelete(key: Uint8Array): void;
  flush(): Promise<void>;
  destroy(): void;
}

export interface RocksEntry {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

export interface RocksIteratorOptions {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly reverse: boolean;
  readonly values: boolean;
  readonly limit: number;
  /** Entries fetched at once. */
  readonly capacity: number;
}

export interface RocksSession {
  read(options: { readonly capacity: number; readonly autoDestroy: true }): RocksReadBatch;
  write(options: { readonly capacity: number; readonly autoDestroy?: boolean }): RocksWriteBatch;
  iterator(options: RocksIteratorOptions): AsyncIterable<RocksEntry>;
  flush(): Promise<void>;
  approximateSize(
    start: Uint8Array,
    end: Uint8Array,
    options?: { readonly includeMemtables: boolean },
  ): Promise<number>;
  getProperty(name: 'rocksdb.sstables'): Promise<string>;
  /** Resolves with undefined for a property of a part that is turned off. */
  getProperty(name: string): Promise<string | undefined>;
  close(): Promise<void>;
}

export interface RocksDatabase extends RocksSession {
  ready(): Promise<void>;
  compactRange(
    start: Uint8Array,
    end: Uint8Array,
    options: { readonly bottommostLevelCompaction: number },
  ): Promise<void>;
}

/**
 * Options of the database and its only column family. Sizes are in bytes. Defaults are the
 * binding's.
 */
export interface RocksOptions {
  readonly createIfMissing?: boolean;
  readonly readOnly?: boolean;
  /** Reads no write-ahead log, and goes back to an earlier flush if a table is missing. */
  readonly bestEffortsRecovery?: boolean;
  readonly maxBackgroundJobs?: number;
  readonly useDirectIOForFlushAndCompaction?: boolean;
  readonly maxOpenFiles?: number;
  readonly skipStatsUpdateOnOpen?: boolean;
  readonly writeBufferSize?: number;
  readonly maxWriteBufferNumber?: number;
  readonly tableBlockSize?: number;
  /** True gives RocksDB's default cache, a HyperClockCache of 32 MiB. */
  readonly blockCache?: boolean;
  /** It must be false without a block cache. Open tables then hold these blocks themselves. */
  readonly tableCacheIndexAndFilterBlocks?: boolean;
  readonly optimizeFiltersForHits?: boolean;
  readonly enableBlobFiles?: boolean;
  readonly minBlobSize?: number;
  readonly blobFileSize?: number;
  readonly enableBlobGarbageCollection?: boolean;
}

const load = createRequire(import.meta.url);

type RocksConstructor = new (path: string, options: RocksOptions) => RocksDatabase;

/** Loads the addon. Throws the error of the loader on a machine that cannot run it. */
export function loadRocksBinding(): RocksConstructor {
  return load('rocksdb-native') as RocksConstructor;
}

/** Starts to open the database in a directory. `ready` settles when it is open. */
export function openRocksDatabase(path: string, options: RocksOptions): RocksDatabase {
  const Database = loadRocksBinding();
  return new Database(path, options);
}

/** Whether the files of the last level are rewritten again, after all others have moved there. */
const LAST_LEVEL = { skip: 1, force: 2 } as const;

/** Moves the keys from `start` to `end` down to the last level. */
export function compactRange(
  database: RocksDatabase,
  start: Uint8Array,
  end: Uint8Array,
  lastLevel: keyof typeof LAST_LEVEL,
): Promise<void> {
  return database.compactRange(start, end, { bottommostLevelCompaction: LAST_LEVEL[lastLevel] });
}
