// The engine on a real Cassandra: all contract suites. `test/cluster/cassandra.system.test.ts` has
// the short form, which is part of every test run.
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { CqlConnection } from '../../src/storage/cql/driver/cql-connection.ts';
import { databaseTables } from '../../src/storage/cql/driver/database-tables.ts';
import { appendContract } from '../contract/append.contract.ts';
import { consumerGroupsContract } from '../contract/consumer-groups.contract.ts';
import { readContract } from '../contract/read.contract.ts';
import { searchContract } from '../contract/search/search.contract.ts';
import { storeContract } from '../contract/store/store.contract.ts';
import {
  forgottenIdsContract,
  removalWhileReadingContract,
  streamLifeContract,
} from '../contract/stream-life.contract.ts';
import { subscriptionContract } from '../contract/subscription.contract.ts';
import { startCassandra } from '../support/cql/cassandra-server.ts';
import type { CassandraServer } from '../support/cql/cassandra-server.ts';
import { CqlProxy } from '../support/cql/cql-proxy.ts';
import { EAGER, leaderAndFollower, livingStore, openPatientStore } from '../support/cql/cql-subjects.ts';
import { singleServer } from '../support/consumer-groups/groups-subjects.ts';
import { runGraveyar } from '../support/processes/server-process.ts';
import type { CommandResult } from '../support/processes/server-process.ts';
import { SeededRandom } from '../support/seeded-random.ts';

const START_MILLIS = 400_000;
/** A new one for each run: the database may outlive it. */
const KEYSPACE = `test_${randomUUID().replaceAll('-', '')}`;

let database: CassandraServer;
let session: CqlConnection;

/** The flags by which a command finds the database. */
function place(): string[] {
  const where = ['--cql-contact-points', database.address, '--cql-datacenter', database.datacenter];
  return [...where, '--cql-keyspace', KEYSPACE];
}

function cql(command: string, ...flags: string[]): Promise<CommandResult> {
  return runGraveyar(['cql', command, ...flags], { timeoutMillis: 200_000 });
}

beforeAll(async () => {
  database = await startCassandra();
  expect(await cql('init', ...place(), '--create-keyspace', '1')).toMatchObject({ code: 0, stderr: '' });
  session = await CqlConnection.connect({
    contactPoints: [database.address],
    port: Number(database.address.split(':').at(-1)),
    datacenter: database.datacenter,
    keyspace: KEYSPACE,
    consistency: 'quorum',
    timeoutMillis: 10_000,
  });
}, START_MILLIS);

afterAll(async () => {
  await session.close();
  await database.stop();
});

// A race in the driver shows as an unhandled rejection, which fails the run. The proxy needs a
// database of one node on loopback.
it.runIf(process.env['TEST_CQL'] === undefined)(
  'a session survives the loss of all its connections, again and again',
  { timeout: START_MILLIS },
  async () => {
    const port = Number(database.address.split(':').at(-1));
    const proxy = new CqlProxy('127.0.0.2', '127.0.0.1', port);
    onTestFinished(() => proxy.close());
    const place = { contactPoints: [`127.0.0.2:${port}`], port, datacenter: database.datacenter, keyspace: KEYSPACE };
    const cut = await CqlConnection.connect({ ...place, consistency: 'quorum', timeoutMillis: 10_000 });
    onTestFinished(() => cut.close());
    const isAnswered = (): Promise<boolean> => cut.read('SELECT id FROM format', []).then(Boolean, () => false);
    const random = new SeededRandom(1);
    let cuts = 0;
    proxy.fate = () => (random.chance(0.1) && ++cuts > 0 ? 'cut' : 'pass');
    const poll = { timeout: START_MILLIS / 2, interval: 5 };
    await expect.poll(() => isAnswered().then(() => cuts), poll).toBeGreaterThan(50);
    proxy.fate = null;
    await expect.poll(isAnswered, poll).toBe(true);
  },
);

storeContract(
  'Cassandra',
  async () => {
    const tables = databaseTables(session, randomUUID());
    let store = await openPatientStore(tables);
    return {
      store,
      reopen: async () => {
        await store.close();
        store = await openPatientStore(tables);
        return store;
      },
      dispose: () => store.close(),
    };
  },
  2,
);

const open = () => leaderAndFollower(databaseTables(session, randomUUID()));

appendContract('Cassandra', open);
readContract('Cassandra', open);
searchContract('Cassandra', open);
subscriptionContract('Cassandra', open);
const reclaiming = () => livingStore(databaseTables(session, randomUUID()), 'reclaims');
streamLifeContract('Cassandra', reclaiming, 5);
forgottenIdsContract('Cassandra', reclaiming);
removalWhileReadingContract('Cassandra', open);
consumerGroupsContract('Cassandra', async () =>
  singleServer(await openPatientStore(databaseTables(session, randomUUID()), 1, EAGER)),
);
