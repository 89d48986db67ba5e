/**
 * Checks a history of a store that also has system events: consumer groups append checkpoints. The
 * checker knows only the events of clients, so positions become places among them.
 */
import { checkHistory } from '../../support/history/check-history.ts';
import type { HistoryLine, LogEvent } from '../../support/history/history.ts';
import type { Violation } from '../../support/history/violation.ts';
import { plainLines, plainLog } from '../simulation/whole/life/plain-history.ts';

/** All violations. `logs` are the final logs of the members, without system events. */
export function judgeHistory(
  lines: readonly HistoryLine[],
  logs: ReadonlyMap<string, readonly LogEvent[]>,
): readonly Violation[] {
  const [log = []] = logs.values();
  const positions = log.map(({ position }) => position);
  const rankOf = (position: number): number => {
    let [low, high] = [0, positions.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((positions[middle] ?? 0) < position) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const plainLogs = new Map(Array.from(logs, ([name, events]) => [name, plainLog(events, rankOf)]));
  return checkHistory(plainLines(lines, rankOf), plainLogs);
}
