/**
 * Checks at process start that the log and the applied state belong together.
 */
import { StoreError } from '../../../domain/errors.ts';
import { DAMAGE_ADVICE } from '../segment-log/damage.ts';
import type { LogReplay } from './log-replay.ts';
import type { LastApplied } from './types.ts';

/** Throws STORAGE_CORRUPT if the state cannot have been built from this log. */
export function checkAgainstState(directory: string, { index, base }: LogReplay, applied: LastApplied): void {
  const refuse = (problem: string): never => {
    const advice = DAMAGE_ADVICE;
    throw new StoreError('STORAGE_CORRUPT', `${directory} is damaged: ${problem}. ${advice}`, {
      path: directory,
      advice,
    });
  };
  if (index.last < applied.index) {
    refuse(`the log ends at entry ${index.last}, but entry ${applied.index} has been applied, so its tail is lost`);
  }
  if (base.origin === 'compaction' && base.index > applied.index) {
    refuse(`the log begins after entry ${base.index}, but the state has applied entries only up to ${applied.index}`);
  }
  if (index.last > index.base && index.place(index.base + 1) === null) {
    refuse(`entry ${index.base + 1} is missing because the oldest segment files are gone`);
  }
}
