// Deletions wait while a compaction has the reserve of a full disk.
import { expect, it, onTestFinished } from 'vitest';
import { diskFull } from '../../../../src/domain/errors.ts';
import { AppendPipeline } from '../../../../src/pipeline/append/append-pipeline.ts';
import { ROOM_WAIT_MILLIS } from '../../../../src/pipeline/append/room-for-removals.ts';
import type { Store } from '../../../../src/storage/ports/store.ts';
import { ANY, proposed } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { settle } from '../../../support/store/controlled-store.ts';
import { appendOfStep } from '../../../support/store/life-steps.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';

const { signal } = new AbortController();
const FULL = diskFull({ member: 'a', path: '/data', freeBytes: 1, neededBytes: 2 });

it('delays a deletion once each time that the reserve is used up, and never an event', async () => {
  const store: Store = await MemoryStore.open();
  let isExhausted = false;
  store.refuseAppend = () => (isExhausted ? FULL : null);
  const clock = new ManualClock();
  const pipeline = new AppendPipeline(store, { clock });
  onTestFinished(() => pipeline.stop());
  let id = 0;
  const append = () => {
    const streams = [{ streamId: 's', events: [proposed(++id)], expectedVersion: ANY }];
    return pipeline.append({ streams, condition: null }, signal);
  };
  const remove = () => pipeline.append(appendOfStep({ kind: 'soft', name: 's', expected: 'any' }, [++id]), signal);
  const pass = async (millis: number): Promise<void> => {
    await settle();
    clock.advance(millis);
    await settle();
  };
  await append();

  isExhausted = true;
  await expect(append()).rejects.toBe(FULL);
  await Promise.all([expect(remove()).rejects.toBe(FULL), pass(ROOM_WAIT_MILLIS)]);
  await expect(remove()).rejects.toBe(FULL);
  isExhausted = false;
  await append();

  isExhausted = true;
  const removed = remove();
  await pass(ROOM_WAIT_MILLIS - 1);
  isExhausted = false;
  await pass(100);
  expect(await removed).toMatchObject([{ firstPosition: 2 }]);
});
