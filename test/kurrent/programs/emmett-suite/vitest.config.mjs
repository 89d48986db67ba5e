// Runs Emmett's tests for EventStoreDB from its sources. The current directory is its workspace.
import { join } from 'node:path';

const sourceOf = (name) => [`@event-driven-io/${name}`, join(process.cwd(), 'packages', name, 'src/index.ts')];

export default {
  resolve: {
    alias: {
      '@event-driven-io/emmett-testcontainers': join(import.meta.dirname, 'containers.mjs'),
      ...Object.fromEntries(['almanac', 'emmett', 'emmett-esdb'].map(sourceOf)),
    },
  },
  test: {
    include: ['packages/emmett-esdb/**/*.int.spec.ts', 'packages/emmett-tests/src/eventStore/esdb/*.spec.ts'],
    globalSetup: ['packages/emmett-esdb/src/testing/sharedEventStoreDBGlobalSetup.ts'],
    maxWorkers: 1,
    hookTimeout: 60_000,
    testTimeout: 30_000,
  },
};
