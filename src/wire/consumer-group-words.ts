/**
 * The words in the settings of a consumer group, with their numbers on the wire.
 */
import type { GroupStrategy, ParkedPolicy } from '../domain/consumer-group.ts';
import { GroupStrategy as StrategyNumber, ParkedPolicy as PolicyNumber } from './gen/graveyar/v1/consumer_groups.ts';

/** How events are shared among the consumers. */
export const STRATEGIES: Readonly<Record<GroupStrategy, StrategyNumber>> = {
  ordered: StrategyNumber.GROUP_STRATEGY_ORDERED,
  'by-tag': StrategyNumber.GROUP_STRATEGY_BY_TAG,
  'round-robin': StrategyNumber.GROUP_STRATEGY_ROUND_ROBIN,
  single: StrategyNumber.GROUP_STRATEGY_SINGLE,
};

/** What happens to the later events of a stream after one of them was parked. */
export const PARKED_POLICIES: Readonly<Record<ParkedPolicy, PolicyNumber>> = {
  continue: PolicyNumber.PARKED_POLICY_CONTINUE,
  hold: PolicyNumber.PARKED_POLICY_HOLD,
};

/** All words of a table. */
export function wordsOf<Word extends string>(table: Readonly<Record<Word, number>>): readonly Word[] {
  return Object.keys(table) as Word[];
}

/** The word with this number; null: there is none. */
export function wordOf<Word extends string>(table: Readonly<Record<Word, number>>, value: number): Word | null {
  return wordsOf(table).find((word) => table[word] === value) ?? null;
}
