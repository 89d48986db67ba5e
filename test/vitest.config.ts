// How the tests run. Deadlines are generous because machines are shared and busy.
import { defineConfig } from 'vitest/config';

/** Tests that need a Cassandra or other languages run on demand: `test:cql`, `test:kurrent`. */
const ON_DEMAND = ['cql', 'kurrent']
  .filter((name) => process.env[name.toUpperCase()] !== '1')
  .map((name) => `test/${name}/**`);
const SHARED_WORKERS = ['test/unit/**/*.test.ts', 'test/tidy/**/*.test.ts'];
/** These run a second time, against servers with worker threads. `test:workers` runs many more. */
const WITH_WORKER_THREADS = [
  'test/contract/grpc/{calls,connections,forwarding,standard-services}.test.ts',
  'test/contract/kurrent/{hostile-requests,protocol}.test.ts',
  'test/contract/security/{certificates,groups,strangers,user-limits}.test.ts',
  'test/integration/grpc/{broken-calls,kept-memory,reset-calls}.test.ts',
];

// The tests start the program hundreds of times. With this cache, a start takes less than half of
// the processor time.
process.env['NODE_COMPILE_CACHE'] ??= new URL('../node_modules/.cache/node', import.meta.url).pathname;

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
      {
        extends: true,
        // These tests change nothing outside themselves, so files can share a worker. Starting a
        // worker takes longer than most files.
        test: { name: 'unit', include: SHARED_WORKERS, pool: 'threads', isolate: false },
      },
      {
        extends: true,
        // Each file gets its own process.
        test: {
          name: 'system',
          include: ['test/**/*.test.ts'],
          // Vitest does not apply --exclude to projects.
          exclude: [...SHARED_WORKERS, ...ON_DEMAND, ...(process.env['END_TO_END'] === 'later' ? ['test/e2e/**'] : [])],
          pool: 'forks',
          globalSetup: ['test/tooling/native-libraries.ts'],
        },
      },
      {
        extends: true,
        test: {
          name: 'workers',
          include: WITH_WORKER_THREADS,
          env: { TEST_WORKERS: '1' },
          pool: 'forks',
          globalSetup: ['test/tooling/native-libraries.ts'],
        },
      },
    ],
  },
});
