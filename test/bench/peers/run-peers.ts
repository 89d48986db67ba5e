/**
 * `npm run bench:peers`: compares us with other systems on this machine. They run one after the
 * other in each round, and all sync every write to disk. Prints a table with the median round
 * of each load. A ratio above 1 means that we are better.
 *
 * npm run bench:peers -- [--seconds 3] [--rounds 3] [--only etcd|nats|umadb|postgres]… [--json]
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { defined } from '../../../src/lib/assert.ts';
import { measure } from './measure.ts';
import type { Figures } from './measure.ts';
import { POSTGRES_VERSIONS } from './postgres.ts';
import { COMPARISONS, SYSTEMS } from './systems.ts';
import type { Case, Comparison, SystemName } from './systems.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', multiple: true },
    json: { type: 'boolean', default: false },
  },
});
const timing = { millis: Number(values.seconds) * 1000, warmUpMillis: 1000 };
const rounds = Number(values.rounds);
/** Before the first load of each system, because long-running servers do not run cold code. */
const FIRST_WARM_UP = { inFlight: 64, eventsEach: 1, warmUpMillis: 0, millis: 5000 };

const comparisons = COMPARISONS.filter(({ theirs }) => values.only?.includes(theirs.system) ?? true);
if (comparisons.length === 0 || !(timing.millis > 0 && rounds >= 1)) {
  console.error('usage: run-peers.ts [--seconds N] [--rounds N] [--only etcd|nats|umadb|postgres]… [--json]');
  process.exit(2);
}
const cases = Map.groupBy(new Set(comparisons.flatMap(({ ours, theirs }) => [ours, theirs])), ({ system }) => system);
const results = new Map<Case, Figures[]>();
const versions = new Map<SystemName, string>();

await installPackages();
for (let round = 1; round <= rounds; round++) {
  for (const [system, ofSystem] of cases) {
    console.error(`round ${round} of ${rounds}: ${system}`);
    await measureSystem(system, ofSystem);
  }
}
if (!values.json) {
  console.log('| against | load | events/s | ratio | goal | servers, µs | client, µs | p50, ms | p99, ms |');
  console.log('| --- | --- | --: | --: | --: | --: | --: | --: | --: |');
}
for (const comparison of comparisons) print(comparison);

/** Installs the Debian packages that are needed and missing. */
async function installPackages(): Promise<void> {
  const needed = [
    ['etcd', '/usr/bin/etcd', 'etcd-server'],
    ['etcd', '/usr/bin/etcdctl', 'etcd-client'],
    ['postgres', POSTGRES_VERSIONS, 'postgresql'],
  ] as const;
  const missing = needed.flatMap(([system, path, name]) => (cases.has(system) && !existsSync(path) ? name : []));
  if (missing.length === 0) return;
  console.error(`installing ${missing.join(', ')}`);
  for (const args of [['update'], ['install', '-y', '--no-install-recommends', ...missing]]) {
    await promisify(execFile)('apt-get', args, { timeout: 300_000 });
  }
}

async function measureSystem(system: SystemName, ofSystem: readonly Case[]): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'graveyar-peers-'));
  try {
    const { address, version, end } = await SYSTEMS[system](directory);
    versions.set(system, version);
    try {
      for (const load of new Set(ofSystem.map((one) => one.load))) await measure(load, address, FIRST_WARM_UP);
      for (const one of ofSystem) {
        const full = one.halfOf && results.get(one.halfOf)?.at(-1);
        const pace = full === undefined ? {} : { perSecond: Math.round(full.perSecond / 2) };
        const figures = await measure(one.load, address, { ...one.shape, ...pace, ...timing });
        results.set(one, [...(results.get(one) ?? []), figures]);
      }
    } finally {
      await end();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function middle(one: Case): Figures {
  const key = one.halfOf === undefined ? 'perSecond' : 'p99Millis';
  const sorted = (results.get(one) ?? []).toSorted((a, b) => a[key] - b[key]);
  return defined(sorted[Math.floor(sorted.length / 2)], 'figures for each case');
}

function print({ what, goal, ...sides }: Comparison): void {
  const [ours, theirs, against] = [middle(sides.ours), middle(sides.theirs), versions.get(sides.theirs.system)];
  const ratio = sides.ours.halfOf === undefined ? ours.perSecond / theirs.perSecond : theirs.p99Millis / ours.p99Millis;
  if (values.json) {
    console.log(JSON.stringify({ against, what, ratio, goal, ours, theirs }));
    return;
  }
  const number = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 });
  const both = (key: keyof Figures): string => `${number(ours[key])} / ${number(theirs[key])}`;
  const judged = goal !== null && ratio < goal ? `**${ratio.toFixed(2)}**` : ratio.toFixed(2);
  const costs = (['serversMicros', 'clientMicros', 'p50Millis', 'p99Millis'] as const).map(both);
  console.log(`| ${[against, what, both('perSecond'), judged, goal ?? '', ...costs].join(' | ')} |`);
}
