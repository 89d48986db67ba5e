/**
 * The resources used so far by the child processes of this process, according to Linux. On a shared
 * machine, processor time is comparable and rates are not.
 */
import { readdirSync, readFileSync } from 'node:fs';

export interface ChildUsage {
  readonly pid: number;
  /** User and system time of all threads. */
  readonly cpuMillis: number;
}

/** From sysconf(_SC_CLK_TCK), which is 100 on every Linux that Node supports. */
const MILLIS_A_TICK = 10;

/** The usage of each running child, sorted by pid. Throws without /proc. */
export function childUsage(): ChildUsage[] {
  return childrenOf(process.pid)
    .sort((a, b) => a - b)
    .map(usageOf);
}

/** The processor time of a process and of its running descendants. */
export function treeCpuMillis(pid: number): number {
  try {
    return childrenOf(pid).reduce((sum, child) => sum + treeCpuMillis(child), usageOf(pid).cpuMillis);
  } catch {
    // The process has exited in the meantime.
    return 0;
  }
}

/** The running children of a process. Throws when it has ended. */
export function childrenOf(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((task) => {
    try {
      return readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').split(' ').filter(Boolean).map(Number);
    } catch {
      // The thread has ended meanwhile.
      return [];
    }
  });
}

/** The processor time of the children that have ended, and that the process has waited for. */
export function endedChildrenCpuMillis(pid: number): number {
  return cpuMillisAt(pid, 13);
}

function usageOf(pid: number): ChildUsage {
  return { pid, cpuMillis: cpuMillisAt(pid, 11) };
}

/** Adds the user time in this field of the process's status, and the system time in the next. */
function cpuMillisAt(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The name in parentheses may contain anything. Fields are counted after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[field]) + Number(fields[field + 1])) * MILLIS_A_TICK;
}
