// The number of workers follows from cores and memory, and their memory is part of the plan.
import { describe, expect, it } from 'vitest';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { availableCores } from '../../../src/server/resources/available.ts';
import { planMemory, WORKER_BYTES } from '../../../src/server/resources/memory-plan.ts';
import { countWorkers } from '../../../src/server/worker-plan.ts';

const MiB = 1024 * 1024;

describe('workers', () => {
  it.each([
    [1, 65_536, 0],
    [2, 65_536, 0],
    [3, 65_536, 1],
    [6, 65_536, 4],
    [64, 65_536, 4],
    [64, 767, 0],
    [64, 768, 1],
    [64, 2_048, 2],
  ])('with auto, %i cores and %i MiB: %i', (cores, memory, count) => {
    expect(countWorkers('auto', memory * MiB, cores)).toBe(count);
  });

  it('are set to auto or a number, and there are none by default', () => {
    const workers = (flags: Record<string, string>) => loadSettings({ flags, environment: {}, file: null }).workers;
    expect([{}, { workers: 'auto' }, { workers: '64' }].map(workers)).toEqual([0, 'auto', 64]);
    expect(() => workers({ workers: '65' })).toThrow('the configuration has an error');
  });

  it('are as many as the setting says, if the memory suffices', () => {
    expect(countWorkers(0, 65_536 * MiB, 64)).toBe(0);
    expect(countWorkers(2, 448 * MiB, 1)).toBe(2);
    expect(() => countWorkers(2, 447 * MiB, 1)).toThrow('2 workers need 448MiB of memory');
  });

  it('take their memory from the accounts, but do not lower the size of a request', () => {
    const [withTwo, smaller] = [planMemory(1_024 * MiB, 2), planMemory(1_024 * MiB - 2 * WORKER_BYTES)];
    expect([withTwo.requests, withTwo.calls]).toEqual([smaller.requests, smaller.calls]);
    expect(3 * withTwo.garbage).toBeLessThanOrEqual(smaller.garbage);
    expect(withTwo.requestBytesMax).toBe(planMemory(1_024 * MiB).requestBytesMax);
  });
});

describe('the available cores', () => {
  const v1 = (group: string, quota: number) => ({
    [`/sys/fs/cgroup/cpu${group}/cpu.cfs_quota_us`]: `${quota}\n`,
    [`/sys/fs/cgroup/cpu${group}/cpu.cfs_period_us`]: '100000\n',
  });

  it.each<[string, string, Record<string, string>, number]>([
    ['no cgroup', '', {}, 16],
    ['v2 without a quota', '0::/', { '/sys/fs/cgroup/cpu.max': 'max 100000\n' }, 16],
    ['v2 in a container', '0::/', { '/sys/fs/cgroup/cpu.max': '350000 100000\n' }, 3],
    ["v2, a parent's quota", '0::/a/b', { '/sys/fs/cgroup/a/cpu.max': '25000 100000\n' }, 1],
    ['v1 without a quota', '3:cpu:/a', v1('/a', -1), 16],
    ['v1', '4:cpuset:/\n3:cpu:/a', v1('/a', 400_000), 4],
    ['v1 in a container', '3:cpu,cpuacct:/docker/a', v1('', 200_000), 2],
  ])('%s', (_, groups, files, cores) => {
    expect(availableCores((path) => (path === '/proc/self/cgroup' ? groups : (files[path] ?? '')), 16)).toBe(cores);
  });
});
