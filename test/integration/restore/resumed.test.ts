// A restore that goes on after an interruption: what it reads, refuses and erases.
import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { recordSource } from '../../../src/storage/ports/record-source.ts';
import { joinGroup } from '../../../src/storage/record/group.ts';
import { readAllForwards } from '../../../src/storage/state/read/read-all.ts';
import { itemsBehind } from '../../../src/storage/state/repeated-records.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { readArchive } from '../../../src/backup/read-archive.ts';
import { openDirectoryTarget } from '../../../src/tools/copy/directory-target.ts';
import { storedView } from '../../../src/tools/copy/stored-items.ts';
import { restoreStore } from '../../../src/tools/restore/restore-store.ts';
import type { RestoreOptions, RestoreReport } from '../../../src/tools/restore/restore-store.ts';
import { salvageStore } from '../../../src/tools/restore/salvage-store.ts';
import { archived, dataIn, History, itemsOf, SHOP, storedIn } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { bytesReadBy } from '../../support/backup/metered-archive.ts';
import { filesWith } from '../../support/files-with.ts';
import { NEVER, openState, restoreInMemory } from '../../support/restore/archived-store.ts';
import { runs } from '../../support/runs.ts';
import { anyTwinStep, Twins } from '../../support/store/state-twins.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(directory.remove);
let directories = 0;
const newPath = (): string => `${directory.path}/${(directories += 1)}`;

function restore(archive: Archive, path: string, options: Partial<RestoreOptions> = {}): Promise<RestoreReport> {
  const defaults = { moment: null, signal: NEVER, onProgress: () => undefined, groupBytes: 1 };
  return restoreStore(archive, (purpose) => openDirectoryTarget(path, purpose), { ...defaults, ...options });
}

/** Resolves with a directory that has the events below `position` of an incomplete restore. */
async function interrupted(archive: Archive, position: number): Promise<string> {
  const path = newPath();
  const onProgress = (done: number): void => {
    if (done === position) throw new Error('interrupted');
  };
  await expect(restore(archive, path, { moment: { position }, onProgress })).rejects.toThrow('interrupted');
  return path;
}

/** One transaction for each letter, to the stream of that name. */
const historyOf = (streams: string): History =>
  streams.split('').reduce((history, streamId) => history.append(streamId), new History());

describe('a resumed restore', () => {
  it('reads only the files that it has not applied', async () => {
    const files: TargetFiles = new Map();
    const archive = await archived(files, historyOf('abc'.repeat(10)));
    const path = await interrupted(archive, 27);
    const { records } = await bytesReadBy(files, async (again) => {
      expect(await restore(again, path)).toMatchObject({ position: 30, restored: 3 });
    });
    expect(records).toBe(archive.links.slice(27).reduce((sum, { file }) => sum + file.bytes, 0));
  });

  it.each([
    ['begins a second time', historyOf('xxxa')],
    ['repeats revision 1', historyOf('axxa')],
    ['lacks its revision 0', historyOf('xxxx')],
    ['lacks its revision 0', historyOf('xxxxx').delete('x').forget(0, 1, 2, 3)],
    ['older than the one before', new History().append('x', 'y', 'z').append('w')],
  ])('finds a second history in which a stream %s', async (finding, other) => {
    const archive = await archived(new Map(), historyOf('aab'));
    const path = await interrupted(archive, 3);
    await appendRecords(archive, other.source(), { isProven: true });
    await expect(restore(archive, path)).rejects.toThrow(finding);
  });

  it('is refused again, even if only the applied files show the second history', async () => {
    const archive = await archived(new Map(), historyOf('aab'));
    const other = historyOf('xxxxxyy').delete('x').forget(0, 1, 2, 3);
    await appendRecords(archive, other.source(), { isProven: true, fileBytes: 1 });
    const path = newPath();
    await expect(restore(archive, path)).rejects.toThrow('lacks its revision 0');
    await expect(restore(archive, path)).rejects.toThrow('lacks its revision 0');
  });

  it('accepts any single history, wherever it goes on', async () => {
    const steps = fc.array(anyTwinStep, { maxLength: 20, size: 'max' });
    const property = fc.property(steps, async (history) => {
      const twins = await Twins.open();
      for (const step of history) await twins.play(step);
      const archive = await openOrCreateArchive(memoryTarget(new Map()), SHOP, null);
      const { appliedEnd: end } = twins.reclaimed;
      await appendRecords(
        archive,
        recordSource((from) => readAllForwards(storedView(twins.reclaimedKeys, end), from), end),
      );
      const state = await openState();
      for (const item of await itemsOf(readArchive(archive))) {
        const rest = await Array.fromAsync(readArchive(archive, end, state).records(state.appliedEnd));
        expect(rest.flat().reduce((sum, { count }) => sum + count, state.appliedEnd)).toBe(end);
        await state.applyRecords(itemsBehind(joinGroup([item]), state.appliedEnd, state.tail().lastCreatedAt));
      }
    });
    await fc.assert(property, { numRuns: runs(60) });
  });
});

describe('a restore from an archive that still has erased content', () => {
  it.each([
    { isResumed: false, moment: null },
    { isResumed: false, moment: { position: 2 } },
    { isResumed: true, moment: null },
    { isResumed: true, moment: { position: 2 } },
  ])('leaves it in no file: %j', async ({ isResumed, moment }) => {
    const [secret, kept] = [randomBytes(8).toString('hex'), randomBytes(8).toString('hex')];
    const history = new History().append(secret).append(kept);
    const archive = await archived(new Map(), history);
    const path = isResumed ? await interrupted(archive, 1) : newPath();
    const traces = (): Promise<readonly string[]> => filesWith(path, [`${secret}:0`]);
    if (isResumed) expect(await traces()).not.toEqual([]);
    await appendRecords(archive, history.erase(secret).source());
    expect(dataIn(await storedIn(archive))).toContain(`${secret}:0`);

    await restore(archive, path, { moment });
    expect(await traces()).toEqual([]);
    expect(await filesWith(path, [`${kept}:1`])).not.toEqual([]);
  });
});

it.each([
  [restoreStore, { position: 2 }, ['restored', 'searched']],
  [salvageStore, null, ['verified', 'restored']],
])('each pass of a restore has its own progress, which never goes back (%#)', async (run, moment, passes) => {
  const fractions = new Map<string, number>();
  const onProgress = (done: number, total: number, pass = 'restored'): void => {
    expect(done / total).toBeGreaterThanOrEqual(fractions.get(pass) ?? 0);
    fractions.set(pass, done / total);
  };
  await restoreInMemory(await archived(new Map(), historyOf('abcabc')), moment, (archive, open, options) =>
    run(archive, open, { ...options, onProgress }),
  );
  expect([...fractions]).toEqual(passes.map((pass) => [pass, 1]));
});
