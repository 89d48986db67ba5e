/**
 * How many cores this process can keep busy. Node misses the CPU quota of some layouts of cgroup
 * v1, so this file reads the quota too.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';

const ROOT = '/sys/fs/cgroup';

/** The text of a file; empty if it cannot be read. */
type Read = (path: string) => string;

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** The cores that the process may run on, or its quota in whole cores if that is lower. */
export function availableCores(read: Read = readText, cores = availableParallelism()): number {
  const groups = read('/proc/self/cgroup');
  const v1 = directories(`${ROOT}/cpu`, /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m.exec(groups)?.[1]).map(
    (directory) => `${read(`${directory}/cpu.cfs_quota_us`)} ${read(`${directory}/cpu.cfs_period_us`)}`,
  );
  const v2 = directories(ROOT, /^0::(.*)$/m.exec(groups)?.[1]).map((directory) => read(`${directory}/cpu.max`));
  const quotas = [...v1, ...v2].map((text) => {
    const [, quota, period] = /^(\d+)\s+(\d+)/.exec(text) ?? [];
    return quota === undefined ? Infinity : Number(quota) / Number(period);
  });
  return Math.max(1, Math.floor(Math.min(cores, ...quotas)));
}

/** A group and its ancestors. In a container, the mount itself is often the group. */
function directories(mount: string, group = ''): string[] {
  const names = group.split('/').filter(Boolean);
  return [mount, ...names.map((_, at) => [mount, ...names.slice(0, at + 1)].join('/'))];
}
