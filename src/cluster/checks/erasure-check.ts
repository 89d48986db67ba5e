/**
 * Decides on the leader whether the members can take another erasure. A member keeps every erasure
 * in memory until it has carried it out, so the slowest member limits the cluster.
 *
 * Only the leader refuses, before the erasure is in the log: members must apply every committed
 * erasure, or their reads would differ. The limit is approximate, because erasures in flight, and
 * those applied since the last report of a member, are not counted. Members that are down do not
 * count, nor do quarantined ones: damage may keep them from erasing until they are replaced.
 */
import type { StoreError } from '../../domain/errors.ts';
import { tooManyErasures } from '../../domain/removal/erasure-limit.ts';
import type { MemberReports } from '../membership/member-report.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { memberIds } from '../membership/configuration.ts';

export interface ErasureCheckParts {
  readonly driver: RaftDriver;
  readonly reports: Pick<MemberReports, 'of'>;
}

/** See `Store.refuseErasure`. */
export function refuseErasure({ driver, reports }: ErasureCheckParts, share = 1): StoreError<'OVERLOADED'> | null {
  const { members, confState } = driver.configuration;
  for (const id of memberIds(confState)) {
    const report = reports.of(id);
    const bytes = report?.erasures?.bytes ?? 0;
    const limit = Math.ceil(share * (report?.erasures?.limit ?? 1));
    if (bytes < limit || report?.quarantine != null) continue;
    if (id !== driver.id && !driver.isActive(id, driver.status().progress)) continue;
    return tooManyErasures(members.find((member) => member.id === id)?.name ?? String(id), bytes, limit);
  }
  return null;
}
