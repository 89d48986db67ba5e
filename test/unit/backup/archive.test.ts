// Opening an archive, appending to it, its moments, and what verify finds.
import { describe, expect, it } from 'vitest';
import { RemovedRange } from '../../../src/storage/record/removed-records.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { MomentInGap } from '../../../src/backup/backup-error.ts';
import { createBackup } from '../../../src/backup/create-backup.ts';
import type { BackupSource } from '../../../src/backup/create-backup.ts';
import { resolveRestorePoint, restorableWindows } from '../../../src/backup/restore-points.ts';
import { openArchive, openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { readArchive, recordsOfStreams } from '../../../src/backup/read-archive.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { dataIn, History, itemsOf, KEY, SECOND, SHOP } from '../../support/backup/histories.ts';
import { failingAfter, memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const sample = (): History => new History().append('a').append('a', 'b', 'c').append('b').append('c').append('a');

async function archived(history: History, key: Buffer | null = null, fileBytes = 1): Promise<[Archive, TargetFiles]> {
  const files: TargetFiles = new Map();
  const archive = await openOrCreateArchive(memoryTarget(files), SHOP, key);
  await appendRecords(archive, history.source(), { fileBytes });
  return [archive, files];
}

describe('opening', () => {
  it.each([
    ['another key', KEY, SHOP, Buffer.alloc(32), 'PERMISSION_DENIED', 'encrypted with another key'],
    ['no key', KEY, SHOP, null, 'PERMISSION_DENIED', 'no key file was given'],
    ['a needless key', null, SHOP, KEY, 'PERMISSION_DENIED', 'is not encrypted'],
    ['another store', null, { ...SHOP, clusterId: 'bank', lineage: 'x' }, null, 'IDENTITY_CONFLICT', 'cluster shop'],
    ['a store of the same name', null, { ...SHOP, lineage: 'x' }, null, 'IDENTITY_CONFLICT', 'another store'],
    ['another cluster id', null, { ...SHOP, clusterId: 'bank' }, null, 'IDENTITY_CONFLICT', 'another store'],
  ])('refuses %s, and changes nothing', async (_, first, identity, key, code, text) => {
    const [, files] = await archived(sample(), first);
    const before = new Map(files);
    const opening = openOrCreateArchive(memoryTarget(files), identity, key);
    await expect(opening).rejects.toMatchObject({ code, message: expect.stringContaining(text) as string });
    expect(files).toEqual(before);
  });

  it('refuses a newer format', async () => {
    const [, files] = await archived(sample());
    files.set(`first/manifest.${'0'.repeat(32)}`, Buffer.from('{"format":2}'));
    const opening = openOrCreateArchive(memoryTarget(files), SHOP, null);
    await expect(opening).rejects.toMatchObject({ code: 'STORAGE_FORMAT_TOO_NEW' });
  });

  it('never guesses among lineages, whatever their names', async () => {
    const [{ target }] = await archived(sample());
    const child = { clusterId: 'other', lineage: '../é', ancestors: [{ lineage: 'first', position: 1 }] };
    await openOrCreateArchive(target, child, null);
    await expect(openArchive(target, { lineage: null, key: null })).rejects.toThrow('one of ../é, first');
    expect((await openArchive(target, { lineage: '../é', key: null })).manifest).toMatchObject(child);
  });

  it('lets at most one of two creators with different keys in', async () => {
    const target = memoryTarget(new Map());
    const both = await Promise.allSettled([KEY, null].map((key) => openOrCreateArchive(target, SHOP, key)));
    expect(both.filter(({ status }) => status === 'rejected')).not.toEqual([]);
    const key = both[1]?.status === 'fulfilled' ? null : KEY;
    expect((await openOrCreateArchive(target, SHOP, key)).end).toBe(0);
  });
});

describe('appending', () => {
  it('ends files at transactions, and adds only what is new', async () => {
    const history = sample();
    const [archive] = await archived(history);
    expect(archive.links.map(({ to }) => to)).toEqual([1, 4, 5, 6, 7]);
    expect(await appendRecords(archive, history.append('d').source())).toMatchObject({ events: 1, files: 1 });
    expect(await appendRecords(archive, history.source())).toMatchObject({ events: 0, files: 0 });
    expect(dataIn(await itemsOf(readArchive(archive)))).toEqual(dataIn(history.items));
  });

  it('continues after an interruption at any operation', async () => {
    for (let operations = 0; operations < 20; operations += 1) {
      const files: TargetFiles = new Map();
      await openOrCreateArchive(memoryTarget(files, failingAfter(operations)), SHOP, KEY)
        .then((archive) => appendRecords(archive, sample().source(), { fileBytes: 1 }))
        .catch((error: unknown) => expect(error).toMatchObject({ code: 'UNAVAILABLE' }));
      const archive = await openOrCreateArchive(memoryTarget(files), SHOP, KEY);
      await appendRecords(archive, sample().source());
      expect(await verifyArchive(archive)).toMatchObject({ events: 7, problems: [], notes: [] });
    }
  });

  it('writes a lost file again, and only that one', async () => {
    const [archive, files] = await archived(sample());
    files.delete(`first/records/${archive.links[1]?.file.name ?? ''}`);
    await archive.refresh();
    await expect(resolveRestorePoint(archive, null)).rejects.toThrow('lacks the file with position 1');
    expect(await appendRecords(archive, sample().source())).toMatchObject({ events: 3, files: 1 });
  });

  it.each([false, true])(
    'refuses a store that was rolled back and has grown again (reclaimed: %s)',
    async (reclaimed) => {
      const history = sample();
      if (reclaimed) history.items[0] = RemovedRange.of(0, 1, SECOND);
      const [archive, files] = await archived(history, null, 10_000);
      const before = new Map(files);
      const [earlier, later] = [
        new History().append('a').append('a', 'b', 'c').append('x', 'y', 'z').append('a'),
        new History(),
      ];
      for (let i = 0; i < 9; i += 1) later.append('a');
      for (const other of [earlier, later]) {
        await expect(appendRecords(archive, other.source())).rejects.toThrow('different events at position 6');
      }
      expect(files).toEqual(before);
    },
  );

  it('leaves no stream id or data readable under a key', async () => {
    const history = new History().append('visible-name');
    const shows = async (key: Buffer | null): Promise<boolean> =>
      [...(await archived(history, key))[1].values()].some((bytes) => bytes.includes('visible-name'));
    expect([await shows(null), await shows(KEY)]).toEqual([true, false]);
  });

  it('reads whole only the files that have a stream', async () => {
    const [, files] = await archived(sample());
    let reads = 0;
    const target = memoryTarget(
      files,
      (operation, path) => (reads += Number(operation === 'read' && path.includes('/records'))),
    );
    const found = await Array.fromAsync(recordsOfStreams(await openOrCreateArchive(target, SHOP, null), ['b'], 0, 7));
    expect([dataIn(found.flat()), reads]).toEqual([['b:2', 'b:4'], 5 + 2]);
  });
});

describe('a backup', () => {
  const options = { key: null, clock: new ManualClock(), bytesPerSecond: null, onProgress: () => undefined };

  it('goes on until it has the events that explain what a running store reclaimed', async () => {
    const history = new History().append('a').append('b');
    const early = history.source();
    history.delete('a').items[0] = RemovedRange.of(0, 1, SECOND);
    const sources = [early, early, history.source()];
    const current = (): Promise<BackupSource> =>
      Promise.resolve({ ...(sources.shift() ?? early), identity: SHOP, consistentFrom: () => 3 });
    expect(await createBackup(current, memoryTarget(new Map()), options)).toMatchObject({ events: 3, added: 3 });
  });

  it('refuses a store that is behind its archive', async () => {
    const [{ target }] = await archived(sample());
    const current = (): Promise<BackupSource> =>
      Promise.resolve({ ...new History().append('a').source(), identity: SHOP });
    await expect(createBackup(current, target, options)).rejects.toThrow('has 7 events, but the store has only 1');
  });

  it('reads no faster than its rate', async () => {
    const { items, end } = sample();
    const waits: number[] = [];
    const clock = {
      nowMicros: () => 0,
      monotonicMillis: () => waits.reduce((sum, millis) => sum + millis, 0),
      setTimer: (millis: number, callback: () => void) => {
        waits.push(millis);
        queueMicrotask(callback);
        return () => undefined;
      },
    };
    const records: BackupSource['records'] = async function* () {
      for (const item of items) yield await Promise.resolve([item]);
    };
    const bytesPerSecond = items[0]?.bytes.length ?? 0;
    const current = (): Promise<BackupSource> => Promise.resolve({ end, records, identity: SHOP });
    await createBackup(current, memoryTarget(new Map()), { ...options, clock, bytesPerSecond });
    expect(Math.round(clock.monotonicMillis() / 1000)).toBe(items.length - 2);
  });
});

describe.each([1, 10_000])('moments in files of %i bytes', (fileBytes) => {
  it('lie between transactions, up to the time at which the archive was current', async () => {
    const [archive] = await archived(sample(), null, fileBytes);
    const at = async (wanted: Parameters<typeof resolveRestorePoint>[1]): Promise<number> =>
      (await resolveRestorePoint(archive, wanted)).position;
    const times = [SECOND, 2 * SECOND - 1, 2 * SECOND, 5 * SECOND];
    expect(await Promise.all(times.map((time) => at({ time })))).toEqual([1, 1, 4, 7]);
    expect(await Promise.all([1, 3, 4, 7].map((position) => at({ position })))).toEqual([1, 1, 4, 7]);
    await expect(at({ time: SECOND - 1 })).rejects.toThrow(
      'had no events yet; the nearest restorable point in time is 1970',
    );
    await expect(at({ position: 8 })).rejects.toThrow('00:00:05.000Z (position 7)');
    await expect(at({ time: 5 * SECOND + 1 })).rejects.toThrow('the archive ends before that point');
    await appendRecords(archive, { ...sample().source(), currentAt: 9 * SECOND });
    expect(await resolveRestorePoint(archive, { time: 9 * SECOND })).toEqual({ position: 7, time: 5 * SECOND });
  });

  it('leave out those that lack reclaimed events', async () => {
    const history = sample();
    history.items[2] = RemovedRange.of(2, 1, 2 * SECOND);
    const [archive] = await archived(history, null, fileBytes);
    await appendRecords(archive, history.append('d').source());
    expect(await restorableWindows(archive)).toEqual([
      { from: 0, to: 1, fromTime: SECOND, toTime: 2 * SECOND - 1 },
      { from: 7, to: 8, fromTime: 5 * SECOND, toTime: 6 * SECOND },
    ]);
    for (const wanted of [{ time: 2 * SECOND }, { time: 5 * SECOND - 1 }, { position: 4 }, { position: 6 }]) {
      await expect(resolveRestorePoint(archive, wanted)).rejects.toThrow(
        /01\.999999Z \(position 1\) and .*\(position 7\)/,
      );
      await expect(resolveRestorePoint(archive, wanted)).rejects.toBeInstanceOf(MomentInGap);
    }
    await expect(resolveRestorePoint(archive, { position: 9 })).rejects.not.toBeInstanceOf(MomentInGap);
  });
});

describe.each([
  ['without', null],
  ['with', KEY],
])('verify %s a key', (_, key) => {
  const flipped = (bytes: Buffer, at: number): Buffer =>
    Buffer.from(bytes.map((byte, i) => (i === at ? byte ^ 4 : byte)));

  it('finds each file that is missing, cut, altered or renamed', async () => {
    const [archive, intact] = await archived(sample().erase('b'), key);
    await carryOutErasures(archive);
    await appendRecords(archive, sample().erase('b').append('d').source());
    const isIntact = (files: TargetFiles): Promise<boolean> =>
      openArchive(memoryTarget(files), { lineage: null, key }).then(
        async (opened) => (await verifyArchive(opened)).problems.length === 0,
        (error: unknown) => (error as { code: string }).code !== 'STORAGE_CORRUPT',
      );
    expect(await isIntact(intact)).toBe(true);
    for (const [path, bytes] of intact) {
      const others = [...intact].filter(([name]) => name !== path);
      const changed = [bytes.subarray(0, -1), Buffer.alloc(0), flipped(bytes, 0), flipped(bytes, bytes.length >> 1)];
      const renamed = path.replace('.', '1.');
      const damaged = [[], [[renamed, bytes] as const], ...changed.map((other) => [[path, other] as const])];
      for (const own of damaged) expect(await isIntact(new Map([...others, ...own])), path).toBe(false);
    }
  });
});
