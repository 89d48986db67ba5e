/**
 * Rejects a removal that would leave the cluster without a quorum: nothing could be appended then,
 * and the removal could not be undone. A voter that does not answer may be removed.
 *
 * The check cannot be overridden: without a quorum, the removal could not be committed anyway.
 */
import type { StoreError } from '../../domain/errors.ts';
import { membershipRefused } from '../../domain/errors.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';

/** Number of checks within the election timeout that voters have to answer. */
const CHECKS = 10;

/**
 * Resolves when a majority of the voters after the change answers this leader: at once if it does
 * now, and within an election timeout for a new leader. Without voters there is nothing to check.
 * Rejects with MEMBERSHIP_REFUSED, which names the voters that do not answer, or with the signal's
 * reason.
 */
export async function assertQuorumAnswers(
  driver: RaftDriver,
  clock: Clock,
  votersAfter: () => readonly number[],
  signal: AbortSignal,
): Promise<void> {
  for (let check = 0; ; check += 1) {
    const voters = votersAfter();
    const { progress } = driver.status();
    const silent = voters.filter((id) => !driver.isActive(id, progress));
    if (voters.length === 0 || silent.length < voters.length / 2) return;
    if (check === CHECKS) throw refusal(driver, voters.length, silent);
    await delay(clock, driver.electionMillis / CHECKS, signal);
  }
}

function refusal(driver: RaftDriver, voters: number, silent: readonly number[]): StoreError<'MEMBERSHIP_REFUSED'> {
  const { members } = driver.configuration;
  const names = silent.map((id) => members.find((member) => member.id === id)?.name ?? String(id)).sort();
  const reason =
    `the removal would leave ${voters} voters, of which ${silent.length} do not answer (${names.join(', ')}). ` +
    'Without a majority nothing can be appended, and the removal cannot be undone. Bring them back first, or remove them instead';
  return membershipRefused(reason);
}
