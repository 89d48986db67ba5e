/**
 * Queries all members in parallel, each with a deadline. An unreachable member is a valid result.
 */
import { PermissionDeniedError, UnauthenticatedError } from '../../../src/client/errors.ts';
import type { ArchiveState, ClusterMember, ClusterState } from '../../../src/client/cluster-state.ts';
import { describeShare } from '../../../src/lib/text/quantities.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { Answer, CatchingUp, ConfiguredMember, MemberAnswer, ObservedArchive } from '../../plan/observed.ts';
import { CONTAINER, LABEL, memberHost, PORTS } from '../../resources/names.ts';
import type { Pod } from '../kinds.ts';
import type { MemberPool, MemberTarget } from './member-pool.ts';
import type { MemberTls } from './member-tls.ts';
import { errorMessage } from '../../../src/lib/error-message.ts';
import { formatEventTime } from '../../../src/lib/text/event-time.ts';

/** Returns a pod's `host:port` for clients, or null if it has no address. Tests replace it. */
export type PodAddress = (pod: Pod) => string | null;

/**
 * The IP address of the pod: its DNS name may not resolve yet, or still point to the previous pod.
 */
export const podAddress: PodAddress = ({ status }) => {
  const ip = status?.podIP ?? '';
  if (ip === '') return null;
  return ip.includes(':') ? `[${ip}]:${PORTS.grpc}` : `${ip}:${PORTS.grpc}`;
};

/** Whether the member in the pod was started with TLS for clients. */
export function usesTls({ spec }: Pod): boolean {
  const args = spec?.containers?.find(({ name }) => name === CONTAINER)?.args;
  return args === undefined || args.some((arg) => arg.startsWith('--tls-certificate='));
}

/** Returns how to reach the member in a pod, or null if the pod has no address yet. */
export function targetOf(
  cluster: GraveyarCluster,
  pod: Pod,
  tls: MemberTls | null,
  addressOf: PodAddress,
): MemberTarget | null {
  const address = addressOf(pod);
  // The certificate of servers over a database is valid for any name under their Service.
  const member = cluster.spec.storage.cql === undefined ? pod.metadata?.labels?.[LABEL.member] : cluster.metadata.name;
  if (address === null || member === undefined) return null;
  const { name, namespace } = cluster.metadata;
  const serverName = memberHost(name, namespace, member);
  return { podUid: pod.metadata?.uid ?? '', address, serverName, tls: usesTls(pod) ? tls : null };
}

/**
 * Returns the answers by member name. A member whose target is null counts as unreachable.
 * `refused` is called for each member that does not accept the operator's credentials. Rejects only
 * with the signal's reason.
 */
export async function queryMembers(
  pool: MemberPool,
  clusterKey: string,
  targets: ReadonlyMap<string, MemberTarget | null>,
  limits: { readonly signal: AbortSignal; readonly deadlineMillis: number },
  refused: (reason: string) => void = () => undefined,
): Promise<ReadonlyMap<string, Answer>> {
  const answers = [...targets].map(async ([member, target]): Promise<[string, Answer]> => {
    if (target === null) return [member, { kind: 'unreachable', reason: 'its pod has no address' }];
    try {
      return [member, answerOf(await pool.clientOf(clusterKey, target).status(limits), member)];
    } catch (error) {
      limits.signal.throwIfAborted();
      if (error instanceof UnauthenticatedError || error instanceof PermissionDeniedError) refused(error.message);
      return [member, { kind: 'unreachable', reason: errorMessage(error) }];
    }
  });
  return new Map(await Promise.all(answers));
}

const ROLES: readonly MemberAnswer['role'][] = ['leader', 'follower', 'candidate', 'learner', 'removed'];

/**
 * Translates the status that a pod has returned. A member with another name means that the address
 * now belongs to another pod.
 */
export function answerOf(state: ClusterState, member: string): Answer {
  const { clusterId, memberId, quarantine, quarantineKind, archive = null, notReady } = state;
  const { name = member, clockProblem } = state.members.find(({ id }) => id === memberId) ?? {};
  if (name !== member) return { kind: 'unreachable', reason: `its address belongs to ${name}` };
  if (clusterId === null) return { kind: 'waiting', memberId, ...catchingUp(state) };
  const role = ROLES.find((known) => known === state.role);
  if (role === undefined) return { kind: 'unreachable', reason: `it has the unknown role ${state.role}` };
  return {
    kind: 'member',
    clusterId,
    memberId,
    role,
    clockProblem,
    term: state.term,
    leaderId: state.leaderId,
    lastIndex: state.lastIndex,
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    lagSeconds: state.lagSeconds,
    changing: state.changing,
    quarantine: quarantine === null ? null : { kind: quarantineKind ?? 'unknown', text: quarantine },
    ...catchingUp(state),
    ...(notReady === undefined ? {} : { notReady }),
    members: state.members.map(configuredMember),
    ...(archive === null ? {} : { archive: observedArchive(archive, state) }),
  };
}

/** The text has no count of events, which would change the status with every query. */
function catchingUp({ stuck = null, snapshot = null, disk }: ClusterState): CatchingUp {
  return {
    ...(disk && { disk }),
    ...(stuck === null ? {} : { stuck }),
    ...(snapshot && { snapshot: describeShare(snapshot.received, snapshot.total, snapshot.secondsLeft) }),
  };
}

function observedArchive(archive: ArchiveState, { lineage = '', events }: ClusterState): ObservedArchive {
  const { target, error, oldestUnarchivedMillis, restorable, archivedEvents, secondsLeft } = archive;
  const window =
    restorable === null
      ? null
      : { lineage, restorableFrom: formatEventTime(restorable.from), restorableTo: formatEventTime(restorable.to) };
  const lost = archive.lost.map(({ from, to }) => `${formatEventTime(from)} to ${formatEventTime(to)}`);
  const progress = secondsLeft === undefined ? {} : { catchingUp: describeShare(archivedEvents, events, secondsLeft) };
  return { target, error, oldestUnarchivedMillis, window, lost, ...progress };
}

function configuredMember(member: ClusterMember): ConfiguredMember {
  const { id, name, peerAddress, role, outgoing, active, matchIndex, disk, healthy, stuck = null } = member;
  const failure = { connectionError: member.connectionError, connectionErrorSubcode: member.connectionErrorSubcode };
  return { id, name, peerAddress, role, outgoing, active, matchIndex, disk, healthy, stuck, ...failure };
}
