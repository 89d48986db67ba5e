/**
 * `npm test` and `npm run test:system`. Further arguments go to vitest: then only the tests that
 * they select run.
 */
import { installNativeLibraries } from '../native-libraries.ts';
import { QUICK_TASKS, SYSTEM_TASKS } from './commands.ts';
import { FOR_SYSTEM, requirePrerequisites } from './prerequisites.ts';
import { finish, runTask } from './steps.ts';
import type { Step } from './steps.ts';

const SYSTEM_NOTICE = `Where it is missing, these tests install:
 - with apt-get: libatomic1, Chromium, PostgreSQL, nginx, a container registry, Skopeo, and the programs of a Kubernetes node
 - into ~/.cache/graveyar-db and the caches of Maven and Go: Cassandra, SeaweedFS, etcd, Kubernetes and Helm
They mount small file systems, create network namespaces and run pods.`;

async function runQuick(filter: readonly string[]): Promise<Step[]> {
  const projects = ['quick', 'isolated', 'tidy', 'slow', 'slow-alone'];
  if (filter.length > 0) return [await runTask({ projects, args: filter })];
  return Promise.all(QUICK_TASKS.map(runTask));
}

async function runSystem(filter: readonly string[]): Promise<Step[]> {
  if (filter.length === 0) requirePrerequisites(FOR_SYSTEM);
  console.log(SYSTEM_NOTICE);
  installNativeLibraries();
  if (filter.length > 0) return [await runTask({ projects: ['*'], args: filter })];
  return Array.fromAsync(SYSTEM_TASKS, runTask);
}

const [script, ...filter] = process.argv.slice(2);
finish(await (script === 'system' ? runSystem : runQuick)(filter));
