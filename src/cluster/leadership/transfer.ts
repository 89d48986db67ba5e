/**
 * Transfers leadership, in bounded time.
 */
import { membershipRefused } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Leadership } from './leadership.ts';

export interface TransferParts {
  readonly driver: RaftDriver;
  readonly leadership: Leadership;
  readonly admin: Pick<ClusterAdmin, 'transferLeadership'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Resolves when another member is known to lead. This leader accepts no appends meanwhile. Rejects
 * with MEMBERSHIP_REFUSED after two election timeouts, and with the signal's reason.
 */
export async function transferLeadershipTo(
  { driver, leadership, clock }: Pick<TransferParts, 'driver' | 'leadership' | 'clock'>,
  target: number,
  signal: AbortSignal,
): Promise<void> {
  const millis = 2 * driver.electionMillis;
  const expired = (): Error =>
    membershipRefused(`member ${target} did not take over within ${describeDuration(millis)}`);
  leadership.transferring = true;
  try {
    driver.transferLeadership(target);
    await withDeadline(clock, millis, signal, expired, (own) =>
      leadership.until(() => (driver.leaderId !== 0 && driver.leaderId !== driver.id ? true : null), own),
    );
  } finally {
    leadership.transferring = false;
  }
}

/**
 * Resolves when this member no longer leads, no other member can, or `millis` have passed. Never
 * rejects.
 */
export async function transferLeadershipAway(
  { driver, leadership, admin, clock, logger }: TransferParts,
  millis: number,
): Promise<void> {
  const isLeading = (): boolean => driver.leading;
  if (!isLeading() || millis <= 0 || driver.configuration.confState.voters.length === 1) return;
  const expired = new AbortController();
  const cancel = clock.setTimer(millis, () => {
    expired.abort();
  });
  try {
    // Wait while this leader may not decide: either it soon may, or a transfer is under way, or it
    // is about to lose its leadership.
    const mayTransfer = (): boolean | null => leadership.hint.self || (isLeading() ? null : false);
    if (!(await leadership.until(mayTransfer, expired.signal))) return;
    await admin.transferLeadership(null, expired.signal);
    logger.info('leadership transferred', { leaderId: driver.leaderId });
  } catch (error) {
    // This member lost its leadership meanwhile: there is nothing to transfer.
    if (!isLeading()) return;
    const reason = errorMessage(error);
    logger.warn('leadership not transferred', { reason });
  } finally {
    cancel();
  }
}
