// One connection never takes all places for calls.
import { describe, expect, it } from 'vitest';
import { CallPlaces } from '../../../../../src/grpc/calls/limits/call-slots.ts';

/** Takes as many places as there are for the caller. */
function fill(places: CallPlaces, caller: string): number {
  let taken = 0;
  for (; !places.isFullFor(caller); taken++) places.enter(caller);
  return taken;
}

describe('places for calls', () => {
  it('are never all taken by one connection: a ninth is left for others', () => {
    const places = new CallPlaces(900);
    expect(fill(places, 'a')).toBe(800);
    expect(fill(places, 'b')).toBe(89);
    expect(fill(places, 'c')).toBe(10);
    expect(places.count).toBe(899);
  });

  it('are free again when their calls end', () => {
    const places = new CallPlaces(9);
    expect(fill(places, 'a')).toBe(8);
    places.leave('a');
    expect(places.isFullFor('a')).toBe(false);
    for (let n = 0; n < 7; n++) places.leave('a');
    expect(places.count).toBe(0);
  });
});
