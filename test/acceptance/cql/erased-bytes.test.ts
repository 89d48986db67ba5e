// Erases events on a real database, and searches all its rows. If the test has started the
// database, it follows docs/operating/cql.md, and searches all files too. The keyspace is
// of the release 0e67bb42.
import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { filesWith, marker, PIECE } from '../../support/cql/file-markers.ts';
import { graveyar, serve } from '../../support/cql/keyspace-servers.ts';
import { GIVEN_DATABASE, TestDatabase } from '../../support/cql/test-database.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const OLD = checkOutRelease('0e67bb42').main;
const LONG_MILLIS = 300_000;

/** The tables in which a query finds one of the markers. */
async function tablesWith(session: CqlConnection, markers: readonly Buffer[]): Promise<string[]> {
  const found: string[] = [];
  for (const table of ['log', 'chunks', 'state']) {
    const values = (await session.read(`SELECT * FROM ${table}`, [])).flatMap((row) => Object.values(row));
    if (values.some((value) => Buffer.isBuffer(value) && markers.some((one) => value.includes(one)))) found.push(table);
  }
  return found;
}

const database = new TestDatabase();
const SEARCHED = GIVEN_DATABASE === '' ? 'rows and files' : 'rows';

it(`leaves no erased bytes in the ${SEARCHED} of the database`, { timeout: 4 * LONG_MILLIS }, async () => {
  const { path: archive, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const { name: keyspace, flags: place } = await database.newKeyspace(OLD);
  const session = await database.connect(keyspace);
  const { own } = database;
  const current = await serve(MAIN, [...place, '--name', 'new', '--archive-to', archive, '--reclaim-rate', '0']);
  const { client } = current;
  const [small, large, metadata, kept] = [marker(), marker(), marker(), marker()];
  const tag = randomBytes(2 * PIECE).toString('hex');
  const [custom, cart] = [randomBytes(2 * PIECE).toString('hex'), marker()];
  const secrets = [small, large, metadata, Buffer.from(tag), Buffer.from(custom), cart];
  const padded = (bytes: Buffer): Buffer => Buffer.concat([bytes, randomBytes(300_000), bytes]);
  const events = [padded(large), padded(kept)].map((data) => ({ type: 'large', data }));
  await client.append('person', events);
  await client.append('person', [{ type: 'small', data: small, metadata, tags: [tag] }]);
  await client.setStreamMetadata('person', { maxCount: 9, custom: { custom } });
  await client.append('cart', [{ type: 'small', data: cart, tags: ['of-cart'] }]);
  await client.deleteStream('cart');
  expect(await tablesWith(session, secrets)).toEqual(['log', 'chunks']);
  if (own !== null) {
    await own.node.nodetool('snapshot', keyspace);
    await own.node.nodetool('flush');
    const before = (await filesWith(own.directory, secrets)).join('\n');
    for (const folder of [/\/log-/, /\/chunks-/, /system\/paxos-/, /\/snapshots\//, /^commitlog\//m]) {
      expect(before).toMatch(folder);
    }
  }
  await expect.poll(() => filesWith(archive, secrets), { timeout: LONG_MILLIS }).not.toEqual([]);

  for (const selector of [{ tag: 'of-cart' }, { data: { key: 'custom', value: custom } }]) {
    await client.eraseMatching(selector, { reason: 'request 1' });
  }
  expect((await client.streamMetadata('person')).metadata).toEqual({ maxCount: 9 });
  const position = await client.eraseEvents('person', [0, 2], { reason: 'request 1' });
  const sizes = async (reader: GraveyarClient): Promise<number[]> =>
    (await reader.readStream('person').toArray()).map(({ data }) => data.length);
  const remaining = [0, padded(kept).length, 0];
  expect(await sizes(client)).toEqual(remaining);
  const said = await graveyar(MAIN, 'stream', 'erasure', String(position), '--wait', '--address', current.address);
  expect(said).toMatch(/and from the archive .*\nthe files of the database keep the content/);
  expect(await filesWith(archive, secrets)).toEqual([]);
  await expect(graveyar(OLD, 'cql', 'check', ...place)).rejects.toThrow('start the newer version');
  expect(await tablesWith(session, secrets)).toEqual([]);
  expect(await tablesWith(session, [kept])).toEqual(['chunks']);

  if (own === null) {
    console.warn(`NOT RUN: clearing and searching the database's files, because TEST_CQL gives no access to them`);
    return;
  }
  const { node, directory: files } = own;
  await node.nodetool('repair', '--full', keyspace);
  await node.nodetool('truncatehints');
  await node.nodetool('drain');
  await node.kill();
  await node.start();
  await node.nodetool('compact', keyspace);
  await node.nodetool('compact', 'system', 'paxos');
  await node.nodetool('clearsnapshot', '--all', keyspace);
  await expect.poll(() => filesWith(files, secrets), { timeout: 20_000, interval: 1000 }).toEqual([]);
  expect(await filesWith(files, [kept])).not.toEqual([]);
  await expect.poll(() => sizes(client).catch(String), { timeout: LONG_MILLIS }).toEqual(remaining);
});
