/**
 * What every object store must do for an archive, behind a proxy that injects faults and ignores
 * conditions.
 */
import { afterAll, afterEach, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { readArchive } from '../../../src/backup/read-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import type { BackupTarget, TargetOptions } from '../../../src/backup/targets/target.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../../src/backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { exported, newFolder, rowsIn } from '../../acceptance/cli/import-export/parquet/exports.ts';
import { dataIn, History, itemsOf, KEY, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { TARGET_FAULTS, startFaultProxy } from '../../support/backup/fault-proxy.ts';
import type { S3Server } from '../../support/backup/s3-server.ts';

export const lived = (): History => new History().append('a', 'b').append('c').delete('b').erase('c').append('a');

type Subject = Awaited<ReturnType<typeof useObjectStore>>;

/** Starts the proxy. It ends with the test file, and so does the server. */
export async function useObjectStore(
  server: Pick<S3Server, 'endpoint' | 'newTarget' | 'stop'>,
  environment: Record<string, string>,
) {
  const proxy = await startFaultProxy(server.endpoint);
  afterEach(() => {
    proxy.fault = () => null;
  });
  afterAll(async () => {
    await proxy.stop();
    await server.stop();
  });

  async function target(url: string, options: Partial<TargetOptions> = {}): Promise<BackupTarget> {
    const { signal } = new AbortController();
    const opened = await openTarget(url, { clock: systemClock, signal, environment, ...options });
    onTestFinished(() => {
      opened.close();
    });
    return opened;
  }

  async function archiveAt(url: string, options: Partial<TargetOptions> = {}): Promise<Archive> {
    return openOrCreateArchive(await target(url, options), SHOP, KEY);
  }

  return { server, environment, proxy, target, archiveAt };
}

export function objectStoreContract({ server, environment, proxy, target, archiveAt }: Subject): void {
  it('has empty, replaced and missing files, under names with any characters', async () => {
    const opened = await target(server.newTarget());
    const folder = 'ä b+c&d%41#';
    for (const text of ['', 'first', 'second']) {
      await opened.write(`${folder}/007`, Buffer.from(`--${text}`).subarray(2));
      const read = await Promise.all([undefined, 3, 99].map((length) => opened.read(`${folder}/007`, length)));
      expect(read.map(String)).toEqual([text, text.slice(0, 3), text]);
    }
    expect(await opened.list('')).toEqual({ files: [], folders: [folder] });
    expect(await opened.list(folder)).toMatchObject({ files: [{ name: '007', bytes: 6 }], folders: [] });
    for (let times = 0; times < 2; times++) await opened.remove(`${folder}/007`);
    expect(await opened.read(`${folder}/007`)).toBeNull();
  });

  it.each(TARGET_FAULTS.filter((fault) => fault !== 'hang'))(
    'survives it if each request meets "%s" first',
    async (fault) => {
      const met = new Set<string>();
      proxy.fault = (method, path) => {
        if (met.delete(method + path)) return null;
        met.add(method + path);
        return fault;
      };
      const archive = await archiveAt(server.newTarget(proxy.endpoint));
      await appendRecords(archive, lived().source(), { fileBytes: 200 });
      expect(await pruneArchive(archive, { before: 9 * SECOND })).toMatchObject({ position: 6, warnings: [] });
      expect(dataIn(await storedIn(archive))).toEqual(['a:0', 'a:5']);
      expect(await verifyArchive(archive)).toMatchObject({ events: 6, problems: [], notes: [] });
    },
  );

  it('gives up a request that hangs, and erases what arrives after all', async () => {
    const url = server.newTarget();
    const history = new History().append('a').append('b');
    const [first, second] = [await archiveAt(url), await archiveAt(url.replace(server.endpoint, proxy.endpoint))];
    const hurried = await target(url.replace(server.endpoint, proxy.endpoint), { requestMillis: 50 });
    proxy.fault = () => 'hang';
    await expect(hurried.list('')).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringContaining('no answer in 50 ms') as string,
    });
    const held = Promise.withResolvers<'hang'>();
    proxy.fault = (method) => {
      // The last listing that was given up may arrive only now.
      if (method !== 'PUT') return null;
      proxy.fault = () => null;
      held.resolve('hang');
      return 'hang';
    };
    const late = appendRecords(second, history.source());
    await held.promise;
    await appendRecords(first, new History().append('a').append('b').erase('a').source());
    await carryOutErasures(first);
    await proxy.release();
    await late;
    expect(dataIn(await storedIn(first))).toContain('a:0');
    await carryOutErasures(first);
    expect(dataIn(await storedIn(first))).toEqual(['b:1']);
  });

  it('stays whole with two writers that also merge', async () => {
    const [url, history] = [server.newTarget(proxy.endpoint), new History()];
    const writers = await Promise.all([archiveAt(url), archiveAt(url)]);
    const write = async (archive: Archive, i: number): Promise<void> => {
      for (let round = 0; round < 12; round += 1) {
        await appendRecords(archive, history.append('a').append('b').source(), { fileBytes: 150 * i });
        await mergeFiles(archive, 1000);
      }
    };
    await Promise.all(writers.map(write));
    const archive = await archiveAt(url);
    expect(dataIn(await itemsOf(readArchive(archive)))).toEqual(dataIn(history.items));
    expect((await verifyArchive(archive)).problems).toEqual([]);
  });

  it('loses nothing while the target is away', async () => {
    const archive = await archiveAt(server.newTarget(proxy.endpoint));
    proxy.fault = () => 'refuse';
    await expect(appendRecords(archive, lived().source())).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    proxy.fault = () => null;
    expect(await appendRecords(archive, lived().source())).toMatchObject({ events: 6 });
  });

  it('is exported to Parquet, with the erasures that its files still lack', async () => {
    const [url, folder] = [server.newTarget(), await newFolder()];
    await appendRecords(await openOrCreateArchive(await target(url), SHOP, null), lived().source());
    await exported(folder, ['--archive', url], 0, environment);
    const rows = (await rowsIn(folder)).map((row) => [row[0], row.includes(true)]);
    expect(rows).toEqual([
      [0, false],
      [2, true],
      [5, false],
    ]);
  });
}
