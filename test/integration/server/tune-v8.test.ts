/**
 * Checks that this version of Node supports the V8 flags that the server sets, and that the one for
 * buffers has the expected effect.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../tooling/source-tree.ts';

const MODULE = join(ROOT, 'src', 'server', 'resources', 'tune-v8.ts');

/**
 * Allocates 8 GiB of buffers, of which 1 MiB is in use at a time, next to 60 MB of live objects.
 * Prints the number of full garbage collections.
 */
const PROGRAM = `
import { PerformanceObserver, constants } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
const objects = Array.from({ length: 500_000 }, (_, index) => ({ index, text: 'entry ' + index }));
let marked = 0;
const observer = new PerformanceObserver((list) => {
  for (const { detail } of list.getEntries()) if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) marked++;
});
observer.observe({ entryTypes: ['gc'] });
const inUse = Array.from({ length: 16 });
for (let made = 0; made < 131_072; made++) {
  inUse[made % 16] = Buffer.alloc(65_536, made);
  if (made % 16 === 0) await setImmediate();
}
await setImmediate();
console.log(objects.length === 500_000 && inUse.length === 16 ? marked : 'lost');
`;

test('a server collects its heap when the heap has grown, not whenever buffers have been added', () => {
  const before = majorCollections('');
  const after = majorCollections(`import { tuneV8 } from ${JSON.stringify(MODULE)}; tuneV8(Infinity);`);
  expect(before, 'with the defaults of V8').toBeGreaterThanOrEqual(5);
  expect(after, 'with the flag of the server').toBeLessThanOrEqual(before / 2);
});

function majorCollections(first: string): number {
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', first + PROGRAM], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(stderr).toBe('');
  expect(stdout).toMatch(/^\d+\n$/);
  return Number(stdout);
}
