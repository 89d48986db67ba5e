// The judge of pauses, on made-up times.
import { expect, it } from 'vitest';
import { PAUSE_MILLIS_MAX, Pauses } from './pauses.ts';

function healthyDuring(...spans: readonly (readonly [number, number])[]): Pauses {
  const pauses = new Pauses();
  for (const [from, to] of spans) {
    pauses.setHealthy(true, from);
    pauses.setHealthy(false, to);
  }
  return pauses;
}

it('names each client that exceeds the limit, also one that never goes on', () => {
  const pauses = healthyDuring([0, 15_000]);
  for (const client of ['punctual', 'late', 'stuck']) pauses.progress(client, 0);
  pauses.progress('punctual', PAUSE_MILLIS_MAX);
  pauses.progress('late', PAUSE_MILLIS_MAX + 1);
  expect(pauses.violations()).toEqual([
    expect.stringMatching(/stuck .* 15000/),
    expect.stringMatching(/late .* 10001/),
  ]);
});

it('counts only the time with a healthy majority', () => {
  const pauses = healthyDuring([0, 7_000], [30_000, 38_000]);
  pauses.progress('stuck', 0);
  expect(pauses.longest()).toEqual([{ client: 'stuck', from: 30_000, millis: 8_000 }]);
});

it('follows a client of a history through its names, and times a subscriber from the append', () => {
  const pauses = healthyDuring([0, 20]);
  const append = { op: 'append', stream: 's' } as const;
  pauses.addHistory(
    [
      { ...append, client: 1, call: 0, ret: 1_000, result: 'wrong-version' },
      { ...append, client: 1, call: 1_000 },
      { ...append, client: 2, call: 6_000, ret: 12_000, result: 'ok', ids: ['a'] },
      { op: 'deliver', stream: 's', client: 's', call: 0, ret: 15_000, ids: ['a'] },
    ],
    1,
  );
  expect(pauses.longest()).toEqual([
    { client: 'client 1', from: 1, millis: 11 },
    { client: 'subscriber to s', from: 12, millis: 3 },
  ]);
});
