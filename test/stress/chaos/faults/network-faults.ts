/**
 * Faults of links: cut in both directions or in one, slow, long, or lossy.
 */
import { drawPartition, separate } from '../../../support/nemesis/partitions.ts';
import type { Link } from '../../../support/nemesis/partitions.ts';
import type { Member } from '../member.ts';
import type { StoreUnderTest } from '../store-under-test.ts';
import type { Fault, FaultContext } from './fault.ts';

const CLIENTS = 0;
const ROUND_TRIP_MILLIS_MAX = 400;
const hasLinks = (store: StoreUnderTest): boolean => store.network.hasLinks;
const hasPeers = (store: StoreUnderTest): boolean => hasLinks(store) && store.members.length >= 3;

function hostOf(member: Member): number {
  return member.options.host.number;
}

/** The hosts of the other members. */
function peersOf({ store, target }: FaultContext): number[] {
  return store.members.map(hostOf).filter((host) => host !== hostOf(target));
}

async function cutFor(
  { store, last }: FaultContext,
  links: readonly Link[],
  millis: number,
  wait = last,
): Promise<void> {
  await Promise.all(links.map((link) => store.network.cut(link)));
  await wait(millis);
  await Promise.all(links.map((link) => store.network.mend(link)));
}

/** A partition between the target and the hosts that `others` returns. */
function partition(
  name: Fault['name'],
  how: 'isolate' | 'deaf' | 'mute',
  others: (context: FaultContext) => readonly number[],
  possible = hasLinks,
): Fault {
  const run = (context: FaultContext): Promise<void> =>
    cutFor(context, separate(hostOf(context.target), others(context), how), 6_000);
  return { name, possible, run, sparesMajority: true };
}

function bandwidth(name: Fault['name'], kilobitsPerSecond: number): Fault {
  const run = async ({ store, target, last }: FaultContext): Promise<void> => {
    await store.network.slow(hostOf(target), kilobitsPerSecond);
    await last(6_000);
    await store.network.unslow(hostOf(target));
  };
  return { name, possible: hasLinks, run, sparesMajority: true };
}

/** Moves members away. Up to a fifth of each round trip is jitter. */
function distance(name: Fault['name'], whom: (context: FaultContext) => readonly Member[]): Fault {
  const run = async (context: FaultContext): Promise<void> => {
    const { store, random, last } = context;
    const hosts = whom(context).map(hostOf);
    const roundTrip = random.chance(0.5) ? ROUND_TRIP_MILLIS_MAX : random.between(100, ROUND_TRIP_MILLIS_MAX);
    // A round trip passes the cable of each far member twice.
    const millis = roundTrip / (hosts.length === 1 ? 2 : 4);
    await Promise.all(
      hosts.map((host) => store.network.delay(host, { millis: 0.8 * millis, jitterMillis: 0.2 * millis })),
    );
    await last(6_000);
    await store.network.healAll();
  };
  return { name, possible: hasLinks, run, sparesMajority: true, lasting: true, alone: true };
}

const everything = (context: FaultContext): number[] => [...peersOf(context), CLIENTS];

export const networkFaults: readonly Fault[] = [
  partition('isolate', 'isolate', everything),
  partition('isolateFromPeers', 'isolate', peersOf, hasPeers),
  partition('isolateFromClients', 'isolate', () => [CLIENTS]),
  partition('deaf', 'deaf', everything),
  partition('mute', 'mute', everything),
  partition('deafToPeers', 'deaf', peersOf, hasPeers),
  partition('cutLink', 'isolate', (context) => context.random.shuffled(peersOf(context)).slice(0, 1), hasPeers),
  {
    name: 'split',
    sparesMajority: true,
    victim: () => 'all',
    possible: hasPeers,
    run: async (context) => {
      const hosts = context.random.shuffled(context.store.members.map(hostOf));
      await cutFor(context, drawPartition('split', hosts, context.random), 6_000);
    },
  },
  bandwidth('slowLink', 400),
  { ...bandwidth('thinLink', 1_000), lasting: true },
  distance('farMember', ({ target }) => [target]),
  { ...distance('farApart', ({ store }) => store.members), victim: () => 'all', possible: hasPeers },
  {
    name: 'lossyLink',
    sparesMajority: true,
    possible: hasLinks,
    run: async (context) => {
      const links = separate(hostOf(context.target), everything(context), 'isolate');
      for (let times = 0; times < 12; times++) {
        await cutFor(context, links, 120, context.hold);
        await context.hold(300);
      }
    },
  },
];
