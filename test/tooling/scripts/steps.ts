/**
 * The steps of a test run: a program that counts as one check, or a run of vitest.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
const BINARIES = join(ROOT, 'node_modules', '.bin');
/** The limit of a step. A slow machine takes three times as long as a usual one. */
const STEP_MILLIS = 60 * 60_000;

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/** The parts of vitest's JSON report that are counted. */
interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly { readonly status: string; readonly assertionResults: readonly unknown[] }[];
}

/** Runs a program with this version of Node and prints its output. */
export async function check(name: string, command: string, args: readonly string[]): Promise<Counts> {
  const started = Date.now();
  console.log(`\n== ${name}: ${[command, ...args].join(' ')}`);
  const child = spawn(command, args, {
    cwd: ROOT,
    stdio: 'inherit',
    timeout: STEP_MILLIS,
    env: { ...process.env, PATH: `${BINARIES}${delimiter}${process.env['PATH'] ?? ''}` },
  });
  const failure = await new Promise<string | null>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (code, signal) => resolve(code === 0 ? null : (signal ?? `exit code ${String(code)}`)));
  });
  const seconds = ((Date.now() - started) / 1000).toFixed(1);
  console.log(`== ${name}: ${failure === null ? 'ok' : `FAILED (${failure})`} in ${seconds} s`);
  return { passed: Number(failure === null), failed: Number(failure !== null), skipped: 0 };
}

/**
 * Runs the tests of some projects of `vitest.config.ts`. `args` go to vitest. A run without tests
 * counts as a failure.
 */
export async function test(scratch: string, projects: readonly string[], args: readonly string[]): Promise<Counts> {
  const output = join(scratch, `${projects.join('-')}.json`);
  const run = await check(`tests (${projects.join(', ')})`, 'vitest', [
    ...['run', '--config', 'test/vitest.config.ts', ...projects.map((name) => `--project=${name}`)],
    ...['--reporter=default', '--reporter=json', `--outputFile.json=${output}`, ...args],
  ]);
  try {
    const report = JSON.parse(readFileSync(output, 'utf8')) as VitestReport;
    // A file that cannot be loaded has no tests, but counts as a failure. So does a run that fails
    // outside its tests.
    const unloaded = report.testResults.filter(
      (file) => file.status === 'failed' && file.assertionResults.length === 0,
    );
    return {
      passed: report.numPassedTests,
      failed: Math.max(report.numFailedTests + unloaded.length, run.failed),
      skipped: report.numPendingTests + report.numTodoTests,
    };
  } catch (error) {
    console.log(`cannot read the test report: ${(error as Error).message}`);
    return { passed: 0, failed: 1, skipped: 0 };
  }
}
