/**
 * The transport port: carries messages, snapshots and introductions to other members.
 * `src/cluster/peer` and the simulator's in-memory network implement it.
 *
 * Contract of an implementation: sending never blocks the caller and never throws. Queues are
 * bounded for each peer; a message that does not fit is dropped and reported with
 * {@link MessageReceiver.unreachable} (Raft sends it again). Messages may be lost, repeated and
 * reordered. A message reaches only the member id it names, never another member at the same
 * address: a connection begins with a greeting that contains both ids, and both sides prove that
 * they know the key of the same cluster. So every delivered message comes from a process that knows
 * the key, and no other process of the same member is connected at the same time.
 *
 * A member of the configuration that belongs to no cluster yet is offered the key first ({@link
 * AdoptionService.adopt}).
 */
import type { MemberInfo } from '../storage/ports/cluster-admin.ts';
import type { Message } from '../raft/messages.ts';
import type { ClusterCredentials } from './membership/cluster-secrets.ts';
import type { Introduction } from './membership/member.ts';

/**
 * How long a member waits for the answer to a small request. Each request opens a connection, so it
 * takes up to six round trips.
 */
export const ANSWER_MILLIS = 5_000;

/** Where a member listens for other members. */
export interface Peer {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
}

/** Records of the store: one chunk of a transfer, with a checksum. */
export interface SnapshotChunk {
  /** Positions in it: `firstPosition <= position < endPosition`. */
  readonly firstPosition: number;
  readonly endPosition: number;
  /**
   * A group in the store's own encoding (src/storage/record/group.ts), about a mebibyte or one
   * large record. The receiver owns it.
   */
  readonly bytes: Uint8Array;
  /**
   * CRC-32 of `bytes`: computed by the source, forwarded by the transport, checked by the receiver.
   */
  readonly crc: number;
  /**
   * Index of the newest entry that may have removed or erased any of the records; 0: they are
   * complete. The receiver's state is consistent once it has applied this entry.
   */
  readonly consistentFrom: number;
}

/** What a snapshot's sender reads from. */
export interface SnapshotSource {
  /**
   * The records from `position` on, up to the snapshot's end, in order and without gaps. Pulled:
   * the transport asks for the next chunk when its flow control has room. Ending the iteration
   * early releases what it holds. Rejects when they cannot be read.
   */
  chunksFrom(position: number): AsyncIterable<SnapshotChunk>;
}

/** The receiving end of one transfer. Calls come one after the other. */
export interface SnapshotReceiver {
  /**
   * Where the sender has to begin: at the newest record of this member, to compare it, or at the
   * first position that this member lacks. May be the snapshot's end.
   */
  readonly nextPosition: number;
  /**
   * Checks and applies a chunk. Resolves with the first position that is still missing. A rejection
   * ends the transfer.
   */
  take(chunk: SnapshotChunk): Promise<number>;
  /**
   * Called after the last chunk: makes the records durable and passes the message to the core.
   * Rejects when records are missing.
   */
  complete(): Promise<void>;
  /** The transfer ended early. Applied records stay, and the next transfer resumes behind them. */
  abort(reason: string): void;
}

/** Receives Raft messages. */
export interface MessageReceiver {
  /**
   * A message arrived over a connection of the member `sender`. Never a MsgSnap: those arrive
   * through {@link SnapshotTarget.begin}. The receiver must check the message: its content is not
   * trusted.
   */
  receive(message: Message, sender: number): void;
  /** A part of a large message or of a snapshot has arrived from the member `sender`. */
  receiving?(sender: number): void;
  /**
   * Messages to this member were dropped, or its connection broke. At most about once per second
   * and peer.
   */
  unreachable(id: number): void;
}

/** Receives snapshots. */
export interface SnapshotTarget {
  /**
   * The member `sender` begins to send a snapshot: `message` is the MsgSnap. Rejects with
   * MEMBERSHIP_REFUSED when the snapshot is not admitted, and with NOT_SERVING when this member
   * takes none now. A new transfer replaces the one in progress, whose calls then reject.
   */
  begin(message: Message, sender: number): Promise<SnapshotReceiver>;
}

/** Notified of connections to other members. */
export interface ConnectionListener {
  /** This member is reachable from now on. May be called repeatedly, and late. */
  reached(id: number): void;
  /**
   * An established connection to this member broke: its process ended, or the network failed. The
   * transport reconnects.
   */
  disconnected(id: number): void;
}

/** Learns where other members are. */
export interface DiscoveryService {
  /**
   * A member's greeting was accepted. Answers go to this address, even if the member is not one of
   * the peers set with {@link Transport.setPeers}.
   */
  greeted(peer: Peer): void;
}

/**
 * Handles requests that change the configuration. They reject with NOT_LEADER, MEMBERSHIP_REFUSED
 * and so on.
 */
export interface JoinService {
  /**
   * Another process asks to be added as a learner, with an invitation token. Resolves with null
   * when it was added, or with the peer address of the leader to ask instead.
   */
  join(joining: Introduction, token: string): Promise<string | null>;
  /** A member asks to have its name and addresses updated. `startId` identifies its process. */
  describe(member: MemberInfo, startId: string): Promise<void>;
}

/** Handles the offers of clusters. */
export interface AdoptionService {
  /**
   * A member offers the key of a cluster that has this process in its configuration. Resolves when
   * this process has accepted the key, which it proves in greetings from then on. Rejects with
   * MEMBERSHIP_REFUSED when this process belongs to another cluster or wants to join another one.
   */
  adopt(offer: ClusterCredentials): Promise<void>;
}

/** Answers the attestations of other members; see src/cluster/rollback-detection. */
export interface AttestationService {
  /**
   * Takes the attestation of the member `from` and returns this member's own. Rejects with
   * INVALID_ARGUMENT.
   */
  attest(from: number, request: Uint8Array): Promise<Uint8Array>;
}

/**
 * The receivers of everything that arrives, by kind. Only methods that return a promise may fail,
 * by rejecting.
 */
export interface TransportReceivers {
  readonly messages: MessageReceiver;
  readonly snapshots: SnapshotTarget;
  readonly connections: ConnectionListener;
  readonly discovery: DiscoveryService;
  readonly joins: JoinService;
  readonly attestation: AttestationService;
  readonly adoption: AdoptionService;
}

/** What this member's greetings contain and prove. */
export interface TransportSelf {
  readonly introduction: Introduction;
  /** Null: it belongs to no cluster and has accepted no offer. */
  readonly credentials: ClusterCredentials | null;
}

/** The process that listens at an address. */
export interface Introduced {
  readonly introduction: Introduction;
  /**
   * Whether it proved that it knows the requested key. Otherwise the introduction cannot be
   * trusted.
   */
  readonly proven: boolean;
}

export interface Transport {
  /** Starts delivering to `receivers`. Called once, before everything else. */
  start(receivers: TransportReceivers, self: () => TransportSelf): Promise<void>;

  /**
   * Sets the peers that messages may be sent to, without this member. To be called when they or
   * this member's credentials change. Connections to other members are closed soon after.
   */
  setPeers(peers: readonly Peer[]): void;

  /**
   * Sends messages. Never a MsgSnap. Appends to one peer keep their order, and so do all other
   * messages to it, such as heartbeats and votes: they do not wait behind appends.
   */
  send(messages: readonly Message[]): void;

  /**
   * Sends the MsgSnap `message` and the records that its receiver lacks: asks for the receiver's
   * next position, streams chunks as fast as the receiver takes them, and ends with `complete`. One
   * transfer for each peer at a time. Resolves when the receiver has completed. Rejects when the
   * transfer fails, no byte moves for some seconds, or `signal` is aborted.
   */
  sendSnapshot(message: Message, source: SnapshotSource, signal: AbortSignal): Promise<void>;

  /**
   * Asks the process at `address` who it is, and to prove that it knows the key of `cluster`.
   * Rejects when there is no answer before the signal is aborted.
   */
  introduce(address: string, cluster: ClusterCredentials | null, signal: AbortSignal): Promise<Introduced>;

  /**
   * Asks the member at `address` to add this one as a learner. Settles as {@link JoinService.join}
   * does.
   */
  join(address: string, token: string, signal: AbortSignal): Promise<string | null>;

  /**
   * Asks the member `id` to update this member's name and addresses in the configuration. Settles
   * as {@link JoinService.describe} does.
   */
  describe(id: number, signal: AbortSignal): Promise<void>;

  /**
   * Sends `request`, at most 64 KiB, to the member `id` and resolves with the answer. Rejects when
   * there is none, when the signal is aborted, and with IDENTITY_CONFLICT while another process
   * with this member's id is connected to that member.
   */
  attest(id: number, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;

  /** Ends all connections. Idempotent. */
  stop(): Promise<void>;
}
