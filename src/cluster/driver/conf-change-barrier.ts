/**
 * The barrier after a configuration change: a no-op entry that the leader commits after each change
 * it applies. When it is committed, a majority of the new configuration has the change on disk as
 * committed, so that it survives power loss of the remaining members, even when the disk of a
 * removed member is gone. (The commit index goes to disk with later entries. Without the barrier,
 * the last member of a cluster that shrank from two to one could restart in the old configuration,
 * and wait forever for the removed one.)
 */
import type { RawNode } from '../../raft/raw-node.ts';
import { NO_DATA } from '../../raft/messages.ts';
import type { RoleState } from './role-state.ts';

/** The core has refused the barrier so far. */
const REFUSED = Infinity;

export class ConfChangeBarrier {
  readonly #node: RawNode;
  readonly #role: RoleState;
  /** The newest barrier: the term it was proposed in, and its index or {@link REFUSED}. */
  #term = 0;
  #index = 0;

  constructor(node: RawNode, role: RoleState) {
    this.#node = node;
    this.#role = role;
  }

  /**
   * Proposes the barrier when this member leads. To be called when a configuration change has taken
   * effect.
   */
  propose(): void {
    const { leading, term } = this.#role;
    if (!leading) return;
    const result = this.#node.propose(NO_DATA);
    this.#term = term;
    this.#index = result.ok ? result.index : REFUSED;
  }

  /**
   * Proposes the barrier again if it was refused, as during a leadership transfer. To be called
   * with each tick.
   */
  retry(): void {
    const isRefused = this.#index === REFUSED && this.#term === this.#role.term;
    if (isRefused || this.#isStuckInJoint) this.propose();
  }

  /**
   * The core proposes to leave a joint configuration when it has applied an entry. If that was
   * refused, it needs another entry.
   */
  get #isStuckInJoint(): boolean {
    const { leading, configuration, appliedIndex } = this.#role;
    return leading && configuration.confState.autoLeave && appliedIndex === this.#node.lastIndex;
  }

  /**
   * Whether this member leads and knows that the configuration in force is durable on a majority of
   * its voters.
   */
  get passed(): boolean {
    const { term, deciding, appliedIndex } = this.#role;
    return deciding && (this.#term !== term || appliedIndex >= this.#index);
  }
}
