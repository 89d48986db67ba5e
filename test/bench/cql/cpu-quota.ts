/**
 * Limits the processor time of running processes with a cgroup each (v1 or v2), so that one machine
 * can stand for several small ones.
 */
import { appendFileSync, existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const V1 = '/sys/fs/cgroup/cpu';
const V2 = '/sys/fs/cgroup';
/** The default period of both versions. */
const PERIOD_MICROS = 100_000;

/**
 * Limits a process to this number of cores. Returns a function to call after the process has ended.
 * Null: this process may not create a cgroup.
 */
export function limitProcessor(pid: number, cores: number): (() => void) | null {
  const isV1 = existsSync(join(V1, 'cpu.cfs_quota_us'));
  const path = join(isV1 ? V1 : V2, `graveyar-bench-${pid}`);
  try {
    if (!isV1) appendFileSync(join(V2, 'cgroup.subtree_control'), '+cpu');
    mkdirSync(path);
    writeFileSync(join(path, isV1 ? 'cpu.cfs_quota_us' : 'cpu.max'), String(Math.round(cores * PERIOD_MICROS)));
    writeFileSync(join(path, 'cgroup.procs'), String(pid));
  } catch {
    return null;
  }
  return () => {
    rmdirSync(path);
  };
}
