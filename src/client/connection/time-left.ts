/**
 * The deadline of an operation that makes several calls.
 */
import type { Clock } from '../../lib/clock.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { CALL_KEYS, checkOptions } from '../arguments.ts';
import type { OnlyCall } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { DeadlineExceededError } from '../errors.ts';

/**
 * Starts the time of an operation. Before each further call, the returned function gives the call
 * the time that is left, or throws {@link DeadlineExceededError}. `what` names the operation.
 * Throws InvalidArgumentError for invalid options.
 */
export function timeLeft<Options extends CallOptions>(
  clock: Clock,
  options: OnlyCall<Options>,
  what: string,
): () => Pick<CallOptions, 'deadlineMillis'> {
  checkOptions(options as CallOptions, CALL_KEYS);
  const { deadlineMillis } = options;
  if (deadlineMillis === undefined) return () => ({});
  const end = clock.monotonicMillis() + deadlineMillis;
  return () => {
    const left = end - clock.monotonicMillis();
    if (left > 0) return { deadlineMillis: left };
    throw new DeadlineExceededError(`${what} did not end within its deadline of ${describeDuration(deadlineMillis)}`);
  };
}
