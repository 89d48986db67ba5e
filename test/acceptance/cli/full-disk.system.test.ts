// A real server on a small disk: it refuses events before a write fails, goes on with everything
// else, and also starts when another process has filled the disk.
import { cpSync, mkdirSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { appendWhenThereIsRoom, fillStore, idsIn } from '../../support/disk/fill-store.ts';
import { mountSmallDisk } from '../../support/disk/small-disk.ts';
import type { SmallDisk } from '../../support/disk/small-disk.ts';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar, spawnServer, startServerProcess } from '../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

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

async function start(
  disk: SmallDisk,
  more: readonly string[] = [],
): Promise<{ server: ServerProcess; client: GraveyarClient }> {
  const server = await startServerProcess({ dataDirectory: join(disk.path, 'data'), flags: [...FLAGS, ...more] });
  const client = new GraveyarClient(server.address, { deadlineMillis: 20_000 });
  endings.push(() => {
    client.close();
    server.kill('SIGKILL');
    return server.exited;
  });
  return { server, client };
}

/** Runs a server until it logs `stopWhen`, or ends by itself. */
function serve(disk: SmallDisk, more: readonly string[], stopWhen: RegExp): Promise<CommandResult> {
  const flags = [...FLAGS, '--port', '0', '--metrics-port', '0', '--log-format', 'json', ...more];
  return runGraveyar(['serve', '--data-directory', join(disk.path, 'data'), ...flags], { stopWhen });
}

/** Takes all free space, including that of the reserve file. */
function occupyAll(disk: SmallDisk): void {
  rmSync(join(disk.path, 'data', 'reserve'), { force: true });
  disk.occupy();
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

  it('serves every acknowledged event without any free space or reserve file', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    const [state, older] = [join(disk.path, 'data', 'state'), join(disk.path, 'older')];
    const first = await start(disk);
    const ids = [await appendWhenThereIsRoom(first.client, 's')];
    await first.server.stop();
    cpSync(state, older, { recursive: true });
    const second = await start(disk);
    ids.push(await appendWhenThereIsRoom(second.client, 's'), await appendWhenThereIsRoom(second.client, 's'));
    await second.client.setStreamMetadata('s', { truncateBefore: 1 });
    second.server.kill('SIGKILL');
    await second.server.exited;
    // As after a power loss: the newest events are only in the log.
    rmSync(state, { recursive: true });
    renameSync(older, state);
    occupyAll(disk);

    const { server, client } = await start(disk, ['--port', String(nth(await freePorts(1), 0))]);
    expect(await idsIn(client, 's')).toEqual(ids.slice(1));
    expect(await get(server, '/readyz')).toMatch(/^ok; the disk of this member is full/);
    expect((await fillStore(client, 's')).ids).toEqual([]);
    await expect(client.setStreamMetadata('s', { maxCount: 1 })).rejects.toMatchObject({ code: 'DISK_FULL' });
    await expect(client.cluster.invite()).rejects.toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
    expect(await client.append('s', [{ id: nth(ids, 2), type: 't' }])).toMatchObject({ firstRevision: 2 });

    const subscription = client.subscribe({ stream: 's', after: 1 }, { store: 'any' })[Symbol.asyncIterator]();
    expect((await subscription.next()).value).toMatchObject({ id: ids[2] });
    disk.vacate();
    ids.push(await appendWhenThereIsRoom(client, 's'));
    expect((await subscription.next()).value).toMatchObject({ id: ids[3] });
    await subscription.return();
    expect(await idsIn(client, 's')).toEqual(ids.slice(1));
    expect(await server.stop()).toEqual({ code: 0, signal: null });
  });

  it('can be stopped while it is read-only, and serves no directory of another owner', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    await (await start(disk, ['--owner', 'production'])).server.stop();
    occupyAll(disk);
    const copy = await serve(disk, ['--owner', 'staging'], /read-only/);
    expect(copy.stderr).toContain('belongs to owner production');
    const { server } = await start(disk, ['--owner', 'production']);
    expect(await server.stop()).toEqual({ code: 0, signal: null });
  });
});

describe('a member of a larger cluster without any free space or reserve file', { timeout: 180_000 }, () => {
  it('serves nothing, says that it waits, can be stopped, and starts when there is space', async () => {
    const disk = smallDisk();
    if (disk === null) return;
    const directory = await temporaryDirectory();
    endings.push(() => directory.remove());
    mkdirSync(join(disk.path, 'data'));
    symlinkSync(join(disk.path, 'data'), join(directory.path, 'node-1'));
    const cluster = await startCluster(directory.path, 3, { flags: FLAGS });
    await appendWhenThereIsRoom(cluster.client(), 's').finally(() => cluster.stop());
    occupyAll(disk);

    const [port = 0, peerPort = 0, metricsPort = 0] = await freePorts(3);
    const own = ['--port', String(port), '--peer-port', String(peerPort), '--metrics-port', String(metricsPort)];
    const stopped = await serve(disk, own, /waits for free disk space/);
    expect([stopped.code, stopped.signal]).toEqual([0, null]);
    expect(stopped.stderr).toContain('other members may have newer events');

    const server = spawnServer({ dataDirectory: join(disk.path, 'data'), flags: [...FLAGS, ...own] });
    endings.push(() => {
      server.kill('SIGKILL');
      return server.exited;
    });
    const readiness = async (): Promise<string> => (await fetch(`http://127.0.0.1:${metricsPort}/readyz`)).text();
    await expect.poll(readiness).toContain('quarantined: disk-full');
    disk.vacate();
    await eventually('the start', () => server.log.some(({ message }) => message === 'store recovered'));
  });
});
