// A memory budget: which work gets bytes, and in which order.
import { describe, expect, it } from 'vitest';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';

describe('a byte budget', () => {
  it('grants bytes up to its limit, and reports when it is full', () => {
    const full: string[] = [];
    const budget = new ByteBudget('requests', 10, { full: ({ name }) => full.push(name) });
    expect([budget.take(4), budget.take(6), budget.take(1)]).toEqual([true, true, false]);
    expect(full).toEqual(['requests']);
    budget.release(1);
    expect([budget.take(1), budget.used]).toEqual([true, 10]);
  });

  it('accepts work of any size when nothing is in use', () => {
    const budget = new ByteBudget('b', 10);
    expect([budget.take(11), budget.take(1)]).toEqual([true, false]);
  });

  it('makes work wait in order, whatever its size', () => {
    const budget = new ByteBudget('b', 10);
    const granted: string[] = [];
    budget.take(10);
    budget.wait(8, () => granted.push('large'));
    budget.wait(1, () => granted.push('small'));
    budget.release(5);
    expect([budget.take(1), granted]).toEqual([false, []]);
    budget.release(5);
    expect([granted, budget.used, budget.waiting]).toEqual([['large', 'small'], 9, 0]);
  });

  it('continues with the next one when a waiter gives up', () => {
    const budget = new ByteBudget('b', 10);
    const granted: string[] = [];
    budget.take(9);
    const giveUp = budget.wait(8, () => granted.push('large'));
    const late = budget.wait(1, () => granted.push('small'));
    giveUp();
    expect(granted).toEqual(['small']);
    late();
    expect(budget.used).toBe(10);
  });

  it('counts bytes that are charged beyond the limit', () => {
    const budget = new ByteBudget('b', 10);
    budget.charge(12);
    let granted = false;
    budget.wait(1, () => (granted = true));
    budget.release(2);
    expect(granted).toBe(false);
    budget.release(1);
    expect([granted, budget.used]).toEqual([true, 10]);
  });

  it('detects a release of more bytes than were taken', () => {
    const budget = new ByteBudget('b', 10);
    budget.take(3);
    expect(() => budget.release(4)).toThrow('got back more than was taken');
  });
});
