// Compares the Raft log with a simple model after crashes and failures at any operation of a disk
// in memory.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { StoreError } from '../../../src/domain/errors.ts';
import type { Entry, HardState } from '../../../src/raft/messages.ts';
import { EMPTY_HARD_STATE } from '../../../src/raft/messages.ts';
import type { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import type { PersistBatch } from '../../../src/storage/log/raft-log/types.ts';
import { MemoryFileSystem } from '../../support/disk/memory-file-system.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { allEntries, CONF, entry, openRaftLog as openLog, plain } from '../../support/disk/raft-logs.ts';
import { runs } from '../../support/runs.ts';

/** The expected content of a log. */
interface Model {
  hardState: HardState;
  base: { index: number; term: number };
  entries: Entry[];
}

function last(model: Model): number {
  return model.base.index + model.entries.length;
}

function applyBatch(model: Model, { snapshot, entries = [], hardState }: PersistBatch): Model {
  let { base, entries: kept } = model;
  let next = model.hardState;
  if (snapshot) {
    base = { index: snapshot.index, term: snapshot.term };
    kept = [];
    next = { ...next, commit: Math.max(next.commit, snapshot.index) };
  }
  for (const one of entries) kept = [...kept.slice(0, one.index - base.index - 1), one];
  return { base, entries: kept, hardState: hardState ?? next };
}

async function shownOf(log: RaftLogStore, models: readonly Model[]): Promise<Model | undefined> {
  for (const model of models) if (await shows(log, model)) return model;
  return undefined;
}

function showsAtOnce(log: RaftLogStore, model: Model): boolean {
  if (log.firstIndex() !== model.base.index + 1 || log.lastIndex() !== last(model)) return false;
  if (JSON.stringify(log.hardState) !== JSON.stringify(model.hardState)) return false;
  if (log.term(model.base.index) !== model.base.term) return false;
  log.onLoad({ loaded: () => undefined, failed: (error) => expect(error).toMatchObject({ code: 'STORAGE_IO' }) });
  return model.entries.every((one) => {
    const found = log.entries(one.index, one.index + 1, 0);
    return found === 'loading' || JSON.stringify(plain(found)) === JSON.stringify(plain([one]));
  });
}

async function shows(log: RaftLogStore, model: Model): Promise<boolean> {
  if (!showsAtOnce(log, model)) return false;
  const found = await allEntries(log, model.base.index + 1, last(model) + 1);
  return JSON.stringify(plain(found)) === JSON.stringify(plain(model.entries));
}

describe('Raft log after a crash', () => {
  const step = fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({
        append: fc.constantFrom(1, 2, 5),
        length: fc.constantFrom(0, 30, 1500),
        back: fc.constantFrom(0, 0, 0, 1, 3),
      }),
    },
    { weight: 2, arbitrary: fc.constantFrom('vote' as const, 'commit' as const) },
    { weight: 1, arbitrary: fc.constantFrom('compact' as const, 'snapshot' as const) },
    { weight: 2, arbitrary: fc.constant('wait' as const) },
  );

  it('has the state after the last acknowledged batch or a later one', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { minLength: 1, maxLength: 40 }),
        fc.nat(),
        fc.nat(150),
        async (steps, seed, failAfter) => {
          const random = new SeededRandom(seed);
          const fileSystem = new MemoryFileSystem(seed);
          /** The states that the log may have. The first one is the last acknowledged. */
          let states: Model[] = [{ hardState: EMPTY_HARD_STATE, base: { index: 0, term: 0 }, entries: [] }];
          let applied = 0;
          for (let life = 0; life < 3; life++) {
            const log = await openLog(fileSystem, { applied: { index: applied } });
            const shown = await shownOf(log, states);
            expect(shown, 'the log has a state that was persisted').toBeDefined();
            let now = shown as Model;
            states = [now];
            fileSystem.failAt(life === 2 ? Infinity : fileSystem.operations + 1 + failAfter);
            const waiting: Promise<unknown>[] = [];
            const later = (next: Model, done: Promise<void>): void => {
              now = next;
              states.push(next);
              waiting.push(
                done.then(() => {
                  // A compaction also removes files, so it may be acknowledged after later batches.
                  const acknowledged = states.indexOf(next);
                  if (acknowledged > 0) states = states.slice(acknowledged);
                }),
              );
            };
            try {
              for (const one of steps) {
                const { term, vote, commit } = now.hardState;
                if (one === 'wait') await Promise.all(waiting);
                else if (one === 'vote') {
                  const batch = { hardState: { term: term + 1, vote: 1 + random.below(3), commit } };
                  later(applyBatch(now, batch), log.persist(batch));
                } else if (one === 'commit') {
                  const batch = {
                    hardState: { term, vote, commit: commit + random.below(last(now) - commit + 1) },
                  };
                  later(applyBatch(now, batch), log.persist(batch));
                } else if (one === 'snapshot') {
                  const index = last(now) + 1 + random.below(3);
                  const snapshot = { index, term: term + 1, confState: CONF, data: Buffer.from('s') };
                  const batch = { snapshot, hardState: { term: term + 1, vote: 0, commit: index } };
                  later(applyBatch(now, batch), log.persist(batch));
                  await Promise.all(waiting);
                  applied = index;
                } else if (one === 'compact') {
                  await Promise.all(waiting);
                  if (now.hardState.commit <= now.base.index) continue;
                  applied = now.hardState.commit;
                  const base = { index: applied, term: log.term(applied) as number };
                  later(
                    { ...now, base, entries: now.entries.slice(applied - now.base.index) },
                    log.compact(applied, CONF),
                  );
                } else {
                  const from = Math.max(commit, now.base.index, last(now) - one.back) + 1;
                  const top = Math.max(term, now.entries.at(-1)?.term ?? now.base.term);
                  const entries = Array.from({ length: one.append }, (_, i) =>
                    entry(from + i, top, one.length, random.below(256)),
                  );
                  const batch = { entries };
                  later(applyBatch(now, batch), log.persist(batch));
                }
                // Only a wait may read the disk, or no two batches would share a flush.
                expect(one === 'wait' ? await shows(log, now) : showsAtOnce(log, now)).toBe(true);
              }
              await Promise.all(waiting);
              expect(await shows(log, now)).toBe(true);
            } catch (error) {
              if (!(error instanceof StoreError)) throw error;
            }
            await Promise.allSettled(waiting);
            await log.close();
            if (random.chance(0.5)) fileSystem.crash();
            else fileSystem.kill();
          }
          const log = await openLog(fileSystem, { applied: { index: applied } });
          expect(await shownOf(log, states)).toBeDefined();
        },
      ),
      { numRuns: runs(300) },
    );
  });
});
