/**
 * Leaves streams that live and die out of a history: the checker of histories does not know
 * removal. Positions become places among the events that are never removed.
 */
import type { HistoryLine, LogEvent } from '../../../../support/history/history.ts';
import { isPlain } from './record.ts';

/** The number of events below a position that are never removed. */
export type RankOf = (position: number) => number;

/** Lines without events of streams that live and die, with places instead of positions. */
export function plainLines(lines: readonly HistoryLine[], rankOf: RankOf): readonly HistoryLine[] {
  return lines.map((line) => {
    const { stream, from, version, condition, consistency, result } = line;
    const isOfStore = stream === null;
    const hasPosition = isOfStore || result === 'condition-failed';
    return {
      ...line,
      ...(isOfStore && from !== undefined ? { from: rankOf(from) } : {}),
      ...(hasPosition && typeof version === 'number' ? { version: lastBelow(version, rankOf) } : {}),
      ...(typeof condition?.after === 'number'
        ? { condition: { ...condition, after: lastBelow(condition.after, rankOf) } }
        : {}),
      ...(typeof consistency === 'object' ? { consistency: { atLeast: lastBelow(consistency.atLeast, rankOf) } } : {}),
    };
  });
}

/** The events that are never removed, with places instead of positions. */
export function plainLog(log: readonly LogEvent[], rankOf: RankOf): readonly LogEvent[] {
  return log.filter(({ stream }) => isPlain(stream)).map((event) => ({ ...event, position: rankOf(event.position) }));
}

/** The place of the last such event at or below a position; -1 if there is none. */
function lastBelow(position: number, rankOf: RankOf): number {
  return rankOf(position + 1) - 1;
}
