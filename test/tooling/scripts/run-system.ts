/**
 * What the commands share that run slow and system tests: they say what they install, and can
 * record the times of their files.
 */
import type { SystemFile } from '../selection/system-files.ts';
import { recordTimes } from '../selection/times.ts';
import { systemTasks } from './commands.ts';
import { runTask } from './steps.ts';
import type { Step } from './steps.ts';

const SYSTEM_NOTICE = `Where it is missing, these tests install:
 - with apt-get: Chromium, PostgreSQL, nginx, a container registry, Skopeo, and the programs of a Kubernetes node
 - into ~/.cache/graveyar-db and the caches of Maven and Go: Cassandra and its Java 17, SeaweedFS, etcd, Kubernetes and Helm
They mount small file systems, create network namespaces and run pods.`;

/** Says what the tests install. */
export function announceInstalls(): void {
  console.log(SYSTEM_NOTICE);
}

/** Runs slow and system files. With `record`, their times go into the table if all pass. */
export async function runSystemFiles(files: readonly SystemFile[], { record = false } = {}): Promise<Step[]> {
  const steps = await Array.fromAsync(systemTasks(files.map(({ path }) => path)), runTask);
  if (!record) return steps;
  if (steps.some(({ failed }) => failed > 0)) console.log('No times are recorded, because a test has failed.');
  else recordTimes(steps.flatMap((step) => step.files));
  return steps;
}
