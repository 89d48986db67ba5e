/**
 * The newest set of voters that other members have reported. If the disk was rolled back, the
 * configuration on it may lack voters that know what this member has forgotten.
 */
import type { ConfState } from '../../raft/messages.ts';

export type Voters = Pick<ConfState, 'voters' | 'votersOutgoing'>;

/** The voters in force at an applied index. */
export interface VotersAt extends Voters {
  readonly index: number;
}

export class ToldVoters {
  #newest: VotersAt | null = null;

  take(told: VotersAt): void {
    if (told.voters.length > 0 && told.index > (this.#newest?.index ?? 0)) this.#newest = told;
  }

  /** Null: no member has reported voters as of an index after `appliedIndex`. */
  newerThan(appliedIndex: number): VotersAt | null {
    return this.#newest !== null && this.#newest.index > appliedIndex ? this.#newest : null;
  }
}
