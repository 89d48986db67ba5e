// When a member that cannot be reached is worth a warning.
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { PeerLink, RESTART_MILLIS } from '../../../../src/cluster/peer/peer-link.ts';
import { membershipRefused, notServing } from '../../../../src/domain/errors.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** Returns a function that lets time pass, fails once more, and gives the levels of all lines. */
function failingWith(error: Error): (millis: number) => Promise<string[]> {
  const clock = new ManualClock();
  const levels: string[] = [];
  const link = new PeerLink({
    peer: { id: 2, address: 'two:1' },
    connect: () => Promise.reject(error),
    clock,
    logger: { ...silentLogger, info: () => levels.push('info'), warn: () => levels.push('warn') },
    onUnreachable: () => undefined,
    onConnected: () => undefined,
    onDisconnected: () => undefined,
  });
  onTestFinished(() => link.close());
  return async (millis) => {
    clock.advance(millis);
    link.retry();
    await setImmediate();
    return levels;
  };
}

it.each([
  new Error('nothing listens'),
  notServing('the member is starting'),
  Object.assign(membershipRefused('the handshake was cut off'), { cause: { code: 'ECONNRESET' } }),
])('warns once, when a restart no longer explains that $message', async (error) => {
  const after = failingWith(error);
  expect(await after(0)).toEqual(['info']);
  expect(await after(RESTART_MILLIS - 1)).toEqual(['info']);
  expect(await after(1)).toEqual(['info', 'warn']);
  expect(await after(RESTART_MILLIS)).toEqual(['info', 'warn']);
});

it('warns at once of a member that refuses', async () => {
  expect(await failingWith(membershipRefused('another cluster'))(0)).toEqual(['warn']);
});
