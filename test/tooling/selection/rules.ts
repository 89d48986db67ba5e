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
  'stress/chaos/chaos',
  'acceptance/cluster/failover',
  'contract/applications/repeated-writes.slow',
  'contract/store/store.slow',
  'stress/crash/crash',
  'stress/crash/reclaim',
  'stress/mutations/scenarios',
  'integration/storage/broken-logs',
  'integration/storage/damaged-segment-log',
  'integration/storage/segment-log-crash',
  'stress/power/power',
  'stress/simulation/seeds',
  // Erased content is gone.
  'acceptance/cluster/erased-markers',
  'contract/erase-matching.slow',
  'contract/erasure-leftovers.slow',
  'contract/stream-life.slow',
  'stress/mixed-features/together',
  // Access is checked.
  'acceptance/cluster/security/authentication',
  'contract/security/matrix.slow',
  'contract/security/visibility.slow',
  'integration/security/default-acl',
  'integration/security/tenants',
  // The data and the programs of the last release keep working.
  'acceptance/releases/clients',
  'acceptance/releases/last-release',
  'acceptance/releases/names',
  // The charts install a store, which outlives its leader.
  'acceptance/e2e/killed-leader',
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
  { paths: ['operator/'], tests: ['acceptance/operator/', 'integration/operator/', 'stress/simulation/operator/'] },
  { paths: ['charts/', 'operator/api/', 'src/build/charts/'], tests: ['acceptance/chart/'] },
  {
    paths: ['charts/', 'operator/apply/', 'operator/resources/', 'src/server/kubernetes/', 'Dockerfile'],
    tests: ['acceptance/e2e/'],
  },
  {
    paths: ['src/build/', 'src/cli/start/', 'src/main.ts', 'src/testing/', 'package', 'Dockerfile', '.dockerignore'],
    tests: ['acceptance/package/'],
  },
  { paths: ['.github/', '.ci/'], tests: ['acceptance/package/release', 'tooling/scripts/'] },
  { paths: ['docs/', 'README.md'], tests: ['acceptance/docs/'] },
  { paths: ['docs/operating/copying.md'], tests: ['acceptance/cluster/applications/postgres-import'] },
  {
    paths: ['docs/applications/example', 'docs/operating/compose/'],
    tests: ['acceptance/package/client', 'acceptance/package/compose', 'stress/chaos/example-application'],
  },
  {
    paths: ['src/web/'],
    tests: [
      'acceptance/page/',
      'contract/web/',
      'integration/web/',
      'acceptance/cluster/http-api',
      'integration/server/nginx',
    ],
  },
  {
    paths: ['src/client/', 'src/wire/'],
    tests: [
      'contract/client/',
      'contract/search/',
      'integration/wire/',
      'acceptance/cluster/applications/lone-calls',
      'acceptance/docs/',
    ],
  },
  {
    paths: ['src/client/commands/', 'src/client/read-models/', 'src/client/traces/', 'src/client/append/'],
    tests: ['contract/applications/', 'acceptance/cluster/applications/', 'acceptance/releases/read-models'],
  },
  {
    paths: ['src/cli/', 'src/runtime/config/', 'src/runtime/exit/', 'src/main.ts'],
    tests: [
      'acceptance/cli/accepted',
      'acceptance/cli/commands',
      'acceptance/cli/input-output',
      'acceptance/cli/stream',
      'acceptance/cli/timeouts',
      'acceptance/cli/wrong-input',
    ],
  },
  {
    paths: ['src/tools/import-export/', 'src/cli/import-export/'],
    tests: [
      'acceptance/cli/import-export/',
      'acceptance/cluster/applications/postgres-import',
      'acceptance/releases/import-export',
      'acceptance/releases/import-ids',
    ],
  },
  {
    paths: ['src/tools/import-export/from-store/', 'src/tools/import-export/source/', 'src/domain/move/'],
    tests: [
      'integration/move/',
      'acceptance/cluster/move',
      'acceptance/kurrent/recorded/move',
      'acceptance/releases/move',
      'integration/pipeline/moved',
    ],
  },
  {
    paths: ['src/backup/', 'src/jobs/archive/', 'src/cli/backup/'],
    tests: [
      'integration/archive/',
      'integration/backup/',
      'unit/backup/',
      'acceptance/cli/import-export/backup',
      'stress/chaos/s3-archive',
      'acceptance/releases/prune',
    ],
  },
  {
    paths: [...TRANSFER, 'src/cli/restore/', 'src/cli/copy/', 'src/tools/import-export/rebuild/'],
    tests: [
      'integration/restore/',
      'integration/cluster/copy',
      'integration/cluster/fork',
      'acceptance/cli/import-export/copy',
    ],
  },
  {
    paths: ['src/jobs/projections/', 'src/cli/projections/'],
    tests: [
      'integration/projections/',
      'integration/sandbox/',
      'acceptance/cli/projections',
      'contract/kurrent/projections/',
      'acceptance/releases/jobs',
      'acceptance/releases/script-rules',
    ],
  },
  {
    paths: ['src/jobs/consumer-groups/', 'src/client/consumer-groups/', 'src/cli/consumer-groups/'],
    tests: [
      'contract/consumer-groups',
      'contract/group-steering',
      'stress/simulation/consumer-groups',
      'acceptance/cluster/consumer-groups',
      'acceptance/cli/groups',
      'acceptance/releases/group-steering',
    ],
  },
  { paths: ['src/tools/verify/', 'src/cli/verify/'], tests: ['acceptance/cli/verify/', 'acceptance/e2e/'] },
  {
    paths: ['src/jobs/webhooks/'],
    tests: ['contract/webhooks/', 'acceptance/cli/webhooks', 'acceptance/docs/express', 'acceptance/releases/jobs'],
  },
  { paths: ['src/jobs/', 'src/server/resources/'], tests: ['acceptance/cli/costs/', 'stress/soak/'] },
  {
    paths: ['src/grpc/kurrent/', 'src/wire/kurrent/', 'proto/kurrent/'],
    tests: [
      'contract/kurrent/',
      'acceptance/kurrent/recorded/',
      'acceptance/cluster/compatible-',
      'stress/fuzz/kurrent',
    ],
  },
  { paths: ['src/grpc/', 'proto/'], tests: ['contract/grpc/', 'integration/grpc/', 'unit/grpc/', 'stress/fuzz/grpc'] },
  {
    paths: ['src/security/', 'src/domain/access/', 'src/grpc/access/', 'src/server/access/', 'src/cli/access/'],
    tests: [
      'contract/security/',
      'integration/security/',
      'acceptance/cli/security/users',
      'acceptance/releases/dollar-streams',
    ],
  },
  {
    paths: ['src/runtime/net/', 'src/runtime/certificates/', 'src/cli/certs/', 'src/cli/client-'],
    tests: [
      'integration/net/',
      'acceptance/cluster/security/',
      'acceptance/cli/security/',
      'integration/server/offered-tls',
    ],
  },
  {
    paths: ['src/server/', 'src/runtime/telemetry/', 'src/runtime/config/', 'src/cli/serve-command.ts'],
    tests: [
      'integration/server/',
      'acceptance/cli/serve',
      'acceptance/cli/listen',
      'acceptance/cli/platform',
      'acceptance/cli/workers',
    ],
  },
  { paths: ['src/server/resources/', 'src/storage/rocks/'], tests: ['stress/abuse/'] },
  {
    paths: ['src/pipeline/', 'src/domain/', 'src/lib/'],
    tests: ['integration/pipeline/', 'contract/stream-life', 'contract/search/', 'contract/applications/repeated'],
  },
  {
    paths: ['src/pipeline/erase/', 'src/domain/removal/', 'src/storage/reclaim/'],
    tests: [
      'acceptance/cluster/eras',
      'contract/many-deletions',
      'unit/storage/reclaim/',
      'acceptance/releases/eras',
      'acceptance/releases/forgotten-',
    ],
  },
  {
    paths: ['src/storage/'],
    tests: ['integration/storage/', 'contract/store/', 'unit/storage/', 'acceptance/cli/full-disk'],
  },
  { paths: ['src/storage/', ...TRANSFER], tests: ['acceptance/releases/stored-data'] },
  { paths: ['src/storage/rocks/', 'src/cluster/recover-'], tests: ['acceptance/releases/power-loss'] },
  {
    paths: ['src/storage/indexes/', 'src/pipeline/search/', 'src/domain/query/'],
    tests: [
      'integration/indexes/',
      'contract/search/',
      'acceptance/cli/query',
      'acceptance/releases/indexes',
      'acceptance/releases/searches',
    ],
  },
  {
    paths: ['src/storage/cql/', 'src/cli/cql-command.ts'],
    tests: [
      'integration/cql/',
      'stress/simulation/cql-',
      'contract/cql-',
      'acceptance/cluster/cassandra',
      'acceptance/cli/scylla',
    ],
  },
  {
    paths: ['src/cluster/', 'src/raft/', 'src/storage/log/', 'src/cli/cluster/'],
    tests: [
      'integration/cluster/',
      'integration/peer/',
      'contract/raft/',
      'stress/fuzz/member',
      'acceptance/releases/small-files',
    ],
  },
  {
    paths: ['src/cluster/peer/', 'src/domain/feature-level.ts', 'proto/graveyar/raft/'],
    tests: ['acceptance/releases/upgrade'],
  },
  {
    paths: ['src/cluster/', 'src/cli/cluster/', 'src/cli/dev-cluster/'],
    tests: [
      'acceptance/cluster/bootstrap',
      'acceptance/cluster/damaged',
      'acceptance/cluster/dev-cluster',
      'acceptance/cluster/full-disk',
      'acceptance/cluster/lost-quorum',
      'acceptance/cluster/membership',
      'acceptance/cluster/rejoin',
      'acceptance/cluster/sites',
    ],
  },
];
