/**
 * The key-value port on RocksDB.
 *
 * Writes go to RocksDB's own write-ahead log without a sync. A crash of the process loses nothing.
 * A crash of the machine may revert the state to an earlier write, at most to the last flush;
 * replaying the Raft log restores the rest. Logs with a hole are never replayed.
 *
 * Records share one column family with the indexes. A family of their own gains too little for a
 * migration and a private interface of the binding.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { StoreError } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import { delay, systemClock } from '../../lib/clock.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from '../key-value/key-value.ts';
import type { KeyRange } from '../state/keys.ts';
import { compactRange, openRocksDatabase } from './binding.ts';
import type { RocksDatabase, RocksOptions } from './binding.ts';
import { suitsDirectIo } from './direct-io.ts';
import { deleteOldInfoLogs, keepInfoLogsTrimmed, trimInfoLogs } from './info-log.ts';
import { ReadThreads, readThreadsOf } from './read-threads.ts';
import { recoverFiles } from './recover-files.ts';
import type { RecoveryOptions } from './recover-files.ts';
import { rocksError } from './rocks-error.ts';
import { scanRange } from './rocks-scan.ts';
import { sharedKeys } from './shared-keys.ts';
import { TableWarmer } from './table-warmer.ts';

export const DEFAULT_WRITE_BUFFER_BYTES = 64 * 1024 * 1024;
/** RocksDB's default size of the first sorted level, which a compaction may rewrite as a whole. */
export const FIRST_LEVEL_BYTES = 256 * 1024 * 1024;

/**
 * Values of at least this size are kept outside the tables, each in a file of its own, which takes
 * an inode. In a table it would be one block, and scans and compactions hold a block of each table
 * outside the memory budget.
 */
export const BLOB_BYTES_MIN = 2 * 1024 * 1024;

const OPTIONS: RocksOptions = {
  // This number suits a small machine with two cores.
  maxBackgroundJobs: 2,
  // Each open table pins its index and filter in memory. A server sets its own limit.
  // Unpinned, a filter larger than a shard of the block cache would be read for each lookup.
  maxOpenFiles: 256,
  // The last level has no filters, because there they would take five times the memory of the
  // indexes. So more tables stay open, and a missing key costs one block instead.
  optimizeFiltersForHits: true,
  skipStatsUpdateOnOpen: true,
  writeBufferSize: DEFAULT_WRITE_BUFFER_BYTES,
  maxWriteBufferNumber: 3,
  enableBlobFiles: true,
  minBlobSize: BLOB_BYTES_MIN,
  // One value for each file, which is then deleted with it: nothing needs to be collected.
  blobFileSize: 0,
  enableBlobGarbageCollection: false,
};

/** How long we watch RocksDB repeat a compaction that has failed, and how often we look. */
const COMPACTION_WAIT_MILLIS = 60_000;
const POLL_MILLIS = 20;
const NO_ROOM = 'While compacting: No space left on device';

/** RocksDB properties exported as metrics, by metric name. */
const GAUGES: ReadonlyMap<string, string> = new Map([
  ['rocksdb_live_sst_bytes', 'rocksdb.live-sst-files-size'],
  ['rocksdb_live_blob_bytes', 'rocksdb.live-blob-file-size'],
  ['rocksdb_memtable_bytes', 'rocksdb.cur-size-all-mem-tables'],
  ['rocksdb_block_cache_bytes', 'rocksdb.block-cache-usage'],
  ['rocksdb_table_reader_bytes', 'rocksdb.estimate-table-readers-mem'],
  ['rocksdb_estimated_keys', 'rocksdb.estimate-num-keys'],
  ['rocksdb_pending_compaction_bytes', 'rocksdb.estimate-pending-compaction-bytes'],
  ['rocksdb_level0_files', 'rocksdb.num-files-at-level0'],
  ['rocksdb_running_compactions', 'rocksdb.num-running-compactions'],
  ['rocksdb_running_flushes', 'rocksdb.num-running-flushes'],
  ['rocksdb_background_errors', 'rocksdb.background-errors'],
  ['rocksdb_write_stopped', 'rocksdb.is-write-stopped'],
]);

export interface EngineOptions extends RocksOptions, RecoveryOptions {
  /**
   * The size that the page cache can be expected to have. It is set for a store that serves, whose
   * tables must not delay the log; see direct-io.ts.
   */
  readonly pageCacheBytes?: number;
}

/** Limits of the resources that RocksDB may use in this process. */
export type EngineLimits = Pick<
  EngineOptions,
  'pageCacheBytes' | 'maxOpenFiles' | 'writeBufferSize' | 'blockCache' | 'tableCacheIndexAndFilterBlocks'
>;

/** Wraps the batch of each write, to add entries to it. */
type WrapBatch = (batch: WriteBatch) => WriteBatch;

export class RocksKeyValue implements KeyValue {
  readonly givesOwnPages = true;
  readonly #reads = new ReadThreads(readThreadsOf(process.env['UV_THREADPOOL_SIZE']));
  readonly readsAtOnce = this.#reads.count;
  readonly #warmer: TableWarmer | null = null;
  readonly #path: string;
  readonly #options: RocksOptions;
  readonly #wrap: WrapBatch;
  readonly #stopTrimming: CancelTimer | null;
  /** A compaction holds a thread of the pool that reads and the log need too. */
  readonly #compactions = new ConcurrencyLimit(1);
  #database: RocksDatabase;
  #closing: Promise<void> | null = null;
  /** Calls in progress, and what waits for their end. */
  #calls = 0;
  #idle: (() => void) | null = null;
  /** Set while the database is opened again. */
  #renewing: Promise<void> | null = null;

  private constructor(path: string, database: RocksDatabase, options: EngineOptions, wrap: WrapBatch) {
    this.#path = path;
    this.#database = database;
    this.#options = options;
    this.#wrap = wrap;
    this.#stopTrimming = options.readOnly === true ? null : keepInfoLogsTrimmed(path, systemClock);
    if (options.useDirectIOForFlushAndCompaction !== true) return;
    this.#warmer = new TableWarmer({
      path,
      bytesMax: options.pageCacheBytes ?? 0,
      property: (name) => this.#guard(() => this.#database.getProperty(name)),
      clock: systemClock,
    });
  }

  /**
   * Opens the database in `path`. Creates one if the directory is empty or missing; its parent must
   * exist. If its write-ahead logs have a hole, it has the state of the last flush. Throws
   * STORAGE_LOCKED if the database is in use, STORAGE_CORRUPT if its files are damaged, and
   * STORAGE_IO.
   */
  static async open(
    path: string,
    wanted: EngineOptions = {},
    wrap: WrapBatch = (batch) => batch,
  ): Promise<RocksKeyValue> {
    const recovery = await prepare(path, wanted);
    const serves = wanted.pageCacheBytes !== undefined && wanted.readOnly !== true;
    const isDirect = serves && (await suitsDirectIo(join(path, 'LOG')));
    const options = { ...wanted, useDirectIOForFlushAndCompaction: isDirect };
    // The logs are trimmed before the database opens. Otherwise a member that fails at each start
    // would leave one more log each time.
    if (options.readOnly !== true) await trimInfoLogs(path);
    try {
      const database = openRocksDatabase(path, { ...OPTIONS, ...options, createIfMissing: false, ...recovery });
      await database.ready();
      return new RocksKeyValue(path, database, options, wrap);
    } catch (error) {
      throw rocksError(path, error);
    }
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    if (keys.length === 0) return Promise.resolve([]);
    return this.#guard(() => this.#reads.getMany(keys, (share) => this.#multiGet(share)));
  }

  async #multiGet(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const batch = this.#database.read({ capacity: keys.length, autoDestroy: true });
    const values = Promise.all(keys.map((key) => batch.get(key)));
    // A failed get rejects `values` and the flush; the flush reports it.
    values.catch(() => undefined);
    await batch.flush();
    return await values;
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    assert(options.limit >= 1, () => `a scan needs a limit of at least 1, not ${options.limit}`);
    return this.#guard(() => this.#reads.run(() => scanRange(this.#database, range, options)));
  }

  write(fill: (batch: WriteBatch) => void): Promise<void> {
    return this.#guard(async () => {
      const batch = this.#database.write({ capacity: 64 });
      try {
        fill(
          this.#wrap({
            put: (key, value) => batch.tryPut(key, value),
            delete: (key) => batch.tryDelete(key),
          }),
        );
        await batch.flush();
      } finally {
        batch.destroy();
      }
    });
  }

  renew({ gte, lt }: KeyRange): Promise<void> {
    // No compaction may run meanwhile, because all other calls would wait for its end.
    return this.#compactions.run(async () => {
      await this.#forgetFailedCompaction();
      // A file that moves to the last level as a whole keeps its tombstones.
      await this.#guard(() => compactRange(this.#database, gte, lt, 'force'));
      await this.flush();
      await this.#reopen();
      // The diagnostic log names the keys at which compactions stop.
      await this.#guard(() => deleteOldInfoLogs(this.#path));
    });
  }

  /**
   * Once a compaction of its own has run out of space, RocksDB refuses ours, with a status that has
   * no text, on which the binding crashes the process. Opened again, it tries its own once more.
   */
  async #forgetFailedCompaction(): Promise<void> {
    const has = async (name: string): Promise<boolean> =>
      Number(await this.#guard(() => this.#database.getProperty(`rocksdb.${name}`))) > 0;
    if (!(await has('background-errors'))) return;
    await this.#reopen();
    for (let waited = 0; waited < COMPACTION_WAIT_MILLIS; waited += POLL_MILLIS) {
      const isBusy = (await has('compaction-pending')) || (await has('num-running-compactions'));
      if (await has('background-errors')) {
        // After a failure with any other cause, a flush fails too, and names it.
        await this.flush();
        throw rocksError(this.#path, new Error(NO_ROOM));
      }
      if (!isBusy) return;
      await delay(systemClock, POLL_MILLIS);
    }
  }

  async #reopen(): Promise<void> {
    this.#renewing = this.#renew();
    await this.#renewing;
    this.#renewing = null;
  }

  async #renew(): Promise<void> {
    if (this.#calls > 0) await new Promise<void>((resolve) => (this.#idle = resolve));
    try {
      await this.#database.flush();
      await this.#database.close();
      this.#database = openRocksDatabase(this.#path, { ...OPTIONS, ...this.#options, createIfMissing: false });
      await this.#database.ready();
    } catch (error) {
      throw rocksError(this.#path, error);
    }
  }

  async #guard<T>(action: () => Promise<T>): Promise<T> {
    while (this.#renewing !== null) await this.#renewing;
    this.#calls += 1;
    try {
      return await action();
    } catch (error) {
      throw rocksError(this.#path, error);
    } finally {
      this.#calls -= 1;
      if (this.#calls === 0) this.#idle?.();
    }
  }

  flush(): Promise<void> {
    return this.#guard(() => this.#database.flush());
  }

  compact(range: KeyRange): Promise<void> {
    const compact = async (): Promise<void> => {
      // We hold no snapshots, so an old value goes when the new one is merged into its table.
      await compactRange(this.#database, range.gte, range.lt, 'skip');
      for (const key of sharedKeys(await this.#database.getProperty('rocksdb.sstables'), range)) {
        await compactRange(this.#database, key, key, 'force');
      }
    };
    return this.#compactions.run(async () => {
      await this.#forgetFailedCompaction();
      await this.#guard(compact);
    });
  }

  approximateSize(range: KeyRange): Promise<number> {
    return this.#guard(() => this.#database.approximateSize(range.gte, range.lt, { includeMemtables: true }));
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    return this.#guard(async () => {
      const gauges = new Map<string, number>();
      for (const [name, property] of GAUGES) {
        gauges.set(name, Number((await this.#database.getProperty(property)) ?? 0));
      }
      return gauges;
    });
  }

  close(): Promise<void> {
    this.#stopTrimming?.();
    this.#warmer?.stop();
    this.#closing ??= this.#guard(async () => {
      try {
        if (this.#options.readOnly !== true) await this.#database.flush();
      } finally {
        await this.#database.close();
      }
    });
    return this.#closing;
  }
}

/** Creates the directory if need be, and recovers its files. */
async function prepare(path: string, options: RecoveryOptions): Promise<RocksOptions> {
  try {
    // RocksDB itself hangs if it cannot create the directory.
    await mkdir(path).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    });
    return await recoverFiles(path, options);
  } catch (error) {
    if (error instanceof StoreError) throw error;
    const reason = (error as Error).message;
    throw new StoreError(
      'STORAGE_IO',
      `cannot open the directory ${path}: ${reason}`,
      { path, reason },
      { cause: error },
    );
  }
}
