// The driver must not replace its control connection twice at once.
// `test/acceptance/cql/cassandra.test.ts` provokes the race in the real driver.
import { expect, it } from 'vitest';
import { refreshSerially } from '../../../../../src/storage/cql/driver/serial-refresh.ts';
import type { ControlConnection } from '../../../../../src/storage/cql/driver/serial-refresh.ts';

it('runs one attempt at a time, and one more for all calls made meanwhile, even after a failure', async () => {
  const attempts: PromiseWithResolvers<undefined>[] = [];
  const control: ControlConnection = {
    _refresh: () => {
      const attempt = Promise.withResolvers<undefined>();
      attempts.push(attempt);
      return attempt.promise;
    },
  };
  refreshSerially(control);
  const first = control._refresh();
  await expect.poll(() => attempts.length).toBe(1);
  const later = Promise.all([control._refresh(), control._refresh()]);
  await new Promise((resolve) => setImmediate(resolve));
  expect(attempts).toHaveLength(1);
  attempts[0]?.reject(new TypeError('lost'));
  await first;
  await expect.poll(() => attempts.length).toBe(2);
  attempts[1]?.resolve(undefined);
  await later;
  expect(attempts).toHaveLength(2);
});

it('lets a running attempt continue with the next host', async () => {
  const calls: unknown[] = [];
  const control: ControlConnection = {
    _refresh: async (hosts) => {
      calls.push(hosts);
      if (hosts === undefined) await control._refresh('next');
    },
  };
  refreshSerially(control);
  await control._refresh();
  expect(calls).toEqual([undefined, 'next']);
});
