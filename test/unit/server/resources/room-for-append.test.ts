// A large append is refused exactly when its copies would exceed the container's limit.
import { expect, it } from 'vitest';
import { MiB } from '../../../../src/lib/sizes.ts';
import { DEFAULT_APPEND_OPTIONS } from '../../../../src/pipeline/append/append-options.ts';
import { CHECKED_BYTES_MIN, refuseWithoutRoom } from '../../../../src/server/resources/room-for-append.ts';
import { append } from '../../../support/events.ts';
import { AppendBench } from '../../../support/pipeline/stepped-pipeline.ts';
import { settle } from '../../../support/store/controlled-store.ts';

function refusal(bytes: number, used: number, limit = 256 * MiB) {
  return refuseWithoutRoom(
    bytes,
    () => used,
    () => limit,
  );
}

it('refuses only what does not fit', () => {
  expect(refusal(15 * MiB, 180 * MiB)).toBeNull();
  expect(refusal(15 * MiB, 180 * MiB + 1)?.message).toContain('needs 60 MiB of memory, but only 59 MiB are free');
  expect(refusal(15 * MiB, 900 * MiB, Infinity)).toBeNull();
});

it('lets small appends pass even in a full process', () => {
  expect(refusal(CHECKED_BYTES_MIN - 1, 256 * MiB)).toBeNull();
  expect(refusal(CHECKED_BYTES_MIN, 256 * MiB)?.code).toBe('OVERLOADED');
});

it('keeps a refused append from the store', async () => {
  const bench = new AppendBench({
    admission: { ...DEFAULT_APPEND_OPTIONS.admission, refuse: () => refusal(15 * MiB, 256 * MiB) },
  });
  const asked = bench.ask(append('s', [1]));
  await settle();
  expect([asked.answer, bench.store.loads]).toEqual(['OVERLOADED', []]);
});
