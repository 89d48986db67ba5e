// What a regular expression keeps in memory, measured in a process of its own.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';

const PROGRAM = `
  import { hash } from 'node:crypto';
  import { compilePattern } from '${new URL('../../../src/domain/query/pattern.ts', import.meta.url).href}';
  const heap = () => (gc(), process.memoryUsage().heapUsed);
  globalThis.pattern = compilePattern('[0-7].{15}$', 'filter');
  const before = heap();
  for (let i = 0; i < 1000; i++) pattern.test(hash('md5', String(i)));
  process.stdout.write(String(heap() - before));
`;

it('a short pattern with many states keeps little memory', () => {
  const grown = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '--eval', PROGRAM]);
  expect(Number.parseInt(String(grown), 10)).toBeLessThan(MiB);
});
