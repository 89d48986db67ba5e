/**
 * The vocabulary of the Raft core: entries, hard state, configuration state, snapshots and
 * messages.
 *
 * Plain data, shared with everything that drives the core. An object must not change once it was
 * passed on, because the core, a transport and a storage may keep references to it. Must not
 * contain behaviour.
 */

/**
 * "No node": the vote of a node that has not voted, the leader if it is unknown, and the sender of
 * a local call.
 */
export const NONE = 0;

/**
 * Sender of responses from the local log storage ({@link MessageType.MsgStorageAppendResp}). Never
 * a node's id.
 */
export const LOCAL_APPEND_THREAD = -1;

/**
 * Sender of responses from the local state machine ({@link MessageType.MsgStorageApplyResp}). Never
 * a node's id.
 */
export const LOCAL_APPLY_THREAD = -2;

/** The data of an entry without payload, and the context of a message without one. Shared. */
export const NO_DATA: Uint8Array = new Uint8Array(0);

/** The meaning of an entry's data. */
export const EntryType = {
  /** Opaque application data. Empty for the first entry of a leader's term. */
  Normal: 0,
  /** A configuration change in the original form, with one step (see conf-change/codec.ts). */
  ConfChange: 1,
  /** A configuration change that may use a joint configuration (see conf-change/codec.ts). */
  ConfChangeV2: 2,
} as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

const ENTRY_TYPES: ReadonlySet<number> = new Set(Object.values(EntryType));

/** Whether a number that was read from a disk or a peer is the type of an entry. */
export function isEntryType(value: number): value is EntryType {
  return ENTRY_TYPES.has(value);
}

/**
 * One entry of the log. The core never copies `data`, which must not change after it was proposed.
 */
export interface Entry {
  readonly type: EntryType;
  /** Term of the leader that created the entry. */
  readonly term: number;
  /** Position in the log. The first entry has index 1. */
  readonly index: number;
  readonly data: Uint8Array;
}

/**
 * The state that a node must persist before it responds (Raft paper, figure 2, "persistent state"),
 * and its commit index.
 */
export interface HardState {
  readonly term: number;
  /** The candidate voted for in `term`, or {@link NONE}. */
  readonly vote: number;
  /** Highest index known to be committed. On disk it may safely lag behind. */
  readonly commit: number;
}

/** The hard state of a new node. */
export const EMPTY_HARD_STATE: HardState = { term: 0, vote: NONE, commit: 0 };

/** A membership configuration. All arrays are sorted in ascending order, without duplicates. */
export interface ConfState {
  /** Voters; in a joint configuration, those of the incoming half. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** Voters of the outgoing half. Not empty if and only if the configuration is joint. */
  readonly votersOutgoing: readonly number[];
  /** Outgoing voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly number[];
  /** Whether the leader leaves the joint configuration automatically. */
  readonly autoLeave: boolean;
}

/** The configuration without members. */
export const EMPTY_CONF_STATE: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/**
 * State of the application as of `index`, which replaces the log up to there. An index of 0 means
 * no snapshot.
 */
export interface Snapshot {
  readonly index: number;
  /** Term of the entry at `index`. */
  readonly term: number;
  /** Configuration as of `index`. */
  readonly confState: ConfState;
  /** Opaque to the core: the state itself, or a description of where to get it. */
  readonly data: Uint8Array;
}

/**
 * The types of messages. The numbers are those of etcd-raft's protocol, so a transport may send
 * them unchanged.
 */
export const MessageType = {
  /** Local: start an election. */
  MsgHup: 0,
  /** Local: a leader's heartbeat is due. */
  MsgBeat: 1,
  MsgProp: 2,
  MsgApp: 3,
  MsgAppResp: 4,
  MsgVote: 5,
  MsgVoteResp: 6,
  MsgSnap: 7,
  MsgHeartbeat: 8,
  MsgHeartbeatResp: 9,
  /** Local: the transport could not deliver to `from`. */
  MsgUnreachable: 10,
  /** Local: how sending a snapshot to `from` ended. */
  MsgSnapStatus: 11,
  /** Local: the leader must check whether a quorum still responds. */
  MsgCheckQuorum: 12,
  MsgTransferLeader: 13,
  MsgTimeoutNow: 14,
  MsgReadIndex: 15,
  MsgReadIndexResp: 16,
  MsgPreVote: 17,
  MsgPreVoteResp: 18,
  /** Local: an append task is durable. */
  MsgStorageAppendResp: 20,
  /** Local: an apply task is done. */
  MsgStorageApplyResp: 22,
  /**
   * Forget the leader. Not in {@link isLocalMessage}, so the driver can pass it to `step` like a
   * message of a peer, which it does to raise the term.
   */
  MsgForgetLeader: 23,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/**
 * A message between nodes, or from a node's own storage. All types have the same shape, so the hot
 * path sees only one hidden class. Fields that a type does not use are 0, empty, false or null.
 */
export interface Message {
  readonly type: MessageType;
  readonly to: number;
  readonly from: number;
  /** Term of the sender. 0 for local messages, and for forwarded proposals and read requests. */
  readonly term: number;
  /**
   * MsgApp: term at `index`. MsgVote, MsgPreVote: term of the last entry. Rejecting MsgAppResp:
   * term at `rejectHint`. Vote rejection: term at `commit`.
   */
  readonly logTerm: number;
  /**
   * MsgApp: index before the first entry. MsgAppResp: acknowledged or rejected index. MsgVote,
   * MsgPreVote: last index.
   */
  readonly index: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  readonly snapshot: Snapshot | null;
  readonly reject: boolean;
  /**
   * Rejecting MsgAppResp: the follower's hint for the greatest index at which the logs may agree.
   */
  readonly rejectHint: number;
  /**
   * Request context of a ReadIndex round, or {@link CAMPAIGN_TRANSFER} in a vote request after a
   * leadership transfer.
   */
  readonly context: Uint8Array;
}

/** A message while the core is filling it in. */
export type MessageDraft = { -readonly [K in keyof Message]: Message[K] };

const NO_ENTRIES: readonly Entry[] = [];

/**
 * A message of `type` for `to`, with all other fields at their zero values. Messages are created
 * only here.
 */
export function newMessage(type: MessageType, to: number): MessageDraft {
  return {
    type,
    to,
    from: NONE,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: NO_ENTRIES,
    commit: 0,
    snapshot: null,
    reject: false,
    rejectHint: 0,
    context: NO_DATA,
  };
}

const MESSAGE_TYPE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(MessageType).map(([name, value]) => [value, name]),
);

/** The usual name of a message type, for logs and tests. */
export function messageTypeName(type: MessageType): string {
  return MESSAGE_TYPE_NAMES.get(type) ?? `Msg(${type})`;
}

/**
 * Context of a vote request that the leader initiated. Voters then ignore their leader lease
 * (dissertation, 4.2.3).
 */
export const CAMPAIGN_TRANSFER: Uint8Array = Uint8Array.of(
  ...Array.from('CampaignTransfer', (char) => char.charCodeAt(0)),
);

/**
 * Whether a message may only come from this node itself. From the network, it is a mistake or an
 * attack.
 */
export function isLocalMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgHup:
    case MessageType.MsgBeat:
    case MessageType.MsgUnreachable:
    case MessageType.MsgSnapStatus:
    case MessageType.MsgCheckQuorum:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Whether a message responds to one of ours, so that its sender must be a peer we track. */
export function isResponseMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgAppResp:
    case MessageType.MsgVoteResp:
    case MessageType.MsgHeartbeatResp:
    case MessageType.MsgUnreachable:
    case MessageType.MsgReadIndexResp:
    case MessageType.MsgPreVoteResp:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Whether `id` is a local storage thread instead of a node. */
export function isLocalTarget(id: number): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}

/** Whether the message is an append that carries only a place in the log and the commit index. */
export function isEmptyAppend({ type, entries }: Message): boolean {
  return type === MessageType.MsgApp && entries.length === 0;
}
