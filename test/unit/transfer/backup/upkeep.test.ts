// Merging, erasing and pruning an archive.
import { describe, expect, it } from 'vitest';
import type { StoredRecord } from '../../../../src/storage/record/record.ts';
import { stubOf } from '../../../../src/storage/record/removed-records.ts';
import { appendRecords } from '../../../../src/transfer/backup/append-records.ts';
import type { Archive } from '../../../../src/transfer/backup/archive.ts';
import type { ArchiveIdentity } from '../../../../src/transfer/backup/format/manifest.ts';
import { restorableWindows } from '../../../../src/transfer/backup/moments.ts';
import { openOrCreateArchive } from '../../../../src/transfer/backup/open-archive.ts';
import { readArchive } from '../../../../src/transfer/backup/read-archive.ts';
import { carryOutErasures } from '../../../../src/transfer/backup/upkeep/erase-content.ts';
import { mergeFiles } from '../../../../src/transfer/backup/upkeep/merge-files.ts';
import { pruneArchive } from '../../../../src/transfer/backup/upkeep/prune-archive.ts';
import { replace } from '../../../../src/transfer/backup/upkeep/replace-files.ts';
import { dataIn, History, itemsOf, KEY, SECOND, SHOP, storedIn } from '../../../support/backup/histories.ts';
import { failingAfter, memoryTarget } from '../../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../../support/backup/memory-target.ts';

async function archived(
  files: TargetFiles,
  history: History,
  identity: ArchiveIdentity = SHOP,
  key: Buffer | null = null,
): Promise<Archive> {
  const archive = await openOrCreateArchive(memoryTarget(files), identity, key);
  await appendRecords(archive, history.source(), { fileBytes: 1 });
  return archive;
}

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
      await appendRecords(archive, history.append('a').source());
      await mergeFiles(archive, 32 * 1024);
      expect(files.size).toBeLessThan(50);
    }
    expect(written).toBeLessThanOrEqual(3 * 600);
    expect(dataIn(await storedIn(archive))).toEqual(dataIn(history.items));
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

  it('covers what a deposed leader writes later', async () => {
    const files: TargetFiles = new Map();
    const deposed = await archived(files, new History());
    const archive = await archived(files, erased());
    await carryOutErasures(archive);
    for (const late of [new History().append('a', 'b').append('b'), erased()]) {
      await appendRecords(deposed, late.source());
      await archive.refresh();
      expect(archive.erasedBelow).toBeLessThan(4);
      await carryOutErasures(archive);
      expect(new Set(dataIn(await storedIn(archive)))).toEqual(new Set(['b:1', 'b:2', 'a:5']));
      expect(archive.erasedBelow).toBe(archive.end);
    }
  });

  it('reaches the events that other lineages share, and names those that it cannot open', async () => {
    const files: TargetFiles = new Map();
    const fork = (lineage: string, position: number): ArchiveIdentity => ({
      ...SHOP,
      lineage,
      ancestors: [{ lineage: 'first', position }],
    });
    const thrice = (): History => new History().append('a').append('a').append('a');
    const parent = await archived(files, thrice());
    const sibling = await archived(files, thrice(), fork('sibling', 1));
    const stranger = await archived(files, thrice(), { ...SHOP, lineage: 'unrelated' });
    await archived(files, thrice(), fork('locked', 1), Buffer.alloc(32));
    const child = await archived(files, thrice().erase('a'), fork('child', 2), KEY);
    files.set(`newer/manifest.${'0'.repeat(32)}`, Buffer.from('{"format":2}'));
    const { warnings } = await carryOutErasures(child);
    expect(warnings).toEqual([
      expect.stringMatching(/may remain in lineage locked.*another key/),
      expect.stringMatching(/lineage newer.*format 2/),
    ]);
    const left = await Promise.all([parent, sibling, stranger].map(async (one) => dataIn(await storedIn(one))));
    expect(left).toEqual([['a:2'], ['a:1', 'a:2'], ['a:0', 'a:1', 'a:2']]);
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
    await expect(itemsOf(source)).rejects.toThrow('was pruned meanwhile');
  });
});
