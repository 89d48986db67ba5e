// What the command prints while the members carry out a long erasure.
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { followErasure } from '../../../src/cli/stream/erase-command.ts';
import type { ErasureProgress } from '../../../src/client/index.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { ReclaimForecast } from '../../../src/storage/reclaim/reclaim-forecast.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it('shows the slowest member, and waits for an hour', async () => {
  const clock = new ManualClock();
  const forecast = new ReclaimForecast(clock);
  const erasure = (): Promise<ErasureProgress> => {
    const minutes = clock.monotonicMillis() / 60_000;
    const erasureProgress = { doneBytes: minutes * MiB, totalBytes: minutes < 15 ? 0 : 60 * MiB };
    const members = [
      { id: 1, name: 'a', done: false, active: true, work: { doneBytes: 3, totalBytes: 4 } },
      { id: 2, name: 'b', done: false, active: true, work: forecast.ofErasures({ erasureProgress }) },
    ];
    return Promise.resolve({ done: minutes >= 60, members });
  };
  let shown = '';
  const terminal = { clock, stdout: new PassThrough(), stderr: { write: (text: string) => (shown += text) } };
  const waiting = followErasure({ cluster: { erasure } } as never, 1, { wait: true }, terminal as never);
  for (let minute = 0; minute < 60; minute += 1) {
    await yieldToEventLoop();
    clock.advance(60_000);
  }
  await waiting;
  expect(shown).toContain('] 10.0 MiB rewritten on b; erased on 0 of 2 members\n');
  expect(shown).toContain('[###############.........] 30.0 MiB rewritten, 50 %, about 30 minutes left on b;');
});

it('goes on while a projection is swept, although the members are done', async () => {
  const clock = new ManualClock();
  let questions = 0;
  const erasure = (): Promise<ErasureProgress> => {
    const sweeping = (questions += 1) < 3 ? ['names'] : [];
    return Promise.resolve({ done: true, members: [], projectionsToReset: sweeping, sweepingProjections: sweeping });
  };
  const terminal = { clock, stdout: new PassThrough(), stderr: { write: () => true } };
  const waiting = followErasure({ cluster: { erasure } } as never, 1, { wait: true }, terminal as never);
  for (let second = 0; second < 5; second += 1) {
    await yieldToEventLoop();
    clock.advance(1000);
  }
  await waiting;
  expect(questions).toBe(3);
});
