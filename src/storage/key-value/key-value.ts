/**
 * The key-value port: what the event state needs from an engine with ordered keys. Implementations:
 * memory and RocksDB.
 *
 * Keys have 1 byte to 8 KiB and sort in unsigned byte order; values have 0 bytes or more. The
 * caller must not change the buffers it passes in until the call settles. It owns the returned
 * buffers but must not change them. Failures are StoreErrors: STORAGE_CORRUPT if stored bytes are
 * damaged, STORAGE_IO if the disk failed, NOT_SERVING after `close`.
 */
import type { KeyRange } from '../state/keys.ts';

export interface KeyValueEntry {
  readonly key: Uint8Array;
  /** Empty in a scan of keys only. */
  readonly value: Uint8Array;
}

export interface ScanOptions {
  /** Most entries to return, at least 1. Bounds the memory of the scan. */
  readonly limit: number;
  /** Start at the end of the range. */
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
  /** Has the same meaning as the form `packed` of {@link KeyValueReader.getMany}. */
  readonly packed?: boolean;
}

/** Reads of one state. Each call sees at least all writes that settled before it. */
export interface KeyValueReader {
  /**
   * True if each page that it returns is a whole buffer that nothing else refers to, even if a
   * key is asked for twice. The caller may then free it.
   */
  readonly givesOwnPages?: boolean;
  /** The number of reads that the engine runs at the same time, if it has a limit. */
  readonly readsAtOnce?: number | undefined;

  /**
   * Returns the values of the keys, in the same order; null for a missing key. `packed` saves
   * scans: an entry of the stream index may then have the following ones in its value, and their
   * keys may be missing. A write during the call may show in only some of the values.
   */
  getMany(keys: readonly Uint8Array[], form?: 'packed'): Promise<(Uint8Array | null)[]>;

  /**
   * The first entries of a range. Fewer than the limit means that the range has no more. The engine
   * holds nothing for the scan once it settles.
   */
  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]>;
}

/** Changes that take effect atomically. For the same key, the last change wins. */
export interface WriteBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  /**
   * This method exists only in a bulk load. It puts entries of the stream index and heads, in the
   * layout of their journal. The state does not see those heads, so it must serve no loads, which
   * cache heads.
   */
  readonly putJournal?: ((entries: Uint8Array) => void) | undefined;
}

export interface KeyValue extends KeyValueReader {
  /**
   * Atomically applies the changes that `fill` makes. `fill` is called immediately and
   * synchronously. The changes are visible when it settles and durable after the next
   * {@link flush}. After a crash, the state has all writes up to some point and none after it. A
   * failure is final: the state on disk is unknown until it is reopened.
   */
  write(fill: (batch: WriteBatch) => void): Promise<void>;

  /** Makes all previous writes durable. */
  flush(): Promise<void>;

  /**
   * Rewrites the files of a range without the bytes of deleted and replaced entries. Those bytes
   * are then in no file of the engine, except for keys. Takes time and I/O in proportion to the
   * size of these files, beside other calls.
   */
  compact(range: KeyRange): Promise<void>;

  /**
   * Takes the deleted keys of a range out of all files, including the engine's own. That opens the
   * engine again, and other calls wait for the opening.
   */
  renew(range: KeyRange): Promise<void>;

  /** Approximate size of the range on disk, in bytes. */
  approximateSize(range: KeyRange): Promise<number>;

  /** Values for metrics, by name. */
  gauges(): Promise<ReadonlyMap<string, number>>;

  /**
   * Waits for the calls in progress, makes everything durable and closes the engine. Idempotent.
   */
  close(): Promise<void>;
}
