/** Compiles the C files of this folder, which do what Node cannot. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { hashText } from '../../../support/hash.ts';
import { cacheDirectory } from '../../../tooling/kubernetes/go-programs.ts';

/** The files ask for the extensions of glibc themselves. */
const COMMON_FLAGS = ['-std=c23', '-O2'];
const FLAGS = {
  'delay-line': [],
  'hang-disk': ['-shared', '-fPIC', '-ldl'],
  'slow-volume': [],
  'unsynced-log': ['-shared', '-fPIC'],
  'volatile-disk': [],
  'write-back': [],
};

/** Whether this is Linux with a C compiler. */
export function canCompile(): boolean {
  return process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0;
}

/** Returns the path of the program or library. Compiles it unless the cache has it. */
export function compiled(name: keyof typeof FLAGS): string {
  const source = join(import.meta.dirname, `${name}.c`);
  const path = join(cacheDirectory(), `${name}-${hashText(readFileSync(source, 'utf8'))}`);
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  // Another test may compile the same file meanwhile.
  const own = `${path}.${process.pid}`;
  execFileSync('cc', [...COMMON_FLAGS, '-o', own, source, ...FLAGS[name]], { timeout: 120_000 });
  renameSync(own, path);
  return path;
}
