/**
 * The methods of the Cluster service: their requests, actions and responses. The leader answers
 * changes and the list of members. Removing an unknown member succeeds, so that a client can repeat
 * the request after a lost response. Ids are never reused.
 */
import type { ClusterAdmin, ClusterStatus } from '../../storage/ports/cluster-admin.ts';
import { invalidArgument, validateText } from '../../domain/validate/validate-text.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import { bindService } from '../calls/bind-service.ts';
import type { Binder } from '../calls/bind-service.ts';
import { discoveryMessage, memberMessage, stateMessage } from './cluster-state.ts';
import { getErasure } from './erasure-status.ts';
import type { ErasingParts } from './erasure-status.ts';
import { listClients } from './list-clients.ts';
import type { CallContext } from '../calls/call-context.ts';
import { readRecords } from './read-records.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import { ClusterService, WatchResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { ClusterState } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { Projections } from '../../jobs/projections/projections.ts';
import { StreamingCall } from '../calls/streaming-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';

/** Characters of a DNS name and a port. */
const LONGEST_ADDRESS = 260;
const ADDRESS_RULE = 'host:port, the port from 1 to 65535';
const CLUSTER_ID_RULE = /^[A-Za-z0-9-]{1,63}$/;
const readNothing = (): null => null;
const ofMember = { check: ({ memberId }: { memberId: number }) => required('member_id', memberId), target: String };

const HOUR_MILLIS = 3_600_000;
/** How long an invitation is valid: the default and the maximum. */
const INVITATION_MILLIS = HOUR_MILLIS;
const INVITATION_MAX_MILLIS = 7 * 24 * HOUR_MILLIS;

/** The cluster of the server. */
export interface ServedCluster extends ErasingParts {
  readonly forwarder: Forwarder;
  /** See `ClusterState.risks`. */
  readonly risks: readonly string[];
  /** See `ClusterState.notReady`. */
  readonly readiness?: { readonly notReady: string | null } | undefined;
}

export function clusterMethods(
  cluster: ServedCluster,
  pipeline: EventPipeline,
  projections: Projections | null,
  context: CallContext,
): Record<keyof typeof ClusterService, CallFactory> {
  const { admin, forwarder, risks, backups, readiness } = cluster;
  const atLeader = bindService(ClusterService, forwarder);
  const here = bindService(ClusterService, null);
  const stateOf = (own: ClusterStatus): ClusterState => stateMessage(own, risks, backups?.archive());
  return {
    status: here('status', {
      read: readNothing,
      run: () => Promise.resolve({ state: { ...stateOf(admin.status()), notReady: readiness?.notReady ?? undefined } }),
    }),
    listMembers: atLeader('listMembers', {
      read: readNothing,
      run: (_request, _signal, { admitted }) => {
        const { members, clusterId } = admin.status();
        const encode = admitted === null || admitted.may('cluster-read') ? memberMessage : discoveryMessage;
        return Promise.resolve({ members: members.map(encode), clusterId: clusterId ?? '' });
      },
    }),
    listClients: here('listClients', {
      read: readNothing,
      run: (_request, signal, call) => listClients(admin.status(), { context, forwarder }, call, signal),
    }),
    getErasure: atLeader('getErasure', getErasure(cluster, pipeline, projections)),
    bootstrap: here('bootstrap', {
      check: ({ clusterId, memberId }) => [readClusterId(clusterId), required('member_id', memberId)] as const,
      run: ([clusterId, memberId], signal) => admin.bootstrap(clusterId, memberId, signal),
      target: String,
    }),
    discard: here('discard', { ...ofMember, run: (id) => admin.discard(id) }),
    heal: atLeader('heal', { ...ofMember, run: (id, signal) => admin.heal(id, signal) }),
    rotateKey: atLeader('rotateKey', { read: readNothing, run: (_, signal) => admin.rotateKey(signal) }),
    ...unrepeatable(admin, (key, binding) => atLeader(key, { ...binding, repeatable: false })),
    readRecords: (base, _context, name) => new StreamingCall(base, context, name, readRecords(backups)),
    watch: (base, _context, name) =>
      new StreamingCall(base, context, name, {
        read: readNothing,
        run: (_, signal) => admin.watch(signal),
        encode: (state) => WatchResponse.encode({ state: stateOf(state) }).finish(),
        endless: true,
      }),
  };
}

/** The changes that a follower must not send again when their outcome is unknown. */
function unrepeatable(
  admin: ClusterAdmin,
  once: Binder<typeof ClusterService>,
): Record<'addLearner' | 'invite' | 'promote' | 'remove' | 'replace' | 'transferLeadership', CallFactory> {
  return {
    addLearner: once('addLearner', {
      check: ({ peerAddress, memberId }) => [readAddress(peerAddress), optional('member_id', memberId)] as const,
      run: async ([address, id], signal) => ({ member: memberMessage(await admin.addLearner(address, signal, id)) }),
      target: ([address]) => address,
    }),
    invite: once('invite', {
      check: ({ validMillis }) => {
        if (validMillis <= INVITATION_MAX_MILLIS) return validMillis === 0 ? INVITATION_MILLIS : validMillis;
        throw invalidArgument('valid_millis', `is ${validMillis}`, `at most ${INVITATION_MAX_MILLIS}, a week`);
      },
      run: (validMillis, signal) => admin.invite(validMillis, signal),
    }),
    promote: once('promote', { ...ofMember, run: (id, signal) => admin.promote(id, signal) }),
    remove: once('remove', { ...ofMember, run: (id, signal) => admin.remove(id, signal) }),
    replace: once('replace', {
      check: ({ oldMemberId, newMemberId }) =>
        [required('old_member_id', oldMemberId), required('new_member_id', newMemberId)] as const,
      run: ([oldId, newId], signal) => admin.replace(oldId, newId, signal),
      target: String,
    }),
    transferLeadership: once('transferLeadership', {
      check: ({ memberId }) => optional('member_id', memberId) ?? null,
      run: (id, signal) => admin.transferLeadership(id, signal),
      target: (id) => String(id ?? ''),
    }),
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
