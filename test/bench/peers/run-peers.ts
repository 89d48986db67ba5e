/**
 * `npm run bench -- peers`: compares us with other systems on this machine. All sync every write to
 * disk. They run side by side and take turns, so both sides meet the same conditions.
 * Prints the median round of each comparison, and the median of each percentile over all rounds. A
 * ratio above 1 means that we are better.
 *
 * npm run bench -- peers [--of appends|loads|first|disk|latency] [--only TEXT]… [--seconds 2]
 *   [--rounds 5] [--steady-seconds 12] [--warm-up 10] [--streams 24000] [--json]
 */
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { defined } from '../../../src/lib/assert.ts';
import { pause } from '../../support/within.ts';
import { childUsage } from '../child-usage.ts';
import { inTurns, measure, median, serversMillis } from '../measure.ts';
import type { Calls, Figures, Servers } from '../measure.ts';
import { installEtcd } from './etcd.ts';
import { size } from './loading/data.ts';
import type { RunningPeer } from '../../support/processes/peer-process.ts';
import { COMPARISONS, SYSTEMS } from './systems.ts';
import type { Case, Comparison, SystemName } from './systems.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '5' },
    'steady-seconds': { type: 'string', default: '12' },
    'warm-up': { type: 'string', default: '10' },
    of: { type: 'string' },
    streams: { type: 'string', default: String(size.streams) },
    only: { type: 'string', multiple: true },
    json: { type: 'boolean', default: false },
  },
});
/** After another load, caches fill and V8 compiles again for about two seconds. */
const timing = { millis: Number(values.seconds) * 1000, warmUpMillis: Math.min(3, Number(values['warm-up'])) * 1000 };
/** Calls at a fixed rate have longer rounds, so that they meet background work. */
const steadyMillis = Number(values['steady-seconds']) * 1000;
const isSteady = ({ shape, halfOf }: Case): boolean => shape.perSecond !== undefined || halfOf !== undefined;
const rounds = Number(values.rounds);
/** The p99 of a single round varies severalfold. */
const steadyRounds = Math.max(5, rounds);
/** For each kind of client, of every system. */
const warmUpMillis = Number(values['warm-up']) * 1000;
size.streams = Number(values.streams);
/** A warm-up may end before any call has returned. */
const UNMEASURED = { begin: () => undefined, end: () => undefined };
/** A system counts as quiet below this share of a core. */
const QUIET_SHARE = 0.15;
/** The longest wait for that. */
const QUIET_WAIT_MILLIS = 10_000;

/** The stores of `disk` are large, and `first` needs short turns, so both run only on request. */
const kinds = values.of === undefined ? ['appends', 'loads', 'latency'] : [values.of];
const comparisons = Object.entries(COMPARISONS)
  .flatMap(([of, list]) => (kinds.includes(of) ? list : []))
  .filter(({ what, theirs }) => values.only?.some((text) => `${theirs.system} ${what}`.includes(text)) ?? true);
if (
  comparisons.length === 0 ||
  !(timing.millis > 0 && steadyMillis > 0 && rounds >= 1 && warmUpMillis > 0 && size.streams >= 1_000)
) {
  console.error(
    'usage: [--of appends|loads|first|disk|latency] [--only TEXT]… [--seconds N] [--rounds N] [--steady-seconds N] [--warm-up N] [--streams N] [--json]',
  );
  process.exit(2);
}
const allCases = new Set(comparisons.flatMap(({ ours, theirs }) => [ours.halfOf ?? ours, ours, theirs]));
const cases = Map.groupBy(allCases, ({ system }) => system);
const results = new Map<Case, readonly Figures[]>();
const running = new Map<SystemName, RunningPeer & Servers>();
const directory = mkdtempSync(join(tmpdir(), 'graveyar-peers-'));
// PostgreSQL runs as a user of its own.
chmodSync(directory, 0o755);

if (cases.has('etcd')) installEtcd();
try {
  for (const [system, ofSystem] of cases) await startAndWarmUp(system, ofSystem);
  const { full, steady } = Object.groupBy(allCases, (one) => (isSteady(one) ? 'steady' : 'full'));
  if (full !== undefined) await measureInTurns(full, rounds);
  if (steady !== undefined) await measureInTurns(steady, steadyRounds);
} finally {
  for (const { end } of running.values()) await end();
  rmSync(directory, { recursive: true, force: true });
}
if (!values.json) {
  const pairs = ['servers, µs', 'client, µs', 'p50, ms', 'p99, ms', 'p99.9, ms'].map((name) => `${name} | theirs`);
  console.log(`| against | load | per second | theirs | ratio | rounds | ${pairs.join(' | ')} |`);
  console.log(`| --- | --- |${' --: |'.repeat(4 + 2 * pairs.length)}`);
}
for (const comparison of comparisons) print(comparison);

async function startAndWarmUp(system: SystemName, ofSystem: readonly Case[]): Promise<void> {
  console.error(`starting ${system}, and warming it up`);
  const before = childUsage().map(({ pid }) => pid);
  const own = join(directory, system.replace(' ', '-'));
  mkdirSync(own);
  const peer = await SYSTEMS[system](own);
  const servers = { ...peer, pids: childUsage().flatMap(({ pid }) => (before.includes(pid) ? [] : pid)) };
  running.set(system, servers);
  // V8 optimizes a function after many calls. Low concurrency runs the per-group code most often.
  for (const load of new Set(ofSystem.map((one) => one.load))) {
    const shape = { inFlight: 4, eventsEach: 1, warmUpMillis: 0, millis: warmUpMillis };
    await load(servers.address, shape, UNMEASURED);
  }
  for (const { load, shape } of ofSystem) {
    await load(servers.address, { ...shape, warmUpMillis: 0, millis: Math.max(500, warmUpMillis / 5) }, UNMEASURED);
  }
  await untilQuiet(servers);
}

async function measureInTurns(list: readonly Case[], count: number): Promise<void> {
  const of = await inTurns(list, { rounds: count }, (one, round, turn) => {
    if (turn === 0) console.error(`round ${round + 1} of ${count}`);
    return measureCase(one);
  });
  for (const one of list) results.set(one, of(one));
}

async function measureCase(one: Case): Promise<Figures> {
  const servers = defined(running.get(one.system), 'a running system');
  const full = one.halfOf && results.get(one.halfOf)?.map(({ perSecond }) => perSecond);
  const pace = full === undefined ? {} : { perSecond: Math.round(median(full) / 2) };
  const millis = isSteady(one) ? steadyMillis : timing.millis;
  const figures = await measure(one.load, servers, { ...one.shape, ...pace, ...timing, millis });
  await untilQuiet(servers);
  return figures;
}

/** The background work of one system must not slow down the next. */
async function untilQuiet(servers: Servers): Promise<void> {
  const step = 200;
  for (let waited = 0; waited < QUIET_WAIT_MILLIS; waited += step) {
    const before = serversMillis(servers);
    await pause(step);
    if (serversMillis(servers) - before < QUIET_SHARE * step) return;
  }
}

/** The median of each percentile, and the p99 of every round. */
function latenciesOf(one: Case): Omit<Calls, 'calls'> & { readonly p99sMillis: readonly number[] } {
  const of = (key: keyof Figures): number[] => (results.get(one) ?? []).map((figures) => figures[key]);
  const p99sMillis = of('p99Millis');
  return {
    p50Millis: median(of('p50Millis')),
    p99Millis: median(p99sMillis),
    p999Millis: median(of('p999Millis')),
    p99sMillis,
  };
}

function print({ what, ...sides }: Comparison): void {
  const all = (results.get(sides.ours) ?? []).map((ours, round) => {
    const theirs = defined(results.get(sides.theirs)?.[round], 'figures for each round');
    const ratio = isSteady(sides.ours) ? theirs.p99Millis / ours.p99Millis : ours.perSecond / theirs.perSecond;
    return { ours, theirs, ratio };
  });
  all.sort((a, b) => a.ratio - b.ratio);
  const ratios = all.map(({ ratio }) => ratio);
  // Of two middle rounds, the one that is worse for us counts.
  const { ratio, ...middle } = defined(all[Math.floor((all.length - 1) / 2)], 'a round');
  const ours = { ...middle.ours, ...latenciesOf(sides.ours) };
  const theirs = { ...middle.theirs, ...latenciesOf(sides.theirs) };
  const against = running.get(sides.theirs.system)?.version;
  if (values.json) {
    console.log(JSON.stringify({ against, what, ratio, ratios, ours, theirs }));
    return;
  }
  const number = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 });
  const both = (key: keyof Figures): string => `${number(ours[key])} | ${number(theirs[key])}`;
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  const costs = (['serversMicros', 'clientMicros', 'p50Millis', 'p99Millis', 'p999Millis'] as const).map(both);
  console.log(`| ${[against, what, both('perSecond'), ratio.toFixed(2), range, ...costs].join(' | ')} |`);
}
