// Assigns each test file to a tier by its path. A name such as `jwt.slow.test.ts` states the tier;
// any other file has the tier of its folder. `tooling/scripts` says which command runs which
// projects. Deadlines are generous because machines are shared and busy.
import { globSync } from 'node:fs';
import { matchesGlob, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import type { TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer } from 'vitest/node';
import type { TestSpecification } from 'vitest/node';
import { DIRECT_IMPORTS, shareCompileCache } from './tooling/compile-cache.ts';
import { TIMES } from './tooling/selection/times.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const TIERS = ['quick', 'slow', 'system', 'long'] as const;
type Tier = (typeof TIERS)[number];

/** The folders that are not listed here are `slow`. */
const FOLDERS: Readonly<Partial<Record<Tier, readonly string[]>>> = {
  quick: ['unit', 'tidy', 'contract', 'acceptance/docs'],
  system: ['acceptance/{chart,e2e,operator,package,page}', 'stress/{chaos,power}', 'tooling'],
  long: ['acceptance/{cql,kurrent}'],
};

/** Quick tests share their processes, except these, which change or measure the whole process. */
const ISOLATED = [
  'test/integration/{grpc/missing-hooks,net/*,web/page-*}.*',
  'test/stress/simulation/**',
  'test/unit/client/long-operations.*',
];
/**
 * These fail if something takes longer than a few seconds of real time, so no other test runs
 * beside them. None is a quick test.
 */
export const ALONE = [
  'test/acceptance/cli/serve.system.test.ts',
  'test/acceptance/cluster/lost-quorum.test.ts',
  'test/contract/client/cut-off-member.slow.test.ts',
  'test/contract/client/deadlines.slow.test.ts',
  'test/contract/client/unreachable-servers.slow.test.ts',
  'test/contract/grpc/deadlines.slow.test.ts',
  'test/integration/cluster/contact/dns-outage.test.ts',
  'test/integration/cql/failing-node.system.test.ts',
  'test/integration/sandbox/runaway.test.ts',
  'test/acceptance/operator/query-members.test.ts',
];
/** These run a second time, against servers with a worker thread. */
const WITH_WORKER_THREADS = [
  'test/contract/grpc/{calls,connections,deadlines,forwarding,standard-services}',
  'test/contract/kurrent/{hostile-requests,protocol}',
  'test/contract/security/{certificates,groups,strangers,user-limits}',
  'test/integration/grpc/{broken-calls,kept-memory,reset-calls}',
];

const isIn = (path: string, folders: string): boolean => matchesGlob(path, `test/${folders}/**`);

function tierOf(path: string): Tier {
  const named = TIERS.find((tier) => path.endsWith(`.${tier}.test.ts`));
  return named ?? TIERS.find((tier) => FOLDERS[tier]?.some((folders) => isIn(path, folders))) ?? 'slow';
}

/** Each tier is a project. Those of its files that need other options form further projects. */
function projectOf(path: string): string {
  const tier = tierOf(path);
  if (tier === 'quick') {
    if (ISOLATED.some((glob) => matchesGlob(path, glob))) return 'isolated';
    return isIn(path, 'tidy') ? 'tidy' : tier;
  }
  if (tier === 'system' && isIn(path, 'acceptance/e2e')) return 'e2e';
  if (tier === 'long' && isIn(path, 'acceptance/{cql,kurrent}')) return 'serial';
  return tier;
}

const files = Object.groupBy(globSync('test/**/*.test.ts', { cwd: ROOT, exclude: ['**/node_modules'] }), projectOf);
const workerFiles = WITH_WORKER_THREADS.flatMap((name) => globSync(`${name}{,.quick,.slow}.test.ts`, { cwd: ROOT }));

type Options = NonNullable<TestProjectInlineConfiguration['test']>;
type Project = Options & { name: string; include: string[] };

function project(name: string, options: Options = {}): Project {
  return { include: files[name] ?? [], pool: 'forks', ...options, name };
}

/**
 * A project, and a second one for its files that run alone. Vitest runs a project without
 * `fileParallelism` after all others, even with `--maxWorkers`.
 */
function withAlone(whole: Project): Project[] {
  const alone = whole.include.filter((path) => ALONE.includes(path));
  return [
    { ...whole, include: whole.include.filter((path) => !alone.includes(path)) },
    { ...whole, name: `${whole.name}-alone`, include: alone, fileParallelism: false },
  ];
}

/** All projects. Each lists the paths of its files. */
export const PROJECTS = [
  project('tidy', { pool: 'threads', isolate: false, globalSetup: [] }),
  // Each further project would start new workers, which load and optimize the server again.
  project('quick', { isolate: false }),
  project('isolated'),
  ...withAlone(project('slow')),
  ...withAlone(project('system')),
  ...withAlone(project('workers', { include: workerFiles, env: { TEST_WORKERS: '1' } })),
  project('long'),
  // These two need the whole machine.
  project('e2e', { fileParallelism: false }),
  project('serial', { fileParallelism: false }),
];

/** Starts the longest slow and system tests first, because the last one would run alone. */
class LongFilesFirst extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ project: { name }, moduleId }: TestSpecification): number =>
      ['slow', 'system'].includes(name) ? (TIMES[relative(ROOT, moduleId)] ?? Number.MAX_SAFE_INTEGER) : 0;
    return (await super.sort(specifications)).sort((a, b) => secondsOf(b) - secondsOf(a));
  }
}

shareCompileCache();

export default defineConfig({
  root: ROOT,
  test: {
    // Node loads the files itself, as in production. Vite's module runner takes seconds per file.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    execArgv: [
      DIRECT_IMPORTS,
      ...('PLANTED_FAULT' in process.env ? [`--import=${ROOT}test/stress/mutations/plant.ts`] : []),
    ],
    setupFiles: ['test/tooling/seed-properties.ts'],
    sequence: { sequencer: LongFilesFirst },
    maxWorkers: 2,
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
    reporters: ['default'],
    passWithNoTests: false,
    projects: PROJECTS.map((test) => ({ extends: true, test })),
  },
});
