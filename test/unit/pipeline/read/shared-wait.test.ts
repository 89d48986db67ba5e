// Which loads share a wait.
import { expect, it } from 'vitest';
import { afterMicrotasks } from '../../../../src/lib/clock.ts';
import { ROUND_LOADS_MAX, SharedWait } from '../../../../src/pipeline/read/shared-wait.ts';

it.each([
  ['callback', 3, [1, 2, 3]],
  ['turn', ROUND_LOADS_MAX, [ROUND_LOADS_MAX]],
  ['turn', ROUND_LOADS_MAX + 1, [ROUND_LOADS_MAX, ROUND_LOADS_MAX + 1]],
] as const)('for each %s, the waits of %i separate loads begin after %j of them', async (scope, count, expected) => {
  const waits: Promise<void>[] = [];
  const begunAfter: number[] = [];
  const shared = new SharedWait(() => {
    begunAfter.push(waits.length);
    return Promise.resolve();
  }, scope);
  while (waits.length < count) {
    waits.push(shared.wait(new AbortController().signal));
    await new Promise<void>(afterMicrotasks);
  }
  await Promise.all(waits);
  expect(begunAfter).toEqual(expected);
});
