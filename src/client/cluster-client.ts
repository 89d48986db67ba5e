/**
 * Cluster administration: the members, their state, and membership changes. Any member can answer.
 */
import {
  AddLearnerRequest,
  AddLearnerResponse,
  BootstrapRequest,
  DiscardRequest,
  HealRequest,
  GetErasureRequest,
  GetErasureResponse,
  ClusterService,
  ClusterStatusResponse,
  InviteRequest,
  InviteResponse,
  ListMembersResponse,
  PromoteRequest,
  ReadRecordsRequest,
  ReadRecordsResponse,
  RemoveRequest,
  ReplaceRequest,
  TransferLeadershipRequest,
  WatchResponse,
} from '../wire/gen/graveyar/v1/cluster.ts';
import { asNumber, checkOptionalWhole, checkText, checkWhole } from './arguments.ts';
import type { Caller } from './connection/caller.ts';
import type { CallOptions } from './client-options.ts';
import type { ClusterMember, ClusterState } from './cluster-state.ts';
import { malformed, memberOf, stateOf, textOrNull } from './cluster-state.ts';
import { ReadTimer } from './read/read-limits.ts';
import type { ReadLimits } from './read/read-limits.ts';

/** How far the members have carried out an erasure. */
export interface ErasureProgress {
  /** The erased content is in no file of any member's data directory, or of the archive. */
  readonly done: boolean;
  /** Says what keeps the content although the erasure is done. Only the CQL engine sets it. */
  readonly caveat?: string;
  /** The server projections that may hold derived data until they are reset in this order. */
  readonly projectionsToReset?: readonly string[];
  /** Those of them that need no further reset: the server is still erasing their old states. */
  readonly sweepingProjections?: readonly string[];
  /** The server projections for which the erasure still waits, if there are any. */
  readonly pendingProjections?: readonly string[];
  /** The deleted server projections whose output may hold derived data, if there are any. */
  readonly deletedProjections?: readonly string[];
  /** All members, sorted by name. */
  readonly members: readonly {
    readonly id: number;
    readonly name: string;
    readonly done: boolean;
    /** Whether it answers. A member that does not keeps the erasure open. */
    readonly active: boolean;
  }[];
  /** The progress in the continuous archive. It is absent if the store has no archive. */
  readonly archive?: {
    readonly target: string;
    readonly done: boolean;
    /** Why the erasure does not reach the archive at the moment. */
    readonly error: string | null;
    /** Why the target may keep the content although the erasure is done, such as versioning. */
    readonly caveat: string | null;
  };
}

/** Options of {@link ClusterClient.addLearner}. */
export interface AddLearnerOptions extends CallOptions {
  /** Refuses the change when another member listens at the address. Default: any member. */
  readonly memberId?: number;
}

/** Options of {@link ClusterClient.invite}. */
export interface InviteOptions extends CallOptions {
  /** Lifetime in milliseconds. Default: an hour. */
  readonly validMillis?: number;
}

/** An invitation for one new process. */
export interface Invitation {
  readonly token: string;
  readonly expiresAt: Date;
}

/** Names a method that only the command line uses: records are no part of the SDK. */
export const READ_RECORDS = Symbol('readRecords');

const nothing = new Uint8Array(0);
const ignored = (): void => undefined;

/** The cluster of one client. Use {@link GraveyarClient.cluster}. */
export class ClusterClient {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** The state of whichever member answers. */
  status(options: CallOptions = {}): Promise<ClusterState> {
    const { path } = ClusterService.status;
    return this.#caller.unary(
      path,
      () => nothing,
      (answer) => stateOf(ClusterStatusResponse.decode(answer).state),
      options,
    );
  }

  /**
   * The members as the leader sees them. Users without the action `cluster-read` get only ids,
   * names, client addresses, roles and health.
   */
  members(options: CallOptions = {}): Promise<readonly ClusterMember[]> {
    const { path } = ClusterService.listMembers;
    const decode = (answer: Uint8Array): ClusterMember[] => ListMembersResponse.decode(answer).members.map(memberOf);
    return this.#caller.unary(path, () => nothing, decode, options);
  }

  /**
   * The progress of an erasure: `position` is what `eraseEvents` or `eraseStream` returned. Rejects
   * with {@link BeyondEndError} when no event has this position.
   */
  erasure(position: number, options: CallOptions = {}): Promise<ErasureProgress> {
    const request = (): Uint8Array => GetErasureRequest.encode({ position: checkWhole(position, 'position') }).finish();
    return this.#caller.unary(ClusterService.getErasure.path, request, erasureOf, options);
  }

  /**
   * Makes the member at the client's address create a cluster with this id. That member must have
   * the id `memberId` and belong to no cluster. Use a client with the address of that member only.
   * Idempotent.
   */
  bootstrap(clusterId: string, memberId: number, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array =>
      BootstrapRequest.encode({ clusterId: checkText(clusterId, 'clusterId'), memberId: checkId(memberId) }).finish();
    return this.#caller.unary(ClusterService.bootstrap.path, request, ignored, options);
  }

  /**
   * The former name of {@link bootstrap}.
   * @deprecated Use {@link bootstrap}.
   */
  found(clusterId: string, memberId: number, options: CallOptions = {}): Promise<void> {
    return this.bootstrap(clusterId, memberId, options);
  }

  /**
   * Begins to replace the key by which members recognise each other. It completes by itself when
   * all members have the new key; until then both are valid. Safe to repeat.
   */
  rotateKey(options: CallOptions = {}): Promise<void> {
    return this.#caller.unary(ClusterService.rotateKey.path, () => nothing, ignored, options);
  }

  /**
   * Makes the member at the client's address discard its data and start again as a new member that
   * waits to be added. Refused unless the member is quarantined. Use a client with the address of
   * that member only, and `discover: false`.
   */
  discard(memberId: number, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => DiscardRequest.encode({ memberId: checkId(memberId) }).finish();
    return this.#caller.unary(ClusterService.discard.path, request, ignored, options);
  }

  /**
   * Asks the leader to make a quarantined member discard its data and rejoin. Resolves when the new
   * member is a learner; it replaces the old voter once it has caught up. Safe to retry.
   */
  heal(memberId: number, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => HealRequest.encode({ memberId: checkId(memberId) }).finish();
    return this.#caller.unary(ClusterService.heal.path, request, ignored, options);
  }

  /** Adds the member at a peer address as a learner. With `memberId`, only if it has that id. */
  addLearner(peerAddress: string, options: AddLearnerOptions = {}): Promise<ClusterMember> {
    const request = (): Uint8Array =>
      AddLearnerRequest.encode({
        peerAddress: checkText(peerAddress, 'peerAddress'),
        memberId: checkOptionalWhole(asNumber(options.memberId), 'memberId', 1),
      }).finish();
    const decode = (answer: Uint8Array): ClusterMember => {
      const { member } = AddLearnerResponse.decode(answer);
      if (member === undefined) throw malformed();
      return memberOf(member);
    };
    return this.#caller.unary(ClusterService.addLearner.path, request, decode, options);
  }

  /**
   * Creates an invitation for one new process (`graveyar serve --join-token-file …`). It is
   * valid for an hour by default, for a week at most. Only this answer contains the token.
   */
  invite(options: InviteOptions = {}): Promise<Invitation> {
    const request = (): Uint8Array =>
      InviteRequest.encode({ validMillis: checkOptionalWhole(options.validMillis, 'validMillis', 1) ?? 0 }).finish();
    const decode = (answer: Uint8Array): Invitation => {
      const { token, expiresAt } = InviteResponse.decode(answer);
      return { token, expiresAt: new Date(expiresAt / 1000) };
    };
    return this.#caller.unary(ClusterService.invite.path, request, decode, options);
  }

  /** Makes a learner a voter. Refused until it has caught up. */
  promote(memberId: number, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => PromoteRequest.encode({ memberId: checkId(memberId) }).finish();
    return this.#caller.unary(ClusterService.promote.path, request, ignored, options);
  }

  /**
   * Removes a member. Succeeds for an unknown id, because the member may have been removed already.
   */
  remove(memberId: number, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => RemoveRequest.encode({ memberId: checkId(memberId) }).finish();
    return this.#caller.unary(ClusterService.remove.path, request, ignored, options);
  }

  /** Removes a voter and promotes a learner that has caught up, in one atomic change. */
  replace(oldMemberId: number, newMemberId: number, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array =>
      ReplaceRequest.encode({
        oldMemberId: checkId(oldMemberId, 'oldMemberId'),
        newMemberId: checkId(newMemberId, 'newMemberId'),
      }).finish();
    return this.#caller.unary(ClusterService.replace.path, request, ignored, options);
  }

  /** Transfers leadership to a voter. Null: to the most up-to-date one. */
  transferLeadership(memberId: number | null, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array =>
      TransferLeadershipRequest.encode({ memberId: memberId === null ? undefined : checkId(memberId) }).finish();
    return this.#caller.unary(ClusterService.transferLeadership.path, request, ignored, options);
  }

  /**
   * The state of whichever member answers, now and after every change. Rejects when that member
   * becomes unavailable.
   */
  async *watch(options: CallOptions = {}): AsyncGenerator<ClusterState, void, undefined> {
    for await (const message of this.#caller.stream(ClusterService.watch.path, nothing, options)) {
      yield stateOf(WatchResponse.decode(message).state);
    }
  }

  /**
   * Calls ReadRecords once, without retries.
   * @internal
   */
  async *[READ_RECORDS](request: ReadRecordsRequest, limits: ReadLimits): AsyncGenerator<ReadRecordsResponse> {
    const time = new ReadTimer(this.#caller.settings, limits);
    const bytes = ReadRecordsRequest.encode(request).finish();
    try {
      for await (const message of this.#caller.stream(ClusterService.readRecords.path, bytes, {
        signal: time.signal,
      })) {
        time.answered();
        yield ReadRecordsResponse.decode(message);
        time.waitsAgain();
      }
    } finally {
      time.end();
    }
  }
}

function erasureOf(answer: Uint8Array): ErasureProgress {
  const {
    archive,
    caveat,
    projectionsToReset,
    sweepingProjections,
    pendingProjections,
    deletedProjections,
    ...always
  } = GetErasureResponse.decode(answer);
  const rest = {
    ...always,
    ...(caveat === '' ? {} : { caveat }),
    ...(projectionsToReset.length === 0 ? {} : { projectionsToReset }),
    ...(sweepingProjections.length === 0 ? {} : { sweepingProjections }),
    ...(pendingProjections.length === 0 ? {} : { pendingProjections }),
    ...(deletedProjections.length === 0 ? {} : { deletedProjections }),
  };
  if (archive === undefined) return rest;
  return { ...rest, archive: { ...archive, error: textOrNull(archive.error), caveat: textOrNull(archive.caveat) } };
}

function checkId(id: unknown, field = 'memberId'): number {
  return checkWhole(asNumber(id), field, 1);
}
