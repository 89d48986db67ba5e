// The alerts and the dashboard: with promtool, with a real Prometheus that scrapes a real cluster,
// and in the chart.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { OperatorMetrics } from '../../../operator/operator-metrics.ts';
import { peersServiceName } from '../../../operator/resources/names.ts';
import { RestoreMetrics } from '../../../src/cli/restore/restore-metrics.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { ERROR_CODES } from '../../../src/web/history.ts';
import { anchors } from '../docs/markdown.ts';
import { eventually } from '../../support/eventually.ts';
import { one } from '../../support/operator/rendered-objects.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ApiClient } from '../../support/web/api-client.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import { prometheusPrograms } from '../../tooling/prometheus.ts';
import { ROOT } from '../../tooling/source-tree.ts';

interface Rules {
  readonly groups: readonly { rules: { alert: string; expr: string; annotations: { runbook_url: string } }[] }[];
}

interface Dashboard {
  readonly panels: readonly { targets: { expr: string }[] }[];
  readonly templating: { list: { name: string; query: string }[] };
}

const ALERTS = join(CHART.cluster, 'files/alerts.yaml');
const rules = (parse(readFileSync(ALERTS, 'utf8')) as Rules).groups.flatMap((group) => group.rules);
const dashboard = JSON.parse(readFileSync(join(CHART.cluster, 'files/dashboard.json'), 'utf8')) as Dashboard;

/** A series with values that must not fire an alert, and values that must, one a minute. */
const CASES: readonly (readonly [alert: string, series: string, sound: string, failing: string])[] = [
  ['NoLeader', 'store_raft_leading{', '1x90', '0x90'],
  ['NoLeader', 'store_cql_leading{', '1x90', '0x90'],
  ['MemberDown', 'member_active{member="b",', '1x90', '0x90'],
  ['MemberQuarantined', 'quarantined{kind="damaged",', '0x90', '1x90'],
  ['MemberStuck', 'stuck{cause="log",', '0x90', '1x90'],
  ['MemberBehind', 'store_replication_lag_entries{', '1000x90', '1001x90'],
  ['DiskSlow', 'disk_slow_sync_seconds{', '0x90', '0.2x90'],
  ['DiskFull', 'disk_full{', '0x90', '1x90'],
  ['DiskFillingUp', 'disk_free_bytes{', '2000-1x90', '1000-1x90'],
  ['ReclaimingBehind', 'store_reclaim_lag_seconds{', '43200x90', '43201x90'],
  ['CertificateExpiring', 'tls_certificate_expiry_timestamp_seconds{', '1300000x90', '1200000x90'],
  ['CertificateExpiring', 'peer_tls_certificate_expiry_timestamp_seconds{', '1300000x90', '1200000x90'],
  ['ArchiveBehind', 'archive_oldest_unarchived_seconds{', '60x90', '61x90'],
  ['ArchiveBehind', 'archive_failing{', '0x90', '1x90'],
  ['ConsumerLag', 'consumer_group_lag_seconds{group="g",', '300x90', '301x90'],
  ['ParkedEvents', 'consumer_group_parked{group="g",', '0x90', '1x90'],
  ['ProjectionLag', 'projection_lag_seconds{projection="p",', '300x90', '301x90'],
  ['ProjectionFailing', 'projection_failing{projection="p",', '0x90', '1x90'],
  ['Errors', 'calls_total{code="UNAVAILABLE",', '0+5x90', '0+6x90'],
  ['DamagedData', 'damaged_reads_total{', '1x90', '0x80 1x10'],
  ['ClockWrong', 'clock_ahead_seconds{', '0x90', '9x90'],
  ['ClockWrong', 'append_events_total{instance="held",', '1x90', '0+1x90'],
  ['ClockWrong', 'store_event_time_ahead_seconds{', '60x90', '61x90'],
];

/** A series that fires an alert, and another with values that excuse it, and that do not. */
const LONG_TASKS = [
  ['NoLeader', 'store_raft_leading', '0x90', 'restore_advancing', '1x90', '1x70 0x20'],
  ['ReclaimingBehind', 'store_reclaim_lag_seconds', '43201x90', 'store_reclaim_worked_bytes_total', '0+1x90', '9x90'],
  ['ReclaimingBehind', 'store_reclaim_lag_seconds', '43201x90', 'snapshot_advancing', '1x90', '0x90'],
  ['DiskFillingUp', 'disk_free_bytes', '1000-1x90', 'snapshot_advancing', '1x90', '1x5 0x85'],
  ['DiskFillingUp', 'disk_free_bytes', '1000-20x20 600x70', 'snapshot_advancing', '1x20 0x70', '0x90'],
  ['DiskFillingUp', 'disk_free_bytes', '1000-1x90', 'store_bundle_bytes', '0+1x90', '9x90'],
  ['ArchiveBehind', 'archive_oldest_unarchived_seconds', '61x90', 'archive_catch_up_seconds', '9x90', '9x70 0x20'],
  ['ArchiveBehind', 'archive_oldest_unarchived_seconds', '61x90', 'snapshot_advancing', '1x90', '0x90'],
  ['ArchiveBehind', 'archive_failing', '1x90', 'snapshot_advancing', '1x90', '0x90'],
] as const;

/** Only an append updates it, so it stays on a former leader and in an idle store. */
const HELD_CLOCK = { series: 'graveyar_clock_ahead_seconds{instance="held",job="graveyar"}', values: '9x90' };

let programs: string;
let path: string;

beforeAll(async () => {
  programs = await prometheusPrograms();
  const directory = await temporaryDirectory();
  ({ path } = directory);
  return directory.remove;
}, 20 * 60_000);

/** Throws with the output of promtool if it finds a problem. */
function promtool(args: readonly string[], input = ''): void {
  execFileSync(join(programs, 'promtool'), args, { input, stdio: ['pipe', 'inherit', 'pipe'] });
}

function written(name: string, content: unknown): string {
  writeFileSync(join(path, name), JSON.stringify(content));
  return join(path, name);
}

function firing(alert: string, count: number): object[] {
  const expr = `count(ALERTS{alertname="Graveyar${alert}",alertstate="firing"}) or vector(0)`;
  return [{ expr, eval_time: '85m', exp_samples: [{ labels: '{}', value: count }] }];
}

describe('each alert', () => {
  it('links to its entry in the manual', () => {
    const page = 'docs/operating/monitoring.md';
    const entries = [...anchors(readFileSync(join(ROOT, page), 'utf8'))].filter((name) => name.startsWith('graveyar'));
    expect(entries).toEqual(rules.map(({ alert }) => alert.toLowerCase()));
    expect(rules.map(({ annotations }) => annotations.runbook_url)).toEqual(entries.map((name) => `${page}#${name}`));
  });

  it('fires beyond its threshold, and not before', () => {
    expect([...new Set(CASES.map(([alert]) => `Graveyar${alert}`))]).toEqual(rules.map(({ alert }) => alert));
    expect(readFileSync(ALERTS, 'utf8')).toContain(ERROR_CODES.join('|'));
    const tests = CASES.flatMap(([alert, series, ...both]) =>
      both.map((values, count) => ({
        interval: '1m',
        input_series: [
          { series: `graveyar_${series}job="graveyar"}`, values },
          { series: 'graveyar_calls_total{code="OK",job="graveyar"}', values: '0+100x90' },
          { series: 'graveyar_append_events_total{job="graveyar"}', values: '0+100x90' },
          ...(series.includes('held') ? [HELD_CLOCK] : []),
        ],
        promql_expr_test: firing(alert, count),
      })),
    );
    promtool(['check', 'rules', ALERTS]);
    promtool(['test', 'rules', written('tests.json', { rule_files: [ALERTS], evaluation_interval: '5m', tests })]);
  });

  it('ends with its pod, unless the data is damaged or no leader is left', () => {
    const tests = CASES.map(([alert, series, , failing]) => ({
      interval: '1m',
      input_series: [
        {
          series: `graveyar_${series}job="graveyar"}`,
          values: `${failing.replace('x90', 'x83').replace('x10', 'x2')} stale`,
        },
        ...(series.includes('held') ? [{ ...HELD_CLOCK, values: '9x83 stale' }] : []),
      ],
      promql_expr_test: firing(alert, Number(['DamagedData', 'NoLeader'].includes(alert))),
    }));
    promtool(['test', 'rules', written('ended.json', { rule_files: [ALERTS], evaluation_interval: '5m', tests })]);
  });

  it('of the operator fires for the series that the operator exports', async () => {
    const tests = [];
    for (const type of ['Stalled', 'Degraded', 'Warning'] as const) {
      for (const [count, status] of (['False', 'True'] as const).entries()) {
        const metrics = new OperatorMetrics();
        const condition = { namespace: 'shop', name: 's', type, status, reason: 'Why', message: '' };
        const conditions = () => [{ ...condition, lastTransitionTime: '', observedGeneration: 1 }];
        metrics.read({ clusters: () => 1, queued: () => 0, connections: () => 0, isLeading: () => !count, conditions });
        const lines = (await metrics.print()).matchAll(/^(graveyar_operator_\w+)(?:\{(.*)\})? (\d+)$/gm);
        tests.push({
          interval: '1m',
          input_series: [...lines].map(([, name, labels = '', value]) => ({
            series: `${name}{job="graveyar-operator",${labels}}`,
            values: `${value}x90`,
          })),
          promql_expr_test: [...firing(`Cluster${type}`, count), ...firing('OperatorDown', count)],
        });
      }
    }
    const files = [join(CHART.operator, 'files/alerts.yaml')];
    promtool(['test', 'rules', written('operator.json', { rule_files: files, evaluation_interval: '5m', tests })]);
  });

  it('spares a long task only while it advances', () => {
    const tests = LONG_TASKS.flatMap(([alert, cause, failing, excuse, ...both]) =>
      both.map((values, count) => ({
        interval: '1m',
        input_series: [
          { series: `graveyar_${cause}{job="graveyar"}`, values: failing },
          { series: `graveyar_${excuse}{job="graveyar"}`, values },
        ],
        promql_expr_test: firing(alert, count),
      })),
    );
    promtool(['test', 'rules', written('long.json', { rule_files: [ALERTS], evaluation_interval: '5m', tests })]);
  });
});

it("the operator's chart selects the operator's own metrics in its alerts", { timeout: 45 * 60_000 }, async () => {
  const helm = await Helm.find();
  onTestFinished(() => helm.close());
  const alerts = { enabled: true };
  await expect(helm.template(CHART.operator, { alerts })).rejects.toThrow('needs serviceMonitor.enabled');
  const objects = await helm.template(CHART.operator, { alerts, serviceMonitor: { enabled: true } });
  const spec = one(objects, 'PrometheusRule')['spec'] as Rules;
  promtool(['check', 'rules', written('operator-rules.json', spec)]);
  const job = `job="${one(objects, 'Service').metadata.name}"`;
  expect(spec.groups[0]?.rules.filter(({ expr }) => expr.includes(job))).toHaveLength(4);
});

describe('a Prometheus that scrapes a cluster', () => {
  it('has data for every query, and notices a dead member and a lost leader', async () => {
    await runInProcess(['certs', 'create', join(path, 'certs')]);
    const read = (name: string): Buffer => readFileSync(join(path, 'certs/admin', name));
    const tls = { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') };
    const flags = ['--tls-directory', join(path, 'certs/node-1')];
    const cluster = await startCluster(path, 3, { flags, client: { tls } });
    onTestFinished(() => cluster.stop());
    const client = cluster.client();
    await client.groups.create('g');
    const urls = cluster.nodes.map(({ process }) => new URL('/metrics', process?.metricsUrl));
    const [port = 0] = await freePorts(1);
    const config = written('prometheus.json', {
      global: { scrape_interval: '2s', evaluation_interval: '2s' },
      rule_files: [ALERTS],
      scrape_configs: [{ job_name: 'graveyar', static_configs: [{ targets: urls.map(({ host }) => host) }] }],
    });
    const args = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${path}/tsdb`,
      `--web.listen-address=127.0.0.1:${port}`,
    ];
    const prometheus = spawn(join(programs, 'prometheus'), args, { stdio: 'ignore' });
    const exited = once(prometheus, 'close');
    onTestFinished(async () => {
      prometheus.kill('SIGKILL');
      await exited;
    });
    const ask = async <T>(query: string): Promise<T> => {
      const answer = (await (await fetch(`http://127.0.0.1:${port}/api/v1/${query}`)).json()) as { data?: T };
      if (answer.data === undefined) throw new Error(`${query}: ${JSON.stringify(answer)}`);
      return answer.data;
    };
    const hasData = async (expr: string): Promise<boolean> => {
      const query = expr
        .replaceAll('$namespace', '.*')
        .replaceAll('$job', 'graveyar')
        .replaceAll('$__rate_interval', '1m');
      return (await ask<{ result: unknown[] }>(`query?query=${encodeURIComponent(query)}`)).result.length > 0;
    };
    await eventually('the first scrapes', () => hasData('sum(up) == 3').catch(() => false));

    await client.append('s', [{ type: 't' }]);
    // A follower refuses this with UNAVAILABLE, which the panel of errors needs.
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter((node) => node !== leader);
    const api = new ApiClient(String((await followers[0]?.process?.serving)?.['page']), tls);
    const refusing = api.with({ 'graveyar-require-leader': 'true' });
    expect(await refusing.failure('POST /streams/s/events', { events: [{ type: 't' }] })).toMatch(/^503 NOT_LEADER/);
    for (const { expr } of dashboard.panels.flatMap(({ targets }) => targets))
      await eventually(expr, () => hasData(expr));
    for (const { query } of dashboard.templating.list.slice(1)) {
      expect(await hasData(/^label_values\((.*), \w+\)$/.exec(query)?.[1] ?? ''), query).toBe(true);
    }
    const known = await ask<object>('metadata');
    const ofRestore = (await new RestoreMetrics(systemClock).print()).split(/\s/);
    for (const { expr } of rules) {
      await hasData(expr);
      const names = expr.match(/graveyar_\w+/g) ?? [];
      expect(names.filter((name) => !(name in known) && !ofRestore.includes(name) && !name.includes('_cql_'))).toEqual(
        [],
      );
    }
    for (const url of urls) promtool(['check', 'metrics'], await (await fetch(url)).text());

    const isActive = (alert: string, labels = ''): Promise<boolean> =>
      hasData(`ALERTS{alertname="Graveyar${alert}"${labels}}`);
    await eventually(
      'no alert',
      async () => !(await hasData('ALERTS{alertname!="GraveyarErrors",alertname!="GraveyarDiskFillingUp"}')),
    );
    await followers[0]?.kill();
    await eventually('the dead member', () => isActive('MemberDown', `,member="${followers[0]?.name ?? ''}"`));
    await followers[1]?.kill();
    await eventually('the lost leader', () => isActive('NoLeader'));
    expect(JSON.stringify(await ask('rules'))).not.toMatch(/"health":"err"|error expanding/);
  });
});

describe('the chart', () => {
  it(
    'has the same rules and panels, for its own cluster',
    async () => {
      const helm = await Helm.find();
      onTestFinished(() => helm.close());
      const alerts = { enabled: true, manualUrl: 'https://manual.example/docs/' };
      const values = { alerts, dashboard: { enabled: true }, serviceMonitor: { enabled: true } };
      const objects = await helm.template(CHART.cluster, values);
      const spec = one(objects, 'PrometheusRule')['spec'] as Rules;
      const job = peersServiceName('store');
      expect(spec.groups[0]?.rules).toMatchObject(
        rules.map(({ expr, annotations }) => ({
          expr: expr.replaceAll('job="graveyar"', `namespace="shop",job="${job}"`),
          labels: { namespace: 'shop', graveyar_cluster: 'store' },
          annotations: { ...annotations, runbook_url: `https://manual.example/${annotations.runbook_url}` },
        })),
      );
      promtool(['check', 'rules', written('rendered.json', spec)]);
      const map = one(objects, 'ConfigMap');
      expect(map.metadata.labels).toMatchObject({ grafana_dashboard: '1' });
      const { panels, templating } = JSON.parse(Object.values(map['data'] as object).join()) as Dashboard;
      expect(panels).toEqual(dashboard.panels);
      expect(templating.list.at(-1)).toMatchObject({ name: 'job', current: { value: job } });
      const asleep = await helm.template(CHART.cluster, { ...values, hibernate: true });
      expect(asleep.map(({ kind }) => kind)).not.toContain('PrometheusRule');
      await expect(helm.template(CHART.cluster, { alerts })).rejects.toThrow('needs serviceMonitor.enabled');
    },
    45 * 60_000,
  );
});

describe('the chart of a standby', () => {
  const standby = { primaryDomain: 'east.example.com' };
  const sites = {
    peerDomain: 'west.example.com',
    standbyHost: 'store-0-0.east.example.com',
    certManager: { issuer: { name: 'shared' } },
  };
  const otherSite = [{ ipBlock: { cidr: '192.0.2.0/24' } }];

  it('alerts only on a lag of more than a minute, and admits the other site', { timeout: 45 * 60_000 }, async () => {
    const helm = await Helm.find();
    onTestFinished(() => helm.close());
    const values = { standby, alerts: { enabled: true }, serviceMonitor: { enabled: true } };
    await expect(helm.template(CHART.cluster, values)).rejects.toThrow('need networkPolicy.otherSite');
    const objects = await helm.template(CHART.cluster, { ...values, ...sites, networkPolicy: { otherSite } });
    const names = ['*.west.example.com', 'standby.east.example.com', 'primary.east.example.com'];
    expect(one(objects, 'Certificate')).toHaveProperty('spec.dnsNames', expect.arrayContaining(names));
    expect(one(objects, 'NetworkPolicy')).toHaveProperty('spec.ingress.1.from', otherSite);
    const tests = [
      ['60x20', '0x20', 0],
      ['61x20', '0x20', 1],
      ['61x20', '1x20', 0],
    ].map(([lag, advancing, count]) => ({
      interval: '1m',
      input_series: [
        { series: 'graveyar_store_lag_seconds{namespace="shop",job="store-peers"}', values: lag },
        { series: 'graveyar_snapshot_advancing{namespace="shop",job="store-peers"}', values: advancing },
      ],
      promql_expr_test: [
        { expr: 'count(ALERTS) or vector(0)', eval_time: '15m', exp_samples: [{ labels: '{}', value: count }] },
      ],
    }));
    const file = written('standby.json', one(objects, 'PrometheusRule')['spec']);
    promtool(['test', 'rules', written('standby-tests.json', { rule_files: [file], tests })]);
  });
});
