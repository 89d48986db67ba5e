// Passes that follow the stream index free what a full pass frees, and read little else.
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { recordsIn } from '../../../../src/storage/record/removed-records.ts';
import { checkState } from '../../../../src/storage/check/check-state.ts';
import { RemovedRecords } from '../../../../src/storage/reclaim/find-removed.ts';
import { SURPLUS_BYTES_MIN } from '../../../../src/storage/reclaim/reclaimer.ts';
import type { PassKind } from '../../../../src/storage/reclaim/reclaimer.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { keyKinds, kindRange } from '../../../../src/storage/state/keys.ts';
import { runs } from '../../../support/runs.ts';
import { answersOf, anyTwinStep, reclaimerOf, Twins } from '../../../support/store/state-twins.ts';

const { signal } = new AbortController();
const DELETION = '{"$tb":9223372036854775807}';

async function append(twins: Twins, name: string, pages: number) {
  for (let i = 0; i < pages; i += 1) await twins.play({ kind: 'append', parts: [[name, 1, 3000]] });
}

async function recordsOf(state: EventState) {
  const items = (await Array.fromAsync(state.records(0, 'forwards'))).flat();
  return recordsIn(items).map(({ firstPosition }) => firstPosition);
}

/** Starts the member again, and returns its first pass with the number of pages that it read. */
async function nextPass({ reclaimedKeys: keys, clock }: Twins) {
  const state = await EventState.open(keys, undefined, undefined, { clock });
  const [gets, scans] = [vi.spyOn(keys, 'getMany'), vi.spyOn(keys, 'scan')];
  const pass: Record<string, unknown> = {};
  const stop = new AbortController();
  const running = reclaimerOf(state, clock, (message, fields) => {
    Object.assign(pass, fields);
    if (message === 'space reclaimed') stop.abort();
  }).run(stop.signal);
  const ended = expect(running).rejects.toThrow('aborted');
  for (let turn = 0; turn < 10_000 && !stop.signal.aborted; turn += 1) {
    clock.advance(60_000);
    await yieldToEventLoop();
  }
  stop.abort();
  await ended;
  const scanned = scans.mock.settledResults.flatMap((result) => (result.type === 'fulfilled' ? result.value : []));
  const read = [...gets.mock.calls.flatMap(([some]) => some), ...scanned.map(({ key }) => key)];
  for (const spy of [gets, scans]) spy.mockRestore();
  return { ...pass, pages: read.filter((key) => key[0] === keyKinds.page).length };
}

it('leaves no record that a full pass would reclaim, whenever the passes run', async () => {
  const step = fc.tuple(anyTwinStep, fc.constantFrom<PassKind>('changes', 'limits'), fc.boolean());
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60, size: 'max' }), async (steps) => {
      const twins = await Twins.open();
      const { reclaimer, reclaimed, plain, decider } = twins;
      for (const [one, kind, erases] of [...steps, [{ kind: 'reclaim' }, 'limits', true] as const]) {
        if (one.kind !== 'reclaim') await twins.play(one);
        else {
          if (erases) await reclaimer.erase(signal);
          await reclaimer.pass(kind, signal);
        }
      }
      expect(await answersOf(reclaimed, decider.log)).toEqual(await answersOf(plain, decider.log));
      expect((await checkState(twins.reclaimedKeys)).problems).toEqual([]);
      await reclaimerOf(plain, twins.clock).pass('full', signal);
      expect(await recordsOf(reclaimed)).toEqual(await recordsOf(plain));
    }),
    { numRuns: runs(200) },
  );
});

it('reads only the pages of a deleted stream, and rewrites no table for them', async () => {
  const twins = await Twins.open();
  await append(twins, 'a', 3);
  await append(twins, 'b', 200);
  await twins.play({ kind: 'change', name: 'a', document: DELETION });
  const pass = await nextPass(twins);
  expect(pass).toMatchObject({ kind: 'changes', removedEvents: 3 });
  expect(pass.pages).toBeLessThan(10);
  expect(twins.reclaimedKeys.compacted.filter(({ gte }) => gte[0] === keyKinds.page)).toEqual([]);
});

it.each([
  ['a', '{"$maxCount":5}'],
  ['a', '{"$maxAge":5}'],
  ['$graveyar-job', '{"$maxCount":1}'],
])('reads only what %s has lost to %s since the last pass, also after a restart', async (name, document) => {
  const twins = await Twins.open();
  await twins.play({ kind: 'change', name, document });
  await append(twins, name, 200);
  await twins.reclaimer.pass('limits', signal);
  expect(await nextPass(twins)).toMatchObject({ kind: 'limits', pages: 0 });
  await append(twins, name, 3);
  const pass = await nextPass(twins);
  expect(pass).toMatchObject({ kind: 'limits', removedEvents: 3 });
  expect(pass.pages).toBeLessThan(30);
});

it('does not read the stubs of an earlier truncation again', async () => {
  const twins = await Twins.open();
  await append(twins, 'a', 200);
  await twins.play({ kind: 'change', name: 'a', document: '{"$tb":190}' });
  await twins.reclaimer.pass('changes', signal);
  await twins.play({ kind: 'change', name: 'a', document: '{"$tb":193}' });
  const pass = await nextPass(twins);
  // The first document is reclaimed too.
  expect(pass).toMatchObject({ removedEvents: 4 });
  expect(pass.pages).toBeLessThan(15);
});

it('finds the records before skipped revisions in a stream that had a maximum age', async () => {
  const twins = await Twins.open();
  await twins.play({ kind: 'change', name: 'a', document: '{"$maxAge":2}' });
  await append(twins, 'a', 4);
  await twins.play({ kind: 'change', name: 'a', document: '{}' });
  await twins.reclaimer.pass('changes', signal);
  await twins.play({ kind: 'jump', name: 'a', skipped: 1000, leavesEmpty: false });
  await twins.reclaimer.pass('changes', signal);
  expect(await recordsOf(twins.reclaimed)).toEqual([6, 7]);
});

it('does not search the partitions of many skipped revisions', async () => {
  const twins = await Twins.open();
  await append(twins, 'a', 2);
  await twins.play({ kind: 'jump', name: 'a', skipped: 2 ** 40, leavesEmpty: false });
  const partitioning = { pagesMax: 1, mayJoin: () => Promise.resolve(true) };
  const scan = vi.spyOn(twins.reclaimedKeys, 'scan');
  const found = await Array.fromAsync(
    new RemovedRecords({ ...twins.reclaimed.reclaimable, partitioning }).byChanges(0, 4),
  );
  expect(found.flat().map(({ pagePosition }) => pagePosition)).toEqual([0, 1, 2]);
  expect(scan.mock.calls.filter(([{ gte }]) => gte[0] === keyKinds.streamIndex)).toEqual([]);
});

it('joins the empty pages of separate passes, and compacts once they add up to a tenth', async () => {
  const twins = await Twins.open();
  for (const name of ['a', 'b', 'c']) await append(twins, name, 4);
  await append(twins, 'd', 100);
  const compacted: boolean[] = [];
  for (const name of ['a', 'c', 'b']) {
    await twins.play({ kind: 'tombstone', name });
    await twins.reclaimer.pass('changes', signal);
    compacted.push(twins.reclaimedKeys.compacted.some(({ gte }) => gte[0] === keyKinds.page));
  }
  expect(compacted).toEqual([false, false, true]);
  expect(await twins.reclaimedKeys.scan(kindRange('page'), { limit: 200 })).toHaveLength(1 + 100 + 3);
});

it('runs a full pass only when the surplus index entries are worth it', async () => {
  const twins = await Twins.open();
  await twins.play({ kind: 'change', name: 'a', document: '{"$maxCount":1}' });
  await twins.reclaimer.pass('changes', signal);
  const { garbage, keyValue } = twins.reclaimed.reclaimable;
  await keyValue.write((batch) => garbage.add(batch, [[0, 1]], SURPLUS_BYTES_MIN / 32 - 1));
  expect(await nextPass(twins)).toMatchObject({ kind: 'limits' });
  await keyValue.write((batch) => garbage.add(batch, [[0, 1]], 1));
  expect(await nextPass(twins)).toMatchObject({ kind: 'full' });
  expect(await nextPass(twins)).toMatchObject({ kind: 'limits' });
});
