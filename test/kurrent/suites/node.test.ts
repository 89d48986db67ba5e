// The tests of the Node SDK, unchanged from its repository, with the published package.
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'vitest';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { BUILD_MILLIS, installed, NPM_INSTALL } from '../sdk-programs.ts';
import { checkOut } from './check-out.ts';
import { expectDocumented, runSuite } from './outcomes.ts';

/** Without the folders for projections, tracing, reconnection, plugins and extras. */
const PARTS = Object.entries({
  appends: 'src/streams/(append|multi|delete|tombstone)',
  reads: 'src/streams/(read|subscribe|[gs]etStreamMetadata|system)',
  'persistent subscriptions': 'src/persistentSubscription/',
  connections: 'src/connection/(?!reconnect)',
});

const CONFIG = {
  testTimeout: 60_000,
  testMatch: ['**/src/**/*.test.ts'],
  moduleNameMapper: { '@test-utils': '<rootDir>/src/utils' },
  transform: {
    '\\.ts$': ['ts-jest', { isolatedModules: true, diagnostics: false }],
  },
};

it.each(PARTS)('Node: %s has the documented results', { timeout: BUILD_MILLIS }, async (part, paths) => {
  const packages = await installed('node-suite/package.json', NPM_INSTALL);
  cpSync(join(packages, 'docker-compose.js'), join(packages, 'node_modules/docker-compose/dist/v2.js'));
  const path = await checkOut('kurrent-io/KurrentDB-Client-NodeJS', '8c95da31a407a3698f64b94708c97706c59debc6');
  const file = (name: string): string => join(path, 'packages/test', name);
  symlinkSync(join(packages, 'node_modules'), join(path, 'node_modules'));
  await runGraveyar(['certs', 'create', file('own'), '--client', 'admin', '--client', 'invalid']);
  const flags = ['--runInBand', '--ci', '--forceExit', '--silent', '--json', '--outputFile', file('report.json')];
  const command = [
    process.execPath,
    join(packages, 'node_modules/jest/bin/jest.js'),
    '--config',
    JSON.stringify(CONFIG),
    ...flags,
  ];
  await runSuite(file(''), [...command, paths], { SERVER_MAIN: join(ROOT, 'src/main.ts'), CERTIFICATES: file('own') });
  expectDocumented('Node', part, file('report.json'));
});
