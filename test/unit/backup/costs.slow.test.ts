// What routine tasks read of an archive, and when a prune may rely on the summary of the last one.
import { describe, expect, it } from 'vitest';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { BackupError } from '../../../src/backup/backup-error.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../../src/backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import type { PruneReport } from '../../../src/backup/maintenance/prune-archive.ts';
import { replace } from '../../../src/backup/maintenance/replace-files.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { restorableWindows } from '../../../src/backup/restore-points.ts';
import { extractStreams } from '../../../src/tools/restore/extract-streams.ts';
import { archived, dataIn, History, KEY, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { bytesReadBy } from '../../support/backup/metered-archive.ts';

const FILE_BYTES = 1000;

/** Prunes up to the newest event, and merges nothing. */
function prune(archive: Archive, streamsMax = 1000): Promise<PruneReport> {
  return pruneArchive(archive, { before: archive.lastTime, fileBytes: 1, streamsMax });
}

async function backUp(
  history: History,
  files: TargetFiles = new Map(),
  key: Buffer | null = null,
): Promise<TargetFiles> {
  await appendRecords(await openOrCreateArchive(memoryTarget(files), SHOP, key), history.source(), {
    fileBytes: FILE_BYTES,
  });
  return files;
}

/** Has one long stream, and many short ones of which every second is deleted. */
function orders(count: number): History {
  const history = new History();
  for (let n = 0; n < count; n += 1) history.append(`order-${n}`, 'log');
  for (let n = 0; n < count; n += 2) history.delete(`order-${n}`);
  return history;
}

it('says that a prune ends at a missing file', async () => {
  const files = await backUp(orders(20));
  const [, second = ''] = [...files.keys()].filter((name) => name.includes('records/')).sort();
  files.delete(second);
  const { warnings } = await prune(await openOrCreateArchive(memoryTarget(files), SHOP, null));
  expect(warnings).toEqual([expect.stringContaining('backup verify')]);
});

describe('a prune with nothing to do', () => {
  it.each([null, KEY])('reads no file of records, and writes nothing (%#)', async (key) => {
    const files = await backUp(orders(20).setMetadata('log', '{"$maxCount":5}'), new Map(), key);
    const task = (archive: Archive): Promise<unknown> => pruneArchive(archive, { before: 23 * SECOND });
    await bytesReadBy(files, task, key);
    const before = new Map(files);
    expect(await bytesReadBy(files, task, key)).toMatchObject({ records: 0, indexes: 0 });
    expect(files).toEqual(before);
  });

  it('reads none the first time either, if no stream has metadata', async () => {
    const files = await backUp(new History().append('a').append('b'));
    expect(await bytesReadBy(files, prune)).toMatchObject({ records: 0, indexes: 0 });
  });

  it('reads at most the newest file after an erasure and a merge', async () => {
    const history = orders(20);
    const files = await backUp(history);
    await bytesReadBy(files, prune);
    const archive = await archived(files, history.erase('order-1'));
    expect((await carryOutErasures(archive)).rewritten).toBe(1);
    expect(await mergeFiles(archive, 3 * FILE_BYTES)).toBeGreaterThan(0);
    const last = archive.links.at(-1)?.file.bytes ?? 0;
    expect((await bytesReadBy(files, prune)).records).toBeLessThanOrEqual(last);
  });
});

describe('in an archive ten times as large', () => {
  type Change = (history: History, count: number) => History;
  const same: Change = (history) => history;
  const limit =
    (field: string): Change =>
    (history, count) =>
      history.setMetadata('log', `{"${field}":${count}}`);
  const extract = async (archive: Archive): Promise<void> => {
    const stream = await extractStreams(archive, { names: ['order-1'], moment: { position: archive.end - 1 } });
    expect((await Array.fromAsync(stream.events())).flat()).toHaveLength(1);
  };
  const undo = async (archive: Archive): Promise<void> => {
    const options = { names: [], prefixes: ['order-'], moment: { position: archive.end - 1 }, undo: { now: 0 } };
    expect((await Array.fromAsync((await extractStreams(archive, options)).events())).flat()).toHaveLength(1);
  };
  const frees = async (archive: Archive): Promise<void> => expect((await prune(archive)).rewritten).toBeGreaterThan(0);

  // The search for an old stream reads the stream index of each later file.
  it.each<[string, Change, Change, (archive: Archive, history: History) => Promise<unknown>, boolean]>([
    ['pruning an old stream', same, (history) => history.delete('order-1'), frees, true],
    ['pruning a recent stream', same, (history) => history.append('new').delete('new'), frees, false],
    [
      'pruning by count',
      (history, n) => limit('$maxCount')(history, n / 2),
      (history) => history.append('log'),
      frees,
      false,
    ],
    ['pruning by age', limit('$maxAge'), (history) => history.append('other'), frees, false],
    [
      'pruning a further truncation',
      (history, n) => limit('$tb')(history, n - 4),
      (history, n) => limit('$tb')(history, n - 3),
      frees,
      false,
    ],
    ['erasing an old stream', same, (history) => history.erase('order-1'), carryOutErasures, true],
    ['extracting a stream', same, (history) => history.delete('order-1'), extract, true],
    ['undoing the deletions of a prefix', same, (history) => history.delete('order-1'), undo, true],
    [
      'a further backup',
      same,
      (history) => history.append('a'),
      (archive, history) => appendRecords(archive, history.append('a').source()),
      false,
    ],
    ['finding the restorable windows', same, same, restorableWindows, false],
  ])('%s reads at most twice the records', async (_, prepare, change, task, searches) => {
    const cost = async (count: number): Promise<number> => {
      const history = prepare(orders(count), count);
      const files = await backUp(history);
      await bytesReadBy(files, prune);
      await backUp(change(history, count), files);
      const { records, indexes } = await bytesReadBy(files, (archive) => task(archive, history));
      return searches ? records : records + indexes;
    };
    expect(await cost(200)).toBeLessThanOrEqual(2 * (await cost(20)));
  });
});

describe('a prune of more streams than fit into memory', () => {
  it('does not read the archive again for each batch of deletions', async () => {
    const files = await backUp(orders(200));
    const atOnce = await bytesReadBy(new Map(files), prune);
    expect((await bytesReadBy(files, (archive) => prune(archive, 10))).records).toBeLessThan(1.5 * atOnce.records);
    expect(dataIn(await storedIn(await archived(files, new History())))).toHaveLength(300);
  });

  it('goes on applying each limit', async () => {
    const [files, history] = [new Map() as TargetFiles, new History()];
    const streams = Array.from({ length: 12 }, (_, n) => `${n}-snapshot`);
    for (const streamId of streams) history.setMetadata(streamId, '{"$maxCount":1}');
    for (let round = 0; round < 3; round += 1) {
      const archive = await archived(files, history.append(...streams));
      await prune(archive, 4);
      expect(dataIn(await storedIn(archive))).toEqual(dataIn(history.items.slice(-streams.length)));
      const summaries = await archive.io.list('summaries');
      expect(summaries.length).toBeGreaterThan(2);
      for (const { name } of summaries) expect(name).toContain(`-${history.end}-0.`);
    }
  });
});

describe('a prune after an earlier one', () => {
  const limited = (): History =>
    new History().append('a', 'b').delete('a').setMetadata('b', '{"$maxCount":1}').append('b');
  async function pruned(): Promise<{ files: TargetFiles; archive: Archive }> {
    const files: TargetFiles = new Map();
    const archive = await archived(files, limited());
    await prune(archive);
    return { files, archive };
  }

  it('frees the records that an outdated writer has brought back', async () => {
    const { archive } = await pruned();
    await replace(archive, limited().items.slice(0, 2), { generation: 9, erasedBelow: 0, consistentFrom: 0 });
    await prune(archive);
    expect(dataIn(await storedIn(archive))).toEqual(['b:4']);
  });

  it('applies no limit of a history that was moved away', async () => {
    const { files } = await pruned();
    for (const path of files.keys()) if (!path.includes('/summaries/')) files.delete(path);
    const other = new History().wait(1);
    while (other.end < 7) other.append('b');
    const archive = await archived(files, other);
    expect(await prune(archive)).toMatchObject({ rewritten: 0 });
  });

  it('applies no limit that an erased document has lifted', async () => {
    const { files } = await pruned();
    const archive = await archived(files, limited().setMetadata('b', '{}').append('b').erase('$$b', 1));
    await prune(archive);
    expect(dataIn(await storedIn(archive))).toEqual(['b:4', 'b:6']);
  });

  it('replaces a damaged summary', async () => {
    const { files } = await pruned();
    for (const path of files.keys()) if (path.includes('/summaries/')) files.set(path, Buffer.from('junk'));
    const archive = await archived(files, limited().append('b'));
    expect((await prune(archive)).warnings).toEqual([expect.stringContaining('is damaged')]);
    expect(dataIn(await storedIn(archive))).toEqual(['b:5']);
    expect((await prune(archive)).warnings).toEqual([]);
  });

  it('needs no access to the summaries', async () => {
    const target = memoryTarget(await backUp(limited()), (_, path) => {
      if (path.includes('/summaries')) throw new BackupError('PERMISSION_DENIED', 'denied');
    });
    const report = await prune(await openOrCreateArchive(target, SHOP, null));
    expect(report).toMatchObject({ rewritten: 1, warnings: [expect.stringContaining('denied')] });
  });
});
