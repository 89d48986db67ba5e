/**
 * The steps of a test run: a program that counts as one check, or a run of vitest. Each step
 * reports its time, and a run ends with its slowest folders, files and steps, and its failures.
 */
import { spawn } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
const BINARIES = join(ROOT, 'node_modules', '.bin');
/** The limit of a step. A slow machine takes three times as long as a usual one. */
const STEP_MILLIS = 120 * 60_000;
const SLOWEST_FILES = 20;
const FAILURES_SHOWN = 10;
const FAILURE_CHARACTERS = 600;
/** A command may name hundreds of files. */
const COMMAND_CHARACTERS = 500;
/** The data of these tests is no part of the repository, so CI may skip them. */
export const NEEDS_OUTSIDE_DATA: readonly string[] = ['test/contract/raft/conformance.system.test.ts'];

/** A run of projects of `vitest.config.ts`. */
interface Tests {
  readonly projects: readonly string[];
  /** Arguments for vitest. */
  readonly args?: readonly string[];
  /** The name of the step. By default, it lists the projects and the arguments. */
  readonly name?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** What a step runs: a program, or tests. */
export type Task = { readonly name: string; readonly command: string; readonly args: readonly string[] } | Tests;

export interface Timed {
  readonly name: string;
  readonly millis: number;
}

export interface Step extends Timed {
  readonly files: readonly Timed[];
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** The name and the error of each test that has failed. */
  readonly failures?: readonly string[];
  /** Whether a test was skipped that every clone can run. */
  readonly skipsOwnTests?: boolean;
}

/** The parts of vitest's JSON report that are counted. */
interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages: readonly string[] | null;
    }[];
  }[];
}

/** Runs a task to its end. A failure is counted in the result, and is not thrown. */
export function runTask(task: Task): Promise<Step> {
  return 'projects' in task ? test(task) : check(task.name, task.command, task.args);
}

/** Runs a program with this version of Node and prints its output. */
async function check(name: string, command: string, args: readonly string[], env: Tests['env'] = {}): Promise<Step> {
  const started = Date.now();
  const line = [command, ...args].join(' ');
  console.log(`\n== ${name}: ${line.slice(0, COMMAND_CHARACTERS)}${line.length > COMMAND_CHARACTERS ? ' …' : ''}`);
  const child = spawn(command, args, {
    cwd: ROOT,
    stdio: 'inherit',
    timeout: STEP_MILLIS,
    env: { ...process.env, ...env, PATH: `${BINARIES}${delimiter}${process.env['PATH'] ?? ''}` },
  });
  const failure = await new Promise<string | null>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (code, signal) => resolve(code === 0 ? null : (signal ?? `exit code ${String(code)}`)));
  });
  const millis = Date.now() - started;
  console.log(`== ${name}: ${failure === null ? 'ok' : `FAILED (${failure})`} in ${inSeconds(millis)}`);
  return { name, millis, files: [], passed: Number(failure === null), failed: Number(failure !== null), skipped: 0 };
}

/** Runs tests. A run without tests counts as a failure. */
async function test({ projects, args = [], name: given, env }: Tests): Promise<Step> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'graveyar-tests-'));
  const output = join(scratch.path, 'report.json');
  const times = join(scratch.path, 'times.json');
  const words = [
    ...['run', '--config', 'test/vitest.config.ts', ...projects.map((name) => `--project=${name}`)],
    ...['default', 'json', './test/tooling/scripts/file-times.ts'].map((name) => `--reporter=${name}`),
    `--outputFile.json=${output}`,
    ...args,
  ];
  const title = given ?? `tests (${[...projects, ...args].join(', ')})`;
  const run = await check(title, 'vitest', words, { ...env, TEST_TIMES: times });
  try {
    const report = JSON.parse(readFileSync(output, 'utf8')) as VitestReport;
    // A file that cannot be loaded has no tests, but counts as a failure. So does a run that fails
    // outside its tests.
    const unloaded = report.testResults.filter(
      (file) => file.status === 'failed' && file.assertionResults.length === 0,
    );
    return {
      ...run,
      files: JSON.parse(readFileSync(times, 'utf8')) as Timed[],
      passed: report.numPassedTests,
      failed: Math.max(report.numFailedTests + unloaded.length, run.failed),
      skipped: report.numPendingTests + report.numTodoTests,
      failures: report.testResults.flatMap(failuresOf),
      skipsOwnTests: report.testResults
        .filter(({ name }) => !NEEDS_OUTSIDE_DATA.includes(relative(ROOT, name)))
        .some((file) => file.assertionResults.some(({ status }) => status !== 'passed' && status !== 'failed')),
    };
  } catch (error) {
    console.log(`cannot read the test report: ${(error as Error).message}`);
    return { ...run, passed: 0, failed: 1 };
  }
}

function failuresOf({ name, status, message, assertionResults }: VitestReport['testResults'][number]): string[] {
  if (status !== 'failed') return [];
  const tests = assertionResults
    .filter((one) => one.status === 'failed')
    .map(({ fullName, failureMessages }) => `${fullName}: ${failureMessages?.[0] ?? ''}`);
  return (tests.length > 0 ? tests : [message]).map((text) => `${relative(ROOT, name)}: ${text}`);
}

/**
 * Prints the times, the first failures, the remark, and `N passed, N failed` as the last line. The
 * process then fails if anything has failed and, with CI=true on Linux, if a test was skipped.
 */
export function finish(steps: readonly Step[], remark = ''): void {
  const slowestFirst = (all: readonly Timed[]): Timed[] => all.toSorted((a, b) => b.millis - a.millis);
  const files = steps.flatMap((step) => step.files);
  printTimes('folders, summed over all workers', slowestFirst(foldersOf(files)));
  printTimes('slowest files', slowestFirst(files).slice(0, SLOWEST_FILES));
  printTimes(
    'steps',
    slowestFirst(steps.map(({ name, millis, failed }) => ({ name: failed > 0 ? `${name}: FAILED` : name, millis }))),
  );
  for (const { name, failures = [] } of steps.filter(({ failed }) => failed > 0)) {
    for (const text of failures.length > 0 ? failures.slice(0, FAILURES_SHOWN) : [name]) {
      console.log(`FAILED: ${text.replaceAll(/\s+/gu, ' ').slice(0, FAILURE_CHARACTERS)}`);
    }
  }
  const sum = (name: 'passed' | 'failed' | 'skipped'): number => steps.reduce((total, step) => total + step[name], 0);
  const mustRunAll = process.env['CI'] === 'true' && process.platform === 'linux';
  const isSkipForbidden = mustRunAll && steps.some((step) => step.skipsOwnTests);
  if (sum('skipped') > 0) console.log(`\n${sum('skipped')} skipped${isSkipForbidden ? ', which CI forbids' : ''}`);
  if (remark !== '') console.log(`\n${remark}`);
  console.log(`\n${sum('passed')} passed, ${sum('failed')} failed`);
  process.exitCode = sum('failed') > 0 || isSkipForbidden ? 1 : 0;
}

function foldersOf(files: readonly Timed[]): Timed[] {
  const folders = Map.groupBy(files, ({ name }) =>
    name.split('/', /^test\/(acceptance|stress)\//.test(name) ? 3 : 2).join('/'),
  );
  return Array.from(folders, ([name, some]) => ({ name, millis: some.reduce((sum, { millis }) => sum + millis, 0) }));
}

function printTimes(title: string, rows: readonly Timed[]): void {
  if (rows.length > 0) console.log(`\n== ${title}`);
  for (const { name, millis } of rows) console.log(`${inSeconds(millis).padStart(10)}  ${name}`);
}

function inSeconds(millis: number): string {
  return `${(millis / 1000).toFixed(1)} s`;
}
