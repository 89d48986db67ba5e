/**
 * DuckDB, pyarrow and polars, from their makers' packages on PyPI, installed into the cache once.
 */
import { execFile } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheDirectory, createOnce } from './kubernetes/go-programs.ts';

const PACKAGES = ['duckdb==2.0.1', 'pyarrow==27.0.0', 'polars==2.2.0', 'polars-runtime-32==2.2.0'];
const DOWNLOAD_MILLIS = 10 * 60_000;

/** Returns the folder for PYTHONPATH. */
export async function parquetReaders(): Promise<string> {
  const run = promisify(execFile);
  const python = (await run('python3', ['--version'])).stdout.trim();
  const target = join(cacheDirectory(), [python, ...PACKAGES].join('-').replace(/[ =]+/g, '-'));
  await createOnce(target, async () => {
    const partial = `${target}.partial`;
    rmSync(partial, { recursive: true, force: true });
    // Debian's Python has pip only in a virtual environment.
    await run('python3', ['-m', 'venv', join(partial, '.venv')]);
    const install = ['install', '--no-compile', '--no-deps', '--only-binary=:all:', '--target', partial];
    await run(join(partial, '.venv/bin/pip'), [...install, ...PACKAGES], { timeout: DOWNLOAD_MILLIS });
    renameSync(partial, target);
  });
  return target;
}
