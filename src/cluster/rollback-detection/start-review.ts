/**
 * Decides when this member may take part in Raft after its start, from what the other members
 * answer.
 *
 * The README.md in this folder explains why this is safe.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { TERM_JUMP_MAX } from '../checks/message-check.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { memberIds } from '../membership/configuration.ts';
import type { Quarantine } from '../quarantine.ts';
import type { Attestation, EntryId } from './attestation.ts';
import { isBehind } from './attestation.ts';
import { isEverybody, isMajority } from './judge-start.ts';
import type { ToldVoters } from './told-voters.ts';
import type { VotePermission } from './vote-permission.ts';

/**
 * How long there must be no leader before the floor is dropped, as a multiple of the time that this
 * member waits for absent voters; see VotePermission.
 */
const FLOOR_FACTOR = 3;

export interface StartReviewParts {
  readonly driver: RaftDriver;
  readonly votes: VotePermission;
  readonly told: ToldVoters;
  readonly quarantine: Quarantine;
  /** See `DriverSettings`. */
  readonly absentVoterTimeouts: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class StartReview {
  readonly #parts: StartReviewParts;
  /** The newest answer of each member. */
  readonly #answers = new Map<number, Attestation>();
  /** The commit index on the disk at the start. */
  readonly #recoveredIndex: number;
  /** Since when a majority has answered. Null: it has not. */
  #majoritySince: number | null = null;
  #leaderSeenAt = 0;

  constructor(parts: StartReviewParts) {
    this.#parts = parts;
    this.#recoveredIndex = parts.driver.commitIndex;
  }

  /** Whether a majority has answered this start, and no member has contradicted it. */
  get recognised(): boolean {
    return this.#majoritySince !== null && this.#parts.quarantine.hasSoundLog;
  }

  /**
   * Whether everything is applied that the disk knew to be committed at the start. Before that, the
   * configuration may be outdated and lack voters.
   */
  get isRecovered(): boolean {
    return this.#parts.driver.applier.appliedIndex >= this.#recoveredIndex;
  }

  /**
   * The members to ask: those of the configuration and, until this start is attested, those of a
   * newer one that other members have reported.
   */
  get members(): ReadonlySet<number> {
    const { driver, votes, told } = this.#parts;
    const ids = new Set(memberIds(driver.configuration.confState));
    const newer = votes.attested ? null : told.newerThan(driver.applier.appliedIndex);
    for (const id of [...(newer?.voters ?? []), ...(newer?.votersOutgoing ?? [])]) ids.add(id);
    return ids;
  }

  answered(id: number, answer: Attestation): void {
    this.#answers.set(id, answer);
  }

  /** Lets this member take part if enough voters have answered. Returns true if that begins now. */
  decide(): boolean {
    const { driver, votes, told, quarantine, clock, absentVoterTimeouts } = this.#parts;
    const { members } = this;
    for (const id of this.#answers.keys()) if (!members.has(id)) this.#answers.delete(id);
    const answered = new Set([driver.id, ...this.#answers.keys()]);
    const newer = told.newerThan(driver.applier.appliedIndex);
    const configurations = [driver.configuration.confState, ...(newer === null ? [] : [newer])];
    if (!this.isRecovered || !quarantine.hasSoundLog) return false;
    if (!configurations.some((each) => isMajority(each, answered))) return false;
    const now = clock.monotonicMillis();
    this.#majoritySince ??= now;
    const graceMillis = absentVoterTimeouts * driver.electionMillis;
    if (votes.attested) {
      this.#dropFloorAfter(FLOOR_FACTOR * graceMillis, now);
      return false;
    }
    const isInGracePeriod = now - this.#majoritySince < graceMillis;
    if (isInGracePeriod && !configurations.every((each) => isEverybody(each, answered))) return false;
    this.#leaderSeenAt = now;
    const highestTerm = Math.max(0, ...this.#answers.values().map((answer) => answer.term));
    const term = Math.min(highestTerm, driver.term + TERM_JUMP_MAX);
    votes.grant(this.#longestLog(), term);
    // This member may have voted in that term, so it must not campaign in it or an earlier one.
    driver.raiseTerm(term);
    return true;
  }

  #dropFloorAfter(millis: number, now: number): void {
    const { driver, votes, logger } = this.#parts;
    if (driver.leaderId !== 0) this.#leaderSeenAt = now;
    if (now - this.#leaderSeenAt <= millis) return;
    const floor = votes.dropFloor();
    if (floor === null) return;
    const message =
      'there has been no leader for too long: this member now also votes for candidates that lack some Raft log entries of an absent member';
    logger.warn(message, { ...floor });
  }

  /**
   * The end of the longest log among the other voters. Learners do not count: an entry that only
   * they have was never committed.
   */
  #longestLog(): EntryId | null {
    const { driver, told } = this.#parts;
    const { voters } = driver.configuration.confState;
    const newer = told.newerThan(driver.applier.appliedIndex)?.voters ?? [];
    let longest: EntryId | null = null;
    for (const id of [...voters, ...newer]) {
      const logEnd = this.#answers.get(id)?.logEnd;
      if (logEnd !== undefined && (longest === null || isBehind(longest, logEnd))) longest = logEnd;
    }
    return longest;
  }
}
