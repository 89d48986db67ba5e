// Which test files form which project. `tooling/scripts/run-tests.ts` says which script runs which
// projects. A file belongs to the first list that names it. Deadlines are generous because machines
// are shared and busy.
import { defineConfig } from 'vitest/config';
import type { TestProjectInlineConfiguration } from 'vitest/config';
import { shareCompileCache } from './tooling/compile-cache.ts';

/** These change nothing outside themselves, so they can share a worker. */
const UNIT = ['test/unit/**', 'test/tidy/**'];
/** These need the whole machine. */
const END_TO_END = ['test/e2e/**'];
/** These take long to set up, and belong to `npm run test:long`. */
const LONG = ['test/cql/**', 'test/kurrent/**'];
/** So do these. They test the tests, or take long for parts that CI also covers otherwise. */
const EXTENDED = [
  'test/abuse/abuse',
  'test/chaos/s3-archive',
  'test/cluster/{applications/read-models,security/tls-rotation,security/turn-on-tls}',
  'test/integration/projections/many',
  'test/operator/members-label',
  'test/operator/{drift,fork,life,operators,platform,quarantine,security}.api-server',
  'test/page/outdated-views',
  'test/releases/sign-in',
  'test/simulation/{reach,operator/plan-mistakes}',
  'test/tooling/kubernetes/control-plane.api-server',
];
/** These need more than Node: root, Java, Kubernetes, openssl, or outside data and packages. */
const SYSTEM = [
  'test/{operator,chart,tooling,abuse,chaos,package,page}/**',
  'test/**/full-disk',
  'test/cli/{security/certs,serve,transfer/parquet/readers,wrong-input}',
  'test/cluster/{cassandra,applications/postgres-import}',
  'test/integration/{server/offered-tls,net/company-certificates,net/tls-files}',
  'test/integration/backup/s3',
  'test/raft/conformance',
];
/** These lie among the quick files, but wait for real timeouts or start many processes. */
const WAITING = [
  'test/contract/client/{connecting,cut-off-member,deadlines,unreachable-servers}',
  'test/contract/kurrent/{append-records,one-store,persistent-subscriptions,subscription-settings}',
  'test/contract/search/engines',
  'test/contract/security/jwt',
  'test/docs/examples',
  'test/integration/grpc/{idle-subscribers,upload-windows,workers}',
  'test/integration/server/{collect-buffers,idle-time,leader-label,outdated-rights,proxies,start-settings,tune-v8}',
];
/** These set globals: the clock, the proxy, the tracer, or the messages of KurrentDB's clients. */
const ISOLATED = [
  'test/contract/kurrent/**',
  'test/contract/{applications/traces,grpc/forwarding,grpc/long-deadlines}',
];
/** Their servers live in the test's process, so files that share a worker load the server once. */
const CONTRACT = ['test/contract/**'];
/** With unit and contract tests, these cover every layer. All others are `slow`. */
const QUICK = [
  'test/{docs,raft}/**',
  'test/integration/{grpc,net,peer,pipeline,security,server,telemetry,web,wire}/**',
  'test/integration/cluster/{members,membership,single-member}',
  'test/integration/storage/{data-directory,erased-bytes,older-format,*-crash}',
  'test/simulation/regressions',
];
/** These run a second time, against servers with a worker thread. */
const WITH_WORKER_THREADS = [
  'test/contract/grpc/{calls,connections,forwarding,standard-services}',
  'test/contract/kurrent/{hostile-requests,protocol}',
  'test/contract/security/{certificates,groups,strangers,user-limits}',
  'test/integration/grpc/{broken-calls,kept-memory,reset-calls}',
];

const globs = (names: readonly string[]): string[] =>
  names.map((name) => (name.endsWith('/**') ? `${name}/*.test.ts` : `${name}.test.ts`));

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

function project(name: string, own: string[], others: string[], options: Options = {}): TestProjectInlineConfiguration {
  const forks: Options = { pool: 'forks', globalSetup: ['test/tooling/native-libraries.ts'] };
  return { extends: true, test: { name, include: globs(own), exclude: globs(others), ...forks, ...options } };
}

shareCompileCache();

export default defineConfig({
  root: new URL('..', import.meta.url).pathname,
  test: {
    // Node loads the files itself, as in production. Vite's module runner takes seconds per file.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    maxWorkers: 2,
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
    reporters: ['default'],
    passWithNoTests: false,
    projects: [
      // Starting a worker takes longer than most unit test files.
      project('unit', UNIT, [], { pool: 'threads', isolate: false, globalSetup: [] }),
      project('e2e', END_TO_END, []),
      project('long', LONG, [], { fileParallelism: false }),
      project('extended', EXTENDED, []),
      project('system', SYSTEM, [...UNIT, ...EXTENDED]),
      project('contract', CONTRACT, [...SYSTEM, ...WAITING, ...ISOLATED], { isolate: false }),
      project('quick', [...QUICK, ...ISOLATED], [...SYSTEM, ...WAITING]),
      project('waiting', WAITING, []),
      project('slow', ['test/**'], [...UNIT, ...END_TO_END, ...LONG, ...EXTENDED, ...SYSTEM, ...CONTRACT, ...QUICK]),
      project('workers', WITH_WORKER_THREADS, [], { env: { TEST_WORKERS: '1' } }),
    ],
  },
});
