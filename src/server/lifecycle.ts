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
import type { Logger } from '../telemetry/logger.ts';
import { EXIT } from '../exit/exit-code.ts';
import { describeFailure } from '../exit/failure.ts';
import { whenAborted } from '../lib/flow/abort.ts';

/**
 * How long a stop may take on top of the grace period, for closing files, before the process is
 * ended.
 */
const HANG_MILLIS = 5000;

/** Reasons for a stop that is followed by a restart. */
const DISCARDED = 'the data of this member is discarded';
const DAMAGED = 'the data of this member is damaged';
const WRITABLE = 'the disk has free space again: this member restarts to leave read-only mode';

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

/** What comes after a server has stopped. */
export type Next =
  | { readonly kind: 'over' }
  /**
   * It must be started again. `fatalDamage` is the damage that ended it, or null; see
   * `OpenReplicatedStoreOptions`.
   */
  | { readonly kind: 'again'; readonly fatalDamage: StoreError | null };

/**
 * Runs the server until `interrupted`, until its member was removed from the cluster, has discarded
 * its data or need no longer be read-only, or until it finds damage that other members can repair.
 * Then stops it. Any other failure of the server ends the process instead.
 */
export async function runUntilSignal(server: Stoppable, options: LifecycleOptions): Promise<Next> {
  const { logger, clock, graceMillis, interrupted } = options;
  let fatalDamage: StoreError | null = null;
  const damaged = server.failed.catch((error: unknown) => {
    // Nothing was acknowledged since the failure, and the next start does not open the data.
    if (!isStoreError(error) || !error.is('STORAGE_CORRUPT') || !server.hasOtherVoters()) endProcess(logger, error);
    logger.error('the data is damaged: this member restarts in quarantine', { error });
    fatalDamage = error;
    return DAMAGED;
  });
  const removed = server.removed.then(() => 'removed from the cluster');
  const discarded = server.discarded.then(() => DISCARDED);
  const signal = whenAborted(interrupted).then(() => String(interrupted.reason));
  const writable = server.writable === undefined ? [] : [server.writable.then(() => WRITABLE)];
  const reason = await Promise.race([signal, removed, discarded, damaged, ...writable]);
  const isOver = ![DISCARDED, DAMAGED, WRITABLE].includes(reason);
  if (isOver) {
    process.on('SIGTERM', () => force(logger, 'SIGTERM'));
    process.on('SIGINT', () => force(logger, 'SIGINT'));
  }
  logger.info('stopping', { reason, graceMillis });
  const cancel = clock.setTimer(graceMillis + HANG_MILLIS, () => {
    logger.fatal('the stop took too long; exiting', { graceMillis });
    process.exit(EXIT.failed);
  });
  try {
    await server.stop();
  } catch (error) {
    // A failed store cannot be closed cleanly.
    if (reason !== DAMAGED) throw error;
  }
  cancel();
  logger.info('stopped');
  return isOver || interrupted.aborted ? { kind: 'over' } : { kind: 'again', fatalDamage };
}

function force(logger: Logger, signal: 'SIGTERM' | 'SIGINT'): never {
  logger.warn('second signal: exiting at once', { signal });
  process.exit(signal === 'SIGTERM' ? 143 : 130);
}
