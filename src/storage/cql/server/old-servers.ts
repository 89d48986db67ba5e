/**
 * Keeps this server from starting beside a server whose release is too old.
 */
import { FEATURE_LEVEL_MIN, memberTooOld } from '../../../domain/feature-level.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { NodeRecord } from '../control-table.ts';
import { LEFT } from './election.ts';

const LOOKS_PER_LEASE = 8;

/**
 * Rejects with MEMBER_OUTDATED if such a server runs. A server that was killed stays listed for a
 * while, so only a heartbeat within one lease counts.
 */
export async function refuseOldServers(
  nodes: () => Promise<readonly NodeRecord[]>,
  clock: Clock,
  leaseMillis: number,
): Promise<void> {
  const listOld = async (): Promise<NodeRecord[]> =>
    (await nodes()).filter(({ level, shown }) => level < FEATURE_LEVEL_MIN && shown !== LEFT);
  const beats = new Map((await listOld()).map(({ id, beat }) => [id, beat]));
  for (let look = 0; beats.size > 0 && look < LOOKS_PER_LEASE; look += 1) {
    await delay(clock, leaseMillis / LOOKS_PER_LEASE);
    const running = (await listOld()).find(({ id, beat }) => beat !== beats.get(id));
    if (running !== undefined) throw memberTooOld(running.id, running.name);
  }
}
