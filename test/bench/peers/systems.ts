/**
 * What is compared: the systems, their loads, and the pairs of loads.
 */
import type { Load, Shape } from '../measure.ts';
import { startMembers } from '../three-members.ts';
import { startEtcd } from './etcd.ts';
import { goSdk, ourSdk, ourSdkEach, wire } from './clients.ts';
import * as beyond from './loading/beyond-memory.ts';
import { anyGrownOrder, eachOrderOnce, SHAPES, WARM_SHARE } from './loading/data.ts';
import type { ShopRead } from './loading/data.ts';
import * as ours from './loading/our-loads.ts';
import { startOne } from './loading/our-stores.ts';
import * as theirs from './loading/their-loads.ts';
import { startNats } from './nats.ts';
import type { RunningPeer } from '../../support/processes/peer-process.ts';
import { insertEvents, startEventTable } from './postgres.ts';
import { etcdPut, ourAppend } from './prepared-requests.ts';
import { startUmaDb, umaDbAppend } from './umadb.ts';

/** Each starts with its data in a directory. */
export const SYSTEMS = {
  three: () => startOurs(3),
  etcd: startEtcd,
  nats: startNats,
  one: () => startOurs(1),
  umadb: startUmaDb,
  postgres: startEventTable,
  'filled one': (directory) => startOne(directory, 'warm'),
  'no cache': (directory) => startOne(directory, 'cold'),
  'no bundles': (directory) => startOne(directory, 'new'),
  'filled postgres': theirs.startFilledPostgres,
  'limited one': beyond.startOurs,
  'limited postgres': beyond.startTheirs,
} satisfies Record<string, (directory: string) => Promise<RunningPeer>>;

export type SystemName = keyof typeof SYSTEMS;

/** One load of one system. */
export interface Case {
  readonly system: SystemName;
  readonly load: Load;
  readonly shape: Shape;
  /** Calls are due at half the rate that the given case reaches. */
  readonly halfOf?: Case;
}

/** Compares the rates, or the p99 latencies for calls at a fixed rate. */
export interface Comparison {
  readonly what: string;
  readonly ours: Case;
  readonly theirs: Case;
}

async function startOurs(count: number): Promise<RunningPeer> {
  const { cluster, remove } = await startMembers(count);
  return { address: (await cluster.leader()).address, version: `graveyar, ${count} members`, end: remove };
}

/** The cases of a load. Equal shapes give the same case, which is measured once. */
function casesOf(system: SystemName, load: Load): (inFlight: number, eventsEach?: number) => Case {
  const cases = new Map<string, Case>();
  return (inFlight, eventsEach = 1) => {
    const key = `${inFlight} ${eventsEach}`;
    const found = cases.get(key) ?? { system, load, shape: { inFlight, eventsEach } };
    cases.set(key, found);
    return found;
  };
}

let runs = 0;
const append = casesOf('three', ourSdk);
const unary = casesOf(
  'three',
  wire(() => ourAppend(++runs)),
);
const alone = casesOf('one', ourSdk);
const put = casesOf('etcd', goSdk('etcd'));
const unaryPut = casesOf('etcd', wire(etcdPut));
const publish = casesOf('nats', goSdk('nats'));
const umadb = casesOf('umadb', wire(umaDbAppend));
const insert = casesOf('postgres', insertEvents);

function pair(what: string, own: Case, other: Case): Comparison {
  const { inFlight, eventsEach } = own.shape;
  const batches = eventsEach === 1 ? '' : ` of ${eventsEach} events`;
  return { what: `${what}, ${inFlight} in flight${batches}`, ours: own, theirs: other };
}

const APPENDS: readonly Comparison[] = [
  pair('SDK', append(1024), put(1024)),
  pair('SDK', append(64), put(64)),
  pair('SDK', append(1), put(1)),
  pair('unary calls', unary(1024), unaryPut(1024)),
  pair('unary calls', unary(64), unaryPut(64)),
  pair('unary calls', unary(1), unaryPut(1)),
  ...[64, 1].map((inFlight) => pair('SDK', append(inFlight), publish(inFlight))),
  pair('one server, a connection each', casesOf('one', ourSdkEach)(64), insert(64)),
  ...[umadb, insert].flatMap((other) => [
    pair('one server', alone(64), other(64)),
    pair('one server', alone(1), other(1)),
    pair('one server', alone(16, 100), other(16, 100)),
  ]),
];

const command = casesOf('filled one', ours.loadAndAppend);
const keptState = casesOf('filled one', ours.commandWithKeptState);
const selectAndInsert = casesOf('filled postgres', theirs.selectAndInsert);
const warmStream = (): ShopRead => SHAPES['a stream of 30'](WARM_SHARE);
const load = casesOf('filled one', ours.load(warmStream));
const select = casesOf('filled postgres', theirs.select(warmStream));

/** Both systems get the same reads, with each of the numbers in flight. */
function reads(
  what: string,
  systems: [SystemName, SystemName],
  shape: () => ShopRead,
  inFlights: number[],
): Comparison[] {
  const own = casesOf(systems[0], ours.load(shape));
  const other = casesOf(systems[1], theirs.select(shape));
  return inFlights.map((inFlight) => pair(what, own(inFlight), other(inFlight)));
}

/** PostgreSQL has the whole store in memory in each of these. */
function pairsOf([name, shape]: [string, (share: number) => ShopRead]): Comparison[] {
  // Sixteen reads of thousands of events would outlast a measurement.
  const inFlights = name === 'a rare type' ? [1] : [1, 16];
  const cold = name.startsWith('a stream') ? inFlights : inFlights.slice(-1);
  return [
    ...reads(`${name}, warm`, ['filled one', 'filled postgres'], () => shape(WARM_SHARE), inFlights),
    ...reads(`${name}, cold`, ['no cache', 'filled postgres'], () => shape(1), cold),
  ];
}

const FROM_DISK = reads(
  'a stream of 30, ten times the memory',
  ['limited one', 'limited postgres'],
  beyond.anyStream,
  [1, 16],
);

const FIRST_LOADS = [
  pair(
    'a stream of 30, first load',
    casesOf('no bundles', ours.load(eachOrderOnce()))(16),
    casesOf(
      'filled postgres',
      theirs.select(() => SHAPES['a stream of 30'](1)),
    )(16),
  ),
];

const LOADS: readonly Comparison[] = [
  ...Object.entries(SHAPES).flatMap(pairsOf),
  ...reads('a growing stream of 32, cold', ['no cache', 'filled postgres'], anyGrownOrder, [16]),
  ...[1, 16].map((inFlight) => pair('load, then append', command(inFlight), selectAndInsert(inFlight))),
  pair('command with kept state', keptState(16), selectAndInsert(16)),
  pair('plain ReadStream', casesOf('filled one', ours.readStream)(16), select(16)),
  pair('KurrentDB API', casesOf('filled one', ours.readKurrent)(16), select(16)),
];

/** Both systems get calls at the same rate. `inFlight` is then the most that the other one gets. */
function steady(what: string, perSecond: number, own: Case, other: Case): Comparison {
  const paced = (one: Case): Case => ({ ...one, shape: { ...one.shape, perSecond } });
  return { what: `${what}, ${perSecond.toLocaleString('en')} a second`, ours: paced(own), theirs: paced(other) };
}

const LATENCY: readonly Comparison[] = [
  steady('appends on three members', 1_500, append(1024), put(1024)),
  {
    what: 'appends on three members, half of our full rate',
    ours: { ...append(1024), halfOf: append(1024) },
    theirs: { ...put(1024), halfOf: append(1024) },
  },
  steady('appends on one server', 1_500, alone(64), insert(64)),
  steady('loads on one server', 500, load(64), select(64)),
];

/** By what they measure. */
export const COMPARISONS = { appends: APPENDS, loads: LOADS, first: FIRST_LOADS, disk: FROM_DISK, latency: LATENCY };
