// The tests of the Python SDK, unchanged from its repository. They need ports 2110 to 2114.
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it, onTestFinished } from 'vitest';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { testTls } from '../../support/test-certificate.ts';
import { killAll, startMembers } from '../members.ts';
import { BUILD_MILLIS, installPython } from '../sdk-programs.ts';
import { checkOut } from './check-out.ts';
import { expectDocumented, runSuite } from './outcomes.ts';

type Server = 'open' | 'secure' | 'cluster';

const classes = (...names: string[]): string[] => names.map((name) => `tests.test_client.Test${name}`);
/** The classes for the other two members repeat `ClusterNode1`. The other classes make no calls. */
const PARTS: readonly (readonly [part: string, servers: readonly Server[], tests: readonly string[]])[] = [
  ['without TLS', ['open'], classes('KurrentDBClientWithInsecureConnection')],
  ['with TLS', ['secure'], classes('KurrentDBClient')],
  ['three members', ['cluster'], classes('ClusterNode1')],
  ['asynchronous', ['open', 'secure', 'cluster'], ['tests.test_client_async']],
  [
    'connections',
    ['open', 'secure', 'cluster'],
    classes(
      ...['RootCertificatesAreOptional', 'DiscoverScheme', 'RequiresLeaderHeader', 'RaisesDiscoveryFailed'],
      ...['AutoReconnectClosedConnection', 'AutoReconnectAfterServiceUnavailable'],
      ...['ConnectsDespiteBadTarget', 'ConnectToPreferredNode'],
    ),
  ],
];

it.each(PARTS)('Python: %s has the documented results', { timeout: BUILD_MILLIS }, async (part, kinds, names) => {
  const packages = await installPython();
  const path = await checkOut('pyeventsourcing/kurrentdbclient', '6d6ac46bc8b90ce597df6aad529fa602656bb332');
  const file = (name: string): string => join(path, name);
  await runGraveyar(['certs', 'create', file('own')]);
  const tls = {
    certificate: file('own/node-1/tls.crt'),
    key: file('own/node-1/tls.key'),
    authority: file('own/node-1/ca.crt'),
  };
  cpSync(tls.authority, file('certs/ca/ca.crt'));
  // The tests use the single server's certificate as its own authority.
  const selfSigned = { certificate: file('own/self.crt'), key: file('own/self.key'), authority: file('own/self.crt') };
  writeFileSync(selfSigned.certificate, testTls.cert);
  writeFileSync(selfSigned.key, testTls.key, { mode: 0o600 });
  const start = {
    open: () => startMembers(path, [2113], null),
    secure: () => startMembers(path, [2114], selfSigned),
    cluster: () => startMembers(path, [2110, 2111, 2112], tls, () => '127.0.0.1'),
  };
  for (const kind of kinds) {
    const servers = await start[kind]();
    onTestFinished(() => killAll(servers));
  }
  const command = ['python3', '-BP', join(packages, 'run-suite.py'), file('report.json'), ...names];
  // This commit's SDK shadows the installed one, which only provides the dependencies.
  await runSuite(path, command, { PYTHONPATH: `${path}:${packages}` });
  expectDocumented('Python', part, file('report.json'));
});
