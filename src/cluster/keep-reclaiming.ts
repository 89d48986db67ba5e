/**
 * Keeps the reclaimer of a member at work. Damage that it finds ends its current task, not the
 * member: events are still erased, and space is freed, once the damage is gone.
 */
import type { Clock } from '../lib/clock.ts';
import { isDamage } from '../storage/record/corruption.ts';
import type { Reclaimer } from '../storage/reclaim/reclaimer.ts';
import { keepTrying } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import type { Failure } from './driver/failure.ts';
import type { Quarantine } from './quarantine.ts';

export interface KeepReclaimingParts {
  readonly reclaimer: Pick<Reclaimer, 'run'>;
  readonly quarantine: Pick<Quarantine, 'readFailed'>;
  readonly failure: Pick<Failure, 'raise'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A read may fail only for a while, and each attempt may read much before it finds the damage. */
export const RETRY_MILLIS = 60_000;

/** Resolves when the signal is aborted, or after a failure that ends the member. Never rejects. */
export async function keepReclaiming(parts: KeepReclaimingParts, signal: AbortSignal): Promise<void> {
  const { reclaimer, quarantine, failure, clock, logger } = parts;
  const task = { task: 'erase or reclaim', clock, logger, signal, pauseMillis: RETRY_MILLIS, isExpected: isDamage };
  await keepTrying(task, async () => {
    try {
      await reclaimer.run(signal);
    } catch (error) {
      if (isDamage(error) && !signal.aborted) quarantine.readFailed(error);
      throw error;
    }
  }).catch((error: unknown) => failure.raise(error));
}
