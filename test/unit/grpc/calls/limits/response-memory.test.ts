// Stalled clients are cut off when their total is too large, even if no call waits for memory.
import { expect, it } from 'vitest';
import { ResponseMemory } from '../../../../../src/grpc/calls/limits/response-memory.ts';
import { ByteBudget } from '../../../../../src/lib/flow/byte-budget.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const MiB = 1024 * 1024;

it.each([
  { bytes: 25 * MiB, readAheadBytes: 0, cut: [] },
  { bytes: 25 * MiB + 1, readAheadBytes: 0, cut: [0] },
  { bytes: 1, readAheadBytes: 25 * MiB, cut: [0] },
])(
  'with two clients that each hold $bytes bytes and read $readAheadBytes ahead, cuts off $cut',
  ({ bytes, readAheadBytes, cut }) => {
    const clock = new ManualClock();
    const memory = new ResponseMemory(new ByteBudget('responses', 2 * MiB), clock);
    const cutOff = new Set<number>();
    for (const id of [0, 1]) {
      memory.sent({ readAheadBytes, cutOff: () => cutOff.add(id) }, bytes);
      clock.advance(250);
    }
    expect([...cutOff]).toEqual([]);
    clock.advance(250);
    expect([...cutOff]).toEqual(cut);
  },
);
