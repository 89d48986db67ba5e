/**
 * Reads new tables into the page cache, where direct I/O has not left them. After a start, all
 * tables are new. Without this, each of their blocks would cost an append or a load a request.
 *
 * Invariants: only finished tables are read, because a cached read beside a direct write may keep
 * stale bytes. One small read runs at a time, and none while RocksDB itself uses the volume.
 */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { KiB } from '../../lib/sizes.ts';
import type { RocksSession } from './binding.ts';

const CHECK_MILLIS = 100;
/** At 125 MB/s, a write of the log waits 4 ms behind such a read. */
const PIECE_BYTES = 512 * KiB;
/** Matches the number and the size of each table in the property `rocksdb.sstables`. */
const TABLES = /^ (\d+):(\d+)/gm;

export interface WarmerOptions {
  readonly path: string;
  /** Only the newest tables are read, up to this total size. More would not stay in the cache. */
  readonly bytesMax: number;
  readonly property: (name: string) => ReturnType<RocksSession['getProperty']>;
  readonly clock: Clock;
}

export class TableWarmer {
  readonly #options: WarmerOptions;
  readonly #piece = Buffer.allocUnsafeSlow(PIECE_BYTES);
  /** The bytes left to read of the newest tables, by their number, in descending order. */
  #left = new Map<number, number>();
  #version: string | undefined;
  #cancel: CancelTimer | null = null;

  /** Works until {@link stop}. */
  constructor(options: WarmerOptions) {
    this.#options = options;
    this.#stepAfter(0);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #stepAfter(millis: number): void {
    this.#cancel = this.#options.clock.setTimer(millis, () => {
      // A compaction may have deleted the table. RocksDB reports any other failure when it needs
      // those bytes.
      void this.#step()
        .catch(() => CHECK_MILLIS)
        .then((pause) => {
          if (this.#cancel !== null) this.#stepAfter(pause);
        });
    });
  }

  /** Reads the next piece, if there is one. Resolves with the time until the next step. */
  async #step(): Promise<number> {
    const { path, property, clock } = this.#options;
    await this.#findTables();
    const [table, end] = [...this.#left].find(([, bytes]) => bytes > 0) ?? [0, 0];
    if (end === 0) return CHECK_MILLIS;
    for (const jobs of ['flushes', 'compactions']) {
      if ((await property(`rocksdb.num-running-${jobs}`)) !== '0') return CHECK_MILLIS;
    }
    // Heads and indexes, which nearly every request needs, sort behind the events.
    const start = Math.floor((end - 1) / PIECE_BYTES) * PIECE_BYTES;
    this.#left.set(table, start);
    await using file = await open(join(path, `${String(table).padStart(6, '0')}.sst`));
    const began = clock.monotonicMillis();
    await file.read(this.#piece, 0, end - start, start);
    // Others get the volume for at least half of the time.
    return clock.monotonicMillis() - began;
  }

  async #findTables(): Promise<void> {
    const { property, bytesMax } = this.#options;
    const version = await property('rocksdb.current-super-version-number');
    if (version === this.#version) return;
    this.#version = version;
    const listed = ((await property('rocksdb.sstables')) ?? '').matchAll(TABLES);
    const tables = Array.from(listed, ([, table, bytes]) => ({ table: Number(table), bytes: Number(bytes) }));
    const before = this.#left;
    this.#left = new Map();
    let total = 0;
    for (const { table, bytes } of tables.sort((a, b) => b.table - a.table)) {
      if (total >= bytesMax) break;
      total += bytes;
      this.#left.set(table, before.get(table) ?? bytes);
    }
  }
}
