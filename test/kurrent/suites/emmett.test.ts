// The integration and end-to-end tests of Emmett's adapter, unchanged from its repository.
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { it, onTestFinished } from 'vitest';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { BUILD_MILLIS, installed, NPM_INSTALL } from '../sdk-programs.ts';
import { checkOut } from './check-out.ts';
import { killAll } from '../members.ts';
import { expectDocumented, runSuite } from './outcomes.ts';

it('the suite of emmett-esdb has the documented results', { timeout: BUILD_MILLIS }, async () => {
  const packages = await installed('emmett-suite/package.json', NPM_INSTALL);
  const path = await checkOut('event-driven-io/emmett', '6e308790bfc44396e4288a04de81e36a1655af80');
  symlinkSync(join(packages, 'node_modules'), join(path, 'src/node_modules'));
  const server = await startServerProcess({ dataDirectory: join(path, 'data') });
  onTestFinished(() => killAll([server]));
  const report = join(path, 'report.json');
  const flags = ['--config', join(packages, 'vitest.config.mjs'), '--reporter', 'json', '--outputFile', report];
  const command = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', '--root', '.', '--silent', ...flags];
  await runSuite(join(path, 'src'), command, { CONNECTION_STRING: `esdb://${server.address}?tls=false` });
  expectDocumented('Emmett', 'emmett-esdb', report);
});
