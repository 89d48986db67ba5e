/**
 * The deadline of an operation that makes several calls.
 */
import type { Clock } from '../../lib/clock.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { checkOptions } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { DeadlineExceededError } from '../errors.ts';

/**
 * Starts the time of an operation. Before each further call, the returned function gives the call
 * the time that is left, or throws {@link DeadlineExceededError}. `what` names the operation.
 * Throws InvalidArgumentError for invalid options.
 */
export function timeLeft(clock: Clock, options: CallOptions, what: string): () => Pick<CallOptions, 'deadlineMillis'> {
  checkOptions(options, 'options');
  const { deadlineMillis } = options;
  if (deadlineMillis === undefined) return () => ({});
  const end = clock.monotonicMillis() + deadlineMillis;
  return () => {
    const left = end - clock.monotonicMillis();
    if (left > 0) return { deadlineMillis: left };
    throw new DeadlineExceededError(`${what} did not end within its deadline of ${describeDuration(deadlineMillis)}`);
  };
}
