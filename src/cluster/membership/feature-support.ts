/**
 * Decides whether all members can apply a kind of change. Every member reports its feature level
 * with its attestation, and the others remember it. So the answer holds for members that are down
 * and after leader changes.
 *
 * The level is not part of the greeting, because a greeting says nothing about a member that is
 * down.
 */
import { notServing } from '../../domain/errors.ts';
import type { StoreError } from '../../domain/errors.ts';
import { memberOutdated } from '../../domain/feature-level.ts';
import type { PeerRecords } from '../rollback-detection/peer-records.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { memberIds } from './configuration.ts';

export interface FeatureSupportParts {
  readonly driver: RaftDriver;
  readonly records: Pick<PeerRecords, 'levelOf'>;
  /** This member's own level. */
  readonly featureLevel: number;
}

/** A member and its feature level. Null: it has not reported one. */
interface MemberLevel {
  readonly id: number;
  readonly level: number | null;
}

/**
 * The error for a change that needs `level`: MEMBER_OUTDATED names a member that cannot apply it,
 * NOT_SERVING one whose level is not known yet. Null: all members can apply it.
 */
export function refusalAtLevel(parts: FeatureSupportParts, level: number): StoreError | null {
  const levels = levelsOf(parts);
  const nameOf = (id: number): string =>
    parts.driver.configuration.members.find((member) => member.id === id)?.name ?? String(id);
  const behind = levels.find((member) => member.level !== null && member.level < level);
  if (behind !== undefined) return memberOutdated(behind.id, nameOf(behind.id));
  const unknown = levels.find((member) => member.level === null);
  if (unknown === undefined) return null;
  const name = nameOf(unknown.id);
  return notServing(
    `member ${name} has not reported its version yet; nothing was done: start ${name}, or remove it from the cluster`,
  );
}

/** The level that all members have. A new member with a lower one could not apply what they can. */
export function commonLevel(parts: FeatureSupportParts): number {
  return levelsOf(parts).reduce((lowest, { level }) => Math.min(lowest, level ?? lowest), parts.featureLevel);
}

function levelsOf({ driver, records, featureLevel }: FeatureSupportParts): readonly MemberLevel[] {
  return [...memberIds(driver.configuration.confState)].map((id) => {
    return { id, level: id === driver.id ? featureLevel : records.levelOf(id) };
  });
}
