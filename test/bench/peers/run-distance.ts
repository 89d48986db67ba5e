/**
 * `npm run bench -- distance [--round-trip 100] [--seconds 3] [--rounds 3]`: three members that are
 * far apart, compared with etcd on the same hosts. Packets between the members are delayed, and
 * each SDK reaches its leader without delay. Prints the medians of the rounds. Needs root.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { defined } from '../../../src/lib/assert.ts';
import { enterNetwork, networkWithin } from '../../stress/chaos/network/enter.ts';
import { StoreUnderTest } from '../../stress/chaos/store-under-test.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { buildPrograms } from '../../tooling/kubernetes/go-programs.ts';
import { column, inTurns, measure, median } from '../measure.ts';
import type { Figures, Load } from '../measure.ts';
import { goSdk, ourSdk, SDK_LOAD } from './clients.ts';
import { installEtcd, startEtcd } from './etcd.ts';

const MEMBERS = 3;
const IN_FLIGHT = 1024;
const START_MILLIS = 60_000;
/** V8 optimizes the code during this time. */
const WARM_UP_MILLIS = 8_000;
/** Before each measurement of the rate, TCP needs some round trips to open its window again. */
const RAMP_MILLIS = 3_000;

interface System {
  readonly version: string;
  readonly address: string;
  readonly load: Load;
}

const { values } = parseArgs({
  options: {
    'round-trip': { type: 'string', default: '100' },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '3' },
    within: { type: 'string' },
  },
});
const roundTrip = Number(values['round-trip']);
const millis = Number(values.seconds) * 1000;
const rounds = Number(values.rounds);
if (!(roundTrip > 0 && millis > 0 && rounds >= 1)) {
  console.error('usage: [--round-trip MILLISECONDS] [--seconds N] [--rounds N]');
  process.exit(2);
}

if (values.within === undefined) {
  // Nothing can be downloaded inside the namespaces.
  installEtcd();
  await buildPrograms(SDK_LOAD);
  const limit = Math.ceil(5 * START_MILLIS + 4 * rounds * (RAMP_MILLIS + millis));
  process.exitCode = await enterNetwork({
    kind: 'namespaces',
    hosts: MEMBERS,
    command: process.argv.slice(1),
    millis: limit,
  });
} else await startAndCompare(values.within);

async function startAndCompare(name: string): Promise<void> {
  const { network, kind } = await networkWithin(name, MEMBERS);
  if (kind !== 'namespaces') throw new Error('this benchmark needs network namespaces: run it as root on Linux');
  await using started = new AsyncDisposableStack();
  const { path: directory, remove } = await temporaryDirectory();
  started.defer(remove);
  started.defer(() => network.healAll());
  // A round trip passes the cables of two hosts twice.
  for (const { number } of network.hosts) await network.delay(number, { millis: roundTrip / 4, sparesClients: true });
  const store = new StoreUnderTest({
    directory: join(directory, 'ours'),
    network,
    nodes: MEMBERS,
    smallDiskBytes: 0,
    flags: [],
  });
  for (const member of store.members) started.defer(() => member.kill());
  await store.start(START_MILLIS);
  const etcd = await startEtcd(directory, network.hosts);
  started.defer(etcd.end);
  await compare([
    { version: 'graveyar', address: defined(store.leader(), 'a leader').clientAddress, load: ourSdk },
    { ...etcd, load: goSdk('etcd') },
  ]);
}

async function compare(systems: readonly System[]): Promise<void> {
  const run = ({ load, address }: System, inFlight: number, warmUpMillis: number): Promise<Figures> =>
    measure(load, { address, pids: [] }, { inFlight, eventsEach: 1, warmUpMillis, millis });
  const of = await inTurns(systems, { rounds }, async (system, round, turn) => {
    if (turn === 0) console.error(`round ${round + 1} of ${rounds}`);
    const full = await run(system, IN_FLIGHT, RAMP_MILLIS + (round === 0 ? WARM_UP_MILLIS : 0));
    return { full, lone: await run(system, 1, 5 * roundTrip) };
  });
  console.log(`| system | lone append, ms | in round trips | ${IN_FLIGHT} in flight, per second | rounds | p50, ms |`);
  console.log('| --- | --: | --: | --: | --: | --: |');
  for (const system of systems) {
    const [lone, full] = [column(of(system), 'lone'), column(of(system), 'full')];
    const latency = median(lone.map(({ p50Millis }) => p50Millis));
    const rates = full.map(({ perSecond }) => Math.round(perSecond));
    const alone = [latency.toFixed(1), (latency / roundTrip).toFixed(2)];
    const loaded = [median(rates), rates.join(', '), median(full.map(({ p50Millis }) => p50Millis)).toFixed(1)];
    console.log(`| ${[system.version, ...alone, ...loaded].join(' | ')} |`);
  }
}
