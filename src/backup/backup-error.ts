/**
 * The error of archives and their targets. It is not a StoreError, because it says nothing about
 * the store: a damaged archive must not quarantine a member.
 */

/**
 * The codes are those of the store's errors, and give the same exit codes. Only `UNAVAILABLE` may
 * go away by itself.
 */
export type BackupErrorCode =
  | 'UNAVAILABLE'
  | 'PERMISSION_DENIED'
  | 'INVALID_ARGUMENT'
  | 'IDENTITY_CONFLICT'
  | 'BEYOND_END'
  | 'STORAGE_IO'
  | 'STORAGE_CORRUPT'
  | 'STORAGE_FORMAT_TOO_NEW';

/** The message says what failed, why, and what to do. It never has a secret. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** A listed file is gone. Another process may have replaced it: list again before giving up. */
export class MissingFile extends BackupError {
  constructor(message: string) {
    super('STORAGE_CORRUPT', message);
  }
}

/** The wanted moment cannot be restored, but an earlier and a later one can. */
export class MomentInGap extends BackupError {
  constructor(message: string) {
    super('BEYOND_END', message);
  }
}

/** An object of an archive is lost or altered. A writer may be able to write it again. */
export class ArchiveDamage extends BackupError {
  /** The name of the altered object, if the error is about one. */
  readonly file: string | null;

  constructor(message: string, file: string | null = null) {
    super('STORAGE_CORRUPT', message);
    this.file = file;
  }
}

/** Two stores have written to one archive. */
export class MixedHistories extends BackupError {
  /** The first position at which the histories are seen to differ. */
  readonly position: number;

  constructor(message: string, position: number) {
    super('IDENTITY_CONFLICT', message);
    this.position = position;
  }
}

/** Returns whether the error is a BackupError with this code. */
export function isBackupError(error: unknown, code: BackupErrorCode): error is BackupError {
  return error instanceof BackupError && error.code === code;
}
