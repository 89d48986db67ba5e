// Polled reads are merged in bounded memory, and none is lost.
import { expect, it } from 'vitest';
import { POLLED_MAX, POLLED_REPORT_MILLIS, PolledReads } from '../../../../src/security/audit/polled-reads.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('reports repetitions on a timer, and at once those that it has no room for', () => {
  const clock = new ManualClock();
  const reports: unknown[] = [];
  const reads = new PolledReads(clock, ({ target }, count) => reports.push([target, count]));
  for (let target = 1; target <= POLLED_MAX + 1; target++) reads.add({ target });
  expect(reports.splice(0)).toHaveLength(POLLED_MAX + 1);
  for (const target of [POLLED_MAX, POLLED_MAX, POLLED_MAX + 1]) reads.add({ target });
  clock.advance(POLLED_REPORT_MILLIS - 1);
  expect(reports.splice(0)).toEqual([[POLLED_MAX + 1, 1]]);
  clock.advance(1);
  expect(reports).toEqual([[POLLED_MAX, 2]]);
});
