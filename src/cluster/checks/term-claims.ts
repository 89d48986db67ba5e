/**
 * Limits how often one member may raise the term of this one. Each raise deposes the leader, so a
 * member that kept sending higher terms would leave the cluster without one.
 *
 * A term that two other members have reached is never refused. A term that only one member claims
 * is accepted too, because that member may be a candidate or the next leader, but only a few times
 * in a row. To Raft, a refused message is a lost one.
 *
 * The limit must not keep a cluster without a leader from electing one. So requests for a vote then
 * have an allowance of their own, which other messages cannot use up.
 */
import type { Clock } from '../../lib/clock.ts';

/** Raises in a row that one member may cause alone. Repeated elections need some. */
const RAISES_MAX = 8;
/** Election timeouts after which a member may cause another raise. */
const REFILL_TIMEOUTS = 10;
/**
 * While no leader is known, a member that has used up its raises may still campaign once in this
 * many election timeouts. In between, the other members get their turn to campaign.
 */
const CANDIDACY_TIMEOUTS = 3;
/** More members than any cluster has. When there are more, all claims are forgotten. */
const MEMBERS_MAX = 1000;

interface Claim {
  /** The highest term that the member has claimed to be in. */
  term: number;
  /** Raises that it may still cause alone, as of `at`. */
  left: number;
  at: number;
  /** When the member last campaigned beyond its limit, in monotonic milliseconds. */
  candidacyAt: number;
}

export class TermClaims {
  readonly #clock: Clock;
  readonly #refillMillis: number;
  readonly #candidacyMillis: number;
  readonly #claims = new Map<number, Claim>();

  constructor(clock: Clock, electionMillis: number) {
    this.#clock = clock;
    this.#refillMillis = REFILL_TIMEOUTS * electionMillis;
    this.#candidacyMillis = CANDIDACY_TIMEOUTS * electionMillis;
  }

  /**
   * Whether `sender` may raise the term of this member to `term`. Counts the raise if no other
   * member has reached that term.
   */
  mayRaise(sender: number, term: number): boolean {
    const claim = this.#claimOf(sender);
    claim.term = Math.max(claim.term, term);
    if (this.isShared(sender, term)) return true;
    if (claim.left < 1) return false;
    claim.left -= 1;
    return true;
  }

  /** Whether `sender` may ask for a vote beyond its limit, while no leader is known. Counts it. */
  mayCampaign(sender: number): boolean {
    const claim = this.#claimOf(sender);
    if (claim.at - claim.candidacyAt < this.#candidacyMillis) return false;
    claim.candidacyAt = claim.at;
    return true;
  }

  /** Whether a member other than `sender` has claimed to be in `term` or a later one. */
  isShared(sender: number, term: number): boolean {
    for (const [id, claim] of this.#claims) if (id !== sender && claim.term >= term) return true;
    return false;
  }

  #claimOf(id: number): Claim {
    const now = this.#clock.monotonicMillis();
    let claim = this.#claims.get(id);
    if (claim === undefined) {
      if (this.#claims.size >= MEMBERS_MAX) this.#claims.clear();
      claim = { term: 0, left: RAISES_MAX, at: now, candidacyAt: -Infinity };
      this.#claims.set(id, claim);
    }
    claim.left = Math.min(RAISES_MAX, claim.left + (now - claim.at) / this.#refillMillis);
    claim.at = now;
    return claim;
  }
}
