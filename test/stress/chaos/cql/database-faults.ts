/** Faults of servers over a CQL database: of the leader, of the database, and of its answers. */
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { CassandraNode } from '../../../support/cql/cassandra-node.ts';
import type { CassandraRing } from '../../../support/cql/cassandra-ring.ts';
import { checkColdReads } from '../../../support/cql/cold-reads.ts';
import type { AnswerFate } from '../../../support/cql/cql-proxy.ts';
import type { FaultName } from '../../../support/nemesis/faults.ts';
import { nth } from '../../../support/nth.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { pause } from '../../../support/within.ts';
import { always } from '../faults/fault.ts';
import type { Fault } from '../faults/fault.ts';

/** A fault lasts at least half of this: longer than the lease, and than the wait for an answer. */
const LONG_MILLIS = 22_000;
/** A slow node stands still for a random time in this range, and then runs for a burst. */
const SLOW_MILLIS = { least: 100, most: 1_500, burst: 30 };
const OF_DATABASE = { possible: always, victim: () => 'database' };
const OF_LEADER = { possible: always, victim: () => 'leader' };

/** The faults that come on top of those of any processes. */
export function databaseFaults(ring: CassandraRing): Fault[] {
  return [
    {
      ...OF_LEADER,
      name: 'crashLeader',
      run: async ({ store, target, hold }) => {
        await (store.leader() ?? target).kill();
        await hold(LONG_MILLIS);
      },
    },
    {
      ...OF_LEADER,
      name: 'pauseLeader',
      run: async ({ store, target, hold }) => {
        const leader = store.leader() ?? target;
        leader.pause();
        await hold(LONG_MILLIS);
        leader.resume();
      },
    },
    ...nodeLosses(ring),
    missedWrites(ring),
    { ...ofNodes('crashDatabase', ring, 3, (node) => node.kill()), alone: true },
    ofNodes('pauseDatabaseMajority', ring, 2, (node) => node.pause()),
    ofAnswers('dropAnswers', ring, 0.02, () => 'drop'),
    ofAnswers('holdAnswers', ring, 0.02, (random) => random.between(100, 8_000)),
    ofAnswers('cutAnswers', ring, 0.02, () => 'cut'),
    ofAnswers('muteDatabase', ring, 1, () => 'drop'),
  ];
}

/** The ways to lose one node, during which clients must go on. */
function nodeLosses({ nodes, links, proxies }: CassandraRing): Fault[] {
  type Loss = (node: number, wait: () => Promise<void>, random: SeededRandom) => Promise<void>;
  const loss = (name: FaultName, lose: Loss): Fault => ({
    ...OF_DATABASE,
    name,
    sparesMajority: true,
    lasting: true,
    run: ({ random, last }) => {
      // One wait would end before the other nodes declare the node dead, which takes about 20 s.
      const wait = (): Promise<void> => last(LONG_MILLIS / 2).then(() => last(LONG_MILLIS / 2));
      return lose(random.below(nodes.length), wait, random.fork(name));
    },
  });
  return [
    loss('crashDatabaseNode', (node, wait) => nth(nodes, node).kill().then(wait)),
    loss('pauseDatabaseNode', async (node, wait) => {
      nth(nodes, node).pause();
      await wait();
      nth(nodes, node).resume();
    }),
    loss('slowDatabaseNode', async (node, wait, random) => {
      const ended = new AbortController();
      await Promise.all([wait().then(() => ended.abort()), slowDown(nth(nodes, node), random, ended.signal)]);
    }),
    loss('cutDatabaseNode', async (node, wait) => {
      links.cutOff(node);
      await wait();
      links.cutOff(null);
    }),
    loss('muteDatabaseNode', async (node, wait) => {
      nth(proxies, node).fate = () => 'drop';
      await wait();
      nth(proxies, node).fate = null;
    }),
  ];
}

/**
 * Without hints, only a read mends the node. That is the case with ScyllaDB's conditional writes.
 */
function missedWrites({ nodes }: CassandraRing): Fault {
  return {
    ...OF_DATABASE,
    name: 'staleDatabaseNode',
    alone: true,
    run: async ({ store, target, random }) => {
      const lost = random.below(nodes.length);
      const onOthers = (command: string): Promise<unknown> =>
        Promise.all(nodes.toSpliced(lost, 1).map((node) => node.nodetool(command)));
      using client = new GraveyarClient(target.clientAddress, { deadlineMillis: 60_000, discover: false });
      await onOthers('disablehandoff');
      await nth(nodes, lost).kill();
      await nth(nodes, lost).start();
      // Its start takes long enough to miss many appends. The server still has those in memory.
      const recent = await client.readAll({ direction: 'backwards', limit: 1000 }).toArray();
      await target.kill();
      await store.waitUntilServing(LONG_MILLIS);
      await checkColdReads(client, recent.reverse(), random.fork('cold reads'));
      await onOthers('enablehandoff');
    },
  };
}

async function slowDown(node: CassandraNode, random: SeededRandom, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    node.pause();
    await pause(random.between(SLOW_MILLIS.least, SLOW_MILLIS.most), signal);
    node.resume();
    await pause(SLOW_MILLIS.burst, signal);
  }
}

/** Killed nodes start again when the store is healed. */
function ofNodes(
  name: FaultName,
  { nodes }: CassandraRing,
  count: number,
  strike: (node: CassandraNode) => Promise<void> | void,
): Fault {
  return {
    ...OF_DATABASE,
    name,
    run: async ({ random, hold }) => {
      const first = random.below(nodes.length);
      const struck = nodes.filter((_, i) => (i + first) % nodes.length < count);
      await Promise.all(struck.map(async (node) => strike(node)));
      await hold(LONG_MILLIS);
      for (const node of struck) node.resume();
    },
  };
}

function ofAnswers(
  name: FaultName,
  { proxies }: CassandraRing,
  share: number,
  fate: (random: SeededRandom) => AnswerFate,
): Fault {
  return {
    ...OF_DATABASE,
    name,
    run: async ({ random, hold }) => {
      // The number of answers must not change which faults the seed draws.
      const own = random.fork(name);
      for (const proxy of proxies) proxy.fate = () => (own.chance(share) ? fate(own) : 'pass');
      await hold(LONG_MILLIS);
      for (const proxy of proxies) proxy.fate = null;
    },
  };
}
