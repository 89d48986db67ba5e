/**
 * The methods of the Cluster service: their requests, actions and responses. The leader answers
 * changes and the list of members. Removing an unknown member succeeds, so that a client can repeat
 * the request after a lost response. Ids are never reused.
 */
import type { Backups } from '../../ports/backups.ts';
import type { ClusterAdmin, ClusterStatus, InvitationToken, MemberStatus } from '../../ports/cluster-admin.ts';
import { invalidArgument, validateText } from '../../domain/validate/validate-text.ts';
import { parseHostPort } from '../../net/host-port.ts';
import { discoveryMessage, memberMessage, stateMessage } from './cluster-state.ts';
import { getErasure } from './erasure-status.ts';
import { readRecords } from './read-records.ts';
import { leaderCalls } from '../calls/forwarded-method.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import {
  AddLearnerRequest,
  AddLearnerResponse,
  BootstrapRequest,
  ClusterService,
  ClusterStatusResponse,
  DiscardRequest,
  HealRequest,
  InviteRequest,
  InviteResponse,
  ListMembersResponse,
  PromoteRequest,
  RemoveRequest,
  ReplaceRequest,
  TransferLeadershipRequest,
  WatchResponse,
} from '../../wire/gen/graveyar/v1/cluster.ts';
import type { ClusterState } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { Projections } from '../../jobs/projections/projections.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { StreamingCall } from '../calls/streaming-call.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory, UnaryMethod } from '../calls/unary-call.ts';

/** Characters of a DNS name and a port. */
const LONGEST_ADDRESS = 260;
const ADDRESS_RULE = 'host:port, the port from 1 to 65535';
const CLUSTER_ID_RULE = /^[A-Za-z0-9-]{1,63}$/;
const empty = new Uint8Array(0);
const readNothing = (): null => null;

const HOUR_MILLIS = 3_600_000;
/** How long an invitation is valid: the default and the maximum. */
const INVITATION_MILLIS = HOUR_MILLIS;
const INVITATION_MAX_MILLIS = 7 * 24 * HOUR_MILLIS;

/** The cluster of the server. */
export interface ServedCluster {
  readonly admin: ClusterAdmin;
  readonly forwarder: Forwarder;
  /** See `ClusterState.risks`. */
  readonly risks: readonly string[];
  /** See `ClusterState.notReady`. */
  readonly readiness?: { readonly notReady: string | null } | undefined;
  /** Without this, the server sends no records, and has no archive. */
  readonly backups?: Backups | undefined;
}

/** Creates the calls of each method. */
export function clusterMethods(
  { admin, forwarder, risks, backups, readiness }: ServedCluster,
  projections: Projections | null,
): Record<keyof typeof ClusterService, CallFactory> {
  const changes = changesOf(admin);
  const atLeader = <Request, Response>(
    key: keyof typeof ClusterService,
    definition: UnaryMethod<Request, Response>,
    repeatable: boolean,
  ): CallFactory => leaderCalls(definition, ClusterService[key].path, forwarder, repeatable);
  const stateOf = (own: ClusterStatus): ClusterState => stateMessage(own, risks, backups?.archive());
  const status: UnaryMethod<null, Uint8Array> = {
    read: readNothing,
    run: () => {
      const state = { ...stateOf(admin.status()), notReady: readiness?.notReady ?? undefined };
      return Promise.resolve(ClusterStatusResponse.encode({ state }).finish());
    },
    encode: (bytes) => bytes,
  };
  const listMembers: UnaryMethod<null, Uint8Array> = {
    read: readNothing,
    run: (_request, _signal, { admitted }) => {
      const { members, clusterId } = admin.status();
      const encode = admitted === null || admitted.may('cluster-read') ? memberMessage : discoveryMessage;
      const message = { members: members.map(encode), clusterId: clusterId ?? '' };
      return Promise.resolve(ListMembersResponse.encode(message).finish());
    },
    encode: (bytes) => bytes,
  };
  const heal: UnaryMethod<number, void> = {
    read: (message) => required('member_id', decodeRequest(HealRequest, message).memberId),
    run: (id, signal) => admin.heal(id, signal),
    target: String,
    encode: () => empty,
  };
  return {
    status: unary(status),
    listMembers: atLeader('listMembers', listMembers, true),
    getErasure: atLeader('getErasure', getErasure(admin, backups, projections), true),
    bootstrap: unary(changes.bootstrap),
    // FoundRequest has the fields of BootstrapRequest.
    found: unary(changes.bootstrap),
    discard: unary(changes.discard),
    heal: atLeader('heal', heal, true),
    addLearner: atLeader('addLearner', changes.addLearner, false),
    invite: atLeader('invite', changes.invite, false),
    rotateKey: atLeader('rotateKey', changes.rotateKey, true),
    promote: atLeader('promote', changes.promote, false),
    remove: atLeader('remove', changes.remove, false),
    replace: atLeader('replace', changes.replace, false),
    transferLeadership: atLeader('transferLeadership', changes.transferLeadership, false),
    readRecords: (base, context, name) => new StreamingCall(base, context, name, readRecords(backups)),
    watch: (base, context, name) =>
      new StreamingCall(base, context, name, {
        read: readNothing,
        run: (_, signal) => admin.watch(signal),
        encode: (state) => WatchResponse.encode({ state: stateOf(state) }).finish(),
        endless: true,
      }),
  };
}

interface Changes {
  readonly bootstrap: UnaryMethod<readonly [string, number], void>;
  readonly discard: UnaryMethod<number, void>;
  readonly addLearner: UnaryMethod<readonly [string, number | undefined], MemberStatus>;
  readonly invite: UnaryMethod<number, InvitationToken>;
  readonly rotateKey: UnaryMethod<null, void>;
  readonly promote: UnaryMethod<number, void>;
  readonly remove: UnaryMethod<number, void>;
  readonly replace: UnaryMethod<readonly [number, number], void>;
  readonly transferLeadership: UnaryMethod<number | null, void>;
}

function changesOf(admin: ClusterAdmin): Changes {
  const encode = (): Uint8Array => empty;
  return {
    bootstrap: {
      read: (message) => {
        const { clusterId, memberId } = decodeRequest(BootstrapRequest, message);
        return [readClusterId(clusterId), required('member_id', memberId)];
      },
      run: ([clusterId, memberId], signal) => admin.bootstrap(clusterId, memberId, signal),
      target: String,
      encode,
    },
    discard: {
      read: (message) => required('member_id', decodeRequest(DiscardRequest, message).memberId),
      run: (id) => admin.discard(id),
      target: String,
      encode,
    },
    addLearner: {
      read: (message) => {
        const { peerAddress, memberId } = decodeRequest(AddLearnerRequest, message);
        return [readAddress(peerAddress), optional('member_id', memberId)];
      },
      run: ([address, memberId], signal) => admin.addLearner(address, signal, memberId),
      target: ([address]) => address,
      encode: (member) => AddLearnerResponse.encode({ member: memberMessage(member) }).finish(),
    },
    invite: {
      read: (message) => {
        const { validMillis } = decodeRequest(InviteRequest, message);
        if (validMillis <= INVITATION_MAX_MILLIS) return validMillis === 0 ? INVITATION_MILLIS : validMillis;
        throw invalidArgument('valid_millis', `is ${validMillis}`, `at most ${INVITATION_MAX_MILLIS}, a week`);
      },
      run: (validMillis, signal) => admin.invite(validMillis, signal),
      encode: (invitation) => InviteResponse.encode(invitation).finish(),
    },
    rotateKey: { read: readNothing, run: (_, signal) => admin.rotateKey(signal), encode },
    promote: {
      read: (message) => required('member_id', decodeRequest(PromoteRequest, message).memberId),
      run: (id, signal) => admin.promote(id, signal),
      target: String,
      encode,
    },
    remove: {
      read: (message) => required('member_id', decodeRequest(RemoveRequest, message).memberId),
      run: (id, signal) => admin.remove(id, signal),
      target: String,
      encode,
    },
    replace: {
      read: (message) => {
        const { oldMemberId, newMemberId } = decodeRequest(ReplaceRequest, message);
        return [required('old_member_id', oldMemberId), required('new_member_id', newMemberId)];
      },
      run: ([oldId, newId], signal) => admin.replace(oldId, newId, signal),
      target: String,
      encode,
    },
    transferLeadership: {
      read: (message) => optional('member_id', decodeRequest(TransferLeadershipRequest, message).memberId) ?? null,
      run: (id, signal) => admin.transferLeadership(id, signal),
      target: (id) => String(id ?? ''),
      encode,
    },
  };
}

function required(field: string, id: number): number {
  if (id === 0) throw invalidArgument(field, 'must be set');
  return id;
}

function optional(field: string, id: number | undefined): number | undefined {
  return id === undefined ? undefined : required(field, id);
}

function readClusterId(clusterId: string): string {
  if (CLUSTER_ID_RULE.test(clusterId)) return clusterId;
  throw invalidArgument('cluster_id', 'must be letters, digits and hyphens', '1 to 63 letters, digits and hyphens');
}

function readAddress(address: string): string {
  validateText(address, 1, LONGEST_ADDRESS, () => 'peer_address');
  if (parseHostPort(address) === null) throw invalidArgument('peer_address', 'is not an address', ADDRESS_RULE);
  return address;
}
