/**
 * An attack of a single caller: one kind of call, as expensive as the limits allow. It ends by
 * itself or with its signal, and returns a short description of its outcome.
 */
import type { GraveyarClient } from '../../../src/client/index.ts';

export interface AttackTools {
  readonly client: GraveyarClient;
  readonly address: string;
  readonly signal: AbortSignal;
}

export interface Attack {
  /** Method of the API. */
  readonly call: string;
  readonly what: string;
  readonly run: (tools: AttackTools) => Promise<string>;
}

/** The results of `make` for 0 to `count` - 1. */
export function times<T>(count: number, make: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, n) => make(n));
}

/** Small events with this many tags each. */
export const events = (count: number, tags: number) =>
  times(count, (n) => ({ type: 'worst', data: {}, tags: times(tags, (tag) => `w${n % 50}-${tag}`) }));

/** Makes `count` calls at once, and says how many of them succeeded. */
export async function atOnce(count: number, call: (n: number) => Promise<unknown>): Promise<string> {
  const outcomes = await Promise.allSettled(times(count, call));
  return `${outcomes.filter(({ status }) => status === 'fulfilled').length} accepted`;
}
