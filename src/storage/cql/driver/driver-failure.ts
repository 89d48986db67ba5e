/**
 * Classifies driver errors by whether the failed statement may have taken effect.
 */
import { StoreError } from '../../../domain/errors.ts';
import { CqlFailure } from '../log/log-table.ts';

/** Error codes of the protocol. */
const BAD_CREDENTIALS = 0x0100;
const UNAUTHORIZED = 0x2100;
const CONFIGURATION = 0x2300;
/** The statement itself is wrong, or not allowed: repeating it does not help. */
const REJECTED_FROM = 0x2000;

/** A CqlFailure, or STORAGE_IO: the database rejected the statement, and would do so again. */
export function asFailure(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const { name } = error;
  // Some messages of the driver include a stack trace.
  const [message = ''] = error.message.split('\n');
  const code = 'code' in error && typeof error.code === 'number' ? error.code : 0;
  // Cassandra says this while too few replicas of its own table of permissions answer.
  const isUndecided = code === UNAUTHORIZED && message.includes('Unable to perform authorization');
  // ScyllaDB sends its error code for throttling only to its own drivers. Some replicas may have
  // applied the write.
  const isThrottled = code === CONFIGURATION && message.includes('rate limit reached');
  if (!isUndecided && !isThrottled && (code === BAD_CREDENTIALS || code >= REJECTED_FROM)) {
    const details = { path: 'the database', reason: message };
    return new StoreError('STORAGE_IO', `the database rejected a statement: ${message}`, details, { cause: error });
  }
  // "Unavailable" proves nothing: a conditional write takes several rounds, and the replicas may be
  // missing only in a later one, after some have accepted it.
  const isUnsent = name === 'NoHostAvailableError' || name === 'BusyConnectionError';
  return new CqlFailure(isUnsent ? 'nothing-done' : 'unknown', message, { cause: error });
}
