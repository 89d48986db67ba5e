/**
 * The message that members exchange to attest each other, and its encoding.
 *
 * Format: JSON, because the message is small and rare. Unknown fields are ignored, so that later
 * versions can add some. The defaults let a member that is too old get as far as its refusal.
 */
import * as z from 'zod';
import { StoreError } from '../../domain/errors.ts';
import { MEMBERS_MAX } from '../membership/member.ts';
import { MEMBER_REPORT } from '../membership/member-report.ts';
import { errorMessage } from '../../lib/error-message.ts';

/** One start of a member: the time from when a process opens the data directory until it ends. */
export interface MemberStart {
  /** Number of starts in this data directory; see `Identity.generation`. */
  readonly generation: number;
  /** Random. Distinguishes two processes with the same generation, one of which runs on a copy. */
  readonly startId: string;
}

/** A place in a Raft log. The end of a log is compared by term, then by index. */
export interface EntryId {
  readonly term: number;
  readonly index: number;
}

/** What a member remembers of another. */
export interface PeerRecord extends MemberStart {
  /**
   * The newest term in which the member has granted a vote or acknowledged an entry, and the
   * highest index acknowledged in that term. It had both on its disk before it answered.
   */
  readonly acknowledged: EntryId;
}

/** Running checksum of the events applied up to a position; see HistorySum. */
const HISTORY = z.object({
  from: z.int().nonnegative(),
  end: z.int().nonnegative(),
  sum: z.int().min(0).max(0xffff_ffff),
});
const PLACE = z.object({ term: z.int().nonnegative(), index: z.int().nonnegative() });
const VOTERS = z.array(z.int().positive()).max(MEMBERS_MAX).default([]);
const START = { generation: z.int().nonnegative(), startId: z.string().min(1).max(64) };

const ATTESTATION = z.object({
  ...START,
  /**
   * A majority has answered this start, and no member has contradicted it. The receiver should
   * remember it.
   */
  recognised: z.boolean(),
  /** Includes entries that are not durable yet, because they may soon be committed. */
  logEnd: PLACE,
  /** The sender's term. */
  term: z.int().nonnegative().default(0),
  /** The voters as of `applied`. Empty: the sender belongs to no cluster yet. */
  voters: VOTERS,
  votersOutgoing: VOTERS,
  /**
   * The last applied entry. It is committed, so every member has either the same entry at this
   * index or none.
   */
  applied: PLACE,
  history: HISTORY,
  /**
   * Only in answers: the sender's checksum up to `history.end` of the request. Null: it has none
   * for that position.
   */
  historyThere: HISTORY.nullable(),
  /**
   * Only in answers: the term of the sender's entry at `applied.index` of the request. Null: that
   * entry is not committed there, or no longer in the log.
   */
  termThere: z.int().nonnegative().nullable().default(null),
  /**
   * Number of voters, including the sender, whose history equals the sender's in the last
   * comparison.
   */
  agreeing: z.int().nonnegative(),
  /** What the sender remembers of the receiver; null: nothing. */
  record: z.object({ ...START, acknowledged: PLACE }).nullable(),
  /** The sender's system clock, in microseconds. */
  clockMicros: z.number().optional(),
  ...MEMBER_REPORT,
  /** The sender is quarantined, and asks to give up its data and join again. */
  asksToRejoin: z.boolean().default(false),
  /** Only in answers of the leader: the invitation with which the receiver may do so. */
  invitation: z.string().max(256).nullable().default(null),
});

/** What one member sends to another. */
export type Attestation = Readonly<z.infer<typeof ATTESTATION>>;

/** The bytes that {@link decodeAttestation} reads. */
export function encodeAttestation(attestation: Attestation): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(attestation));
}

/** Throws INVALID_ARGUMENT. */
export function decodeAttestation(bytes: Uint8Array): Attestation {
  try {
    return ATTESTATION.parse(JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes)));
  } catch (error) {
    const reason = errorMessage(error);
    throw new StoreError('INVALID_ARGUMENT', `an attestation cannot be read: ${reason}`, { field: 'attestation' });
  }
}

/**
 * Whether a log that ends at `one` is behind one that ends at `other` (Raft paper, section 5.4.1).
 */
export function isBehind(one: EntryId, other: EntryId): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index);
}
