// The memory limit in the layouts of cgroups.
import { expect, it } from 'vitest';
import { memoryLimit } from '../../../../src/server/resources/available.ts';

const v1 = (soft: string, hard: string) => ({
  'memory/memory.soft_limit_in_bytes': soft,
  'memory/memory.limit_in_bytes': hard,
});

it.each<[string, string, Record<string, string>, number, number]>([
  ['no cgroup', '', {}, 0, Infinity],
  ['a limit that only Node knows', '0::/', { 'memory.max': 'max\n' }, 500, 500],
  ["v2, a parent's limit", '0::/a/b', { 'a/memory.max': '500\n', 'a/b/memory.max': '900\n' }, 900, 500],
  ['v2, a parent that throttles', '0::/a/b', { 'a/memory.high': '400\n' }, 0, 400],
  ["v1, a parent's limit", '4:memory:/a/b', { 'memory/a/memory.limit_in_bytes': '500\n' }, 0, 500],
  ['v1, a hidden parent', '4:memory:/a', { 'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 500\n' }, 0, 500],
  ['v1, a reservation', '4:memory:/a', v1('100\n', '500\n'), 100, 500],
  ['v1, a reservation of the whole limit', '4:memory:/a', v1('500\n', '500\n'), 500, 500],
])('%s', (_, groups, files, reported, expected) => {
  const read = (path: string): string =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? '');
  expect(memoryLimit(read, reported)).toBe(expected);
});
