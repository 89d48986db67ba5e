// What a member logs while it waits for the other members.
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import type { LeaderContact } from '../../../src/server/leader-contact.ts';
import { Readiness, START_MILLIS } from '../../../src/server/readiness.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it.each([
  [START_MILLIS - 1, ['info']],
  [START_MILLIS, ['info', 'warn']],
])('without a leader for %i ms since its start, a member has logged %j', async (millis, expected) => {
  const clock = new ManualClock();
  const levels: string[] = [];
  const logger = { ...silentLogger, info: () => levels.push('info'), warn: () => levels.push('warn') };
  const contact = { stuck: 'leader', onChange: () => () => undefined, stop: () => undefined };
  const readiness = new Readiness(contact as unknown as LeaderContact, () => undefined);
  onTestFinished(() => readiness.stop('stopping'));
  void readiness.logCauses(logger, clock);
  clock.advance(millis);
  await setImmediate();
  expect(levels).toEqual(expected);
});
