// One connection never takes all slots for calls.
import { describe, expect, it } from 'vitest';
import { CallSlots } from '../../../../../src/grpc/calls/limits/call-slots.ts';

/** Takes as many slots as there are for the caller. */
function fill(slots: CallSlots, caller: string): number {
  let taken = 0;
  for (; !slots.isFullFor(caller); taken++) slots.enter(caller);
  return taken;
}

describe('slots for calls', () => {
  it('are never all taken by one connection: a ninth is left for others', () => {
    const slots = new CallSlots(900);
    expect(fill(slots, 'a')).toBe(800);
    expect(fill(slots, 'b')).toBe(89);
    expect(fill(slots, 'c')).toBe(10);
    expect(slots.count).toBe(899);
  });

  it('are free again when their calls end', () => {
    const slots = new CallSlots(9);
    expect(fill(slots, 'a')).toBe(8);
    slots.leave('a');
    expect(slots.isFullFor('a')).toBe(false);
    for (let n = 0; n < 7; n++) slots.leave('a');
    expect(slots.count).toBe(0);
  });
});
