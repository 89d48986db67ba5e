/**
 * This member's role, term, leader, commit index and configuration in force, as the core last
 * reported them. Only the ready loop writes them.
 */
import type { HardState } from '../../raft/messages.ts';
import type { RawNode } from '../../raft/raw-node.ts';
import type { SoftState } from '../../raft/ready.ts';
import { StateType } from '../../raft/ready.ts';
import type { Configuration } from '../membership/configuration.ts';
import type { Applier } from './applier.ts';

/** What a Ready changed. */
export interface RoleChange {
  /** Role, term or leader. */
  readonly changed: boolean;
  /** This member started an election in a new term. */
  readonly candidacy: boolean;
}

export class RoleState {
  /** That of the applied index. */
  configuration: Configuration;
  readonly #node: RawNode;
  readonly #applier: Applier;
  #soft: SoftState = { leader: 0, state: StateType.Follower };
  #term: number;
  #commitIndex: number;
  /** First index of this leadership's own term; 0 when this member does not lead. */
  #ownTermIndex = 0;

  constructor(node: RawNode, applier: Applier, configuration: Configuration) {
    const { term, commit } = node.status().hardState;
    this.#node = node;
    this.#applier = applier;
    this.configuration = configuration;
    this.#term = term;
    this.#commitIndex = commit;
  }

  get id(): number {
    return this.#node.id;
  }

  get term(): number {
    return this.#term;
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  /** Index of the last entry whose effects are visible. */
  get appliedIndex(): number {
    return this.#applier.appliedIndex;
  }

  /** The leader, or 0 when none is known. */
  get leaderId(): number {
    return this.#soft.leader;
  }

  get role(): StateType {
    return this.#soft.state;
  }

  get leading(): boolean {
    return this.#soft.state === StateType.Leader;
  }

  /**
   * Leading, and everything committed in earlier terms is applied: this member may decide appends.
   */
  get deciding(): boolean {
    return this.leading && this.#ownTermIndex > 0 && this.appliedIndex >= this.#ownTermIndex;
  }

  /** Whether this member leads a cluster that has no other member, not even a learner. */
  get isSoleMember(): boolean {
    const { voters, votersOutgoing, learners } = this.configuration.confState;
    return this.leading && voters.length + votersOutgoing.length + learners.length === 1;
  }

  /** Applies the changes of a Ready; null means unchanged. */
  update(softState: SoftState | null, hardState: HardState | null): RoleChange {
    const wasLeading = this.leading;
    const termBefore = this.#term;
    if (hardState !== null) {
      this.#term = hardState.term;
      this.#commitIndex = hardState.commit;
    }
    if (softState !== null) this.#soft = softState;
    const isNewTerm = termBefore !== this.#term;
    if (!this.leading) this.#ownTermIndex = 0;
    // A new leader has just appended the first entry of its term: it is the last of the log.
    else if (!wasLeading || isNewTerm) this.#ownTermIndex = this.#node.status().lastIndex;
    const changed = softState !== null || isNewTerm;
    return { changed, candidacy: changed && isNewTerm && this.role === StateType.Candidate };
  }

  /** The role, as logs and metrics name it. */
  get roleName(): 'leader' | 'candidate' | 'learner' | 'follower' {
    if (this.leading) return 'leader';
    if (this.role === StateType.Candidate || this.role === StateType.PreCandidate) return 'candidate';
    return this.configuration.confState.learners.includes(this.id) ? 'learner' : 'follower';
  }
}
