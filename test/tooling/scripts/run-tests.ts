/**
 * `npm test` and `npm run test:system`. Further arguments go to vitest: then only the tests that
 * they select run.
 */
import { SYSTEM_FILES } from '../selection/system-files.ts';
import { QUICK_TASKS } from './commands.ts';
import { FOR_SYSTEM, requirePrerequisites } from './prerequisites.ts';
import { announceInstalls, runSystemFiles } from './run-system.ts';
import { finish, runTask } from './steps.ts';
import type { Step } from './steps.ts';

async function runQuick(filter: readonly string[]): Promise<Step[]> {
  const projects = ['quick', 'isolated', 'tidy', 'slow', 'slow-alone'];
  if (filter.length > 0) return [await runTask({ projects, args: filter })];
  return Promise.all(QUICK_TASKS.map(runTask));
}

async function runSystem(filter: readonly string[]): Promise<Step[]> {
  if (filter.length === 0) requirePrerequisites(FOR_SYSTEM);
  announceInstalls();
  if (filter.length > 0) return [await runTask({ projects: ['*'], args: filter })];
  return runSystemFiles(SYSTEM_FILES);
}

const [script, ...filter] = process.argv.slice(2);
finish(await (script === 'system' ? runSystem : runQuick)(filter));
