// Every name of the last release still exists, or is listed here. The names come from its own code.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { OperatorMetrics } from '../../../operator/operator-metrics.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { runCli } from '../../support/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import {
  commandNames,
  jsonKeys,
  kubernetesNames,
  metricNames,
  protoNames,
  sdkNames,
  settingNames,
} from './list-names.ts';

/**
 * The names that are gone, each with its members, flags and fields. The changelog has an upgrade
 * step for each.
 */
const REMOVED = {
  commands: ['graveyar cluster found'],
  settings: ['graveyar.dev/allow-full-stop'],
  sdk: [
    'ClusterClient.found',
    'GraveyarClient.cluster.found',
    'Projection',
    'ProjectionLag',
    'ProjectionOptions',
    'TypedClient.projection',
    'limits.projections',
    ...['FilterInput', 'SummaryOptions.filter'].flatMap((owner) =>
      ['isCategory', 'isWholeId', 'moreLookAheads', 'showsTombstones'].map((key) => `${owner}.${key}`),
    ),
  ],
  proto: ['Cluster/Found', 'FoundRequest', 'FoundResponse'],
  served: [
    'graveyar_hidden_matches_ignored_total',
    'graveyar_background_failures_total{task="check for older members"}',
    'graveyar_store_log_records_total',
  ],
};

async function operatorMetricNames(root: string): Promise<string[]> {
  const module = (await import(join(root, 'operator/operator-metrics.ts'))) as {
    OperatorMetrics: typeof OperatorMetrics;
  };
  const metrics = new module.OperatorMetrics();
  metrics.read({
    clusters: () => 1,
    queued: () => 0,
    connections: () => 0,
    isLeading: () => true,
    conditions: () => [],
  });
  metrics.reconciled('done', 1);
  metrics.acted('delete-pod', 'done');
  metrics.listed('pods');
  metrics.failed('pods', '500');
  return metricNames(await metrics.print());
}

const JSON_COMMANDS = [
  ['append', 'order-1', '--type', 'Placed', '--data', '{}', '--json'],
  ['read', 'order-1', '--json'],
  ['streams', '--json'],
  ['export', '-'],
  ['cluster', 'status', '--json'],
  ['cluster', 'members', '--json'],
];

/** Timing decides whether a server has these series after the commands. */
const OCCASIONAL_SERIES = [
  'graveyar_calls_total{code="CANCELLED"}',
  'graveyar_calls_total{method="shared load"}',
  'graveyar_calls_total{method="graveyar.v1.EventStore/LoadUnordered"}',
  'graveyar_index_bytes{index="category"}',
];

async function scrapedNames(server: ServerProcess): Promise<string[]> {
  return metricNames(await (await fetch(`${server.metricsUrl}/metrics`)).text());
}

/** Makes calls until the server has every series that a release may have shown by chance. */
async function occasionalNames(server: ServerProcess): Promise<string[]> {
  const client = new GraveyarClient(server.address);
  try {
    const subscription = client.subscribe({ stream: 'order-1' })[Symbol.asyncIterator]();
    await subscription.next();
    await subscription.return();
    let names: string[] = [];
    await eventually('the occasional series', async () => {
      await Promise.all([1, 2, 3].map(() => Array.fromAsync(client.readStream('order-1'))));
      names = await scrapedNames(server);
      return OCCASIONAL_SERIES.every((name) => names.includes(name));
    });
    return names;
  } finally {
    client.close();
  }
}

/** The keys in the JSON of commands against a server of `root`, and its metrics afterwards. */
async function servedNames(root: string): Promise<string[]> {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: directory.path, main: join(root, 'src/main.ts') });
  const keysOf = async (args: readonly string[], ...flags: string[]): Promise<string[]> => {
    const { code, stdout } = await runCli(root, [...args, ...flags]);
    expect(code, args.join(' ')).toBe(0);
    return stdout
      .trim()
      .split('\n')
      .flatMap((line) => jsonKeys(JSON.parse(line), `${args.join(' ')}: `));
  };
  try {
    const names: string[] = [];
    for (const args of JSON_COMMANDS) names.push(...(await keysOf(args, '--address', server.address)));
    names.push(...(await (root === ROOT ? occasionalNames : scrapedNames)(server)));
    await server.stop();
    return [...names, ...(await keysOf(['check', '--json'], directory.path))];
  } finally {
    await server.stop();
    await directory.remove();
  }
}

it.each<[string, (root: string) => string[] | Promise<string[]>, string, string[]]>([
  ['commands and flags', commandNames, 'graveyar cluster status --json', REMOVED.commands],
  ['settings, variables and labels', settingNames, 'OPERATOR_LEASE_NAME', REMOVED.settings],
  ['exports of the SDK and their members', sdkNames, 'GraveyarClient.cluster.status', REMOVED.sdk],
  ['RPCs, messages and enums', protoNames, 'MemberRole.MEMBER_ROLE_LEADER = 1', REMOVED.proto],
  ['chart values and fields of the custom resource', kubernetesNames, 'v1alpha1.status.members.role = leader', []],
  ['metrics of the operator', operatorMetricNames, 'graveyar_operator_actions_total{action="delete-pod"}', []],
  ['metrics of the server and keys of JSON output', servedNames, 'graveyar_raft_role gauge', REMOVED.served],
])('the %s of the last release exist, except the removed ones', async (_, namesOf, sample, removed) => {
  const promised = new Set(await namesOf(checkOutRelease(LAST_RELEASE).root));
  expect(promised).toContain(sample);
  const missing = promised.difference(new Set(await namesOf(ROOT)));
  const ownerOf = (name: string): string =>
    removed.find((one) => name.startsWith(one) && /^($|[ .({])/.test(name.slice(one.length))) ?? name;
  expect(new Set(missing.values().map(ownerOf))).toEqual(new Set(removed));
});

it('a type of the last release has no new required field, so typed mocks still compile', () => {
  const released = new Set(sdkNames(checkOutRelease(LAST_RELEASE).root));
  const required: string[] = [];
  sdkNames(ROOT, (owner, name) => {
    if (released.has(owner)) required.push(name);
  });
  expect(required).toContain('ServerProjection.name');
  expect(required.filter((name) => !released.has(name))).toEqual([]);
});
