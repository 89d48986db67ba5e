/**
 * Translates errors into what the user sees: a message and an exit code. Expected errors have a
 * message without a stack trace. Any other error is a bug and keeps its stack trace.
 */
import { SettingsError } from '../config/settings-error.ts';
import { PlatformError, StoreError } from '../../domain/errors.ts';
import type { ErrorCode } from '../../domain/errors.ts';
import { printHostPort } from '../net/host-port.ts';
import { EXIT, interruptionCode } from './exit-code.ts';
import type { ExitCode } from './exit-code.ts';

/** A command has failed. The message explains the failure completely. */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';
  readonly exitCode: ExitCode;

  constructor(message: string, exitCode: ExitCode = EXIT.failed, options?: ErrorOptions) {
    super(message, options);
    this.exitCode = exitCode;
  }
}

/** Throws a CommandFailure if the user has interrupted the command. See `Terminal.interrupted`. */
export function stopIfInterrupted(interrupted: AbortSignal): void {
  if (interrupted.aborted) throw new CommandFailure('interrupted', interruptionCode(interrupted.reason));
}

export interface Failure {
  /** The message. The first line is the summary. */
  readonly lines: readonly string[];
  readonly exitCode: ExitCode;
}

/** The exit code of each error code. Errors of the SDK have the same codes. */
const EXIT_CODES: Readonly<Record<ErrorCode, ExitCode>> = {
  INVALID_ARGUMENT: EXIT.usage,
  WRONG_EXPECTED_VERSION: EXIT.conflict,
  EVENT_ID_CONFLICT: EXIT.conflict,
  APPEND_CONDITION_FAILED: EXIT.conflict,
  STREAM_NOT_FOUND: EXIT.notFound,
  BEYOND_END: EXIT.conflict,
  STORE_CHANGED: EXIT.conflict,
  STREAM_TOMBSTONED: EXIT.notFound,
  GROUP_NOT_FOUND: EXIT.notFound,
  GROUP_EXISTS: EXIT.conflict,
  PROJECTION_NOT_FOUND: EXIT.notFound,
  PROJECTION_EXISTS: EXIT.conflict,
  PROJECTION_CHANGED: EXIT.conflict,
  PROJECTION_NOT_READY: EXIT.conflict,
  OVERLOADED: EXIT.unavailable,
  DISK_FULL: EXIT.disk,
  CANCELLED: EXIT.unavailable,
  DEADLINE_EXCEEDED: EXIT.unavailable,
  OUTCOME_UNKNOWN: EXIT.unavailable,
  NOT_SERVING: EXIT.unavailable,
  NOT_LEADER: EXIT.unavailable,
  UNAUTHENTICATED: EXIT.denied,
  PERMISSION_DENIED: EXIT.denied,
  MEMBER_NOT_FOUND: EXIT.notFound,
  MEMBER_OUTDATED: EXIT.conflict,
  MEMBERSHIP_REFUSED: EXIT.conflict,
  STORAGE_CORRUPT: EXIT.corrupt,
  IDENTITY_CONFLICT: EXIT.identity,
  STORAGE_LOCKED: EXIT.locked,
  STORAGE_FORMAT_TOO_NEW: EXIT.tooNew,
  STORAGE_IO: EXIT.disk,
};

/** Includes the codes that only the SDK has. */
const CLIENT_EXIT_CODES: Readonly<Record<string, ExitCode>> = { ...EXIT_CODES, UNAVAILABLE: EXIT.unavailable };

/** Explains why the server cannot listen on an address, by the system's error code. */
const ADDRESS_ERRORS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is in use by another process; stop it or choose another port',
  EADDRNOTAVAIL: 'is not an address of this machine',
  EAFNOSUPPORT: 'needs IPv6, which is not available on this machine; use :: to listen on all available addresses',
  EACCES: 'needs privileges that this process does not have; choose a port above 1023',
  ENOTFOUND: 'cannot be resolved',
  EAI_AGAIN: 'cannot be resolved at the moment',
};

/** SQLITE_IOERR, SQLITE_FULL and SQLITE_CANTOPEN. */
const SQLITE_FILE_CODES = [10, 13, 14];

/** Returns the message and the exit code for any error. */
export function describeFailure(error: unknown): Failure {
  if (error instanceof SettingsError) {
    return { lines: [`${error.message}:`, ...error.problems.map((line) => `  ${line}`)], exitCode: EXIT.usage };
  }
  if (error instanceof CommandFailure) return { lines: [error.message], exitCode: error.exitCode };
  if (error instanceof PlatformError) return { lines: [error.message], exitCode: EXIT.failed };
  if (error instanceof StoreError) return storeFailure(error as StoreError);
  if (!(error instanceof Error)) return { lines: [`unexpected error: ${String(error)}`], exitCode: EXIT.internal };
  const { code, errcode = 0 } = error as { code?: unknown; errcode?: number };
  // Only the errors of `lib/scratch.ts` get here. Whoever opens a named database explains its own.
  if (code === 'ERR_SQLITE_ERROR' && SQLITE_FILE_CODES.includes(errcode % 256)) return scratchFailure(error);
  const known = typeof code === 'string' ? CLIENT_EXIT_CODES[code] : undefined;
  if (known !== undefined) return { lines: [error.message], exitCode: known };
  // An error of the SDK that this version does not know, for example because the server lacks a
  // method, is not a bug of this program.
  if (typeof code === 'string' && 'retryable' in error) return { lines: [error.message], exitCode: EXIT.failed };
  return { lines: [error.stack ?? error.message], exitCode: EXIT.internal };
}

/**
 * Explains why the server cannot listen on an address. Returns other errors unchanged. `what` names
 * the port.
 */
export function listenFailure(error: unknown, what: string, host: string, port: number): unknown {
  const { code } = error as { code?: unknown };
  const reason = typeof code === 'string' ? ADDRESS_ERRORS[code] : undefined;
  if (reason === undefined) return error;
  return new CommandFailure(`${what}: ${printHostPort({ host, port })} ${reason}`, EXIT.address, { cause: error });
}

function scratchFailure({ message }: Error): Failure {
  const advice = 'make room there, or set SQLITE_TMPDIR to another directory (default: TMPDIR, or else /var/tmp)';
  return { lines: [`cannot keep working data in the temporary directory: ${message}; ${advice}`], exitCode: EXIT.disk };
}

function storeFailure(error: StoreError): Failure {
  const lines = [error.message];
  if (error.is('STORAGE_CORRUPT') && !error.message.includes(error.details.advice)) lines.push(error.details.advice);
  return { lines, exitCode: EXIT_CODES[error.code] };
}
