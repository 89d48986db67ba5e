// The certificates that a server uses or refuses at its start.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { openServerTls } from '../../../src/server/access/open-tls.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { peerCertificates } from '../../support/cluster/peer-certificates.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('a certificate for clients only does not serve clients', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const open = (files: Readonly<Record<string, string>>): void => {
    for (const [name, content] of Object.entries(files)) writeFileSync(join(path, name), content);
    const flags = { tlsCertificate: join(path, 'tls.crt'), tlsKey: join(path, 'tls.key') };
    const settings = loadSettings({ flags, environment: {}, file: null });
    const context = { clock: systemClock, logger: silentLogger };
    openServerTls(settings, new MetricsRegistry(), context).close();
  };
  open(clusterCertificates.server);
  expect(() => open(clusterCertificates.client)).toThrow(
    '--tls-certificate: clients would reject it: its extended key usage lacks serverAuth',
  );
});

it('a server over a CQL database forwards with its member certificate, and starts without it', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const { serverOnly, clientOnly } = peerCertificates;
  const files = { 'tls.crt': serverOnly.cert, 'tls.key': serverOnly.key, 'ca.crt': serverOnly.ca };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(path, name), content);
  const database = { storage: 'cql', cqlContactPoints: '127.0.0.1:9042', cqlKeyspace: 'k', cqlDatacenter: 'd' };
  const flags = { ...database, tlsDirectory: path, peerTlsCertificate: join(path, 'member.crt') };
  const forwarding = () => {
    const settings = loadSettings({ flags, environment: {}, file: null });
    const tls = openServerTls(settings, new MetricsRegistry(), { clock: systemClock, logger: silentLogger });
    tls.close();
    return tls.forwarding;
  };
  expect(forwarding()?.problem).toContain('cannot forward');
  writeFileSync(flags.peerTlsCertificate, clientOnly.cert);
  expect(forwarding()?.current.cert).toEqual(clientOnly.cert);
});
