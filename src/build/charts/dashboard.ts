/**
 * The Grafana dashboard, from which `files/dashboard.json` of the chart is generated.
 */
import { ERROR_CODES } from '../../web/history.ts';

/** A title, a unit of Grafana, and queries by their legends. */
type Panel = readonly [title: string, unit: string, queries: Readonly<Record<string, string>>];

const STORE = 'namespace=~"$namespace",job="$job"';
const datasource = { type: 'prometheus', uid: '${datasource}' };
const EACH = '{{instance}}';

const of = (name: string, more = ''): string => `graveyar_${name}{${STORE}${more}}`;
const rate = (name: string, more = ''): string => `rate(${of(name, more)}[$__rate_interval])`;
const quantile = (share: number, name: string, by = 'le'): string =>
  `histogram_quantile(${share}, sum by (${by}) (${rate(`${name}_bucket`)}))`;
const byGroup = (name: string): Panel[2] => ({ '{{group}}': `max by (group) (${of(`consumer_group_${name}`)})` });
const expiry = (name: string): string => `min(${of(`${name}_certificate_expiry_timestamp_seconds`)}) - time()`;

const FIGURES: readonly Panel[] = [
  ['Leaders', 'none', { leaders: `sum(${of('store_raft_leading')} or ${of('store_cql_leading')})` }],
  ['Members up', 'none', { members: `sum(up{${STORE}})` }],
  ['Quarantined', 'none', { quarantined: `sum(${of('quarantined')}) or 0 * sum(up{${STORE}})` }],
  ['Events', 'locale', { events: `max(${of('store_applied_events')})` }],
  ['Least free disk', 'bytes', { free: `min(${of('disk_free_bytes')})` }],
  ['Certificates expire in', 's', { clients: expiry('tls'), members: expiry('peer_tls') }],
];

const CHARTS: readonly Panel[] = [
  ['Appends', 'ops', { events: `sum(${rate('append_events_total')})`, appends: `sum(${rate('appends_total')})` }],
  ['Append latency', 's', { p50: quantile(0.5, 'append_seconds'), p99: quantile(0.99, 'append_seconds') }],
  ['Calls', 'reqps', { '{{method}}': `sum by (method) (${rate('calls_total')})` }],
  ['Errors', 'reqps', { '{{code}}': `sum by (code) (${rate('calls_total', `,code=~"${ERROR_CODES.join('|')}"`)})` }],
  ['Replication lag, in entries', 'short', { 'slowest member': `max(${of('store_replication_lag_entries')})` }],
  ['Log sync, p99', 's', { [EACH]: quantile(0.99, 'log_sync_seconds', 'le, instance') }],
  ['Free disk', 'bytes', { [EACH]: of('disk_free_bytes') }],
  ['Oldest event that is not archived', 's', { age: `max(${of('archive_oldest_unarchived_seconds')})` }],
  ['Subscriptions', 'short', { [EACH]: of('subscribers') }],
  ['Consumer lag', 's', byGroup('lag_seconds')],
  ['Consumer lag, in events', 'short', byGroup('lag_events')],
  ['Parked events', 'short', byGroup('parked')],
  ['Memory', 'bytes', { [EACH]: `process_resident_memory_bytes{${STORE}}` }],
  [
    'Memory accounts',
    'percentunit',
    { '{{account}}': `max by (account) (${of('memory_used_bytes')} / ${of('memory_limit_bytes')})` },
  ],
  ['Processor', 'percentunit', { [EACH]: `rate(process_cpu_seconds_total{${STORE}}[$__rate_interval])` }],
];

function panel([title, unit, queries]: Panel, type: string, gridPos: Readonly<Record<string, number>>): object {
  const isFigure = type === 'stat';
  // By default Grafana shows a figure above 80 in red.
  const defaults = isFigure ? { unit, color: { mode: 'fixed', fixedColor: 'text' } } : { unit, min: 0 };
  const targets = Object.entries(queries).map(([legendFormat, expr], at) => {
    return { refId: 'ABC'.charAt(at), expr, legendFormat, instant: isFigure };
  });
  return { type, title, gridPos, datasource, fieldConfig: { defaults, overrides: [] }, targets };
}

/** Returns the dashboard's model. */
export function dashboard(): object {
  const panels = [
    ...FIGURES.map((one, at) => panel(one, 'stat', { x: 4 * at, y: 0, w: 4, h: 4 })),
    ...CHARTS.map((one, at) =>
      panel(one, 'timeseries', { x: 8 * (at % 3), y: 4 + 8 * Math.floor(at / 3), w: 8, h: 8 }),
    ),
  ];
  const variable = { type: 'query', datasource, refresh: 2 };
  const list = [
    { name: 'datasource', type: 'datasource', query: 'prometheus' },
    // Outside of Kubernetes there is no namespace.
    {
      name: 'namespace',
      ...variable,
      query: 'label_values(graveyar_build_info, namespace)',
      includeAll: true,
      allValue: '.*',
    },
    { name: 'job', ...variable, query: 'label_values(graveyar_build_info{namespace=~"$namespace"}, job)' },
  ];
  return {
    uid: 'graveyar-db',
    title: 'graveyar_db',
    schemaVersion: 39,
    graphTooltip: 1,
    refresh: '30s',
    time: { from: 'now-3h', to: 'now' },
    templating: { list },
    panels: panels.map((one, at) => ({ id: at + 1, ...one })),
  };
}
