// Release 0.5.0 knows no summaries, and derives all rules anew. So it shows what a prune must free,
// and it may write to the same archive in between.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { recordSource } from '../../../src/storage/ports/record-source.ts';
import { StoredRecord } from '../../../src/storage/record/record.ts';
import { decodeItem, RemovedRange } from '../../../src/storage/record/removed-records.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { KEY, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { runs } from '../../support/runs.ts';
import { anyTwinStep, Twins } from '../../support/store/state-twins.ts';

const current = { appendRecords, decodeItem, openOrCreateArchive, pruneArchive, verifyArchive };
const released = {} as typeof current;
for (const path of [
  'record/removed-records',
  'transfer/backup/append-records',
  'transfer/backup/open-archive',
  'transfer/backup/maintenance/prune-archive',
  'transfer/backup/maintenance/verify-archive',
]) {
  Object.assign(released, await import(`${checkOutRelease('5e7bbda1').root}/src/${path}.ts`));
}

const anyRound = fc.record({
  steps: fc.array(anyTwinStep, { maxLength: 8, size: 'max' }),
  isWriterOld: fc.boolean(),
  isPrunerOld: fc.constantFrom(false, false, false, true),
  fileBytes: fc.constantFrom(1, 600, 5000),
  keptSeconds: fc.nat(3),
  streamsMax: fc.constantFrom(1, 3, 100),
});

const open = (release: typeof current, files: TargetFiles): ReturnType<typeof openOrCreateArchive> =>
  release.openOrCreateArchive(memoryTarget(files), SHOP, KEY);

/** The positions of the records, of the stubs with ids, and of the other stubs. */
async function leftIn(files: TargetFiles): Promise<Record<'records' | 'ids' | 'places', number[]>> {
  const left = { records: [] as number[], ids: [] as number[], places: [] as number[] };
  for (const item of await storedIn(await open(current, files))) {
    if (item instanceof StoredRecord) left.records.push(item.firstPosition);
    else if (!(item instanceof RemovedRange)) left[item.hasIds ? 'ids' : 'places'].push(item.firstPosition);
  }
  return left;
}

it('frees what release 0.5.0 frees, whichever of the two wrote and pruned before', async () => {
  const property = fc.property(fc.array(anyRound, { maxLength: 8, size: 'max' }), async (rounds) => {
    const [twins, files] = [await Twins.open(), new Map() as TargetFiles];
    for (const { steps, isWriterOld, isPrunerOld, fileBytes, keptSeconds, streamsMax } of rounds) {
      for (const step of steps) await twins.play(step);
      const writer = isWriterOld ? released : current;
      const source = recordSource(async function* (from) {
        for await (const items of twins.plain.records(from, 'forwards'))
          yield items.map(({ bytes }) => writer.decodeItem(bytes));
      }, twins.plain.appliedEnd);
      await writer.appendRecords(await open(writer, files), source, { fileBytes });
      const options = { before: (twins.index - keptSeconds) * SECOND, fileBytes };
      const [reference, pruner] = [new Map(files), isPrunerOld ? released : current];
      await released.pruneArchive(await open(released, reference), options);
      await pruner.pruneArchive(await open(pruner, files), { ...options, streamsMax });
      const [{ places, ...left }, { places: needed, ...expected }] = [await leftIn(files), await leftIn(reference)];
      expect(left).toEqual(expected);
      // A deleted stream that goes on keeps the stub of its former end until its next removal.
      expect(places).toEqual(expect.arrayContaining(needed));
      expect(places.length - needed.length).toBeLessThanOrEqual(4);
    }
    expect(await released.verifyArchive(await open(released, files))).toMatchObject({ problems: [], notes: [] });
  });
  await fc.assert(property, { numRuns: runs(40) });
});
