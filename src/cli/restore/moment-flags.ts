/**
 * The flags that name a point in time of an archive, by a time or by a position.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import type { Clock } from '../../lib/clock.ts';
import type { Archive } from '../../backup/archive.ts';
import { currentAt } from '../../backup/restore-points.ts';
import type { WantedRestorePoint } from '../../tools/restore/restore-store.ts';
import { eventTimeOf, relativeTimeOf } from '../events/event-time.ts';
import { countArgument } from '../server-address.ts';

export const MOMENT_HELP = `A time looks like 2026-01-31T13:45:00Z, "2026-01-31 13:45" (local time) or "10min ago", and includes the events of that
instant. A position names the first event to leave out. A position inside a transaction leaves out the whole
transaction. The default is the newest point in time. "graveyar backup list" shows the points in time that an archive
can restore.`;

/** Adds two flags that exclude each other. */
export function addMomentFlags(command: Command, time: string, position: string): Command {
  const byPosition = new Option(`${position} <position>`, 'only the events below this position').argParser(
    countArgument,
  );
  const byTime = new Option(`${time} <time>`, 'only the events up to this time').conflicts(byPosition.attributeName());
  return command.addOption(byTime).addOption(byPosition);
}

/**
 * Returns the moment that the flags name. Throws a usage error that names `flag`, the flag for the
 * time. Call it again once the archive is open: if its store's time is later than the clock, "ago"
 * counts from there.
 */
export function momentOf(
  flag: string,
  time: string | undefined,
  position: number | undefined,
  clock: Clock,
  archive?: Archive,
): WantedRestorePoint {
  if (time === undefined) return position === undefined ? null : { position };
  const now = Math.max(clock.nowMicros(), archive === undefined ? 0 : currentAt(archive));
  return { time: relativeTimeOf(time, now) ?? eventTimeOf(flag, time) };
}
