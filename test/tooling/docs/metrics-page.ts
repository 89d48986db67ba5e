/**
 * The reference of the metrics, from what a real server and the operator's registry print. The
 * server has TLS on both ports, because some metrics exist only then.
 */
import { join } from 'node:path';
import { OperatorMetrics } from '../../../operator/operator-metrics.ts';
import { defined } from '../../../src/lib/assert.ts';
import { openPatientStore } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { code, page, plain } from './markdown.ts';

const INTRODUCTION = `\`curl 127.0.0.1:4001/metrics\` prints them for Prometheus, together with the usual \`process_\` and \`nodejs_\`
metrics. All names below begin with \`graveyar_\`. [Monitoring](../operating/monitoring.md) says what to alert on.`;

const CQL_GAUGES: Readonly<Record<string, string>> = {
  cql_epoch: 'Increases with each change of the leader.',
  cql_in_contact: '1 if the database has answered this server within one lease, else 0.',
  cql_leading: '1 if this server leads, else 0.',
  cql_nodes: 'Servers that were alive in the last 30 s.',
};

/** The gauges that only the CQL engine has, from a store over a model of the database. */
async function cqlGauges(): Promise<string> {
  const store = await openPatientStore(memoryTables());
  const names = [...(await store.gauges().finally(() => store.close())).keys()];
  return names
    .filter((name) => name.startsWith('cql_'))
    .sort()
    .map((name) => `- ${code(`store_${name}`)} (gauge): ${defined(CQL_GAUGES[name], `the description of ${name}`)}`)
    .join('\n');
}

async function scrapeServer(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  try {
    await runGraveyar(['certs', 'create', join(path, 'certs')]);
    const [port = '', peerPort = ''] = (await freePorts(2)).map(String);
    const flags = ['--tls-directory', join(path, 'certs/node-1'), '--port', port, '--peer-port', peerPort];
    const server = await startServerProcess({ dataDirectory: join(path, 'data'), flags });
    try {
      return await (await fetch(new URL('/metrics', server.metricsUrl))).text();
    } finally {
      await server.stop();
    }
  } finally {
    await remove();
  }
}

/** A list of the metrics by name. Those whose help only repeats the name share a paragraph. */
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
    await cqlGauges(),
    '## Operator',
    list(await operator.print()),
  );
}
