/**
 * Cluster administration: the members, their state, and membership changes. Any member can answer.
 */
import type { RemovedOutput } from '../domain/removal/erasure-advice.ts';
import type { ClientList } from '../domain/connected-client.ts';
import { remaindersIn } from '../domain/removal/erasure-remainders.ts';
import type { Remainder } from '../domain/removal/erasure-remainders.ts';
import type { ErasureWork } from '../domain/removal/erasure-work.ts';
import {
  ClusterService,
  ReadRecordsRequest,
  ReadRecordsResponse,
  WatchResponse,
} from '../wire/gen/graveyar/v1/cluster.ts';
import type { AddLearnerRequest, GetErasureResponse, InviteRequest } from '../wire/gen/graveyar/v1/cluster.ts';
import { asNumber, callOf, checkOptionalWhole, checkText, checkWhole } from './arguments.ts';
import type { RpcCaller } from './connection/caller.ts';
import type { CallOptions } from './client-options.ts';
import type { ClusterMember, ClusterState } from './cluster-state.ts';
import { malformed, memberOf, stateOf, textOrNull } from './cluster-state.ts';
import { ReadTimer } from './read/read-limits.ts';
import type { ReadLimits } from './read/read-limits.ts';

/** How far the members have carried out an erasure. */
export interface ErasureProgress {
  /** The erased content is in no file of any member's data directory, or of the archive. */
  readonly done: boolean;
  /** What the store may still have when the erasure is done, if there is anything. */
  readonly remainders?: readonly Remainder[];
  /** What no erasure removes, such as the ids of streams, as phrases for people. */
  readonly kept?: readonly string[];
  /** Says what keeps the content although the erasure is done. Only the CQL engine sets it. */
  readonly caveat?: string;
  /**
   * The server projections that may hold data of this or an earlier erasure, until they are reset
   * in this order. In all lists, `*hidden*` stands for the projections that the user may not read.
   */
  readonly projectionsToReset?: readonly string[];
  /**
   * The projections in `projectionsToReset` that need no further reset, because the server is
   * already erasing their old states.
   */
  readonly sweepingProjections?: readonly string[];
  /** The server projections for which the erasure still waits, if there are any. */
  readonly pendingProjections?: readonly string[];
  /** The deleted server projections whose output may hold derived data, if there are any. */
  readonly deletedProjections?: readonly string[];
  /** Removed events that may be a projection's output, until you erase them, if there are any. */
  readonly removedOutput?: readonly RemovedOutput[];
  /** All members, sorted by name. */
  readonly members: readonly {
    readonly id: number;
    readonly name: string;
    readonly done: boolean;
    /** Whether it answers. A member that does not keeps the erasure open. */
    readonly active: boolean;
    /** How far it is. It is set while the member rewrites its files. */
    readonly work?: ErasureWork | undefined;
  }[];
  /** The progress in the continuous archive. It is absent if the store has no archive. */
  readonly archive?: {
    /** It is `*hidden*` for a user without the action `cluster-read`. */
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

/** The cluster of one client. Use {@link GraveyarClient.cluster}. */
export class ClusterClient {
  readonly #caller: RpcCaller;

  constructor(caller: RpcCaller) {
    this.#caller = caller;
  }

  /** The state of whichever member answers. */
  async status(options: CallOptions = {}): Promise<ClusterState> {
    return stateOf((await this.#caller.call(ClusterService.status, {}, options)).state);
  }

  /**
   * The members as the leader sees them. Users without the action `cluster-read` get only ids,
   * names, client addresses, roles and health.
   */
  async members(options: CallOptions = {}): Promise<readonly ClusterMember[]> {
    return (await this.#caller.call(ClusterService.listMembers, {}, options)).members.map(memberOf);
  }

  /** Who is connected to each member. It needs the action `cluster-admin`. */
  clients(options: CallOptions = {}): Promise<ClientList> {
    return this.#caller.call(ClusterService.listClients, {}, options);
  }

  /**
   * The progress of an erasure: `position` is what `eraseEvents` or `eraseStream` returned. Rejects
   * with {@link BeyondEndError} when no event has this position.
   */
  async erasure(position: number, options: CallOptions = {}): Promise<ErasureProgress> {
    const request = { position: checkWhole(position, 'position') };
    return erasureOf(await this.#caller.call(ClusterService.getErasure, request, options));
  }

  /**
   * Makes the member at the client's address create a cluster with this id. That member must have
   * the id `memberId` and belong to no cluster. Use a client with the address of that member only.
   * Idempotent.
   */
  async bootstrap(clusterId: string, memberId: number, options: CallOptions = {}): Promise<void> {
    const request = { clusterId: checkText(clusterId, 'clusterId'), memberId: checkId(memberId) };
    await this.#caller.call(ClusterService.bootstrap, request, options);
  }

  /**
   * Begins to replace the key by which members recognise each other. It completes by itself when
   * all members have the new key; until then both are valid. Safe to repeat.
   */
  async rotateKey(options: CallOptions = {}): Promise<void> {
    await this.#caller.call(ClusterService.rotateKey, {}, options);
  }

  /**
   * Makes the member at the client's address discard its data and start again as a new member that
   * waits to be added. Refused unless the member is quarantined. Use a client with the address of
   * that member only, and `discover: false`.
   */
  async discard(memberId: number, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(ClusterService.discard, { memberId: checkId(memberId) }, options);
  }

  /**
   * Asks the leader to make a quarantined member discard its data and rejoin. Resolves when the new
   * member is a learner; it replaces the old voter once it has caught up. Safe to retry.
   */
  async heal(memberId: number, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(ClusterService.heal, { memberId: checkId(memberId) }, options);
  }

  /** Adds the member at a peer address as a learner. With `memberId`, only if it has that id. */
  async addLearner(peerAddress: string, options: AddLearnerOptions = {}): Promise<ClusterMember> {
    const call = callOf(options, ['memberId']);
    const request: AddLearnerRequest = {
      peerAddress: checkText(peerAddress, 'peerAddress'),
      memberId: checkOptionalWhole(asNumber(options.memberId), 'memberId', 1),
    };
    const { member } = await this.#caller.call(ClusterService.addLearner, request, call);
    if (member === undefined) throw malformed();
    return memberOf(member);
  }

  /**
   * Creates an invitation for one new process (`graveyar serve --join-token-file …`). It is
   * valid for an hour by default, for a week at most. Only this answer contains the token.
   */
  async invite(options: InviteOptions = {}): Promise<Invitation> {
    const call = callOf(options, ['validMillis']);
    const request: InviteRequest = {
      validMillis: checkOptionalWhole(options.validMillis, 'validMillis', 1) ?? 0,
    };
    const { token, expiresAt } = await this.#caller.call(ClusterService.invite, request, call);
    return { token, expiresAt: new Date(expiresAt / 1000) };
  }

  /** Makes a learner a voter. Refused until it has caught up. */
  async promote(memberId: number, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(ClusterService.promote, { memberId: checkId(memberId) }, options);
  }

  /**
   * Removes a member. Succeeds for an unknown id, because the member may have been removed already.
   */
  async remove(memberId: number, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(ClusterService.remove, { memberId: checkId(memberId) }, options);
  }

  /** Removes a voter and promotes a learner that has caught up, in one atomic change. */
  async replace(oldMemberId: number, newMemberId: number, options: CallOptions = {}): Promise<void> {
    const request = {
      oldMemberId: checkId(oldMemberId, 'oldMemberId'),
      newMemberId: checkId(newMemberId, 'newMemberId'),
    };
    await this.#caller.call(ClusterService.replace, request, options);
  }

  /** Transfers leadership to a voter. Null: to the most up-to-date one. */
  async transferLeadership(memberId: number | null, options: CallOptions = {}): Promise<void> {
    const request = { memberId: memberId === null ? undefined : checkId(memberId) };
    await this.#caller.call(ClusterService.transferLeadership, request, options);
  }

  /**
   * The state of whichever member answers, now and after every change. Rejects when that member
   * becomes unavailable.
   */
  async *watch(options: CallOptions = {}): AsyncGenerator<ClusterState, void, undefined> {
    for await (const message of this.#caller.stream(ClusterService.watch.path, new Uint8Array(0), options)) {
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

function erasureOf(answer: GetErasureResponse): ErasureProgress {
  const {
    archive,
    caveat,
    projectionsToReset,
    sweepingProjections,
    pendingProjections,
    deletedProjections,
    removedOutput,
    remainders: _,
    ...always
  } = answer;
  const remainders = remaindersIn(answer);
  const rest = {
    ...always,
    ...(remainders.length === 0 ? {} : { remainders }),
    ...(caveat === '' ? {} : { caveat }),
    ...(projectionsToReset.length === 0 ? {} : { projectionsToReset }),
    ...(sweepingProjections.length === 0 ? {} : { sweepingProjections }),
    ...(pendingProjections.length === 0 ? {} : { pendingProjections }),
    ...(deletedProjections.length === 0 ? {} : { deletedProjections }),
    ...(removedOutput.length === 0 ? {} : { removedOutput }),
  };
  if (archive === undefined) return rest;
  return { ...rest, archive: { ...archive, error: textOrNull(archive.error), caveat: textOrNull(archive.caveat) } };
}

function checkId(id: unknown, field = 'memberId'): number {
  return checkWhole(asNumber(id), field, 1);
}
