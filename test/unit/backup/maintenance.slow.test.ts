// Merging, erasing and pruning an archive.
import { describe, expect, it } from 'vitest';
import { ArchiveMaintenance } from '../../../src/jobs/archive/archive-maintenance.ts';
import { STEADY_MILLIS } from '../../../src/lib/checked-clock.ts';
import type { StoredRecord } from '../../../src/storage/record/record.ts';
import { stubOf } from '../../../src/storage/record/removed-records.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { BackupError } from '../../../src/backup/backup-error.ts';
import type { ArchiveIdentity } from '../../../src/backup/format/manifest.ts';
import { resolveRestorePoint, restorableWindows } from '../../../src/backup/restore-points.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { readArchive } from '../../../src/backup/read-archive.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../../src/backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { retireLineage } from '../../../src/backup/maintenance/related-lineages.ts';
import { replace } from '../../../src/backup/maintenance/replace-files.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { extractStreams } from '../../../src/tools/restore/extract-streams.ts';
import { restoreStore } from '../../../src/tools/restore/restore-store.ts';
import { archived, dataIn, History, itemsOf, KEY, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { failingAfter, memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { ManualClock } from '../../support/manual-clock.ts';

/** Interrupts `work` after ever more operations, and runs it again each time. */
async function interruptAndRepeat(
  history: History,
  work: (archive: Archive) => Promise<unknown>,
  expected: readonly string[],
): Promise<void> {
  const before: TargetFiles = new Map();
  await archived(before, history);
  for (let [operations, isDone] = [4, false]; !isDone; operations += 1) {
    const files = new Map(before);
    const first = await openOrCreateArchive(memoryTarget(files, failingAfter(operations)), SHOP, null);
    isDone = (await work(first).catch(() => null)) !== null;
    const second = await openOrCreateArchive(memoryTarget(files), SHOP, null);
    await work(second);
    expect(dataIn(await storedIn(second))).toEqual(expected);
  }
}

describe('merging', () => {
  it('keeps files few, and rewrites each record only a few times', async () => {
    const [files, history] = [new Map() as TargetFiles, new History()];
    let written = 0;
    const target = memoryTarget(files, (operation, path) => {
      const [, from, to] = /records\/(\d+)-(\d+)/.exec(path) ?? [];
      if (operation === 'write' && from !== undefined) written += Number(to) - Number(from);
    });
    const archive = await openOrCreateArchive(target, SHOP, null);
    for (let i = 0; i < 600; i += 1) {
      await appendRecords(archive, history.append('a').source(), { isProven: true });
      await mergeFiles(archive, 32 * 1024);
      expect(files.size).toBeLessThan(50);
    }
    expect(written).toBeLessThanOrEqual(3 * 600);
    expect(dataIn(await storedIn(archive))).toEqual(dataIn(history.items));
  });

  it.each([null, KEY])('joins backups with deletions between them, and keeps the end of each (%#)', async (key) => {
    const files: TargetFiles = new Map();
    const history = new History().append('pruned').append('secret').delete('pruned');
    const open = (): Promise<Archive> => openOrCreateArchive(memoryTarget(files), SHOP, key);
    const archive = await open();
    for (let day = 0; day < 32; day += 1) {
      history.append(`cart-${day}`).delete(`cart-${day}`).append('orders');
      history.items[history.end - 3] = stubOf(history.items.at(-3) as StoredRecord, false);
      if (day === 31) history.erase('secret');
      await appendRecords(archive, history.source());
    }
    const windows = await restorableWindows(archive);
    expect(windows).toHaveLength(33);
    await mergeFiles(archive);
    expect(archive.files).toHaveLength(1);
    expect((await carryOutErasures(await open())).rewritten).toBe(1);
    expect(await restorableWindows(await open())).toEqual(windows);
    expect((await resolveRestorePoint(await open(), { position: 9 })).position).toBe(9);
    await expect(resolveRestorePoint(await open(), { position: 10 })).rejects.toThrow('reclaimed or pruned');
    expect((await pruneArchive(await open(), { before: 30 * SECOND })).rewritten).toBe(1);
    expect(await restorableWindows(await open())).toEqual(windows.filter(({ from }) => from >= 30));
  });

  it('does not disturb a reader', async () => {
    const [files, history] = [new Map() as TargetFiles, new History()];
    for (let i = 0; i < 40; i += 1) history.append('a');
    const read: string[] = [];
    for await (const items of readArchive(await archived(files, history)).records(0)) {
      if (read.push(...dataIn(items)) === 5) expect(await mergeFiles(await archived(files, history))).toBe(1);
    }
    expect(read).toEqual(dataIn(history.items));
  });

  it('lets no damaged file displace intact ones', async () => {
    const files: TargetFiles = new Map();
    const archive = await archived(files, new History().append('a').append('a'));
    const { name } = await archive.write(await itemsOf(readArchive(archive)), {
      generation: 1,
      erasedBelow: 0,
      consistentFrom: 0,
    });
    files.set(`first/records/${name}`, Buffer.from('junk'));
    await expect(mergeFiles(archive)).rejects.toThrow('is damaged');
    await archive.refresh();
    expect(archive.files).toHaveLength(3);
  });
});

describe('an erasure', () => {
  const erased = (): History => new History().append('a', 'b').append('b').append('a').erase('a').append('a');

  it('is hidden at once, also at earlier moments, and then removed', async () => {
    const archive = await archived(new Map(), erased());
    expect(dataIn(await itemsOf(readArchive(archive, 2)))).toEqual(['b:1']);
    expect(archive.erasedBelow).toBeLessThan(4);
    expect(await carryOutErasures(archive)).toEqual({ rewritten: 2, warnings: [] });
    await archive.refresh();
    expect(archive.erasedBelow).toBe(archive.end);
  });

  it('is completed after an interruption at any operation', () =>
    interruptAndRepeat(erased(), carryOutErasures, ['b:1', 'b:2', 'a:5']));

  const undone = (): History =>
    new History().appendId('a', 1).appendId('a', 2).appendId('b', 2).delete('a').appendId('a', 1).appendId('a', 2);

  it('reaches the original of an event whose deletion was undone, and nothing else', async () => {
    const history = undone().erase('a', 3);
    const left = ['a:0', 'b:2', 'a:4'];
    expect(dataIn(await itemsOf(readArchive(await archived(new Map(), history))))).toEqual(left);
    await interruptAndRepeat(history, carryOutErasures, left);
  });

  it('reaches an original that only a retired lineage has', async () => {
    const files: TargetFiles = new Map();
    const parent = await archived(files, new History().appendId('a', 1).appendId('a', 2));
    const identity = { ...SHOP, lineage: 'second', ancestors: [{ lineage: 'first', position: 2 }] };
    await retireLineage(await archived(files, undone().forget(0, 1).erase('a', 3), identity), 'first');
    expect(dataIn(await storedIn(parent))).toEqual(['a:0']);
  });

  it('holds although a file before it is lost', async () => {
    const archive = await archived(new Map(), erased());
    archive.setAside(archive.links[1]?.file.name ?? '');
    expect(dataIn(await itemsOf(readArchive(archive)))).toEqual(['b:1']);
  });

  it('covers what a deposed leader writes later', async () => {
    const files: TargetFiles = new Map();
    const deposed = await archived(files, new History());
    const archive = await archived(files, erased());
    await carryOutErasures(archive);
    for (const late of [new History().append('a', 'b').append('b'), erased()]) {
      await appendRecords(deposed, late.source(), { isProven: true });
      await archive.refresh();
      expect(archive.erasedBelow).toBeLessThan(4);
      await carryOutErasures(archive);
      expect(new Set(dataIn(await storedIn(archive)))).toEqual(new Set(['b:1', 'b:2', 'a:5']));
      expect(archive.erasedBelow).toBe(archive.end);
    }
  });
});

describe('an erasure in one of several lineages', () => {
  const fork = (lineage: string, position: number): ArchiveIdentity => ({
    ...SHOP,
    lineage,
    ancestors: [{ lineage: 'first', position }],
  });
  const thrice = (): History => new History().append('a').append('b').append('a');
  const left = async (archive: Archive): Promise<string[]> => dataIn(await storedIn(archive));
  const WHOLE = ['a:0', 'b:1', 'a:2'];

  it('leaves the others alone, and names those that share events', async () => {
    const files: TargetFiles = new Map();
    const apart: TargetFiles = new Map();
    const unrelated = { ...SHOP, lineage: 'unrelated' };
    await archived(files, thrice());
    await archived(apart, thrice(), unrelated);
    for (const [path, content] of apart) files.set(path, content);
    const others = [
      await archived(files, thrice()),
      await archived(files, thrice(), fork('sibling', 1)),
      await archived(files, thrice(), unrelated),
      await archived(files, thrice(), fork('locked', 1), Buffer.alloc(32)),
    ];
    const trial = await archived(files, thrice().erase('a'), fork('trial', 2), KEY);
    files.set(`newer/manifest.${'0'.repeat(32)}`, Buffer.from('{"format":2}'));
    const { warnings } = await carryOutErasures(trial);
    for (const other of others) expect(await left(other)).toEqual(WHOLE);
    expect(warnings).toEqual([
      expect.stringMatching(
        /lineage first shares 2 events.*backup retire --from TARGET --lineage first --successor trial/,
      ),
      expect.stringMatching(/lineage sibling shares 1 event/),
      expect.stringMatching(/may remain in lineage locked.*another key/),
      expect.stringMatching(/lineage newer.*format 2/),
    ]);
  });

  it('reaches the shared events of a retired lineage, but only from its successor', async () => {
    const [files, history] = [new Map() as TargetFiles, thrice().erase('a')];
    const parent = await archived(files, thrice());
    const successor = await archived(files, history, fork('second', 2), KEY);
    await carryOutErasures(successor);
    const leftOut: unknown = expect.stringContaining(
      'erasures do not apply to the 1 event that only lineage first has',
    );
    expect(await retireLineage(successor, 'first')).toEqual({ rewritten: 1, warnings: [leftOut] });
    await carryOutErasures(await archived(files, thrice().erase('b'), fork('trial', 3)));
    expect(await left(parent)).toEqual(['b:1', 'a:2']);
    await appendRecords(successor, history.erase('b').source());
    expect((await carryOutErasures(successor)).warnings).toEqual([
      leftOut,
      expect.stringContaining('lineage trial shares'),
    ]);
    expect(await left(parent)).toEqual(['a:2']);
    expect(await verifyArchive(parent)).toMatchObject({ problems: [], notes: [] });
  });

  it('spares a retired lineage that goes on', async () => {
    const [files, history] = [new Map() as TargetFiles, thrice()];
    const parent = await archived(files, thrice());
    const successor = await archived(files, history, fork('second', 3));
    await retireLineage(successor, 'first');
    await appendRecords(parent, thrice().append('c').source());
    await appendRecords(successor, history.erase('a').source());
    expect((await carryOutErasures(successor)).warnings).toEqual([expect.stringContaining('since it was retired')]);
    expect(await left(parent)).toEqual([...WHOLE, 'c:3']);
  });

  it('makes up for the erasures that a retired lineage has refused', async () => {
    const [files, history] = [new Map() as TargetFiles, thrice()];
    const parent = await archived(files, thrice());
    let isLocked = false;
    const target = memoryTarget(files, (operation, path) => {
      if (isLocked && operation === 'write' && path.startsWith('first/'))
        throw new BackupError('PERMISSION_DENIED', 'locked');
    });
    const successor = await openOrCreateArchive(target, fork('second', 3), null);
    await retireLineage(successor, 'first');
    isLocked = true;
    await appendRecords(successor, history.erase('a').source());
    expect((await carryOutErasures(successor)).warnings).toEqual([expect.stringContaining('locked')]);
    isLocked = false;
    await appendRecords(successor, history.erase('b').source());
    expect((await carryOutErasures(successor)).warnings).toEqual([]);
    expect(await left(parent)).toEqual([]);
  });

  it('is told with what it has left, also if another process has carried it out', async () => {
    const files: TargetFiles = new Map();
    await archived(files, thrice());
    const open = (): Promise<Archive> => archived(files, thrice().erase('a'), fork('second', 3));
    const outdated = await open();
    await carryOutErasures(await open());
    const parts = { clock: new ManualClock(), logger: silentLogger, fileBytes: 1, memoryBytes: 1 };
    for (const archive of [outdated, await open()]) {
      const maintenance = new ArchiveMaintenance(archive, parts, null);
      await maintenance.step({ keepMillis: null, prunedAt: 0 });
      expect(maintenance.caveat).toContain('lineage first shares');
    }
  });
});

describe('two stores with one lineage', () => {
  it.each([
    ['all', new History().append('a').append('copy').append('copy').append('copy')],
    ['a part', new History().append('a').append('copy')],
  ])('lose no file if one has written %s of the positions of the other', async (_, copied) => {
    const files: TargetFiles = new Map();
    const original = await archived(files, new History().append('a'));
    await appendRecords(await archived(files, new History().append('a')), copied.source());
    await appendRecords(original, new History().append('a').append('a').delete('a').source());
    await original.refresh();
    const before = new Map(files);
    const found = 'different events at position 1';
    await expect(mergeFiles(original)).rejects.toThrow(found);
    await expect(pruneArchive(original, { before: 9 * SECOND })).rejects.toThrow(found);
    expect(files).toEqual(before);
    expect((await verifyArchive(original)).problems).toEqual([expect.stringContaining(found)]);
    const restore = (position: number): Promise<unknown> =>
      restoreStore(original, () => Promise.reject(new Error('opened')), {
        moment: { position },
        signal: original.target.signal,
        onProgress: () => undefined,
      });
    await expect(restore(1)).rejects.toThrow('opened');
    await expect(restore(3)).rejects.toThrow(found);
  });
});

describe('pruning', () => {
  const deleted = (): History =>
    new History().append('c').append('a', 'b').append('a').delete('a').delete('b').append('a');

  it.each([
    [4 * SECOND - 1, ['c:0', 'a:1', 'b:2', 'a:3', 'a:6'], [[0, 7]]],
    [
      4 * SECOND,
      ['c:0', 'b:2', 'a:6'],
      [
        [0, 1],
        [5, 7],
      ],
    ],
    [
      99 * SECOND,
      ['c:0', 'a:6'],
      [
        [0, 1],
        [7, 7],
      ],
    ],
  ])('before %i frees what was deleted by then', async (before, left, positions) => {
    const archive = await archived(new Map(), deleted());
    await pruneArchive(archive, { before });
    expect(dataIn(await storedIn(archive))).toEqual(left);
    expect((await restorableWindows(archive)).map(({ from, to }) => [from, to])).toEqual(positions);
    expect(await pruneArchive(archive, { before })).toMatchObject({ rewritten: 0, freedBytes: 0 });
  });

  const DAY_MILLIS = 86_400_000;

  /** A server keeps 10 days, and its newest event is dated 20 days after the deletions. */
  async function maintained(clockDays: number, prunedDays: number) {
    const history = deleted().wait(20_000 * DAY_MILLIS);
    const archive = await archived(new Map(), history.append('c'));
    const clock = new ManualClock();
    clock.micros = clockDays * DAY_MILLIS * 1000;
    const parts = { clock, logger: silentLogger };
    const maintenance = new ArchiveMaintenance(archive, { ...parts, fileBytes: 1e6, memoryBytes: 1e6 }, null);
    const hasDeletedAfter = async (millis: number): Promise<boolean> => {
      clock.jump(millis);
      await maintenance.step({ keepMillis: 10 * DAY_MILLIS, prunedAt: prunedDays * DAY_MILLIS * 1000 });
      return dataIn(await storedIn(archive)).includes('b:2');
    };
    return { clock, hasDeletedAfter };
  }

  it.each([0, 20])('by a server that starts at day %d waits until day 20 has been steady', async (days) => {
    const { clock, hasDeletedAfter } = await maintained(days, 0);
    if (days === 0) expect(await hasDeletedAfter(3_600_000)).toBe(true);
    clock.micros = 20_000 * DAY_MILLIS;
    expect(await hasDeletedAfter(0)).toBe(true);
    expect(await hasDeletedAfter(STEADY_MILLIS - 1)).toBe(true);
    expect(await hasDeletedAfter(1)).toBe(false);
  });

  it('by a server does not wait for a time that a wrong clock has recorded', async () => {
    const { hasDeletedAfter } = await maintained(20, 80);
    expect(await hasDeletedAfter(0)).toBe(true);
    expect(await hasDeletedAfter(STEADY_MILLIS)).toBe(false);
  });

  it('is completed after an interruption at any operation', () =>
    interruptAndRepeat(deleted(), (archive) => pruneArchive(archive, { before: 5 * SECOND }), ['c:0', 'a:6']));

  it('takes no rules from files that another process has pruned further', async () => {
    // Without its second document, the stream seems to keep one event.
    const history = new History().append('a').setMetadata('a', '{"$maxCount":1}').setMetadata('a', '{}');
    history.append('a').append('a').setMetadata('a', '{}');
    const files: TargetFiles = new Map();
    const other = await archived(files, history);
    const second = other.links[2]?.file.name ?? '';
    let hasRun = false;
    const target = memoryTarget(files, async (operation, path) => {
      if (hasRun || operation !== 'read' || !path.endsWith(second)) return;
      hasRun = true;
      const stub = stubOf(history.items[2] as StoredRecord, true);
      await replace(other, [stub], { generation: 1, erasedBelow: 0, consistentFrom: 6 });
    });
    const archive = await openOrCreateArchive(target, SHOP, null);
    expect(await pruneArchive(archive, { before: 5 * SECOND })).toMatchObject({ position: 5, rewritten: 0 });
    expect(dataIn(await storedIn(archive))).toEqual(['a:0', 'a:3', 'a:4']);
  });

  it('stops a reader whose moment it takes away', async () => {
    const files: TargetFiles = new Map();
    const source = readArchive(await archived(files, deleted()), 4);
    await pruneArchive(await archived(files, deleted()), { before: 5 * SECOND });
    await expect(itemsOf(source)).rejects.toThrow('was pruned while it was being read');
  });

  it('stops an extract whose moment it takes away', async () => {
    const files: TargetFiles = new Map();
    const stream = await extractStreams(await archived(files, deleted()), { names: ['a'], moment: { position: 4 } });
    await pruneArchive(await archived(files, deleted()), { before: 5 * SECOND });
    await expect(Array.fromAsync(stream.events())).rejects.toThrow('reclaimed or pruned');
  });
});

it('an extract counts the later events that were reclaimed before they were archived', async () => {
  const history = new History().append('a').append('a').append('a').delete('a').forget(1);
  const options = { names: ['a'], moment: { position: 1 }, undo: { now: 0 } };
  const [stream] = (await extractStreams(await archived(new Map(), history), options)).streams();
  const findings = { completesUndo: false, isWrittenSince: false, isOrderUnsure: false };
  expect(stream?.loss).toEqual({ isLost: true, events: 2, lacking: 1, unerased: 0, ...findings });
});
