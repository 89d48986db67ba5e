// Thousands of subscribers deliver over several turns of the event loop, in order.
import { expect, it } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { DELIVERIES_MAX, DeliveryTurns } from '../../../../src/pipeline/subscribe/delivery-turns.ts';

it('lets a limited number deliver in each turn, and all of them in the end', async () => {
  const turns = new DeliveryTurns();
  const delivered: number[] = [];
  const all = Array.from({ length: 3 * DELIVERIES_MAX + 1 }, (_, at) => at);
  for (const at of all) {
    const turn = turns.take();
    if (turn === null) delivered.push(at);
    else void turn.then(() => delivered.push(at));
  }
  for (let turn = 1; turn <= 3; turn++) {
    expect(delivered).toHaveLength(turn * DELIVERIES_MAX);
    await yieldToEventLoop();
  }
  expect(delivered).toEqual(all);
  expect(turns.take()).toBeNull();
});
