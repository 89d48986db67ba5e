/** Faults of servers over a CQL database: of the leader, of the database, and of its answers. */
import type { CassandraNode } from '../../support/cql/cassandra-node.ts';
import type { CassandraRing } from '../../support/cql/cassandra-ring.ts';
import type { AnswerFate } from '../../support/cql/cql-proxy.ts';
import type { FaultName } from '../../support/nemesis/faults.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { always } from '../faults/fault.ts';
import type { Fault } from '../faults/fault.ts';

/** A fault lasts at least half of this: longer than the lease, and than the wait for an answer. */
const LONG_MILLIS = 22_000;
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
    ofNodes('crashDatabaseNode', ring, 1, (node) => node.kill()),
    { ...ofNodes('crashDatabase', ring, 3, (node) => node.kill()), alone: true },
    ofNodes('pauseDatabaseNode', ring, 1, (node) => node.pause()),
    ofNodes('pauseDatabaseMajority', ring, 2, (node) => node.pause()),
    ofAnswers('dropAnswers', ring, 0.02, () => 'drop'),
    ofAnswers('holdAnswers', ring, 0.02, (random) => random.between(100, 8_000)),
    ofAnswers('cutAnswers', ring, 0.02, () => 'cut'),
    ofAnswers('muteDatabase', ring, 1, () => 'drop'),
  ];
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
