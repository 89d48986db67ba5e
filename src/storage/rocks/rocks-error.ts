/**
 * Translates RocksDB's errors. The binding passes the text of RocksDB's Status without its kind,
 * and gives corruption and failed system calls the same code, EIO. So only the text tells them
 * apart.
 *
 * Invariant: an error is damage only if it is known to describe the stored bytes. A member may give
 * up damaged data, so an unknown error must never count. Neither does an I/O error: a detached
 * volume fails just as a bad sector does.
 */
import { existsSync } from 'node:fs';
import { StoreError } from '../../domain/errors.ts';
import { corruption } from '../record/corruption.ts';
import { errorMessage } from '../../lib/error-message.ts';

/**
 * Matches a failed system call: "While pread offset 0 len 53: FILE: Input/output error". RocksDB
 * wraps some of them in a text that speaks of corruption.
 */
const SYSTEM_CALL = /IO error|(?<!Error )\b[Ww]hile /;
/** Matches the error for a file that the database refers to, and that does not exist. */
const MISSING_FILE = /(random read|sequentially reading|for size): \/(\d+\.(sst|blob)|MANIFEST-\d+): No such file/;
/** These patterns match what RocksDB says about bytes that it has read. */
const WRONG_BYTES = [
  /corrupt|mismatch|malformed|magic number|bad (block|entry)|truncated block|too short/i,
  /decoding blob|TTL blob file|invalid blob|read data from blob file/i,
  /CURRENT file does not end with newline|entry in MANIFEST|ahead of WALs/,
];

/** The StoreError for a failure of the database at `path`. Returns a StoreError unchanged. */
export function rocksError(path: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error as StoreError;
  const cause = innermost(error);
  const reason = errorMessage(cause);
  // The user chooses the path, and it may contain any word.
  const text = reason.replaceAll(`${path}/`, '/').replaceAll(`: ${path}:`, ':');
  if (/lock hold by|while lock file.*temporarily unavailable/i.test(text)) {
    return new StoreError(
      'STORAGE_LOCKED',
      `the RocksDB database ${path} is in use by another process: stop that process first`,
      { path, holder: null },
      { cause: error },
    );
  }
  const code = cause instanceof Error && 'code' in cause ? cause.code : null;
  // If the whole directory is gone, its volume may only be unmounted.
  const isDamage = SYSTEM_CALL.test(text)
    ? MISSING_FILE.test(text) && existsSync(path)
    : code === 'EIO' && WRONG_BYTES.some((pattern) => pattern.test(text));
  if (isDamage) return corruption(`the RocksDB database ${path}`, reason, error);
  if (/session is closed/i.test(text)) {
    return new StoreError('NOT_SERVING', 'the store is closed', { reason: 'closed' }, { cause: error });
  }
  const isFull = /No space left on device|Disk quota exceeded/.test(text);
  const options = { cause: isFull ? Object.assign(new Error(reason, { cause: error }), { code: 'ENOSPC' }) : error };
  return new StoreError('STORAGE_IO', `RocksDB failed at ${path}: ${reason}`, { path, reason }, options);
}

/** The error of a failed batch wraps the errors of its parts. */
function innermost(error: unknown): unknown {
  if (error instanceof AggregateError) {
    const first: unknown = error.errors.find((part) => part instanceof Error);
    return first === undefined ? error : innermost(first);
  }
  return error instanceof Error && error.cause !== undefined ? innermost(error.cause) : error;
}
