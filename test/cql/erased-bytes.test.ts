// Erases events on a real Cassandra, does what docs/operating/cql/erasure.md describes, and
// then searches all its files. The keyspace is of the release 0e67bb42, whose server runs at first.
import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import { CassandraNode } from '../support/cql/cassandra-node.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { MAIN, runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const OLD = checkOutRelease('0e67bb42').main;
const KEYSPACE = 'graveyar';
const LONG_MILLIS = 300_000;
/**
 * Tables are compressed with LZ4, which keeps the first copy of random bytes in each block as it
 * is. A marker is searched in pieces, because the end of a block may cut it.
 */
const PIECE = 16;
const marker = (): Buffer => randomBytes(4 * PIECE);

/** The files below a directory that have a piece of one of the markers. */
async function filesWith(directory: string, markers: readonly Buffer[]): Promise<string[]> {
  const pieces = markers.flatMap((one) => [0, 1, 2, 3].map((i) => one.subarray(i * PIECE, (i + 1) * PIECE)));
  const found: string[] = [];
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    // A compaction may have removed it meanwhile.
    const bytes = entry.isFile() ? await readFile(path).catch(() => null) : null;
    if (pieces.some((piece) => bytes?.includes(piece))) found.push(relative(directory, path));
  }
  return found;
}

async function graveyar(main: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runGraveyar(args, { main, timeoutMillis: LONG_MILLIS });
  if (code !== 0) throw new Error(`graveyar ${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}

async function serve(main: string, name: string, flags: readonly string[]) {
  const own = ['--storage', 'cql', '--name', name, ...flags, '--port', String(await freePorts(1))];
  const server = await startServerProcess({ main, dataDirectory: 'unused', flags: own });
  const client = new GraveyarClient(server.address, { discover: false, deadlineMillis: LONG_MILLIS });
  const stop = async (): Promise<void> => {
    client.close();
    await server.stop();
  };
  onTestFinished(stop);
  return { client, stop, address: server.address };
}

it('leaves no erased bytes in the files of Cassandra', { timeout: 4 * LONG_MILLIS }, async () => {
  const { path, remove } = await temporaryDirectory();
  const [files, archive] = [join(path, 'cassandra'), join(path, 'archive')];
  const [native = 0, storage = 0, jmx = 0] = await freePorts(3);
  const node = await CassandraNode.create(files, { native, storage, jmx }, {});
  onTestFinished(() => node.kill().then(remove));
  await node.start();
  const place = ['--cql-contact-points', `127.0.0.1:${native}`, '--cql-datacenter', 'datacenter1'];
  place.push('--cql-keyspace', KEYSPACE);
  await graveyar(OLD, 'cql', 'init', ...place, '--create-keyspace', '1');
  // Reclaiming the archive's old checkpoints would shut the old server out before it starts.
  const current = await serve(MAIN, 'new', [...place, '--archive-to', archive, '--reclaim-rate', '0']);
  const { client } = current;
  const [small, large, metadata, kept] = [marker(), marker(), marker(), marker()];
  const tag = randomBytes(2 * PIECE).toString('hex');
  const secrets = [small, large, metadata, Buffer.from(tag)];
  const padded = (bytes: Buffer): Buffer => Buffer.concat([bytes, randomBytes(300_000), bytes]);
  const events = [padded(large), padded(kept)].map((data) => ({ type: 'large', data }));
  await client.append('person', events);
  await client.append('person', [{ type: 'small', data: small, metadata, tags: [tag] }]);
  const old = await serve(OLD, 'old', place);
  await node.nodetool('snapshot', KEYSPACE);
  await node.nodetool('flush');
  const before = (await filesWith(files, secrets)).join('\n');
  for (const folder of [/\/log-/, /\/chunks-/, /system\/paxos-/, /\/snapshots\//, /^commitlog\//m]) {
    expect(before).toMatch(folder);
  }
  await expect.poll(() => filesWith(archive, secrets), { timeout: LONG_MILLIS }).not.toEqual([]);

  // The old server hides the content, and keeps the erasure open until it is no longer listed.
  const position = await client.eraseEvents('person', [0, 2], { reason: 'request 1' });
  const sizes = async (reader: GraveyarClient): Promise<number[]> =>
    (await reader.readStream('person').toArray()).map(({ data }) => data.length);
  const remaining = [0, padded(kept).length, 0];
  expect(await sizes(old.client)).toEqual(remaining);
  expect(await client.cluster.erasure(position)).toMatchObject({ done: false, members: [{}, { name: 'old' }] });
  await old.stop();
  const said = await graveyar(MAIN, 'stream', 'erasure', String(position), '--wait', '--address', current.address);
  expect(said).toMatch(/and from the archive .*\nthe files of the database keep the content/);
  expect(await filesWith(archive, secrets)).toEqual([]);
  await expect(graveyar(OLD, 'cql', 'check', ...place)).rejects.toThrow('start the newer version');

  await node.nodetool('repair', '--full', KEYSPACE);
  await node.nodetool('truncatehints');
  await node.nodetool('drain');
  await node.kill();
  await node.start();
  await node.nodetool('compact', KEYSPACE);
  await node.nodetool('compact', 'system', 'paxos');
  await node.nodetool('clearsnapshot', '--all', KEYSPACE);
  await expect.poll(() => filesWith(files, secrets), { timeout: 20_000, interval: 1000 }).toEqual([]);
  expect(await filesWith(files, [kept])).not.toEqual([]);
  await expect.poll(() => sizes(client).catch(String), { timeout: LONG_MILLIS }).toEqual(remaining);
});
