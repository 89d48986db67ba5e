/**
 * Memory limits like those of a container: a cgroup (v1 or v2) where this process may create one,
 * else the server's own `--memory-limit`.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AbuseContext } from './abuse-case.ts';

const V1 = '/sys/fs/cgroup/memory';
const V2 = '/sys/fs/cgroup';

/** How to start a process with a limit. */
export interface MemoryGroup {
  readonly wrapper: readonly string[];
  readonly flags: readonly string[];
}

let made = 0;

/** Creates a group with this limit. It is removed when the case ends. */
export function memoryGroup(context: Pick<AbuseContext, 'defer'>, mebibytes: number): MemoryGroup {
  const path = makeGroup(mebibytes);
  if (path === null) return { wrapper: [], flags: ['--memory-limit', `${mebibytes}MiB`] };
  context.defer(() => {
    rmdirSync(path);
  });
  return { wrapper: ['sh', '-c', `echo $$ > ${path}/cgroup.procs && exec "$@"`, 'sh'], flags: [] };
}

/** Returns null when this process may not create one. */
function makeGroup(mebibytes: number): string | null {
  const [root, file] = existsSync(join(V1, 'memory.limit_in_bytes'))
    ? [V1, 'memory.limit_in_bytes']
    : [V2, 'memory.max'];
  const path = join(root, `graveyar-abuse-${process.pid}-${made++}`);
  try {
    if (root === V2) appendFileSync(join(V2, 'cgroup.subtree_control'), '+memory');
    mkdirSync(path);
    writeFileSync(join(path, file), String(mebibytes * 1024 * 1024));
    return path;
  } catch {
    return null;
  }
}

/** Peak resident memory of a process, in MiB. Throws when the process has ended. */
export function peakOf(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Math.round(Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1]) / 1024);
}
