// Processes append, merge, erase and prune at once, with outdated listings, and end at any moment.
// Every moment that the archive then offers answers as the store did.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { recordSource } from '../../../src/storage/ports/record-source.ts';
import type { RecordSource } from '../../../src/storage/ports/record-source.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { withoutErased } from '../../../src/storage/record/erase-events.ts';
import { joinGroup } from '../../../src/storage/record/group.ts';
import { recordsIn } from '../../../src/storage/record/removed-records.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { readAllForwards } from '../../../src/storage/state/read/read-all.ts';
import { itemsBehind } from '../../../src/storage/state/repeated-records.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { isBackupError } from '../../../src/backup/backup-error.ts';
import { restorableWindows } from '../../../src/backup/restore-points.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { erasedFrom, readArchive } from '../../../src/backup/read-archive.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../../src/backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { storedView } from '../../../src/tools/copy/stored-items.ts';
import { itemsOf, SECOND, SHOP, storedIn } from '../../support/backup/histories.ts';
import { failingAfter, memoryTarget } from '../../support/backup/memory-target.ts';
import type { BeforeOperation, TargetFiles } from '../../support/backup/memory-target.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { runs } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { answersOf, anyTwinStep, Twins } from '../../support/store/state-twins.ts';

const anyWork = fc.record({
  kind: fc.constantFrom('append', 'append', 'merge', 'erase', 'prune'),
  fileBytes: fc.constantFrom(1, 600, 5000),
  keptSeconds: fc.nat(8),
  operations: fc.oneof(fc.nat(25), fc.constant(Infinity)),
});
type Work = typeof anyWork extends fc.Arbitrary<infer T> ? T : never;
const anyRound = fc.tuple(fc.array(anyTwinStep, { maxLength: 5, size: 'max' }), fc.tuple(anyWork, anyWork, anyWork));

function stored(keys: MemoryKeyValue, end: number): RecordSource {
  return recordSource((from) => readAllForwards(storedView(keys, end), from), end);
}

async function answersFrom(source: RecordSource, { decider }: Twins): Promise<unknown> {
  const keys = new MemoryKeyValue();
  const state = await EventState.open(keys, undefined, undefined, { clock: new ManualClock() });
  for (const item of await itemsOf(source)) {
    await state.applyRecords(itemsBehind(joinGroup([item]), state.appliedEnd, state.tail().lastCreatedAt));
  }
  expect((await checkState(keys)).problems).toEqual([]);
  return answersOf(state, decider.log.slice(0, source.end));
}

async function expectOffered(archive: Archive, twins: Twins, ends: readonly number[]): Promise<void> {
  const { erasures } = twins.plain.reclaimable;
  for (const end of ends) {
    const original = recordSource(async function* (from) {
      for await (const items of stored(twins.plainKeys, end).records(from))
        yield items.map((one) => withoutErased(one, erasures));
    }, end);
    expect(await answersFrom(readArchive(archive, end), twins)).toEqual(await answersFrom(original, twins));
  }
}

it('offers only moments that are right, and loses none that it must keep', async () => {
  const property = fc.property(
    fc.array(anyRound, { maxLength: 7, size: 'max' }),
    fc.boolean(),
    fc.nat(),
    async (rounds, reclaims, seed) => {
      const [twins, files, random] = [await Twins.open(), new Map() as TargetFiles, new SeededRandom(seed)];
      const faults: BeforeOperation[] = [];
      const open = (i: number): Promise<Archive> => {
        const target = memoryTarget(files, async (operation, path) => {
          for (let turns = random.below(3); turns > 0; turns -= 1) await new Promise(setImmediate);
          faults[i]?.(operation, path);
        });
        return openOrCreateArchive(target, SHOP, null);
      };
      const processes = [await open(0), await open(1), await open(2)];
      const moments = new Map<number, number>();
      let keptFrom = 0;
      const run = (archive: Archive, { kind, fileBytes, keptSeconds }: Work, i: number): Promise<unknown> => {
        const keys = reclaims && i > 0 ? twins.reclaimedKeys : twins.plainKeys;
        if (kind === 'append') return appendRecords(archive, stored(keys, twins.plain.appliedEnd), { fileBytes });
        if (kind === 'merge') return mergeFiles(archive, 4 * fileBytes);
        if (kind === 'erase') return carryOutErasures(archive);
        keptFrom = Math.max(keptFrom, twins.index - keptSeconds);
        return pruneArchive(archive, { before: (twins.index - keptSeconds) * SECOND, streamsMax: 1 + keptSeconds });
      };
      for (const [steps, works] of rounds) {
        for (const step of steps) {
          await twins.play(step);
          if (twins.index > 0) moments.set(twins.index, twins.plain.appliedEnd);
        }
        const running = works.map(async (work, i) => {
          faults[i] = failingAfter(work.operations);
          await run(processes[i] as Archive, work, i).catch((error: unknown) => {
            if (!isBackupError(error, 'UNAVAILABLE')) throw error;
          });
        });
        await Promise.all(running);
      }
      const archive = await open(3);
      await appendRecords(archive, stored(twins.plainKeys, twins.plain.appliedEnd));
      const windows = await restorableWindows(archive);
      const offered = [...moments.values()].filter((end) => windows.some(({ from, to }) => from <= end && end <= to));
      const required = [...moments].filter(([second]) => second >= (reclaims ? twins.index : keptFrom));
      expect(offered).toEqual(expect.arrayContaining(required.map(([, end]) => end)));
      await expectOffered(archive, twins, random.shuffled(offered).slice(0, 4));
      await carryOutErasures(archive);
      const records = recordsIn(await storedIn(archive));
      const erased = await erasedFrom(archive, 0);
      expect(records.filter((one) => withoutErased(one, erased) !== one)).toEqual([]);
      expect(await verifyArchive(archive)).toMatchObject({ problems: [], notes: [] });
    },
  );
  await fc.assert(property, { numRuns: runs(30) });
});
