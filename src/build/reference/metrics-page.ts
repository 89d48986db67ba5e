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
import { RestoreMetrics } from '../../cli/restore/restore-metrics.ts';
import { loadSettings } from '../../runtime/config/load-settings.ts';
import { keepProcessAlive, systemClock } from '../../lib/clock.ts';
import { startServer } from '../../server/start-server.ts';
import type { CqlGauge } from '../../storage/cql/server/cql-store.ts';
import { silentLogger } from '../../runtime/telemetry/logger.ts';
import { ROOT } from '../checkout.ts';
import { code, page, plain } from './markdown.ts';

const INTRODUCTION = `\`curl 127.0.0.1:4001/metrics\` prints these metrics for Prometheus, together with the usual \`process_\` and \`nodejs_\`
metrics. All names below begin with \`graveyar_\`. [Monitoring](../operating/monitoring.md) says what to alert on.
Unless an entry names its type, a metric that ends with \`_total\` is a counter, and any other metric is a gauge.`;

/** The storage engine and TLS report only names and values, so their metrics are described here. */
const MEANINGS: Readonly<Record<string, string>> = {
  peer_tls_certificate_expiry_timestamp_seconds: 'When the certificate for other members expires, in Unix time.',
  peer_tls_files_unusable: '1 if the TLS files for other members are unusable. The earlier files stay in use.',
  store_applied_events: 'Events that this member has applied, including removed events.',
  store_applied_index: 'Index of the last Raft log entry that this member has applied.',
  store_apply_backlog_bytes: 'Size of the committed log entries that wait to be applied.',
  store_bundle_bytes: 'Size of the bundles on the disk.',
  store_bundle_memory_bytes: 'Memory of the index of the bundles, and of those that wait to be written.',
  store_bundle_pass_position: 'The member has bundled the streams of the events below this position while it was idle.',
  store_bundle_reads_total: 'Bundles that were read from the disk.',
  store_commit_index: 'Index of the last Raft log entry that this member knows to be committed.',
  store_erasure_bytes: 'Memory of the erasures that are not yet carried out.',
  store_event_id_filter_bytes: 'Memory of the filters that tell which event ids are new.',
  store_event_id_filter_coverage_ratio: 'Share of the event ids for which the memory has room for whole filters.',
  store_clock_doubt_seconds: 'How far the clocks of the voters differ while no majority confirms a time; otherwise 0.',
  store_event_time_ahead_seconds: 'How far the time of the newest event is ahead of the system clock; otherwise 0.',
  store_lag_seconds:
    'This member has all events that were committed this long ago. Up to a second and four round trips are normal. Until the member has caught up after its start, it is the age of its newest event.',
  store_log_bytes: 'Size of the segment files of the Raft log.',
  store_log_entries: 'Entries in the Raft log.',
  store_log_frames_total: 'Frames written to the segment files of the Raft log.',
  store_log_queued_bytes: 'Bytes that wait to be written to the Raft log.',
  store_log_segments: 'Segment files of the Raft log.',
  store_log_syncs_total: 'Syncs of the Raft log to disk.',
  store_log_written_bytes_total: 'Bytes written to the Raft log.',
  store_raft_leading: '1 if this member is the leader, else 0.',
  store_raft_term: 'The current Raft term.',
  store_reclaim_erasures_pending: 'Erasures that this member has not yet carried out.',
  store_reclaim_erasures_total: 'Erasures that this member has carried out.',
  store_reclaim_freed_bytes_total: 'Bytes that reclaiming has freed.',
  store_reclaim_lag_seconds: 'Seconds since reclaiming was last up to date, or 0 if `--reclaim-rate` is 0.',
  store_reclaim_passes_total: 'Completed passes of reclaiming over the events.',
  store_reclaim_remaining_positions: 'Positions that the current pass of reclaiming still has to examine.',
  store_reclaim_removed_events_total: 'Events whose space was reclaimed.',
  store_reclaim_running: '1 while this member reclaims space or carries out erasures, else 0.',
  store_reclaim_worked_bytes_total: 'Bytes that reclaiming and erasures have read and written.',
  store_replication_lag_entries:
    'On the leader: how many log entries the slowest member is behind, except one whose snapshot advances; otherwise 0.',
  store_rocksdb_background_errors: 'Errors in the flushes and compactions of RocksDB.',
  store_rocksdb_block_cache_bytes: 'Memory in use in the block cache of RocksDB.',
  store_rocksdb_estimated_keys: 'Estimated number of keys in RocksDB.',
  store_rocksdb_level0_files: 'Table files in level 0 of RocksDB.',
  store_rocksdb_live_blob_bytes: 'Size of the current blob files of RocksDB, which hold large values.',
  store_rocksdb_live_sst_bytes: 'Size of the current table files of RocksDB.',
  store_rocksdb_memtable_bytes: 'Memory in use in the write buffers of RocksDB.',
  store_rocksdb_pending_compaction_bytes: 'Estimated bytes that the compactions of RocksDB still have to rewrite.',
  store_rocksdb_running_compactions: 'Compactions that RocksDB is running.',
  store_rocksdb_running_flushes: 'Write buffers that RocksDB is flushing to disk.',
  store_rocksdb_table_reader_bytes: 'Estimated memory of the indexes and filters of open table files.',
  store_rocksdb_write_stopped: '1 while RocksDB has stopped accepting writes, else 0.',
  tls_certificate_expiry_timestamp_seconds: 'When the certificate for clients expires, in Unix time.',
  tls_files_unusable: '1 if the TLS files for clients are unusable. The earlier files stay in use.',
};

const CQL_GAUGES: Readonly<Record<CqlGauge, string>> = {
  cql_epoch: 'Increases with each change of the leader.',
  cql_in_contact: '1 if the database has answered this server within one lease, else 0.',
  cql_leading: '1 if this server leads, else 0.',
  cql_nodes: 'Servers that were alive in the last 30 s, and have not stopped cleanly.',
};

function cqlGauges(): string {
  return Object.entries(CQL_GAUGES)
    .map(([name, meaning]) => `- ${code(`store_${name}`)}: ${meaning}`)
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

/** Lists the metrics in the order of their names. */
function list(printed: string): string {
  return [...printed.matchAll(/^# HELP graveyar_(\S+) (.*)\n# TYPE \S+ (\w+)$/gm)]
    .map(([, name = '', help = '', type = '']) => ({ name, help, type }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, help, type }) => {
      const usualType = name.endsWith('_total') ? 'counter' : 'gauge';
      return `- ${code(name)}${type === usualType ? '' : ` (${type})`}: ${plain(MEANINGS[name] ?? help)}`;
    })
    .join('\n');
}

export async function metricsPage(): Promise<string> {
  const operator = new OperatorMetrics();
  operator.read({
    clusters: () => 0,
    queued: () => 0,
    connections: () => 0,
    isLeading: () => false,
    conditions: () => [],
  });
  return page(
    'Metrics',
    INTRODUCTION,
    '## Server',
    list(await scrapeServer()),
    '## Server with `--storage cql`',
    'Only the leader has the metrics of reclaiming and of the filters of event ids. Instead of the metrics of RocksDB, Raft and the log, every server has these:',
    cqlGauges(),
    '## Restore with `GRAVEYAR_RESTORE_METRICS`',
    list(await new RestoreMetrics(systemClock).print()),
    '## Operator',
    list(await operator.print()),
  );
}
