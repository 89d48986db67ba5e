// A result is shared within a turn of the event loop, and not kept beyond it.
import { expect, it } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { TurnMemo } from '../../../../src/lib/collections/turn-memo.ts';

it('computes again for another key, and in the next turn', async () => {
  const memo = new TurnMemo((key: string) => ({ key }));
  const first = memo.get('a');
  await Promise.resolve();
  expect(memo.get('a')).toBe(first);
  const second = memo.get('b');
  expect(second).toEqual({ key: 'b' });
  await yieldToEventLoop();
  expect(memo.get('b')).not.toBe(second);
});
