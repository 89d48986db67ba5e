// The segment log after crashes and failures at any operation, on a disk in memory that behaves as
// badly as the port allows.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { StoreError } from '../../../src/domain/errors.ts';
import { MemoryFileSystem } from '../../support/disk/memory-file-system.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import type { OpenedSegmentLog } from '../../support/disk/segment-logs.ts';
import { openSegmentLog as openLog, payload } from '../../support/disk/segment-logs.ts';

describe('segment log after a crash', () => {
  it('keeps acknowledged payloads after a start that found a segment whose name was not synced', async () => {
    for (let step = 1; step <= 40; step++) {
      const fileSystem = new MemoryFileSystem(step);
      const { log } = await openLog(fileSystem);
      await log.append([payload('first'.padEnd(12_000))]);
      fileSystem.failAt(fileSystem.operations + step);
      await log.append([payload('second'.padEnd(12_000))]).catch(() => undefined);
      await log.close();
      fileSystem.kill();
      const again = await openLog(fileSystem);
      await again.log.append([payload('third'.padEnd(12_000))]);
      fileSystem.crash();
      const { found } = await openLog(fileSystem);
      expect([...found.values()].at(-1), `step ${step}`).toBe('third'.padEnd(12_000));
    }
  });

  const steps = fc.array(
    fc.oneof(
      {
        weight: 6,
        arbitrary: fc.record({
          batch: fc.array(fc.constantFrom(30, 30, 30, 700, 3000), { minLength: 1, maxLength: 6 }),
        }),
      },
      { weight: 1, arbitrary: fc.record({ batch: fc.tuple(fc.integer({ min: 16_000, max: 40_000 })) }) },
      { weight: 2, arbitrary: fc.constant('wait' as const) },
      { weight: 1, arbitrary: fc.constant('confirm' as const) },
      { weight: 1, arbitrary: fc.constant('cut' as const) },
    ),
    { minLength: 1, maxLength: 25 },
  );

  it('keeps every synced payload, and otherwise only complete batches in order, over several restarts', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(), fc.nat(200), async (run, seed, failAfter) => {
        const random = new SeededRandom(seed);
        const fileSystem = new MemoryFileSystem(seed);
        /**
         * Appended batches by first number. After a crash, all `synced` ones must exist; the others
         * may be missing.
         */
        let model: { first: number; texts: string[]; synced: boolean }[] = [];
        let cutBefore = 1;
        for (let life = 0; life < 4; life++) {
          if (life === 1 && random.chance(0.5)) fileSystem.failAt(fileSystem.operations + 1 + random.below(12));
          const opened = await openLog(fileSystem).catch((error: unknown) => error);
          if (!(opened instanceof Error) && opened !== null && typeof opened === 'object' && 'log' in opened) {
            const { log, found } = opened as OpenedSegmentLog;
            model = check(model, found, cutBefore);
            let next = model.reduce((end, batch) => Math.max(end, batch.first + batch.texts.length), 1);
            expect(log.status().nextNumber).toBe(next);
            fileSystem.failAt(life < 3 ? fileSystem.operations + 1 + (failAfter >> life) : Infinity);
            const waiting: Promise<unknown>[] = [];
            try {
              for (const step of run) {
                if (step === 'wait') await Promise.all(waiting);
                else if (step === 'confirm') log.confirm();
                else if (step === 'cut') {
                  await Promise.all(waiting);
                  const numbers = model.filter((batch) => batch.synced).map((batch) => batch.first);
                  const before = numbers[random.below(numbers.length)] ?? 1;
                  cutBefore = Math.max(cutBefore, before);
                  await log.cut(before);
                } else {
                  const texts = step.batch.map((length, i) => `${life}.${next + i}.`.padEnd(length, 'x'));
                  const batch = { first: next, texts, synced: false };
                  next += texts.length;
                  const done = log.append(texts.map(payload));
                  model.push(batch);
                  waiting.push(
                    done.then(({ firstNumber }) => {
                      expect(firstNumber).toBe(batch.first);
                      batch.synced = true;
                    }),
                  );
                }
              }
              await Promise.all(waiting);
            } catch (error) {
              if (!(error instanceof StoreError)) throw error;
            }
            await Promise.allSettled(waiting);
            await log.close();
          } else if (!(opened instanceof StoreError) || opened.code !== 'STORAGE_IO') throw opened;
          if (random.chance(0.5)) fileSystem.crash();
          else fileSystem.kill();
        }
        const { found } = await openLog(fileSystem);
        check(model, found, cutBefore);
      }),
      { numRuns: 500 },
    );
  });

  /**
   * Asserts that `found` is a valid outcome, and returns the model of the existing batches. Only
   * unsynced batches may be missing.
   */
  function check(
    model: { first: number; texts: string[]; synced: boolean }[],
    found: Map<number, string>,
    cutBefore: number,
  ): { first: number; texts: string[]; synced: boolean }[] {
    const kept: { first: number; texts: string[]; synced: boolean }[] = [];
    let ended = false;
    let count = 0;
    for (const batch of model) {
      const here = batch.texts.map((_, i) => found.get(batch.first + i));
      if (batch.first < cutBefore && here[0] === undefined) {
        kept.push(batch);
        continue;
      }
      const whole = here.every((text, i) => text === batch.texts[i]);
      if (batch.synced) expect(whole, `batch ${batch.first} was synced`).toBe(true);
      if (whole) expect(ended, `batch ${batch.first} follows a missing one`).toBe(false);
      else ended = true;
      if (whole) {
        count += here.length;
        kept.push({ ...batch, synced: true });
      } else expect(here[0] === batch.texts[0], `batch ${batch.first} exists only partly`).toBe(false);
    }
    expect(found.size).toBe(count);
    return kept;
  }
});
