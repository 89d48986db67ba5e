// Reads during which the space of removed events is given back and erasures are carried out. The
// result is the same as without it.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { answersOf, anyTwinStep, Twins } from '../../../support/store/state-twins.ts';
import { runs } from '../../../support/runs.ts';

const DELETION = '{"$tb":9223372036854775807}';

describe('a read during which a member reclaims', () => {
  it('skips removed events that it had fetched before they became part of a removed range', async () => {
    const twins = await Twins.open();
    // The large record is fetched again when its turn comes, the pages after it are not.
    for (const [name, bytes] of [
      ['b', 10],
      ['a', 33_000],
      ['a', 3000],
      ['a', 3000],
      ['b', 10],
    ] as const)
      await twins.play({ kind: 'append', parts: [[name, 1, bytes]] });
    await twins.play({ kind: 'change', name: 'a', document: DELETION });
    const found: number[] = [];
    for await (const chunk of twins.reclaimed.reads.readAll(0, 'forwards')) {
      found.push(...chunk.map(({ firstPosition }) => firstPosition));
      await twins.play({ kind: 'reclaim' });
    }
    expect(found).toEqual([0, 4, 5]);
  });

  it('leaves out erased content that it had fetched before the erasure was carried out', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 40; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 10]] });
    await twins.play({ kind: 'erase', name: 'a', from: 0, to: 39 });
    const erased: boolean[] = [];
    for await (const chunk of twins.reclaimed.reads.readAll(0, 'forwards')) {
      erased.push(...chunk.filter(({ isSystem }) => !isSystem).map((append) => append.event(0).erased === true));
      await twins.play({ kind: 'reclaim' });
    }
    expect(erased).toEqual(Array<boolean>(40).fill(true));
  });

  it('gets the same answer, whenever that happens', async () => {
    await fc.assert(
      fc.property(
        fc.array(anyTwinStep, { minLength: 5, maxLength: 40 }),
        fc.nat({ max: 300 }),
        async (steps, moment) => {
          const twins = await Twins.open();
          for (const one of steps) await twins.play(one);
          const wanted = await answersOf(twins.plain, twins.decider.log);
          const keys = twins.reclaimedKeys;
          const [scan, getMany] = [keys.scan.bind(keys), keys.getMany.bind(keys)];
          let calls = 0;
          const reclaim = async (): Promise<void> => {
            calls += 1;
            if (calls === moment) await twins.play({ kind: 'reclaim' });
          };
          keys.scan = async (range, options) => {
            const entries = await scan(range, options);
            await reclaim();
            return entries;
          };
          keys.getMany = async (wantedKeys) => {
            const values = await getMany(wantedKeys);
            await reclaim();
            return values;
          };
          expect(await answersOf(twins.reclaimed, twins.decider.log)).toEqual(wanted);
        },
      ),
      { numRuns: runs(100) },
    );
  });
});
