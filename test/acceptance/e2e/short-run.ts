/** Starts the short form of the end-to-end run for a test. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Report } from './report.ts';

/** The first run also builds programs and images. */
export const RUN_MILLIS = 60 * 60_000;

/** Runs with further flags of `run-kubernetes.ts`. The report is null if no phase has ended. */
export async function runShortForm(...flags: readonly string[]): Promise<Report | null> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'graveyar-report-'));
  const file = join(directory.path, 'report.json');
  const args = [join(import.meta.dirname, 'run-kubernetes.ts'), '--short', '--report', file, ...flags];
  await once(spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'], timeout: RUN_MILLIS }), 'close');
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Report) : null;
}
