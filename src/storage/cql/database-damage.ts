/**
 * What to do about damaged data in a CQL database. The code that finds damage is shared with the
 * RocksDB engine, and its advice is for a data directory.
 */
import { isStoreError, StoreError } from '../../domain/errors.ts';
import { findingOf } from '../record/corruption.ts';

const ADVICE =
  'repair the keyspace with the tools of the database; if the error remains, run "graveyar backup restore" into a new keyspace';

/** Replaces the advice of a STORAGE_CORRUPT error. Returns other errors unchanged. */
export function withDatabaseAdvice(error: unknown): unknown {
  if (!isStoreError(error) || !error.is('STORAGE_CORRUPT')) return error;
  const details = { ...error.details, advice: ADVICE };
  // The error itself is not the cause: logs would show its advice.
  const options = error.cause === undefined ? undefined : { cause: error.cause };
  return new StoreError('STORAGE_CORRUPT', `${findingOf(error)}; ${ADVICE}`, details, options);
}

/** For `catch`: rethrows the error after applying {@link withDatabaseAdvice}. */
export function failWithDatabaseAdvice(error: unknown): never {
  throw withDatabaseAdvice(error);
}
