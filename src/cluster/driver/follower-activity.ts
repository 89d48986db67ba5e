/**
 * Tracks which members respond to this leader. The core clears its own activity flag once per
 * election timeout, and a member that responded just before then looks inactive. So the time of
 * each response is also kept here: a member that responded within an election timeout always counts
 * as active.
 *
 * This is not part of the core, so that the core conforms to etcd-raft.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Message } from '../../raft/messages.ts';
import { MessageType } from '../../raft/messages.ts';
import type { RawNode } from '../../raft/raw-node.ts';
import type { ProgressStatus } from '../../raft/status.ts';
import type { RoleState } from './role-state.ts';
import type { DriverSettings } from './settings.ts';

/**
 * Limit on tracked members, higher than any cluster needs. When it is reached, all times are
 * forgotten.
 */
const MEMBERS_MAX = 1000;
/**
 * A voter that missed this many heartbeats may have stopped: it is not the first choice for a
 * leadership transfer.
 */
const MISSED_HEARTBEATS = 3;

export class FollowerActivity {
  readonly #node: RawNode;
  readonly #role: RoleState;
  readonly #clock: Clock;
  readonly #electionMillis: number;
  readonly #missedMillis: number;
  /** When each member last responded, by the monotonic clock. */
  readonly #answeredAt = new Map<number, number>();

  constructor(node: RawNode, role: RoleState, clock: Clock, settings: DriverSettings) {
    this.#node = node;
    this.#role = role;
    this.#clock = clock;
    this.#electionMillis = settings.electionTicks * settings.tickMillis;
    this.#missedMillis = MISSED_HEARTBEATS * settings.heartbeatTicks * settings.tickMillis;
  }

  /** Records that a message arrived. Only responses to a leader count. */
  received({ type, from }: Message): void {
    if (type !== MessageType.MsgAppResp && type !== MessageType.MsgHeartbeatResp) return;
    if (this.#answeredAt.size >= MEMBERS_MAX) this.#answeredAt.clear();
    this.#answeredAt.set(from, this.#clock.monotonicMillis());
  }

  /**
   * Whether the member responded to this leader within an election timeout. Always true for this
   * member itself, and false for all when it does not lead. `progress` comes from the core's
   * status.
   */
  isActive(id: number, progress: readonly ProgressStatus[]): boolean {
    if (!this.#role.leading) return false;
    if (id === this.#role.id) return true;
    const seen = progress.find((peer) => peer.id === id);
    return seen !== undefined && (seen.recentActive || this.#answeredWithin(id, this.#electionMillis));
  }

  /** The last entry that all active members have; Infinity if this member does not lead. */
  get leastMatch(): number {
    const { progress } = this.#node.status();
    return Math.min(...progress.filter(({ id }) => this.isActive(id, progress)).map(({ match }) => match));
  }

  /**
   * The best voter to lead next, or null. Prefers voters that responded to the last heartbeats, and
   * among those the first by `compare`, and then the one with the most entries.
   */
  successor(mayLead: (id: number) => boolean, compare: (a: number, b: number) => number = () => 0): number | null {
    const { id: self, configuration } = this.#role;
    const { progress } = this.#node.status();
    const active = progress.filter(
      ({ id }) =>
        id !== self && configuration.confState.voters.includes(id) && mayLead(id) && this.isActive(id, progress),
    );
    const recent = active.filter(({ id }) => this.#answeredWithin(id, this.#missedMillis));
    const best = (recent.length > 0 ? recent : active).sort((a, b) => compare(a.id, b.id) || b.match - a.match)[0];
    return best?.id ?? null;
  }

  #answeredWithin(id: number, millis: number): boolean {
    const at = this.#answeredAt.get(id);
    return at !== undefined && this.#clock.monotonicMillis() - at <= millis;
  }
}
