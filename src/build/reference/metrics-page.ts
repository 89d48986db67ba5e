/**
 * The reference of the metrics, from what a real server and the operator's registry print. The
 * server has TLS on both ports, because some metrics exist only then.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OperatorMetrics } from '../../../operator/operator-metrics.ts';
import { loadSettings } from '../../config/load-settings.ts';
import { keepProcessAlive, systemClock } from '../../lib/clock.ts';
import { startServer } from '../../server/start-server.ts';
import type { CqlGauge } from '../../storage/cql/node/cql-store.ts';
import { silentLogger } from '../../telemetry/logger.ts';
import { ROOT } from '../checkout.ts';
import { code, page, plain } from './markdown.ts';

const INTRODUCTION = `\`curl 127.0.0.1:4001/metrics\` prints them for Prometheus, together with the usual \`process_\` and \`nodejs_\`
metrics. All names below begin with \`graveyar_\`. [Monitoring](../operating/monitoring.md) says what to alert on.`;

const CQL_GAUGES: Readonly<Record<CqlGauge, string>> = {
  cql_epoch: 'Increases with each change of the leader.',
  cql_in_contact: '1 if the database has answered this server within one lease, else 0.',
  cql_leading: '1 if this server leads, else 0.',
  cql_nodes: 'Servers that were alive in the last 30 s, and have not stopped cleanly.',
};

function cqlGauges(): string {
  return Object.entries(CQL_GAUGES)
    .map(([name, meaning]) => `- ${code(`store_${name}`)} (gauge): ${meaning}`)
    .join('\n');
}

/** A member announces its ports, so it cannot leave them to the system. */
async function freePort(): Promise<string> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return String((server.address() as AddressInfo).port);
}

async function scrapeServer(): Promise<string> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'graveyar-metrics-'));
  const certificates = join(scratch.path, 'certs');
  execFileSync(process.execPath, [join(ROOT, 'src/main.ts'), 'certs', 'create', certificates], { stdio: 'pipe' });
  const [port, peerPort, metricsPort] = await Promise.all([freePort(), freePort(), freePort()]);
  const flags = {
    dataDirectory: join(scratch.path, 'data'),
    tlsDirectory: join(certificates, 'node-1'),
    port,
    peerPort,
    metricsPort,
  };
  using stack = new DisposableStack();
  stack.defer(keepProcessAlive());
  const server = await startServer(loadSettings({ flags, environment: {}, file: null }), {
    logger: silentLogger,
    clock: systemClock,
    environment: {},
    onFatal: (error) => {
      throw error;
    },
  });
  try {
    return await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  } finally {
    await server.stop();
  }
}

/**
 * Returns a list of the metrics by name. Those whose help only repeats the name share a paragraph.
 */
function list(printed: string): string {
  const metrics = [...printed.matchAll(/^# HELP graveyar_(\S+) (.*)\n# TYPE \S+ (\w+)$/gm)]
    .map(([, name = '', help = '', type = '']) => ({ name, help, type, isBare: /^(Gauge|Counter) /.test(help) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const lines = metrics
    .filter(({ isBare }) => !isBare)
    .map(({ name, help, type }) => `- ${code(name)} (${type}): ${plain(help)}`);
  const bare = metrics.filter(({ isBare }) => isBare).map(({ name }) => code(name));
  return [
    ...lines,
    ...(bare.length === 0
      ? []
      : [`\nOf the storage engine and of TLS (counters if they end in \`_total\`, else gauges): ${bare.join(', ')}.`]),
  ].join('\n');
}

export async function metricsPage(): Promise<string> {
  const operator = new OperatorMetrics();
  operator.read({ clusters: () => 0, queued: () => 0, connections: () => 0, isLeading: () => false });
  return page(
    'Metrics',
    INTRODUCTION,
    '## Server',
    list(await scrapeServer()),
    '## Server with `--storage cql`',
    'Only the leader has the metrics of reclaiming. All have these instead of those of RocksDB, Raft and the log:',
    cqlGauges(),
    '## Operator',
    list(await operator.print()),
  );
}
