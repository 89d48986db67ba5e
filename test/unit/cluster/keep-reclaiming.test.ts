// Damage does not end the reclaiming of a member for good.
import { expect, it } from 'vitest';
import { keepReclaiming, RETRY_MILLIS } from '../../../src/cluster/keep-reclaiming.ts';
import { corruption } from '../../../src/storage/record/corruption.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { settle } from '../../support/store/controlled-store.ts';

/** A reclaimer that fails each time with the next error, and the effects of that. */
function failing(errors: readonly Error[]) {
  const seen = { runs: 0, found: [] as unknown[], raised: [] as unknown[] };
  const clock = new ManualClock();
  const stopping = new AbortController();
  const ended = keepReclaiming(
    {
      reclaimer: { run: () => Promise.reject(errors[seen.runs++] ?? new Error('no more errors')) },
      quarantine: { readFailed: (error) => seen.found.push(error) },
      failure: { raise: (error) => seen.raised.push(error) },
      clock,
      logger: silentLogger,
    },
    stopping.signal,
  );
  return { seen, clock, stopping, ended };
}

it('begins again a while after it found damage, until the member stops', async () => {
  const damage = [
    corruption('a page', 'it is damaged'),
    corruption('a page', 'it still is'),
    corruption('a page', 'so'),
  ];
  const { seen, clock, stopping, ended } = failing(damage);
  await settle();
  expect(seen.runs).toBe(1);
  clock.advance(RETRY_MILLIS);
  await settle();
  expect(seen).toEqual({ runs: 2, found: damage.slice(0, 2), raised: [] });
  stopping.abort(new Error('the member stops'));
  await ended;
  expect(seen.runs).toBe(2);
});

it('ends the member after any other failure', async () => {
  const failure = new Error('a defect');
  const { seen, ended } = failing([failure]);
  await ended;
  expect(seen).toEqual({ runs: 1, found: [], raised: [failure] });
});
