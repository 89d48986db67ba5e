// The engine on a real database: all contract suites.
// `test/acceptance/cluster/cassandra.system.test.ts` has the short form, which is part of every
// test run.
import { randomUUID } from 'node:crypto';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import type { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { databaseTables } from '../../../src/storage/cql/driver/database-tables.ts';
import { appendContract } from '../../contract/append.contract.ts';
import { consumerGroupsContract } from '../../contract/consumer-groups.contract.ts';
import { readContract } from '../../contract/read.contract.ts';
import { searchContract } from '../../contract/search/search.contract.ts';
import { storeContract } from '../../contract/store/store.contract.ts';
import {
  forgottenIdsContract,
  removalWhileReadingContract,
  streamLifeContract,
} from '../../contract/stream-life.contract.ts';
import { subscriptionContract } from '../../contract/subscription.contract.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { CqlProxy } from '../../support/cql/cql-proxy.ts';
import { EAGER, leaderAndFollower, livingStore, openPatientStore } from '../../support/cql/cql-subjects.ts';
import { singleServer } from '../../support/consumer-groups/groups-subjects.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const LONG_MILLIS = 400_000;

const database = new TestDatabase();
let session: CqlConnection;

beforeAll(async () => {
  session = await database.connect((await database.newKeyspace()).name);
});

// A race in the driver shows as an unhandled rejection, which fails the run.
it('a session survives the loss of all its connections, again and again', { timeout: LONG_MILLIS }, async () => {
  const [port = 0] = await freePorts(1);
  const proxy = new CqlProxy('127.0.0.1', database.address.host, port, database.address.port);
  onTestFinished(() => proxy.close());
  const cut = await database.connect(session.keyspace, { host: '127.0.0.1', port });
  onTestFinished(() => cut.close());
  const isAnswered = (): Promise<boolean> => cut.read('SELECT id FROM format', []).then(Boolean, () => false);
  const random = new SeededRandom(1);
  let cuts = 0;
  proxy.fate = () => (random.chance(0.1) && ++cuts > 0 ? 'cut' : 'pass');
  const poll = { timeout: LONG_MILLIS / 2, interval: 5 };
  await expect.poll(() => isAnswered().then(() => cuts), poll).toBeGreaterThan(50);
  proxy.fate = null;
  await expect.poll(isAnswered, poll).toBe(true);
});

storeContract(
  'a real database',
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

appendContract('a real database', open);
readContract('a real database', open);
searchContract('a real database', open);
subscriptionContract('a real database', open);
const reclaiming = () => livingStore(databaseTables(session, randomUUID()), 'reclaims');
streamLifeContract('a real database', reclaiming, 5);
forgottenIdsContract('a real database', reclaiming);
removalWhileReadingContract('a real database', open);
consumerGroupsContract('a real database', async () =>
  singleServer(await openPatientStore(databaseTables(session, randomUUID()), 1, EAGER)),
);
