/**
 * Divides the process's file descriptors (`ulimit -n`) among its parts. Storage has priority: a log
 * or table file that cannot be opened ends the process, a refused connection does not. Pure, except
 * for {@link openFilesMax}.
 */
import { readFileSync } from 'node:fs';
import { assert } from '../../lib/assert.ts';
import { BUNDLE_FILES_MAX } from '../../storage/state/bundles/bundles.ts';

/** The inputs of the plan. Sizes in bytes. */
export interface DescriptorNeeds {
  readonly logSize: number;
  readonly segmentSize: number;
  /** Whether the member port is open. */
  readonly hasPeers: boolean;
  /** The port of the page, if it has its own. It takes as many connections as the metrics port. */
  readonly webPort?: number | null;
  /** The number of worker threads. Default 0. */
  readonly workers?: number;
  /** Webhooks get descriptors only if they have allowed destinations. */
  readonly webhookAllow?: readonly string[] | null;
}

/** Descriptors by use. Their sum never exceeds the limit. */
export interface DescriptorPlan {
  /** Table files that RocksDB keeps open. Beyond this number it closes and reopens them. */
  readonly tables: number;
  /** The files of the bundles. A low limit leaves none for them. */
  readonly bundles: number;
  /** Concurrent connections to each port. */
  readonly clients: number;
  readonly metrics: number;
  readonly peers: number;
}

/**
 * The Node runtime, standard streams, RocksDB's log and manifest, and outgoing sockets. About 35 at
 * rest.
 */
const RUNTIME = 56;
/** The event loop of a worker thread. */
const WORKER = 6;
/**
 * Segments that the log prepares ahead. Between two compactions it also holds up to twice
 * `logSize`.
 */
const SEGMENTS_AHEAD = 3;
/** The minimum that RocksDB accepts. */
const TABLES_MIN = 20;
const CLIENTS_MIN = 16;
const CLIENTS_MAX = 10_000;
/** Stands for "unlimited". */
const UNLIMITED = 1_048_576;

/** Divides `limit` descriptors. Returns `needed`, the minimum, when the limit is too low. */
export function planDescriptors(limit: number, needs: DescriptorNeeds): DescriptorPlan | { readonly needed: number } {
  const segments = 2 * Math.ceil(needs.logSize / needs.segmentSize) + SEGMENTS_AHEAD;
  const metrics = clamp(Math.floor(limit / 32), 8, 256);
  const peers = needs.hasPeers ? clamp(Math.floor(limit / 16), 16, 1_000) : 0;
  const web = typeof needs.webPort === 'number' ? metrics : 0;
  const webhooks = (needs.webhookAllow ?? null) === null ? 0 : webhookDescriptors(limit);
  const fixed = RUNTIME + WORKER * (needs.workers ?? 0) + segments + metrics + web + peers + webhooks;
  const left = limit - fixed;
  if (left < TABLES_MIN + CLIENTS_MIN) return { needed: fixed + TABLES_MIN + CLIENTS_MIN };
  const tables = Math.max(TABLES_MIN, Math.floor(left / 4));
  const bundles = tables < 4 * BUNDLE_FILES_MAX ? 0 : BUNDLE_FILES_MAX;
  const plan = { tables: tables - bundles, bundles, clients: Math.min(CLIENTS_MAX, left - tables), metrics, peers };
  assert(fixed + tables + plan.clients <= limit, 'the descriptor plan stays within the limit');
  return plan;
}

/** Returns how many connections all webhooks together may have. */
export function webhookDescriptors(limit: number): number {
  return clamp(Math.floor(limit / 8), 16, 4_096);
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}

/**
 * Returns the maximum number of open files of this process. Node has already raised the soft limit
 * to the hard limit.
 */
export function openFilesMax(): number {
  const soft = softLimit();
  return typeof soft === 'number' && Number.isSafeInteger(soft) && soft > 0 ? soft : UNLIMITED;
}

function softLimit(): unknown {
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]);
  } catch {
    // Not Linux. The report takes about 20 ms.
    const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } };
    return report.userLimits?.open_files?.soft;
  }
}
