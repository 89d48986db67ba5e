/**
 * Divides the server's memory among its parts. Pure, except for {@link availableMemory}. Each part
 * enforces its own share. Replication and storage have shares that clients cannot use up.
 */
import { totalmem } from 'node:os';
import { limits } from '../../domain/limits.ts';
import { assert } from '../../lib/assert.ts';
import { MiB } from '../../lib/sizes.ts';
import { memoryLimit } from './available.ts';

/** The minimum memory of a server, in bytes. */
export const MEMORY_LIMIT_MIN = 256 * MiB;

/** What a worker takes: its program, its heap, and calls that wait for their turn. */
export const WORKER_BYTES = 96 * MiB;
/** The part of {@link WORKER_BYTES} that is V8's young generation. */
export const WORKER_YOUNG_BYTES = 48 * MiB;

/** The number of RocksDB's write buffers. */
export const WRITE_BUFFERS = 3;

/**
 * This allows four tables for each of the 64 shards of RocksDB's cache, and the 10 files that
 * RocksDB reserves for other uses.
 */
export const TABLES_MIN = 266;
/**
 * The average memory that RocksDB keeps for an open table of 64 MiB. Most tables have an index and
 * no filter.
 */
export const TABLE_INDEX_BYTES = MiB / 4;

/** The share of each part, in bytes. */
export interface MemoryPlan {
  /** The whole memory of the process. */
  readonly total: number;
  /** The number of worker threads. */
  readonly workers: number;
  /** The maximum size of a request, see `limits.requestBytes`. */
  readonly requestBytesMax: number;
  /** Requests that are being received or processed. */
  readonly requests: number;
  /**
   * Data held by reads and catching-up subscriptions, and responses that clients have not yet read.
   */
  readonly responses: number;
  /** The share of the cache of events, which no other part can take. */
  readonly eventCache: number;
  /** What the cache may borrow from `requests` and `responses` while they do not use it. */
  readonly cacheLoan: number;
  /** The cache borrows only as much as keeps the resident memory below this size. */
  readonly residentMax: number;
  /** The number of chunks that reads may fetch at once, before their sizes are known. */
  readonly fetches: number;
  /** Pages that loads are fetching from the engine. */
  readonly loads: number;
  /** Data that clients with a wide HTTP/2 window have sent, and that no call has read yet. */
  readonly windows: number;
  /** Appends in the queue. */
  readonly appends: number;
  /** Recent events, shared by live subscriptions. */
  readonly subscriptions: number;
  /**
   * Entries in flight to each other member, and entries that are not yet applied to the state; each
   * at most this.
   */
  readonly replication: number;
  /** One of RocksDB's {@link WRITE_BUFFERS} write buffers. */
  readonly writeBuffer: number;
  /** Whether RocksDB has its block cache, which is part of the memory at rest. */
  readonly hasBlockCache: boolean;
  /** What the kernel's page cache usually gets, because other parts leave their shares unused. */
  readonly pageCache: number;
  /** The number of threads in Node's pool. Each takes up to {@link THREAD_BYTES}. */
  readonly threads: number;
  /** Indexes and filters of RocksDB's open tables, beyond the first {@link TABLES_MIN}. */
  readonly tableIndexes: number;
  /** The number of tables that RocksDB keeps open. It reopens others when it needs them. */
  readonly tables: number;
  /** Chunks of snapshots that are being sent to other members, or received. */
  readonly snapshots: number;
  /** Filters of the event id index. */
  readonly idFilters: number;
  /** The index of the bundles, and those that wait to be written. */
  readonly bundles: number;
  /** Erasures that are not carried out yet. */
  readonly erasures: number;
  /** Events that wait for the consumers of groups. */
  readonly consumerGroups: number;
  /** The caches and transactions of server projections. They borrow it from other parts. */
  readonly projections: number;
  /**
   * Files of the archive that are being written, merged or pruned. The size is 0 without
   * `--archive-to`.
   */
  readonly archive: number;
  /** Unused buffers that have not been collected yet, in each thread. */
  readonly garbage: number;
  /**
   * The smallest size of each of the two halves of V8's young generation. A multiple of 1 MiB.
   */
  readonly semiSpace: number;
  /** The number of concurrent calls. Each takes about 16 KiB besides its messages. */
  readonly calls: number;
}

/** Node, the program and RocksDB at rest. */
const AT_REST = 160 * MiB;
/**
 * A smaller server needs the 32 MiB of RocksDB's block cache for the copies of a large event. The
 * page cache serves those blocks instead, and the kernel can take it back.
 */
const BLOCK_CACHE_FROM = 384 * MiB;
/** Beyond this much, parts with a quarter of the shares have reached their maximum. */
const SPARE_FROM = 1_600 * MiB;
/**
 * The memory that an archiver needs for its target. It holds a provider's SDK, or a child process
 * with its garbage.
 */
export const TARGET_BYTES = { s3: 32 * MiB, azure: 32 * MiB, directory: 96 * MiB };
/** A fetch may find the largest event, which RocksDB, the read and the response copy. */
const FETCH_BYTES = 5 * limits.eventBytes;
/** A thread of the pool touches about this much of its stack. */
const THREAD_BYTES = MiB / 4;
/** Half of the threads read. Twelve reads of 4 ms use up the 3,000 IOPS of a usual volume. */
const THREADS_MAX = 24;
const CALL_BYTES = 16 * 1024;
/** The young generation has this part of the memory. */
const YOUNG_PART = 1 / 32;
const SEMI_SPACE_MAX = 64 * MiB;
/**
 * The event cache leaves this fraction of the memory to what no account counts, such as allocator
 * overhead.
 */
const UNPLANNED_PART = 0.05;
/** The event cache's largest fraction of the memory. The page cache needs room for the indexes. */
const CACHE_PART_MAX = 1 / 2;
/**
 * The event cache borrows nothing beyond this fraction of the memory. The rest is for the page
 * cache, for the archiver's process, and for what a burst allocates before the loan is checked.
 */
export const RESIDENT_PART = 3 / 4;
/** A busy server needs this much memory beside the event cache, however small its accounts are. */
const WITHOUT_CACHE = 512 * MiB;

/**
 * Returns the bytes that this process may use: the container's limit (cgroup v1 or v2), or the
 * machine's memory.
 */
export function availableMemory(): number {
  return Math.min(memoryLimit(), totalmem());
}

/** Whether this process may use less than the machine's memory. `setting` is `--memory-limit`. */
export function isMemoryLimited(setting: number | null): boolean {
  return (setting ?? availableMemory()) < totalmem();
}

/**
 * Divides `total` bytes. From about 4 GiB on, most parts have as much as they can use. The event
 * cache gets a modest share, or all unused memory and a loan, or a given size. If that size exceeds
 * the unused memory, the other parts shrink. If they would get too little, the cache is smaller
 * than requested.
 */
export function planMemory(
  total: number,
  workers = 0,
  target: keyof typeof TARGET_BYTES | null = null,
  cache: 'modest' | 'rest' | number = 'modest',
): MemoryPlan {
  const archives = target !== null;
  const fixed = AT_REST + workers * WORKER_BYTES + (archives ? TARGET_BYTES[target] : 0);
  const spare = Math.max(total - fixed, MEMORY_LIMIT_MIN - AT_REST);
  const archive = archives ? Math.floor(Math.min(64 * MiB, spare / 10)) : 0;
  const free = spare - archive;
  const plan = divide(free, { total, workers, archive });
  if (cache === 'modest') return plan;
  const room = roomForCache(plan, free);
  if (cache === 'rest') {
    const cacheLoan = Math.min(plan.requests + plan.responses, Math.floor(total * CACHE_PART_MAX) - room);
    return { ...plan, eventCache: room, cacheLoan };
  }
  const largest = Math.max(room, Math.floor((AT_REST + free - WITHOUT_CACHE) * CACHE_PART_MAX));
  const eventCache = Math.min(cache, largest);
  return { ...(eventCache <= room ? plan : divide(free - eventCache * (1 + YOUNG_PART), plan)), eventCache };
}

function divide(
  free: number,
  { total, workers, archive }: Pick<MemoryPlan, 'total' | 'workers' | 'archive'>,
): MemoryPlan {
  const share = (percent: number, max: number): number => Math.floor(Math.min(max, (free * percent) / 100));
  const tableIndexes = Math.max(share(4, 64 * MiB), Math.floor((free - SPARE_FROM) / 5));
  const bundles = share(1, 512 * MiB);
  // Bundles, and filters beyond 128 MiB, take their memory from the garbage, because that lowers no
  // limit. Once the garbage has reached its maximum, there is memory that no part uses.
  const fromGarbage = Math.ceil((bundles + share(5, 2_560 * MiB) - share(5, 128 * MiB)) / (workers + 1));
  const plan: MemoryPlan = {
    total,
    workers,
    requestBytesMax: Math.min(limits.requestBytes, Math.floor(Math.max(total, MEMORY_LIMIT_MIN) / 14)),
    requests: share(21, 2_048 * MiB),
    responses: share(11, 1_024 * MiB),
    eventCache: share(2, 128 * MiB),
    cacheLoan: 0,
    residentMax: Math.floor(total * RESIDENT_PART),
    fetches: Math.max(1, Math.floor(free / FETCH_BYTES)),
    loads: share(1, 32 * MiB),
    windows: share(2, 192 * MiB),
    appends: share(8, 256 * MiB),
    subscriptions: share(5, 128 * MiB),
    replication: share(6, 64 * MiB),
    writeBuffer: share(4, 64 * MiB),
    hasBlockCache: total >= BLOCK_CACHE_FROM,
    pageCache: Math.floor(total / 2),
    threads: Math.floor(share(2.5, THREADS_MAX * THREAD_BYTES) / THREAD_BYTES),
    tableIndexes,
    tables: TABLES_MIN + Math.floor(tableIndexes / TABLE_INDEX_BYTES),
    snapshots: share(3, 64 * MiB),
    idFilters: share(5, Infinity),
    bundles,
    erasures: share(2, 32 * MiB),
    consumerGroups: share(2, 64 * MiB),
    projections: share(2, 64 * MiB),
    archive,
    garbage: Math.floor(share(8, 4_096 * MiB) / (workers + 1)) - fromGarbage,
    semiSpace: Math.floor(Math.min(SEMI_SPACE_MAX, (total * YOUNG_PART) / 2) / MiB) * MiB,
    calls: Math.floor(share(5, 512 * MiB) / CALL_BYTES),
  };
  assert(plan.requestBytesMax >= limits.eventBytes + MiB, 'the largest event fits into a request');
  return plan;
}

/** Returns the largest cache that takes nothing from the other parts of a plan. */
function roomForCache(plan: MemoryPlan, free: number): number {
  const clients = plan.requests + plan.responses + plan.windows + plan.calls * CALL_BYTES;
  const events = plan.appends + plan.loads + plan.subscriptions + plan.consumerGroups;
  const storage = WRITE_BUFFERS * plan.writeBuffer + plan.tableIndexes + plan.idFilters + plan.bundles + plan.erasures;
  const heap = (plan.workers + 1) * plan.garbage + 2 * plan.semiSpace + plan.threads * THREAD_BYTES;
  const left = free * (1 - UNPLANNED_PART) - clients - events - storage - heap - plan.replication - plan.snapshots;
  return Math.floor(Math.max(plan.eventCache, Math.min(left, plan.total * CACHE_PART_MAX)));
}
