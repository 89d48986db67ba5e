/**
 * What is compared: the systems, their loads, and the pairs of loads with the goal for each.
 */
import { startMembers } from '../three-members.ts';
import { startEtcd } from './etcd.ts';
import { goSdk, ourSdk, wire } from './loads.ts';
import type { Load, Shape } from './measure.ts';
import { startNats } from './nats.ts';
import type { RunningPeer } from './peer-process.ts';
import { insertEvents, startPostgres } from './postgres.ts';
import { etcdPut, ourAppend } from './prepared-requests.ts';
import { startUmaDb, umaDbAppend } from './umadb.ts';

/** Each starts with its data in a directory. */
export const SYSTEMS = {
  three: () => startOurs(3),
  etcd: startEtcd,
  nats: startNats,
  one: () => startOurs(1),
  umadb: startUmaDb,
  postgres: startPostgres,
} satisfies Record<string, (directory: string) => Promise<RunningPeer>>;

export type SystemName = keyof typeof SYSTEMS;

/** Whether the system is graveyar_db. */
export function isOurs(system: SystemName): boolean {
  return system === 'three' || system === 'one';
}

/** One load of one system. */
export interface Case {
  readonly system: SystemName;
  readonly load: Load;
  readonly shape: Shape;
  /** Calls start at half the rate that the given case reached. */
  readonly halfOf?: Case;
}

/** `goal`: the minimum ratio of the rates, or of the p99 latencies for a load at half rate. */
export interface Comparison {
  readonly what: string;
  readonly ours: Case;
  readonly theirs: Case;
  readonly goal: number | null;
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
const append = casesOf('three', ourSdk('append'));
const session = casesOf('three', ourSdk('session'));
const unary = casesOf(
  'three',
  wire(() => ourAppend(++runs)),
);
const alone = casesOf('one', ourSdk('session'));
const put = casesOf('etcd', goSdk('etcd'));
const unaryPut = casesOf('etcd', wire(etcdPut));
const publish = casesOf('nats', goSdk('nats'));
const umadb = casesOf('umadb', wire(umaDbAppend));
const insert = casesOf('postgres', insertEvents);

const half = (full: Case): Case => ({ ...full, halfOf: full });

function pair(what: string, ours: Case, theirs: Case, goal: number | null): Comparison {
  const { inFlight, eventsEach } = ours.shape;
  const batches = eventsEach === 1 ? '' : ` of ${eventsEach} events`;
  return { what: ours.halfOf === undefined ? `${what}, ${inFlight} in flight${batches}` : what, ours, theirs, goal };
}

/** A case at half the rate comes after the case that it refers to. */
export const COMPARISONS: readonly Comparison[] = [
  pair('SDK', append(1024), put(1024), 2.5),
  pair('SDK', append(64), put(64), 2.5),
  pair('SDK', append(1), put(1), 1),
  pair('SDK, p99 at half the full rate', half(append(1024)), half(put(1024)), 0.5),
  pair('session against unary calls', session(1024), unaryPut(1024), 1.5),
  pair('session against 1024 unary calls', session(32, 100), unaryPut(1024), 5),
  pair('unary calls', unary(1024), unaryPut(1024), 0.65),
  pair('unary calls', unary(64), unaryPut(64), 1),
  pair('unary calls', unary(1), unaryPut(1), 0.95),
  ...[1024, 64, 1].map((inFlight) => pair('SDK', append(inFlight), publish(inFlight), null)),
  pair('one server', alone(1024), umadb(1024), 1),
  ...[umadb, insert].flatMap((theirs) => [
    pair('one server', alone(64), theirs(64), 1),
    pair('one server', alone(1), theirs(1), 0.8),
    pair('one server', alone(16, 100), theirs(16, 100), 1),
    pair('one server', alone(1, 100), theirs(1, 100), 0.8),
  ]),
];
