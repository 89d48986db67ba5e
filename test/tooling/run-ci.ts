/**
 * Runs everything that CI runs, in order: the checks of the sources, each of which counts as one,
 * then all tests. The last line is `N passed, N failed`. Fails if anything fails, if no test runs
 * and, with CI=true, if a test is skipped.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const BINARIES = join(ROOT, 'node_modules', '.bin');
/** The limit of a step. A slow machine takes three times as long as a usual one. */
const STEP_MILLIS = 60 * 60_000;

interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

/** The parts of vitest's JSON report that are counted. */
interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly { readonly status: string; readonly assertionResults: readonly unknown[] }[];
}

/** Runs a program with this version of Node and prints its output. True: it succeeded. */
async function run(name: string, command: string, args: readonly string[]): Promise<boolean> {
  const started = Date.now();
  console.log(`\n== ${name}: ${[command, ...args].join(' ')}`);
  const child = spawn(command, args, {
    cwd: ROOT,
    stdio: 'inherit',
    timeout: STEP_MILLIS,
    env: { ...process.env, THOROUGH: '1', PATH: `${BINARIES}${delimiter}${process.env['PATH'] ?? ''}` },
  });
  const failure = await new Promise<string | null>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (code, signal) => resolve(code === 0 ? null : (signal ?? `exit code ${String(code)}`)));
  });
  const seconds = ((Date.now() - started) / 1000).toFixed(1);
  const outcome = failure === null ? 'ok' : `FAILED (${failure})`;
  console.log(`== ${name}: ${outcome} in ${seconds} s`);
  return failure === null;
}

async function runTests(name: string, scratch: string, filters: readonly string[]): Promise<Counts> {
  const output = join(scratch, `${name.replaceAll(' ', '-')}.json`);
  const args = ['run', '--config', 'test/vitest.config.ts', '--reporter=default', '--reporter=json'];
  const ok = await run(name, 'vitest', [...args, `--outputFile.json=${output}`, ...filters]);
  try {
    const report = JSON.parse(readFileSync(output, 'utf8')) as VitestReport;
    // A file that cannot be loaded has no tests, but counts as a failure. So does a run that fails
    // outside its tests.
    const unloaded = report.testResults.filter(
      (file) => file.status === 'failed' && file.assertionResults.length === 0,
    );
    const failed = report.numFailedTests + unloaded.length;
    const skipped = report.numPendingTests + report.numTodoTests;
    return { passed: report.numPassedTests, failed: failed === 0 && !ok ? 1 : failed, skipped };
  } catch (error) {
    console.log(`cannot read the test report: ${(error as Error).message}`);
    return { passed: 0, failed: 1, skipped: 0 };
  }
}

/** The end-to-end tests need the whole machine, so they run after all others. */
async function runAllButEndToEnd(scratch: string): Promise<Counts> {
  process.env['END_TO_END'] = 'later';
  try {
    return await runTests('tests', scratch, []);
  } finally {
    delete process.env['END_TO_END'];
  }
}

async function main(): Promise<number> {
  const scratch = mkdtempSync(join(tmpdir(), 'graveyar-ci-'));
  try {
    // Linting takes as long as the other checks together, so it runs beside them.
    const lint = run('lint', 'eslint', ['--config', 'test/eslint.config.js', 'src', 'test', 'operator']);
    const checks = [
      await run('format', 'prettier', ['--check', '--log-level', 'warn', '.']),
      await run('types', 'tsc', []),
      await run('generated code', 'node', ['test/tooling/generate-code.ts', '--check']),
      await run('build', 'tsc', ['-p', 'test/tsconfig.build.json', '--outDir', join(scratch, 'dist')]),
      await run('programs of Kubernetes', 'node', ['test/tooling/kubernetes/prepare.ts']),
      await lint,
    ];
    const filters = process.argv.slice(2);
    const runs =
      filters.length > 0
        ? [await runTests('tests', scratch, filters)]
        : [await runAllButEndToEnd(scratch), await runTests('end to end', scratch, ['test/e2e'])];
    const sum = (count: (counts: Counts) => number): number => runs.reduce((total, each) => total + count(each), 0);
    const [testsPassed, testsFailed, skipped] = [sum((c) => c.passed), sum((c) => c.failed), sum((c) => c.skipped)];
    const passed = checks.filter(Boolean).length + testsPassed;
    const failed = checks.filter((ok) => !ok).length + testsFailed;
    const skippedCount = process.env['CI'] === 'true' && skipped > 0;
    if (skipped > 0) console.log(`\n${skipped} skipped${skippedCount ? ', which CI does not allow' : ''}`);
    if (testsPassed + testsFailed === 0) console.log('\nno test ran');
    console.log(`\n${passed} passed, ${failed} failed`);
    return failed > 0 || skippedCount || testsPassed === 0 ? 1 : 0;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

process.exitCode = await main();
