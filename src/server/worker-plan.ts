/**
 * Decides how many worker threads a server has (`--workers`), and what each of them gets.
 */
import { extname } from 'node:path';
import { formatSize } from '../runtime/config/size.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import type { WorkerPlan } from '../grpc/workers/worker-pool.ts';
import { availableCores } from './resources/available.ts';
import { MEMORY_LIMIT_MIN, WORKER_BYTES, WORKER_YOUNG_BYTES } from './resources/memory-plan.ts';
import type { MemoryPlan } from './resources/memory-plan.ts';

/**
 * These cores are reserved for the main thread, and for the disk, RocksDB and garbage collection.
 */
const CORES_KEPT = 2;
/** The main thread cannot keep more workers busy. */
const AUTO_WORKERS_MAX = 4;
/** With `auto`, workers get at most this part of the memory. */
const MEMORY_PART = 1 / 8;

/**
 * The number of workers. `setting` is `--workers`; `memory` is that of the process, in bytes.
 * Throws a usage error if the setting cannot be met.
 */
export function countWorkers(setting: number | 'auto', memory: number, cores = availableCores()): number {
  const affordable = Math.floor((memory * MEMORY_PART) / WORKER_BYTES);
  const count = setting === 'auto' ? Math.min(cores - CORES_KEPT, affordable, AUTO_WORKERS_MAX) : setting;
  if (count <= 0) return 0;
  const needed = MEMORY_LIMIT_MIN + count * WORKER_BYTES;
  if (memory >= needed) return count;
  const problem = `${count} workers need ${formatSize(needed)} of memory, but the server has ${formatSize(memory)}`;
  throw new CommandFailure(`--workers: ${problem}; use fewer workers or more memory`, EXIT.usage);
}

/** The workers of a server with this memory; null: none. */
export function planWorkers({ workers: count, garbage }: Pick<MemoryPlan, 'workers' | 'garbage'>): WorkerPlan | null {
  // The compiler renames the files, but does not rewrite this name.
  const entry = new URL(`worker-main${extname(import.meta.filename)}`, import.meta.url);
  return count === 0 ? null : { count, entry, youngBytes: WORKER_YOUNG_BYTES, garbageMax: garbage };
}
