/**
 * Whether this member may follow, vote and lead. After a start it may do none of them until other
 * members have attested it, because a disk that was rolled back has forgotten votes and entries.
 * Doing nothing is always safe.
 *
 * After that, two bounds remain, because the disk may still lack promises:
 * - The _floor_ is the end of the longest log that another voter had at that time. This member may
 *   have acknowledged entries up to it, so it votes for no candidate that lacks them. The floor is
 *   lifted once this member's own log reaches it.
 * - The _term floor_ is the highest term that another voter had reached. This member may have voted
 *   in any term up to it, so it votes only in later ones.
 */
import type { EntryId } from './attestation.ts';
import { isBehind } from './attestation.ts';

export class VotePermission {
  /** While set, this member begins no election. It still votes, and accepts a transfer. */
  defersElection = false;
  #attested = false;
  #withdrawn = false;
  #floor: EntryId | null = null;
  #termFloor = 0;
  readonly #ownEnd: () => EntryId;

  /** @param ownEnd The end of this member's log. */
  constructor(ownEnd: () => EntryId) {
    this.#ownEnd = ownEnd;
  }

  /** Whether others have attested this start. Until then this member follows no leader. */
  get attested(): boolean {
    return this.#attested;
  }

  /** Whether this member may lead, or try to. */
  get mayLead(): boolean {
    // This runs for every message sent, so the cheap checks come first.
    return this.#attested && !this.#withdrawn && (this.#floor === null || this.#reaches(this.#ownEnd()));
  }

  /**
   * Whether it may vote in `term` for a candidate whose log ends at `end`. Raft's own rules apply
   * in addition.
   */
  mayVoteFor(end: EntryId, term: number): boolean {
    return this.#attested && term > this.#termFloor && this.#reaches(end);
  }

  /**
   * Others have attested this member. `floor` is the end of the longest log among them, or null;
   * `term` the highest term that they have reached.
   */
  grant(floor: EntryId | null, term: number): void {
    if (this.#attested) return;
    this.#attested = true;
    this.#floor = floor;
    this.#termFloor = term;
  }

  /**
   * Drops the floor, because no member that has the entries below it was elected in time. Returns
   * it, or null when there was none.
   */
  dropFloor(): EntryId | null {
    const floor = this.#floor;
    this.#floor = null;
    return floor;
  }

  /**
   * Keeps this member from leading, permanently. A member whose log is sound still follows and
   * votes, so that the cluster keeps its majority.
   */
  withdraw(): void {
    this.#withdrawn = true;
  }

  /** Whether a log that ends at `end` has everything that this member may have acknowledged. */
  #reaches(end: EntryId): boolean {
    if (this.#floor !== null && !isBehind(this.#ownEnd(), this.#floor)) this.#floor = null;
    return this.#floor === null || !isBehind(end, this.#floor);
  }
}
