/**
 * The table `times.json`: for how many seconds each file of `npm run test:system` occupies a
 * worker, with THOROUGH=1 on two slow cores. A recording keeps that scale on any machine, so a
 * fast machine cannot make the budget admit more than a slow one can run.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Timed } from '../scripts/steps.ts';

export type Times = Readonly<Record<string, number>>;

const TABLE = join(import.meta.dirname, 'times.json');

export const TIMES = JSON.parse(readFileSync(TABLE, 'utf8')) as Times;

/**
 * The table with the measured files added or replaced, sorted by path. The measured files that
 * the table has keep their sum. A file that ran in several projects gets the sum of its runs.
 */
export function withMeasured(table: Times, measured: readonly Timed[]): Times {
  const seconds = new Map<string, number>();
  for (const { name, millis } of measured) seconds.set(name, (seconds.get(name) ?? 0) + millis / 1000);
  const known = [...seconds].filter(([path]) => path in table);
  const before = known.reduce((sum, [path]) => sum + (table[path] ?? 0), 0);
  const now = known.reduce((sum, [, taken]) => sum + taken, 0);
  const scale = now > 0 ? before / now : 1;
  const scaled = Array.from(seconds, ([path, taken]) => [path, Math.max(1, Math.round(taken * scale))] as const);
  return Object.fromEntries([...Object.entries(table), ...scaled].sort(([a], [b]) => Number(a > b) - Number(a < b)));
}

/** Writes the measured files into the table. */
export function recordTimes(measured: readonly Timed[]): void {
  writeFileSync(TABLE, `${JSON.stringify(withMeasured(TIMES, measured), null, 2)}\n`);
}
