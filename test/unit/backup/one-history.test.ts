// Only a store with the archive's history may write to it, and an archive with two is found out.
import { describe, expect, it } from 'vitest';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { Continuity } from '../../../src/backup/continuity.ts';
import { createBackup } from '../../../src/backup/create-backup.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { readArchive } from '../../../src/backup/read-archive.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { archived, History, KEY, SHOP } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { ManualClock } from '../../support/manual-clock.ts';

/** One transaction for each letter, to the stream of that name. */
const historyOf = (streams: string): History =>
  streams.split('').reduce((history, streamId) => history.append(streamId), new History());
const pathOf = (files: TargetFiles, part: string): string =>
  [...files.keys()].sort().findLast((path) => path.includes(part)) ?? '';

describe('a writer', () => {
  it.each([
    ['has other events at the same times', historyOf('abxx')],
    ['has forgotten all its own events', historyOf('xxxx').delete('x').forget(0, 1, 2)],
    ['has forgotten its own events since a common start', historyOf('axxx').delete('x').forget(1, 2)],
    ['has deleted only one of the archived streams', historyOf('accc').delete('c').forget(1, 2)],
    ['has deleted the last stream too, but differs before it', historyOf('axcc').delete('c').forget(2)],
  ])('is refused if it %s', async (_, other) => {
    const files: TargetFiles = new Map();
    await archived(files, historyOf('abc'));
    const before = new Map(files);
    await expect(archived(files, other)).rejects.toMatchObject({ code: 'IDENTITY_CONFLICT' });
    expect(files).toEqual(before);
  });

  it('fills no hole in the history of another store', async () => {
    const files: TargetFiles = new Map();
    const { links } = await archived(files, historyOf('abc'));
    files.delete(`first/records/${links[0]?.file.name ?? ''}`);
    await expect(archived(files, historyOf('xyz'))).rejects.toThrow('different events at position 2');
  });

  it.each(['abb', 'bbb'])('continues %s after it has forgotten b, even if it deleted b just now', async (streams) => {
    const archive = await archived(new Map(), historyOf(streams));
    const history = historyOf(`${streams}b`);
    const early = history.source();
    history.delete('b').forget(...[0, 1, 2].slice(streams.indexOf('b')));
    await appendRecords(archive, { ...early, renewed: () => history.source() });
    expect(await verifyArchive(archive)).toMatchObject({ events: 4, problems: [] });
  });
});

describe('an archive that a second store has continued', () => {
  it.each([
    ['begins a second time', historyOf('xxxa')],
    ['repeats revision 1', historyOf('axxa')],
    ['lacks its revision 0', historyOf('xxxxx').delete('x').forget(0, 1, 2, 3)],
    ['lacks its revision 0', historyOf('xxxx').delete('x').forget(0, 1, 2, 3)],
    ['older than the one before', new History().append('x', 'y', 'z').append('w')],
  ])('fails verify and restore: a stream %s', async (finding, other) => {
    const archive = await archived(new Map(), historyOf('aab'));
    await appendRecords(archive, other.source(), { isProven: true });
    expect((await verifyArchive(archive)).problems).toEqual([expect.stringContaining(finding)]);
    await expect(Array.fromAsync(readArchive(archive).records(3))).rejects.toThrow(finding);
    expect((await Array.fromAsync(readArchive(archive, 3).records(0))).flat()).toHaveLength(3);
  });

  it('is found in a sample, if it has more streams than fit into memory', () => {
    const letters = 'abcdefghijklmnopqrstuvwxyz';
    const continuity = new Continuity('memory', 8);
    continuity.check(historyOf(letters + letters).items);
    const { items } = historyOf('_'.repeat(52) + letters);
    expect(() => continuity.check(items.slice(52))).toThrow('begins a second time');
  });
});

describe.each([null, KEY])('a backup (%#)', (key) => {
  const backUp = (files: TargetFiles, own: Buffer | null): Promise<unknown> => {
    const options = { key: own, clock: new ManualClock(), bytesPerSecond: null, onProgress: () => undefined };
    return createBackup(
      () => Promise.resolve({ ...historyOf('abcd').source(), identity: SHOP }),
      memoryTarget(files),
      options,
    );
  };

  it.each([
    ['lost', 'manifest'],
    ['altered', 'manifest'],
    ['altered', 'records'],
  ])('repairs the %s %s, but only with the right key', async (damage, part) => {
    const files: TargetFiles = new Map();
    await archived(files, historyOf('abc'), SHOP, key);
    if (damage === 'lost') files.delete(pathOf(files, part));
    else files.set(pathOf(files, part), Buffer.from('junk'));
    const before = new Map(files);
    await expect(backUp(files, key === null ? KEY : null)).rejects.toThrow(/key|damaged/);
    expect(files).toEqual(before);
    await backUp(files, key);
    const archive = await openArchive(memoryTarget(files), { lineage: null, key });
    expect(await verifyArchive(archive)).toMatchObject({ events: 4, problems: [] });
  });
});
