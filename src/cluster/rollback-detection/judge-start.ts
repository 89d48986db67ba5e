/**
 * Judges a start of a member by what the others remember of it. Pure. Why this is correct, and what
 * it cannot detect, is in README.md in this folder.
 */
import type { EntryId, MemberStart, PeerRecord } from './attestation.ts';
import { isBehind } from './attestation.ts';
import type { Voters } from './told-voters.ts';

/** The current start of a member. */
export interface OwnStart extends MemberStart {
  /** Its term, and the last index of its log. */
  readonly place: EntryId;
}

/**
 * How a member's disk was contradicted.
 * `later-start`: another member knows a later start, or another process with the same generation.
 * `lost-promise`: another member got a vote or an acknowledgement that is not on this disk.
 */
export type Contradiction = 'later-start' | 'lost-promise';

/**
 * Compares this member's disk with `record`, which another member has of it. Null: no
 * contradiction.
 */
export function contradiction(own: OwnStart, record: PeerRecord | null): Contradiction | null {
  if (record === null) return null;
  const isOwn = record.startId === own.startId;
  if (!isOwn && record.generation >= own.generation) return 'later-start';
  // Within a term a log never loses what was acknowledged; in a later one a leader may have
  // replaced it.
  return isBehind(own.place, record.acknowledged) ? 'lost-promise' : null;
}

/**
 * Whether `ids` include a majority of the voters; in a joint configuration, of both halves. True
 * for a half without voters.
 */
export function isMajority({ voters, votersOutgoing }: Voters, ids: ReadonlySet<number>): boolean {
  return [voters, votersOutgoing].every((half) => {
    return half.length === 0 || half.filter((id) => ids.has(id)).length > half.length / 2;
  });
}

/** Whether `ids` include all voters. */
export function isEverybody({ voters, votersOutgoing }: Voters, ids: ReadonlySet<number>): boolean {
  return [...voters, ...votersOutgoing].every((id) => ids.has(id));
}
