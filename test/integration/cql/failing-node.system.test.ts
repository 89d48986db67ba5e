// Statements avoid a database node that has stopped answering. The real driver talks to a scripted
// endpoint, and takes a proxy on a second loopback address (Linux only) for another node.
import { expect, it, onTestFinished } from 'vitest';
import { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { CqlProxy } from '../../support/cql/cql-proxy.ts';
import { startEndpoint } from '../../support/cql/scripted-endpoint.ts';

const SECOND = '127.0.0.2';
const NODE = { data_center: 'dc1', release_version: '5.0.0' };

const swap = (session: CqlConnection, table = 'log') => session.swap([{ query: `UPDATE ${table}`, params: [] }]);
const read = (session: CqlConnection) => session.read('SELECT log', []);

it.each([
  { first: 'a slow read', use: read, failures: 0 },
  { first: 'a failed commit', use: swap, failures: 1 },
])('after $first, no commit or preparation waits for the silent node', async ({ use, failures }) => {
  using endpoint = await startEndpoint((statement) => {
    if (statement.includes('system.peers')) return [{ ...NODE, peer: SECOND, rpc_address: SECOND }];
    return statement.includes('system.local') ? [NODE] : [];
  });
  const { port } = endpoint;
  const proxy = new CqlProxy(SECOND, '127.0.0.1', port);
  onTestFinished(() => proxy.close());
  const place = { contactPoints: [`127.0.0.1:${port}`], port, datacenter: 'dc1', keyspace: 'shop' };
  const session = await CqlConnection.connect({ ...place, consistency: 'quorum', timeoutMillis: 3_000 });
  onTestFinished(() => session.close());
  // The driver takes the nodes in turns.
  await Promise.all([use(session), use(session)]);
  proxy.fate = () => 'drop';
  const outcomes = await Promise.allSettled([use(session), use(session)]);
  expect(outcomes.filter(({ status }) => status === 'rejected')).toHaveLength(failures);

  const other = session.withOwnQueues();
  const began = performance.now();
  await Promise.all(['a', 'b', 'c', 'd'].map((table) => swap(other, table)));
  expect(performance.now() - began).toBeLessThan(3_000);
});
