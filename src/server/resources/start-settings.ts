/**
 * Settings that a process can only get when it starts.
 *
 * glibc's memory allocator reads its settings from the environment. With its defaults, glibc keeps
 * as much memory again as the server needs, because it does not return large buffers to the system
 * when they are freed.
 *
 * V8's young generation has a minimum size, which is a flag. By default it is so small that
 * requests in progress count as old objects, which are expensive to collect.
 *
 * Node's thread pool has four threads by default, which reads of a network volume would all hold.
 *
 * The server restarts itself for these, because NODE_OPTIONS does not accept that flag, and a flag
 * in the image could not depend on the memory.
 */
import { isMainThread } from 'node:worker_threads';
import { availableMemory, isMemoryLimited, planMemory } from './memory-plan.ts';
import { MiB } from '../../lib/sizes.ts';

/** Used where memory is limited. The Dockerfile sets the same variables. */
export const ALLOCATOR_SETTINGS: Readonly<Record<string, string>> = {
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: '131072',
  MALLOC_TRIM_THRESHOLD_: '131072',
};

const SEMI_SPACE_FLAG = /^--(?:min|max)[-_]semi[-_]space[-_]size=(\d+)$/;

/**
 * Replaces the running program with a new start of itself that has the settings, in the same
 * process. Does nothing when all of them are set, and where it is not possible: on other systems
 * than Linux, in a worker, and in a process that its parent talks to over an IPC channel.
 *
 * Settings that the user has chosen stay, except for a young generation that is too large for
 * `memoryLimit` (`--memory-limit`, in bytes).
 *
 * Call it before the program has opened or started anything.
 */
export function restartWithSettings(memoryLimit: number | null): void {
  const { env, execPath, execArgv, argv } = process;
  const plan = planMemory(memoryLimit ?? availableMemory());
  const semiSpace = plan.semiSpace / MiB;
  const chosen = execArgv.flatMap((flag) => SEMI_SPACE_FLAG.exec(flag)?.[1] ?? []).map(Number);
  const fits = chosen.length > 0 && (memoryLimit === null || Math.max(...chosen) <= semiSpace);
  const allocator = isMemoryLimited(memoryLimit) ? ALLOCATOR_SETTINGS : {};
  const variables = { ...allocator, UV_THREADPOOL_SIZE: String(plan.threads) };
  if (fits && Object.keys(variables).every((name) => env[name] !== undefined)) return;
  if (process.platform !== 'linux' || process.execve === undefined || !isMainThread || process.channel != null) return;
  const flags = fits
    ? execArgv
    : [...execArgv.filter((flag) => !SEMI_SPACE_FLAG.test(flag)), `--min-semi-space-size=${semiSpace}`];
  process.execve(execPath, [execPath, ...flags, ...argv.slice(1)], { ...variables, ...env });
}
