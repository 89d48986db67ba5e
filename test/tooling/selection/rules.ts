/**
 * What CI always runs, what the paths of a change select, and how much time there is. All times are
 * seconds on two slow cores, as in the table of times.
 */

/** What `.ci/run` may take, with everything installed. */
const CI_SECONDS = 45 * 60;
/** `npm test` with THOROUGH=1. */
export const QUICK_SECONDS = 240;
/** `npm ci`, the copy of the clone, and the build of the image. */
const SET_UP_SECONDS = 240;
/** The times of the files vary from run to run, and the last files leave workers idle. */
const RESERVE_SECONDS = 300;

/** What the selected files may take together. */
export const BUDGET_SECONDS = CI_SECONDS - QUICK_SECONDS - SET_UP_SECONDS - RESERVE_SECONDS;

/** The suites leave this much of the budget, so that all other files get their turn. */
export const ROTATION_SECONDS = 180;

/** These files run for every change, after `npm test`. */
export const CORE: readonly string[] = [
  // Acknowledged events survive.
  'chaos/chaos',
  'cluster/failover',
  'contract/applications/repeated-writes.slow',
  'contract/store/store.slow',
  'crash/crash',
  'crash/reclaim',
  'faults/scenarios',
  'integration/storage/broken-logs',
  'integration/storage/damaged-segment-log',
  'integration/storage/segment-log-crash',
  'power/power',
  'simulation/seeds',
  // Erased content is gone.
  'cluster/erased-markers',
  'contract/erase-matching.slow',
  'contract/erasure-leftovers.slow',
  'contract/stream-life.slow',
  'together/together',
  // Access is checked.
  'cluster/security/authentication',
  'contract/security/matrix.slow',
  'contract/security/visibility.slow',
  'integration/security/default-acl',
  'integration/security/tenants',
  // The data and the programs of the last release keep working.
  'releases/clients',
  'releases/last-release',
  'releases/names',
  // The charts install a store, which outlives its leader.
  'e2e/killed-leader',
].map((name) => `test/${name}.test.ts`);

interface Suite {
  /** The beginnings of the paths that select the suite. */
  readonly paths: readonly string[];
  /** The beginnings of the paths of its tests, below `test`. */
  readonly tests: readonly string[];
}

/** The code that writes or reads whole stores. */
const TRANSFER = ['src/backup/', 'src/tools/copy/', 'src/tools/fork/', 'src/tools/restore/', 'src/tools/own-events.ts'];

/**
 * Which tests are about which code. Imports cannot tell, because most slow tests load the whole
 * server.
 */
export const SUITES: readonly Suite[] = [
  { paths: ['operator/'], tests: ['operator/', 'integration/operator/', 'simulation/operator/'] },
  { paths: ['charts/', 'operator/api/', 'src/build/charts/'], tests: ['chart/'] },
  {
    paths: ['charts/', 'operator/apply/', 'operator/resources/', 'src/server/kubernetes/', 'Dockerfile'],
    tests: ['e2e/'],
  },
  {
    paths: ['src/build/', 'src/cli/start/', 'src/main.ts', 'src/testing/', 'package', 'Dockerfile', '.dockerignore'],
    tests: ['package/'],
  },
  { paths: ['.github/', '.ci/'], tests: ['package/release', 'tooling/scripts/'] },
  { paths: ['docs/', 'README.md'], tests: ['docs/'] },
  { paths: ['docs/operating/copying.md'], tests: ['cluster/applications/postgres-import'] },
  {
    paths: ['docs/applications/example', 'docs/operating/compose/'],
    tests: ['package/client', 'package/compose', 'chaos/example-application'],
  },
  {
    paths: ['src/web/'],
    tests: ['page/', 'contract/web/', 'integration/web/', 'cluster/http-api', 'integration/server/nginx'],
  },
  {
    paths: ['src/client/', 'src/wire/'],
    tests: ['contract/client/', 'contract/search/', 'integration/wire/', 'cluster/applications/lone-calls', 'docs/'],
  },
  {
    paths: ['src/client/commands/', 'src/client/read-models/', 'src/client/traces/', 'src/client/append/'],
    tests: ['contract/applications/', 'cluster/applications/', 'releases/read-models'],
  },
  {
    paths: ['src/cli/', 'src/runtime/config/', 'src/runtime/exit/', 'src/main.ts'],
    tests: ['cli/accepted', 'cli/commands', 'cli/input-output', 'cli/stream', 'cli/timeouts', 'cli/wrong-input'],
  },
  {
    paths: ['src/tools/import-export/', 'src/cli/import-export/'],
    tests: [
      'cli/import-export/',
      'cluster/applications/postgres-import',
      'releases/import-export',
      'releases/import-ids',
    ],
  },
  {
    paths: ['src/tools/import-export/from-store/', 'src/tools/import-export/source/', 'src/domain/move/'],
    tests: [
      'integration/move/',
      'cluster/move',
      'kurrent/recorded/move',
      'releases/move',
      'integration/pipeline/moved',
    ],
  },
  {
    paths: ['src/backup/', 'src/jobs/archive/', 'src/cli/backup/'],
    tests: [
      'integration/archive/',
      'integration/backup/',
      'unit/transfer/',
      'cli/import-export/backup',
      'chaos/s3-archive',
      'releases/prune',
    ],
  },
  {
    paths: [...TRANSFER, 'src/cli/restore/', 'src/cli/copy/', 'src/tools/import-export/rebuild/'],
    tests: ['integration/restore/', 'integration/cluster/copy', 'integration/cluster/fork', 'cli/import-export/copy'],
  },
  {
    paths: ['src/jobs/projections/', 'src/cli/projections/'],
    tests: [
      'integration/projections/',
      'integration/sandbox/',
      'cli/projections',
      'contract/kurrent/projections/',
      'releases/jobs',
      'releases/script-rules',
    ],
  },
  {
    paths: ['src/jobs/consumer-groups/', 'src/client/consumer-groups/', 'src/cli/consumer-groups/'],
    tests: [
      'contract/consumer-groups',
      'contract/group-steering',
      'simulation/consumer-groups',
      'cluster/consumer-groups',
      'cli/groups',
      'releases/group-steering',
    ],
  },
  { paths: ['src/tools/verify/', 'src/cli/verify/'], tests: ['cli/verify/', 'e2e/'] },
  { paths: ['src/jobs/webhooks/'], tests: ['contract/webhooks/', 'cli/webhooks', 'docs/express', 'releases/jobs'] },
  { paths: ['src/jobs/', 'src/server/resources/'], tests: ['cli/costs/', 'soak/'] },
  {
    paths: ['src/grpc/kurrent/', 'src/wire/kurrent/', 'proto/kurrent/'],
    tests: ['contract/kurrent/', 'kurrent/recorded/', 'cluster/compatible-', 'fuzz/kurrent'],
  },
  { paths: ['src/grpc/', 'proto/'], tests: ['contract/grpc/', 'integration/grpc/', 'unit/grpc/', 'fuzz/grpc'] },
  {
    paths: ['src/security/', 'src/domain/access/', 'src/grpc/access/', 'src/server/access/', 'src/cli/access/'],
    tests: ['contract/security/', 'integration/security/', 'cli/security/users', 'releases/dollar-streams'],
  },
  {
    paths: ['src/runtime/net/', 'src/runtime/certificates/', 'src/cli/certs/', 'src/cli/client-'],
    tests: ['integration/net/', 'cluster/security/', 'cli/security/', 'integration/server/offered-tls'],
  },
  {
    paths: ['src/server/', 'src/runtime/telemetry/', 'src/runtime/config/', 'src/cli/serve-command.ts'],
    tests: ['integration/server/', 'cli/serve', 'cli/listen', 'cli/platform', 'cli/workers'],
  },
  { paths: ['src/server/resources/', 'src/storage/rocks/'], tests: ['abuse/'] },
  {
    paths: ['src/pipeline/', 'src/domain/', 'src/lib/'],
    tests: ['integration/pipeline/', 'contract/stream-life', 'contract/search/', 'contract/applications/repeated'],
  },
  {
    paths: ['src/pipeline/erase/', 'src/domain/removal/', 'src/storage/reclaim/'],
    tests: ['cluster/eras', 'contract/many-deletions', 'unit/storage/reclaim/', 'releases/eras', 'releases/forgotten-'],
  },
  {
    paths: ['src/storage/'],
    tests: ['integration/storage/', 'contract/store/', 'unit/storage/', 'cli/full-disk'],
  },
  { paths: ['src/storage/', ...TRANSFER], tests: ['releases/stored-data'] },
  { paths: ['src/storage/rocks/', 'src/cluster/recover-'], tests: ['releases/power-loss'] },
  {
    paths: ['src/storage/indexes/', 'src/pipeline/search/', 'src/domain/query/'],
    tests: ['integration/indexes/', 'contract/search/', 'cli/query', 'releases/indexes', 'releases/searches'],
  },
  {
    paths: ['src/storage/cql/', 'src/cli/cql-command.ts'],
    tests: ['integration/cql/', 'simulation/cql-', 'contract/cql-', 'cluster/cassandra', 'cli/scylla'],
  },
  {
    paths: ['src/cluster/', 'src/raft/', 'src/storage/log/', 'src/cli/cluster/'],
    tests: ['integration/cluster/', 'integration/peer/', 'raft/', 'fuzz/member', 'releases/small-files'],
  },
  { paths: ['src/cluster/peer/', 'src/domain/feature-level.ts', 'proto/graveyar/raft/'], tests: ['releases/upgrade'] },
  {
    paths: ['src/cluster/', 'src/cli/cluster/', 'src/cli/dev-cluster/'],
    tests: [
      'cluster/bootstrap',
      'cluster/damaged',
      'cluster/dev-cluster',
      'cluster/full-disk',
      'cluster/lost-quorum',
      'cluster/membership',
      'cluster/rejoin',
      'cluster/sites',
    ],
  },
];
