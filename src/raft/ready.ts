/**
 * The outputs of a node: the tasks for its driver, in the asynchronous form that the core uses.
 *
 * The contract is the order. Append tasks must become durable in the order in which they were
 * returned, and the responses of each are released only after that. The same holds for apply tasks.
 * There is no order between the two kinds, or relative to `messages`: entries to apply are always
 * already durable on this node.
 */
import type { Entry, HardState, Message, Snapshot } from './messages.ts';

/** Role of a node. */
export const StateType = {
  Follower: 0,
  Candidate: 1,
  Leader: 2,
  PreCandidate: 3,
} as const;
export type StateType = (typeof StateType)[keyof typeof StateType];

/** Volatile state, useful for example to route clients. Not persisted. */
export interface SoftState {
  /** The leader, or 0 if it is unknown. */
  readonly leader: number;
  readonly state: StateType;
}

/**
 * A read request that may be served once the state machine has applied `index` (dissertation,
 * section 6.4).
 */
export interface ReadState {
  readonly index: number;
  /** The context passed to readIndex(). */
  readonly context: Uint8Array;
}

/**
 * State to persist. All of it must be written before any of `responses` is released.
 *
 * A snapshot replaces the whole log; entries of the same task come after it. Entries replace all
 * existing ones from the index of the first one on. If `mustSync` is true, the write must be
 * durable before the responses are released. Otherwise only the commit index has changed, which may
 * be lost safely.
 */
export interface AppendTask {
  /** The hard state to write, or null if it has not changed since the last task. */
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | null;
  readonly mustSync: boolean;
  /**
   * To be released in this order, once this task and all earlier ones are durable. Responses
   * addressed to this node go to step().
   */
  readonly responses: readonly Message[];
}

/**
 * Committed entries to apply to the state machine, in order, before any of `responses` is passed to
 * step().
 */
export interface ApplyTask {
  /** Contiguous. The first entry follows the last of the previous task or snapshot. */
  readonly entries: readonly Entry[];
  readonly responses: readonly Message[];
}

/** All outputs since the last Ready. */
export interface Ready {
  /** Null if it has not changed. */
  readonly softState: SoftState | null;
  readonly readStates: readonly ReadState[];
  /** To be sent at once. They do not depend on anything that is not durable. */
  readonly messages: readonly Message[];
  readonly append: AppendTask | null;
  readonly apply: ApplyTask | null;
}
