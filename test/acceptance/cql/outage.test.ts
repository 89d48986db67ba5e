// Three replicas, of which one misses writes for good. With TEST_CQL, the shell commands
// TEST_CQL_STOP and TEST_CQL_START take a node away and bring it back, and wait for that.
// Otherwise the test starts three Cassandra nodes, and also changes the number of replicas.
import { exec } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { databaseLog } from '../../../src/storage/cql/driver/database-log.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { askWithin } from '../../../src/storage/cql/until-answered.ts';
import { checkColdReads } from '../../support/cql/cold-reads.ts';
import { filesWith, marker } from '../../support/cql/file-markers.ts';
import { graveyar, serve } from '../../support/cql/keyspace-servers.ts';
import { GIVEN_DATABASE, TestDatabase } from '../../support/cql/test-database.ts';
import { nth } from '../../support/nth.ts';
import { MAIN, runGraveyar } from '../../support/processes/server-process.ts';
import { TEST_SEED } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const { TEST_CQL_STOP = '', TEST_CQL_START = '' } = process.env;
const isOwn = GIVEN_DATABASE === '';
const hasOutage = isOwn || TEST_CQL_STOP + TEST_CQL_START !== '';
const LONG = { timeout: 900_000 };
const database = new TestDatabase(hasOutage ? 3 : 1);
const ask = askWithin({ clock: systemClock, random: Math.random }, new AbortController().signal, 120_000);

async function duringOutage(work: () => Promise<void>): Promise<void> {
  if (!hasOutage) {
    console.warn('NOT RUN: the outage of a node, because TEST_CQL_STOP and TEST_CQL_START are not set');
    return work();
  }
  if (!isOwn) expect([TEST_CQL_STOP, TEST_CQL_START], 'TEST_CQL_STOP and TEST_CQL_START').not.toContain('');
  await (isOwn ? nth(database.nodes, 2).kill() : promisify(exec)(TEST_CQL_STOP));
  try {
    await work();
  } finally {
    await (isOwn ? nth(database.nodes, 2).start() : promisify(exec)(TEST_CQL_START));
  }
}

it(`reads rightly after a node has missed appends and deletions (TEST_SEED=${TEST_SEED})`, LONG, async () => {
  const { name, flags, url } = await database.newKeyspace();
  const session = await database.connect(name);
  const log = databaseLog(session, 'other');
  const buckets = [...Array(30).keys()];
  const rows = buckets.slice(0, 9).map((position) => ({ position, group: randomUUID(), size: 1, data: Buffer.of(1) }));
  for (const bucket of buckets) await ask(() => log.swap(bucket, null, { epoch: 1, start: 0, next: 9 }, rows));
  const leader = await serve(MAIN, flags);
  const known: { position: number; type: string }[] = [];
  const append = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n++) {
      const type = n % 3 === 0 ? 'paid' : 'placed';
      known.push({ type, position: (await leader.client.append(`s-${known.length}`, [{ type }])).lastPosition });
    }
  };
  await append(40);
  await duringOutage(async () => {
    await append(100);
    const dropped = [1, 4].map((from) => ({ from, to: from + 2 }));
    for (const bucket of buckets) await ask(() => log.rewrite(bucket, 1, { expected: null, rows: [], dropped }));
  });
  const answering = async () => (await session.readEach('SELECT key FROM system.local')).size;
  await expect.poll(answering).toBeGreaterThanOrEqual(database.replicas);
  await append(5);

  const follower = await serve(MAIN, flags);
  const scanned = await checkColdReads(follower.client, known, new SeededRandom(TEST_SEED));
  expect(scanned).toEqual(known.map(({ position }) => position));
  for (const bucket of buckets) {
    const reverse = bucket % 3 === 0;
    expect(await log.positions(bucket, { from: 0, to: 7, limit: 3, reverse })).toEqual(reverse ? [6, 3, 0] : [0, 3, 6]);
  }
  await Promise.all([leader.stop(), follower.stop()]);
  await graveyar(MAIN, 'check', url);
});

if (isOwn) {
  it.each([[[2, 3]], [[3]]])('hides no event while one replica is raised in the steps %j', LONG, async (steps) => {
    const { name, flags, url } = await database.unusedKeyspace();
    await graveyar(MAIN, 'cql', 'init', '--create-keyspace', '1', ...flags);
    const session = await database.connect(name);
    const warnings = async () =>
      (await runGraveyar(['cql', 'check', ...flags], { timeoutMillis: LONG.timeout })).stderr;
    const leader = await serve(MAIN, flags);
    const streams = Array.from({ length: 60 }, (_, n) => `s-${n}`);
    await Promise.all(streams.map((stream) => leader.client.append(stream, [{ type: 'placed' }])));
    const readAtNewServer = async (): Promise<string> => {
      const server = await serve(MAIN, flags);
      const reads = streams.map(async (stream) => (await server.client.readStream(stream).toArray()).length);
      expect(await Promise.all(reads)).toEqual(streams.map(() => 1));
      await server.stop();
      return JSON.stringify(server.log);
    };
    for (const [step, count] of steps.entries()) {
      const replication = `{'class': 'NetworkTopologyStrategy', '${database.datacenter}': ${count}}`;
      await session.define(`ALTER KEYSPACE ${name} WITH replication = ${replication}`);
      const advice = new RegExp(`to {datacenter1: ${count}}.*full repair`);
      await expect.poll(() => JSON.stringify(leader.log)).toMatch(advice);
      expect(await readAtNewServer()).toMatch(advice);
      expect(await warnings()).toMatch(advice);
      await leader.client.append(`step-${step}`, [{ type: 'placed' }]);
      for (const node of database.nodes) await node.nodetool('repair', '--full', '-pr', name);
      await graveyar(MAIN, 'cql', 'init', ...flags);
      expect(await warnings()).toBe('');
    }
    expect(await readAtNewServer()).not.toContain('full repair');
    await leader.stop();
    await graveyar(MAIN, 'check', url);
  });

  it('clears the tables of a former replica only with nodetool cleanup', LONG, async () => {
    const { name, flags } = await database.newKeyspace();
    const everywhere = (...words: string[]) => Promise.all(database.nodes.map((node) => node.nodetool(...words, name)));
    const secret = marker();
    const files = async () =>
      (await Promise.all(database.nodes.map((node) => filesWith(join(node.dataDirectory, name), [secret])))).flat();
    const { client } = await serve(MAIN, flags);
    await client.append('person', [{ type: 'large', data: Buffer.concat([secret, randomBytes(300_000)]) }]);
    const replication = `{'class': 'NetworkTopologyStrategy', '${database.datacenter}': 2}`;
    await (await database.connect(name)).define(`ALTER KEYSPACE ${name} WITH replication = ${replication}`);
    await client.untilErased(await client.eraseEvents('person', [0], { reason: 'request 1' }));

    for (const node of database.nodes) await node.nodetool('repair', '--full', name);
    await everywhere('flush');
    await everywhere('compact');
    expect(await files()).not.toEqual([]);
    await everywhere('cleanup');
    await expect.poll(files).toEqual([]);
  });
}
