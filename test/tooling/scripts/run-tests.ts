/**
 * `npm test` and `npm run test:system`. Further arguments go to vitest: then only the tests that
 * they select run.
 */
import { installNativeLibraries } from '../native-libraries.ts';
import { FOR_SYSTEM, requirePrerequisites } from './prerequisites.ts';
import { check, finish, test } from './steps.ts';
import type { Step } from './steps.ts';

const SYSTEM_NOTICE = `Where it is missing, these tests install:
 - with apt-get: libatomic1, Chromium, PostgreSQL, nginx, a container registry, Skopeo, and the programs of a Kubernetes node
 - into ~/.cache/graveyar-db and the caches of Maven and Go: Cassandra, SeaweedFS, etcd, Kubernetes and Helm
They mount small file systems, create network namespaces and run pods.`;

const QUICK = ['quick', 'isolated'];

/** Needs only Node, and downloads nothing. */
async function runQuick(filter: readonly string[]): Promise<Step[]> {
  if (filter.length > 0) return [await test([...QUICK, 'tidy', 'slow'], filter)];
  // Tests often wait for timers, so two cores carry the checks and two more workers meanwhile.
  return Promise.all([
    check('format', 'oxfmt', ['--check']),
    check('lint and types', 'npm', ['run', '--silent', 'lint']),
    check('proto files', 'buf', ['lint', 'proto']),
    check('generated code', 'node', ['src/build/generate-code.ts', '--check']),
    // Each worker would parse all sources again.
    test(['tidy'], ['--maxWorkers=1']),
    test(QUICK, ['--maxWorkers=4']),
  ]);
}

async function runSystem(filter: readonly string[]): Promise<Step[]> {
  if (filter.length === 0) requirePrerequisites(FOR_SYSTEM);
  console.log(SYSTEM_NOTICE);
  installNativeLibraries();
  if (filter.length > 0) return [await test(['*'], filter)];
  return [
    await check('programs of Kubernetes', 'node', ['test/tooling/kubernetes/prepare.ts']),
    // With two workers, the cores idle for a fifth of the time while tests wait for their servers.
    await test(['slow', 'workers', 'system'], ['--maxWorkers=3']),
    await test(['e2e']),
  ];
}

const [script, ...filter] = process.argv.slice(2);
finish(await (script === 'system' ? runSystem : runQuick)(filter));
