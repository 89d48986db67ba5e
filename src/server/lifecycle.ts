/**
 * Decides how a server's process ends. Owns `process`; the server is only a {@link Stoppable}.
 *
 * - SIGTERM, SIGINT or a closed terminal: the server finishes the calls in progress, stops cleanly,
 *   and the process exits with 0. A second SIGTERM or SIGINT, or a stop that hangs, ends the
 *   process at once.
 * - A failure of the store, a broken invariant or an unhandled rejection: the process logs one
 *   fatal line and exits, because it could otherwise acknowledge events that are not durable.
 */
import { isStoreError, StoreError } from '../domain/errors.ts';
import type { Clock } from '../lib/clock.ts';
import { isOutOfSpace } from '../storage/files/out-of-space.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { describeFailure } from '../runtime/exit/failure.ts';
import { whenAborted } from '../lib/flow/abort.ts';

/**
 * How long a stop may take on top of the grace period, for closing files, before the process is
 * ended.
 */
const HANG_MILLIS = 5000;

/** Reasons for a stop that is followed by a restart. */
const DISCARDED = 'the data of this member is discarded';
const DAMAGED = 'the data of this member is damaged, or its disk is full';
const WRITABLE = 'the disk may have enough space now: this member restarts';
const SECURED = 'the store needs authentication: this member restarts to require it';

export interface LifecycleOptions {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly graceMillis: number;
  /**
   * Aborted by the first stop signal, with the signal's name as the reason; possibly before the
   * server runs.
   */
  readonly interrupted: AbortSignal;
}

/** A server that can be stopped cleanly. */
export interface Stoppable {
  readonly failed: Promise<never>;
  /** Resolves when the member was removed from its cluster and should stop. */
  readonly removed: Promise<void>;
  /** Resolves when the member has discarded its data and must be restarted. */
  readonly discarded: Promise<void>;
  /** Resolves when a read-only member has disk space again and must be restarted. */
  readonly writable?: Promise<void> | undefined;
  /** Resolves when a server without authentication must be restarted with it. */
  readonly secured?: Promise<unknown> | undefined;
  /** Whether other voters have the data of this member. */
  readonly hasOtherVoters: () => boolean;
  /** Reads the TLS files again. Never rejects. */
  reload(): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Logs the error and ends the process at once. Nothing is flushed or closed: acknowledged events
 * are already durable.
 */
export function endProcess(logger: Logger, error: unknown): never {
  const expected = error instanceof StoreError;
  logger.fatal(expected ? 'the store has failed; exiting' : 'internal error; exiting', { error });
  process.exit(expected ? describeFailure(error).exitCode : EXIT.internal);
}

/** Ends the process on uncaught exceptions and unhandled rejections. */
export function endOnUnhandledErrors(logger: Logger): void {
  process.on('uncaughtException', (error) => endProcess(logger, error));
  process.on('unhandledRejection', (reason) => endProcess(logger, reason));
}

/** Returns whether a new copy of the data may mend this failure of a store. */
export function isHealable(error: unknown): error is StoreError {
  return isStoreError(error) && (error.is('STORAGE_CORRUPT') || isOutOfSpace(error));
}

/** What comes after a server has stopped. */
export type Next =
  | { readonly kind: 'over' }
  /**
   * It must be started again. `fatalError` is the error that ended it, or null; see
   * `OpenReplicatedStoreOptions`. With `isSecured`, it must require authentication from now on.
   */
  | { readonly kind: 'again'; readonly fatalError: StoreError | null; readonly isSecured?: boolean };

/**
 * Runs the server until `interrupted`, until its member was removed from the cluster, has discarded
 * its data, need no longer be read-only or must require authentication, or until it fails in a way
 * that other members can heal. Then stops it. Any other failure ends the process instead.
 */
export async function runUntilSignal(server: Stoppable, options: LifecycleOptions): Promise<Next> {
  const { logger, clock, graceMillis, interrupted } = options;
  let fatalError: StoreError | null = null;
  const damaged = server.failed.catch((error: unknown) => {
    // Nothing was acknowledged since the failure, and the next start does not open the data.
    if (!isHealable(error) || !server.hasOtherVoters()) endProcess(logger, error);
    const cause = isOutOfSpace(error) ? 'the disk is full' : 'the data is damaged';
    logger.error(`${cause}: this member restarts in quarantine`, { error });
    fatalError = error;
    return DAMAGED;
  });
  const removed = server.removed.then(() => 'removed from the cluster');
  const discarded = server.discarded.then(() => DISCARDED);
  const signal = whenAborted(interrupted).then(() => String(interrupted.reason));
  const writable = server.writable === undefined ? [] : [server.writable.then(() => WRITABLE)];
  const secured = server.secured === undefined ? [] : [server.secured.then(() => SECURED)];
  const reason = await Promise.race([signal, removed, discarded, damaged, ...writable, ...secured]);
  const isOver = ![DISCARDED, DAMAGED, WRITABLE, SECURED].includes(reason);
  if (isOver) {
    process.on('SIGTERM', () => force(logger, 'SIGTERM'));
    process.on('SIGINT', () => force(logger, 'SIGINT'));
  }
  logger.info('stopping', { reason, graceMillis });
  const cancel = clock.setTimer(graceMillis + HANG_MILLIS, () => {
    // RocksDB does not close while it waits for disk space, so only a new program gets rid of it.
    if (!isOver && !interrupted.aborted && process.execve !== undefined) {
      logger.error('the stop took too long; starting the program again', { graceMillis });
      process.execve(process.execPath, [process.execPath, ...process.execArgv, ...process.argv.slice(1)]);
    }
    logger.fatal('the stop took too long; exiting', { graceMillis });
    process.exit(EXIT.failed);
  });
  try {
    await server.stop();
  } catch (error) {
    // A failed store cannot be closed cleanly, and a discarded one need not be.
    if (reason !== DAMAGED && reason !== DISCARDED) throw error;
    logger.warn('the store was not closed cleanly', { error });
  }
  cancel();
  logger.info('stopped');
  return isOver || interrupted.aborted
    ? { kind: 'over' }
    : { kind: 'again', fatalError, isSecured: reason === SECURED };
}

function force(logger: Logger, signal: 'SIGTERM' | 'SIGINT'): never {
  logger.warn('second signal: exiting at once', { signal });
  process.exit(signal === 'SIGTERM' ? 143 : 130);
}
