// A real server on a small disk: it refuses events before a write fails, goes on with everything
// else, and also starts when another process has filled the disk.
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import { appendWhenThereIsRoom, fillStore, idsIn } from '../support/disk/fill-store.ts';
import { mountSmallDisk } from '../support/disk/small-disk.ts';
import type { SmallDisk } from '../support/disk/small-disk.ts';
import { eventually } from '../support/eventually.ts';
import { nth } from '../support/nth.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { runGraveyar, spawnServer, startServerProcess } from '../support/processes/server-process.ts';
import type { ServerProcess } from '../support/processes/server-process.ts';

const MiB = 1024 * 1024;
const FLAGS = ['--segment-size', '1MiB', '--log-size', '1MiB'];
const endings: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
});

function smallDisk(): SmallDisk | null {
  const disk = mountSmallDisk(96 * MiB);
  if (disk !== null) endings.push(() => disk.remove());
  return disk;
}

async function start(disk: SmallDisk): Promise<{ server: ServerProcess; client: GraveyarClient }> {
  const server = await startServerProcess({ dataDirectory: join(disk.path, 'data'), flags: FLAGS });
  const client = new GraveyarClient(server.address, { deadlineMillis: 20_000 });
  endings.push(() => {
    client.close();
    server.kill('SIGKILL');
    return server.exited;
  });
  return { server, client };
}

async function get(server: ServerProcess, path: string): Promise<string> {
  return (await fetch(server.metricsUrl + path)).text();
}

describe('a server that fills its disk', { timeout: 180_000 }, () => {
  it('refuses events, serves reads and deletions, and accepts events when there is room', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    const { server, client } = await start(disk);
    const { ids: first, refusal } = await fillStore(client, 'full');
    const ids = [...first];
    expect(ids.length).toBeGreaterThan(100);
    expect(refusal).toMatchObject({ code: 'DISK_FULL', member: 'node-1', path: join(disk.path, 'data') });
    expect(refusal.freeBytes).toBeLessThan(refusal.neededBytes);

    // A compaction may make room again at any moment.
    const reportsWhenFull = async (): Promise<string[]> => {
      ids.push(...(await fillStore(client, 'full')).ids);
      return [await get(server, '/readyz'), await get(server, '/metrics')];
    };
    const reports = [/^ok; the disk of this member is full/, /^graveyar_disk_full 1$/m];
    await expect.poll(reportsWhenFull).toEqual(reports.map((report): unknown => expect.stringMatching(report)));
    expect(await idsIn(client, 'full')).toEqual(ids);
    await client.setStreamMetadata('full', { truncateBefore: 10 });
    expect(await idsIn(client, 'full')).toEqual(ids.slice(10));

    disk.resize(256 * MiB);
    const next = await appendWhenThereIsRoom(client, 'full');
    expect(await idsIn(client, 'full')).toEqual([...ids.slice(10), next]);
    expect(await server.stop()).toEqual({ code: 0, signal: null });
  });

  it('starts on a disk without any free space, thanks to its reserve file', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    const first = await start(disk);
    const id = await appendWhenThereIsRoom(first.client, 's');
    const reserveFile = join(disk.path, 'data', 'reserve');
    const size = (): number => statSync(reserveFile, { throwIfNoEntry: false })?.size ?? 0;
    await eventually('the reserve file', () => size() === 24 * MiB, 60_000);
    first.server.kill('SIGKILL');
    await first.server.exited;
    disk.occupy();

    const { server, client } = await start(disk);
    expect(size()).toBe(0);
    expect(await idsIn(client, 's')).toEqual([id]);
    disk.occupy();
    const refused = await fillStore(client, 's');
    disk.vacate();
    const next = await appendWhenThereIsRoom(client, 's');
    expect(await idsIn(client, 's')).toEqual([id, ...refused.ids, next]);
    expect(await server.stop()).toEqual({ code: 0, signal: null });
  });

  it('says in its readiness that it waits for space, and starts when there is some', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    await (await start(disk)).server.stop();
    disk.occupy();
    const port = nth(await freePorts(1), 0);
    const flags = [...FLAGS, '--metrics-port', String(port)];
    const server = spawnServer({ dataDirectory: join(disk.path, 'data'), flags });
    endings.push(() => {
      server.kill('SIGKILL');
      return server.exited;
    });
    const readiness = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/readyz`)).text();
    await expect.poll(readiness).toContain('waiting for free disk space');
    disk.vacate();
    await server.serving;
  });

  it('waits for space when the reserve file is used up, and can be stopped meanwhile', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    const first = await start(disk);
    await first.server.stop();
    disk.occupy();
    const flags = [...FLAGS, '--port', '0', '--metrics-port', '0', '--log-format', 'json'];
    const stopped = await runGraveyar(['serve', '--data-directory', join(disk.path, 'data'), ...flags], {
      timeoutMillis: 60_000,
      stopWhen: /waits for free disk space/,
    });
    expect([stopped.code, stopped.signal]).toEqual([0, null]);
    disk.vacate();
    const { client } = await start(disk);
    await appendWhenThereIsRoom(client, 's');
  });
});
