// Release 0.5.0 leaves the text of erased tags in a deep store. After an upgrade, its erasures
// count as done only when no file has that text.
import { existsSync, watch } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { textTagKey } from '../../../src/storage/state/keys.ts';
import { copyWithLinks } from '../../support/deep/ballast.ts';
import { appendOrders } from '../../support/deep/deep-store.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { deepen } from '../../support/deep/levels.ts';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { spawnServer, startServerProcess } from '../../support/processes/server-process.ts';
import type { SpawnedServer } from '../../support/processes/server-process.ts';
import { whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Cleaning belongs to the erasures, so it must not pause with reclaiming. */
const FLAGS = ['--segment-size=1MiB', '--disk-reserve=0', '--reclaim-rate=0'];
const ANN = 'email:ann@example.com';

const directory = await temporaryDirectory();
const original = join(directory.path, 'original');
let erasure: number;

beforeAll(async () => {
  await withRelease(original, async (client) => {
    for (const [i, tag] of [ANN, 'email:ben@example.com'].entries())
      await client.append(`person-${i}`, [{ type: 'joined', tags: [tag] }]);
    await appendOrders(client, 0, 200);
  });
  await deepen(original);
  erasure = await eraseWithRelease(original, 'person-0', ANN);
});
afterAll(directory.remove);

function withRelease<T>(dataDirectory: string, work: (client: GraveyarClient) => Promise<T>): Promise<T> {
  return whileServing('5e7bbda1', { dataDirectory, flags: FLAGS }, ({ address }) => {
    const client = new GraveyarClient(address);
    return work(client).finally(() => client.close());
  });
}

/** Returns the position of the erasure, and proves that its tag is still in a table. */
async function eraseWithRelease(dataDirectory: string, streamId: string, tag: string): Promise<number> {
  const position = await withRelease(dataDirectory, async (client) => {
    const asked = await client.eraseEvents(streamId, 'all', { reason: 'asked' });
    // Today's wait fails with such a server, because its erasures reach less.
    await eventually('the erasure', async () => (await client.cluster.erasure(asked)).done);
    return asked;
  });
  expect(filesWithTag(dataDirectory, tag)).toContainEqual(expect.stringMatching(/\.sst$/));
  return position;
}

function filesWithTag(dataDirectory: string, tag: string): string[] {
  return findMarkers(dataDirectory, [tag]).map(({ file }) => file);
}

async function copyAs(name: string): Promise<string> {
  await copyWithLinks(original, join(directory.path, name));
  return join(directory.path, name);
}

async function kill(server: SpawnedServer): Promise<void> {
  server.kill('SIGKILL');
  await server.exited;
}

/** Asks a member of this version whose background work never begins. */
async function isDoneAtStart(dataDirectory: string, position: number): Promise<boolean> {
  const node = await openReplicatedStore(dataDirectory, {
    segmentBytes: MiB,
    settings: { reclaim: { checkMillis: 3_600_000 } },
  });
  return (await node.admin.erasure(position, AbortSignal.timeout(60_000)).finally(() => node.close())).done;
}

/** Starts this version, and kills it as soon as it reports the erasure as done. */
async function runUntilDone(dataDirectory: string, position: number): Promise<void> {
  const server = await startServerProcess({ dataDirectory, flags: FLAGS });
  const client = new GraveyarClient(server.address);
  try {
    await eventually('the erasure to be done', async () => (await client.cluster.erasure(position)).done);
  } finally {
    client.close();
    await kill(server);
  }
}

describe('a tag that 0.5.0 has erased', () => {
  it('is in no file after the upgrade', async () => {
    const path = await copyAs('upgraded');
    expect(await isDoneAtStart(path, erasure)).toBe(false);
    await runUntilDone(path, erasure);
    expect(filesWithTag(path, ANN)).toEqual([]);
    expect(await runInProcess(['check', path])).toMatchObject({ code: 0 });
  });

  it('leaves tables and manifest before its erasure is done, although the server is killed', async () => {
    const dataDirectory = await copyAs('killed');
    const table = join(dataDirectory, nth(filesWithTag(dataDirectory, ANN), 0));
    // In a large store, the deleted key can be the first of a table, which the manifest records.
    const engine = await RocksKeyValue.open(join(dataDirectory, 'state'));
    await engine.write((batch) => batch.delete(textTagKey(ANN, 0))).finally(() => engine.close());
    expect(filesWithTag(dataDirectory, ANN)).toContainEqual(expect.stringContaining('MANIFEST'));

    // The first kill comes right after the start, and the second when the table is compacted.
    await kill(await startServerProcess({ dataDirectory, flags: FLAGS }));
    const server = spawnServer({ dataDirectory, flags: FLAGS });
    onTestFinished(() => kill(server));
    const watcher = watch(join(dataDirectory, 'state'), () => {
      if (!existsSync(table)) server.kill('SIGKILL');
    });
    await eventually('the table to be compacted', () => !existsSync(table)).finally(() => watcher.close());
    await kill(server);
    // On a busy machine, the kill may come after the cleaning.
    const left = filesWithTag(dataDirectory, ANN);
    expect((await isDoneAtStart(dataDirectory, erasure)) ? left : []).toEqual([]);

    await runUntilDone(dataDirectory, erasure);
    expect(filesWithTag(dataDirectory, ANN)).toEqual([]);
    expect(await runInProcess(['check', dataDirectory])).toMatchObject({ code: 0 });
  });
});
