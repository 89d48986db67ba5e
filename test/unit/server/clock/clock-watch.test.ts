// A server whose clock differs from the leader's says so.
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { CheckedClock } from '../../../../src/lib/checked-clock.ts';
import type { ClusterAdmin } from '../../../../src/storage/ports/cluster-admin.ts';
import { watchClock } from '../../../../src/server/clock/clock-watch.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each([
  ['a minute ahead', [60, 60, 60], []],
  ['more than a minute ahead', [61, 61, 61], [61]],
  ['a minute behind', [-60, -60, -60], []],
  ['more than a minute behind', [-61, -61, -61], [-61]],
  ['idle', [1000, 1005, 1010], []],
  ['receiving a snapshot', [9000, 9000, 9000], []],
  ['catching up', [9000, 6000, 3000], []],
])('a server that is %s sees events of the ages %j, and warns of %j', async (state, ages, expected) => {
  const clock = new ManualClock();
  const warned: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields?: LogFields) => warned.push(fields?.['aheadSeconds']) };
  const left = [...ages];
  const snapshot = state === 'receiving a snapshot' ? { received: 1, total: 9 } : null;
  const admin = {
    status: () => ({ snapshot, newestEventAt: clock.nowMicros() - 1e6 * (left.shift() ?? 0) }),
  } as ClusterAdmin;
  const stopped = new AbortController();
  const watching = watchClock(admin, { clock, logger, signal: stopped.signal });
  while (left.length > 0) {
    await setImmediate();
    clock.jump(5_000);
  }
  stopped.abort();
  await watching;
  expect(warned).toEqual(expected);
});

it.each([
  [60, []],
  [61, [61]],
  [-60, []],
  [-61, [-61]],
])('an idle server whose clock jumps by %d s warns of %j', async (seconds, expected) => {
  const clock = new ManualClock();
  const warned: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields?: LogFields) => warned.push(fields?.['jumpSeconds']) };
  const admin = { status: () => ({ newestEventAt: null }) } as ClusterAdmin;
  const stopped = new AbortController();
  const watching = watchClock(admin, { clock: new CheckedClock(clock, logger), logger, signal: stopped.signal });
  for (const jump of [0, seconds, 0, 0]) {
    await setImmediate();
    clock.micros += jump * 1e6;
    clock.jump(100_000);
  }
  stopped.abort();
  await watching;
  expect(warned).toEqual(expected);
});
