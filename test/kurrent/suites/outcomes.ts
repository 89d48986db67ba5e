/**
 * Runs the tests of another project, and compares their results with the tables of
 * `src/kurrent/README.md`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { documented } from '../documented.ts';

/** One test, as Jest reports it. Any status other than `passed` and `failed` counts as skipped. */
interface Outcome {
  readonly fullName: string;
  readonly status: string;
  readonly failureMessages: readonly string[];
}

interface Report {
  readonly testResults: readonly { readonly message?: string; readonly assertionResults: readonly Outcome[] }[];
}

/** Runs a test runner, which may fail. The processes that it leaves behind end with it. */
export async function runSuite(cwd: string, command: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const isolated = ['--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc', ...command];
  const runner = spawn('unshare', isolated, { cwd, env: { ...process.env, ...env }, stdio: 'inherit' });
  onTestFinished(() => void runner.kill('SIGKILL'));
  await once(runner, 'exit');
}

/**
 * Expects the documented totals of a part of a suite, and for each failed test a documented reason.
 * Tests with a documented race are not counted.
 * `report`: the path of a JSON report in Jest's format.
 */
export function expectDocumented(suite: string, part: string, report: string): void {
  const files = (JSON.parse(readFileSync(report, 'utf8')) as Report).testResults;
  const unloadable = files.filter(({ assertionResults }) => assertionResults.length === 0);
  expect.soft(unloadable.map(({ message }) => message)).toEqual([]);
  const hasRow = (kind: string, { fullName }: Outcome): boolean =>
    documented(`${suite} ${kind}`).some(([name = '']) => fullName.includes(name));
  const tests = files.flatMap(({ assertionResults }) => assertionResults).filter((test) => !hasRow('race', test));
  const failed = tests.filter(({ status }) => status === 'failed');
  const unexplained = failed.filter((test) => !hasRow('test', test));
  expect.soft(unexplained.map(({ fullName, failureMessages }) => `${fullName}: ${failureMessages[0]}`)).toEqual([]);
  const passed = tests.filter(({ status }) => status === 'passed').length;
  const totals = [passed, failed.length, tests.length - passed - failed.length].map(String);
  expect(totals).toEqual(documented(`${suite}: ${part}`)[0]?.slice(0, 3));
}
