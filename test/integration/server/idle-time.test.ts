// The time of the first event after a restart, when the newest event is more than a month old.
import { expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { startPair } from '../../support/cluster/local-servers.ts';

const DAY_MILLIS = 86_400_000;

it('is right if the members ran meanwhile, and still ignores a clock that has jumped', async () => {
  const pair = await startPair();
  using client = new GraveyarClient(pair.map(({ flags }) => `127.0.0.1:${flags['port']}`));
  const restartOn = async (day: number): Promise<void> => {
    const clock = { ...systemClock, nowMicros: () => systemClock.nowMicros() + day * DAY_MILLIS * 1000 };
    for (const server of pair) await server.stop();
    for (const server of pair) await server.start({}, clock);
  };
  const append = async (): Promise<{ day: number; position: number }> => {
    await client.append('s', [{ type: 't' }]);
    const [event] = await client.readStream('s', { direction: 'backwards', limit: 1 }).toArray();
    return {
      day: Math.round((Number(event?.createdAt) / 1000 - Date.now()) / DAY_MILLIS),
      position: event?.position ?? -1,
    };
  };
  await append();
  await restartOn(20);
  await restartOn(40);
  expect(await append()).toEqual({ day: 40, position: 1 });
  await restartOn(400);
  await restartOn(400);
  // The mark of the doubt takes a position.
  expect(await append()).toEqual({ day: 40, position: 3 });
});
