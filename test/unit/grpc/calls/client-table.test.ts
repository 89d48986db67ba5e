// The counts of clients, and their line in the log.
import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { StoreError } from '../../../../src/domain/errors.ts';
import { SharedLimitError } from '../../../../src/domain/shared-limit.ts';
import { ClientTable } from '../../../../src/grpc/calls/clients/client-table.ts';
import { UserLimits } from '../../../../src/security/user-limits.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

function scene() {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields: unknown) => void lines.push(fields) };
  const table = new ClientTable(clock, logger, () => []);
  const conflict = (user: string, streamId: string, times = 1) => {
    const error = new StoreError('WRONG_EXPECTED_VERSION', '', { streamId, expected: '1', actualRevision: 2 });
    for (let n = 0; n < times; n++) table.failed({ user, address: '::ffff:10.0.0.7', library: '' }, error);
  };
  return { clock, lines, table, conflict, clients: () => table.list('m', []).clients };
}

it('logs one line for a minute with 100 failures, and forgets them after five minutes', () => {
  const { clock, lines, conflict, clients } = scene();
  conflict('ann', 'a', 99);
  clock.advance(60_000);
  conflict('ann', 'a', 10);
  conflict('bob', 'b', 90);
  clock.advance(239_999);
  expect(lines).toMatchObject([{ user: 'bob', address: '10.0.0.7', stream: 'b', conflicts: 90, total: 100 }]);
  expect(clients()).toMatchObject([{ user: 'ann', conflicts: 109 }, { user: 'bob' }]);
  clock.advance(1);
  expect(clients()).toMatchObject([{ user: 'bob' }, { user: 'ann', conflicts: 10 }]);
});

it('finds the worst client and stream among any number of others, in bounded memory', () => {
  const { conflict, clients } = scene();
  for (let n = 0; n < 5000; n++) {
    conflict(`${n}`.padEnd(2000, 'x'), `${n}`.padEnd(1000, 'x'));
    if (n >= 1000) conflict('wild', n % 5 === 0 ? 'hot' : `s${n}`);
  }
  expect(clients()[0]).toMatchObject({ user: 'wild', conflicts: 4000, stream: 'hot' });
  expect(JSON.stringify(clients()).length).toBeLessThan(128 * 500);
});

const owner = (user: string) => ({ user, address: '', library: '' });

/** A refusal by a limit of which each user holds an amount. The user `job` is no client. */
function heldBy(amounts: Record<string, number>) {
  return new SharedLimitError('full', { queue: 'reads', limit: 5 }, () =>
    Object.entries(amounts).map(([user, amount]) => [user === 'job' ? undefined : owner(user), amount]),
  );
}

it('blames the holder of a shared limit, however often others are refused', () => {
  const { clock, lines, table, clients } = scene();
  for (let n = 0; n < 1000; n++) table.failed(owner('victim'), heldBy({ victim: 2, holder: 3 }));
  clock.advance(60_000);
  expect(clients()).toMatchObject([{ user: 'holder', refusals: 1000, cause: 'OVERLOADED: reads' }]);
  expect(lines).toMatchObject([
    { user: 'holder', held: 3, reason: 'full' },
    { user: 'holder', refusals: 1000, total: 1000 },
  ]);
});

it('looks for the holder every ten seconds, and names none if jobs hold the most', () => {
  const { clock, lines, table, clients } = scene();
  table.failed(owner('victim'), heldBy({ job: 3, other: 2 }));
  clock.advance(9_999);
  table.failed(owner('victim'), heldBy({ holder: 5 }));
  expect(lines).toEqual([{ held: 3, reason: 'full' }]);
  clock.advance(1);
  table.failed(owner('victim'), heldBy({ holder: 5 }));
  expect(clients()).toMatchObject([{ user: 'holder', refusals: 1 }]);
});

it('blames nobody for a limit whose holder is unknown, but logs the limit', () => {
  const { clock, lines, table, clients } = scene();
  const error = new StoreError('OVERLOADED', 'full', { queue: 'trials', limit: 4 });
  for (let n = 0; n < 1000; n++) table.failed(owner('victim'), error);
  clock.advance(60_000);
  expect(clients()).toEqual([]);
  expect(lines).toEqual([{ reason: 'full' }]);
});

it("counts a user's own limit against that user", () => {
  const { clock, lines, table, clients } = scene();
  const settings = { calls: 1, connections: null, appendsPerSecond: null, appendBytesPerSecond: null };
  const limits = new UserLimits(settings, clock);
  const connection = new EventEmitter();
  limits.enter('ann', connection);
  try {
    limits.enter('ann', connection);
  } catch (error) {
    table.failed(owner('ann'), error);
  }
  expect(clients()).toMatchObject([{ user: 'ann', refusals: 1 }]);
  expect(lines).toEqual([]);
});
